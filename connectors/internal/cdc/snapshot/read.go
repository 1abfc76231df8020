package snapshot

import (
	"context"
	"fmt"
	"runtime/debug"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// limits are the sizes of a snapshot's units of work. Tests make them small.
type limits struct {
	rangeRows  int // of a key range, with several threads
	blockRows  int // that a thread passes on at once
	blockBytes int
	chunkBytes int // that an incremental snapshot holds
}

var defaultLimits = limits{rangeRows: 50_000, blockRows: 256, blockBytes: 128 << 10, chunkBytes: 16 << 20}

// block is consecutive rows of a part.
type block struct {
	part *part
	rows []Row
	end  bool // the part has no more rows
}

// reader is one thread of a load.
type reader struct {
	load  *load
	conn  Conn
	arena cdc.Arena
	table *tableLoad // of scan
	scan  Scan
}

// run reads parts until none is left.
func (r *reader) run(ctx context.Context) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
	}()
	for {
		taken := r.load.plan.take()
		if taken == nil {
			return nil
		}
		n, keys, err := r.prepare(ctx, taken)
		if err == nil {
			err = r.read(ctx, n, keys)
		}
		if err != nil {
			return &readError{taken.table.ID, err}
		}
	}
}

// prepare opens the part's table, and leaves most of a large part to the other threads.
func (r *reader) prepare(ctx context.Context, taken *part) (*part, Range, error) {
	l, t := r.load, taken.table
	defer l.plan.release()
	if r.table != t {
		scan, err := r.conn.Open(ctx, t.ID, t.selection)
		if err != nil {
			return nil, Range{}, err
		}
		r.table, r.scan = t, scan
	}
	n, startsOver := l.plan.open(taken, r.scan)
	if startsOver {
		l.reportRepeat(t.ID.String())
	}
	if l.threads > 1 && r.scan.Order().Signature != "" {
		at, err := r.scan.KeyAt(ctx, n.Range, l.limits.rangeRows)
		if err != nil {
			return nil, Range{}, err
		}
		if at != nil {
			l.plan.split(n, at)
		}
	}
	return n, n.Range, nil
}

func (r *reader) read(ctx context.Context, n *part, keys Range) error {
	var (
		limits = r.load.limits
		b      = block{part: n}
		copies []byte // of the keys, apart from the arena because offsets outlive the rows
		size   int
	)
	err := r.scan.Read(ctx, keys, &r.arena, func(row *Row) error {
		b.rows = append(b.rows, *row)
		if row.Key != nil {
			start := len(copies)
			copies = append(copies, row.Key...)
			b.rows[len(b.rows)-1].Key = copies[start:len(copies):len(copies)]
		}
		if size += row.Size; len(b.rows) < limits.blockRows && size < limits.blockBytes {
			return nil
		}
		full := b
		b.rows, copies, size = make([]Row, 0, len(b.rows)), make([]byte, 0, len(copies)), 0
		return r.send(ctx, full)
	})
	if err != nil {
		return err
	}
	b.end = true
	return r.send(ctx, b)
}

func (r *reader) send(ctx context.Context, b block) error {
	select {
	case r.load.blocks <- b:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// readError is a failure to read a table, as opposed to a failure to emit its rows.
type readError struct {
	table cdc.TableID
	err   error
}

func (e *readError) Error() string { return "snapshot of " + e.table.String() + ": " + e.err.Error() }
func (e *readError) Unwrap() error { return e.err }

// reportRepeat reports a table that an interrupted snapshot reads again. Only exactly-once delivery makes that a loss.
func (l *load) reportRepeat(table string) {
	message := "The snapshot reads " + table + " again from its first row and sends some rows twice, because the " +
		"table has no usable primary key, has a select override, or has changed its key."
	if !l.run.ExactlyOnce {
		l.run.Log.Warn(message)
		return
	}
	connectors.ReportLoss(l.run.Task, connectors.Finding{Code: finding.RowsRepeated, Subject: table, Message: message,
		Cure: advice.Outside("Remove the duplicates from a destination that does not apply records by key, and " +
			"dismiss this finding.")})
}
