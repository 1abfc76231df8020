package snapshot

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/internal/cdc/roster"
	"github.com/troupeio/troupe/internal/capture"
)

// maxBarriers is how many settle and resend signals can wait to be repeated.
const maxBarriers = 64

// barrier is a settle or resend signal, which waits for the stream to reach a view. It is not stored: after a restart,
// the repeated signal takes a later view.
type barrier struct {
	id     string
	resend *capture.Resending // nil for settle

	// Owned by the holder of the emitter.
	view     View       // nil until it is opened
	chunk    *chunk     // of a resend
	absent   int        // this many of the chunk's first rows have only a key, and do not exist
	streamed *cdc.Table // the stream's latest version of the table; nil if none has been seen

	passed chan struct{} // closed after number or err is set
	number int64         // in the offsets that follow the barrier
	err    error
}

// barriers handles the signals of troupe verify.
type barriers struct {
	requests
	coverage *Coverage
	known    []*barrier  // owned by the handler of signals
	waiting  []*barrier  // owned by the holder of the emitter
	delayed  atomic.Bool // by a snapshot
}

// handle starts or continues a signal.
func (bs *barriers) handle(ctx context.Context, sig capture.Signal) (capture.Response, error) {
	wait, cancel := context.WithTimeout(ctx, capture.PendingAfter)
	defer cancel()
	b, err := bs.find(wait, sig)
	if err == nil {
		err = bs.await(wait, b)
	}
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		if bs.delayed.Load() {
			return capture.Response{Pending: true, Message: "The source is taking a snapshot."}, nil
		}
		return capture.Response{Pending: true, Message: "The source is still sending earlier changes."}, nil
	}
	if errors.Is(err, context.Canceled) {
		return capture.Response{}, capture.Conflict("the connector's session with its database has ended")
	}
	bs.known = slices.DeleteFunc(bs.known, func(other *barrier) bool { return other == b })
	return capture.Response{Message: "Kafka has the changes."}, err
}

// find returns the barrier of a signal, and adds it if it is new.
func (bs *barriers) find(ctx context.Context, sig capture.Signal) (*barrier, error) {
	if i := slices.IndexFunc(bs.known, func(b *barrier) bool { return b.id == sig.ID }); i >= 0 {
		return bs.known[i], nil
	}
	b := &barrier{id: sig.ID, passed: make(chan struct{})}
	if sig.Type == capture.Resend {
		r, err := capture.ParseResending(sig)
		if err != nil {
			return nil, err
		}
		b.resend = &r
	}
	return b, bs.run.Emitter.Do(ctx, func() error {
		if len(bs.known) == maxBarriers {
			bs.waiting = slices.DeleteFunc(bs.waiting, func(other *barrier) bool { return other == bs.known[0] })
			bs.known = slices.Delete(bs.known, 0, 1)
		}
		bs.known, bs.waiting = append(bs.known, b), append(bs.waiting, b)
		bs.rouse()
		return nil
	})
}

func (bs *barriers) await(ctx context.Context, b *barrier) error {
	select {
	case <-b.passed:
	case <-ctx.Done():
		return ctx.Err()
	}
	switch {
	case b.err == nil:
		return bs.run.AwaitStored(ctx, func(offset *data.MapValue) bool {
			return readReceipts(offset).Barriers >= b.number
		})
	case connectors.ClassOf(b.err) == connectors.Transient:
		return capture.Conflict("%v", b.err)
	}
	return capture.Refuse("%v", b.err)
}

// advance runs between two transactions. Barriers wait for requested snapshots, whose rows Kafka still lacks.
func (bs *barriers) advance(ctx context.Context) error {
	if bs.delayed.Store(bs.busy()); bs.busy() {
		for _, b := range bs.waiting {
			b.view, b.chunk = nil, nil // it would be older than the snapshot's rows
		}
		return nil
	}
	for i := 0; i < len(bs.waiting); {
		b := bs.waiting[i]
		if b.view == nil || b.chunk != nil && b.chunk.stale && b.view.Reached() {
			b.err = bs.open(ctx, b)
		}
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case b.err != nil:
			bs.disconnect()
		case !b.view.Reached(), bs.expectsSnapshot():
			i++
			continue
		default:
			if err := bs.pass(b); err != nil {
				return err
			}
		}
		b.chunk, bs.waiting = nil, slices.Delete(bs.waiting, i, i+1)
		close(b.passed)
	}
	return nil
}

// expectsSnapshot reports whether a new or altered table may be about to get an automatic snapshot.
func (bs *barriers) expectsSnapshot() bool {
	return bs.run.Settings.Values.Bool(cdc.NewTablesSetting) && !bs.state.queue.Paused &&
		bs.coverage.roster.Count(roster.Created, roster.Altered) > 0
}

// open takes the barrier's view. A settle first finds the migrations that the periodic survey has yet to notice.
func (bs *barriers) open(ctx context.Context, b *barrier) error {
	if b.resend == nil && bs.coverage.surveyor != nil && bs.run.Settings.Values.Bool(cdc.NewTablesSetting) {
		if err := bs.coverage.survey(ctx); err != nil {
			return err
		}
		bs.coverage.update()
	}
	conn, err := bs.connection(ctx)
	if err != nil {
		return err
	}
	if b.resend == nil {
		b.view, err = conn.Begin(ctx)
	} else {
		err = bs.read(ctx, conn, b)
	}
	if err != nil {
		return err
	}
	return conn.End(ctx)
}

// read fills the chunk of a resend. The absent keys come first: a collation may match one with a row that exists.
func (bs *barriers) read(ctx context.Context, conn Conn, b *barrier) error {
	bs.tables = nil // the table may be new
	t, err := bs.table(ctx, job{Table: b.resend.Table})
	if err != nil {
		return err
	}
	if b.view, err = bs.begin(ctx, conn); err != nil {
		return err
	}
	scan, err := openKeyed(ctx, conn, t.ID, Selection{})
	if err != nil {
		return err
	}
	keys := make([]Key, len(b.resend.Keys))
	for i, key := range b.resend.Keys {
		keys[i] = key
	}
	c := &chunk{table: t}
	if c.rows, err = readKeys(ctx, scan, keys); err != nil {
		return err
	}
	var absent []Row
	if keyedByPrimary(scan) {
		if absent, err = c.absentRows(scan, keys); err != nil {
			return err
		}
	}
	b.chunk, b.absent, c.rows = c, len(absent), append(absent, c.rows...)
	c.seal(bs.run.Settings, scan.Table(), scan.Order(), b.streamed)
	return nil
}

// absentRows returns a row for each key that the chunk lacks.
func (c *chunk) absentRows(scan KeyedScan, keys []Key) (absent []Row, _ error) {
	t, listed := scan.Table(), map[string]bool{}
	for _, row := range c.rows {
		listed[string(c.keyOf(t, row.Values, t.Key))] = true
	}
	for _, key := range keys {
		values, err := scan.KeyRow(key)
		if err != nil {
			return nil, ErrDamagedKey // the error may quote the key
		}
		if identity := string(c.keyOf(t, values, t.Key)); !listed[identity] {
			listed[identity] = true
			absent = append(absent, Row{Table: t, Values: values, Size: len(key)})
		}
	}
	return absent, nil
}

// observe applies a streamed change to the rows that wait to be resent.
func (b *barrier) observe(change *cdc.Change) {
	c := b.chunk
	if c == nil || change.Table.ID != c.table.ID {
		return
	}
	c.observe(change)
	b.streamed = c.streamed
	// The chunk keeps a row whose change is incomplete, but any change cancels a deletion.
	if i := c.find(change.After); i >= 0 && i < b.absent {
		c.rows[i].Values = nil
	}
}

// pass sends the barrier's rows, and then an offset with its number.
func (bs *barriers) pass(b *barrier) error {
	if b.chunk != nil {
		if err := bs.send(b); err != nil {
			return err
		}
	}
	bs.state.signals.Barriers++
	b.number = bs.state.signals.Barriers
	bs.publish()
	return bs.run.Emitter.Checkpoint(nil)
}

func (bs *barriers) send(b *barrier) error {
	builder := cdc.NewBuilder(bs.run.Settings, bs.db.Source(b.chunk.schema, MarkIncremental))
	for i, row := range b.chunk.rows {
		var records []data.Record
		switch {
		case row.Values == nil:
		case i < b.absent:
			records = builder.Deletion(row.Table, row.Values)
		default:
			records = append(records, builder.Record(cdc.Read, row.Table, row.Values))
		}
		for _, r := range records {
			r.Headers = bs.run.Emitter.Headers()
			if err := bs.run.Emitter.Send(r, nil, row.Size); err != nil {
				return err
			}
		}
	}
	return nil
}
