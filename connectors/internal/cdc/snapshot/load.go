package snapshot

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/internal/cdc/notify"
)

// The values of source.snapshot.
const (
	markFirst        = "first"
	markRow          = "true"
	markFirstInTable = "first_in_data_collection"
	markLastInTable  = "last_in_data_collection"
	markLast         = "last"
	MarkIncremental  = "incremental"
)

// flushDelay is how long emitted rows wait for more rows before they are handed to the worker. It is longer
// than opening a table takes, so that small tables share a batch, whose topics are created together.
const flushDelay = 100 * time.Millisecond

// load reads whole tables with several threads: a first or a blocking snapshot. The threads convert rows, and the
// goroutine that holds the emitter sends them.
//
// A row's marker depends on what follows it. So each table holds back its latest row, and the table that finished
// last holds back its final row until another row arrives or the load ends.
type load struct {
	*core
	plan    *plan
	threads int
	blocks  chan block
	report  *report
	names   string // of all tables, for notifications

	// during returns the state for the offsets of rows. end returns the position and the state after the last row.
	during func(p *progress, c cursor) *state
	end    func() (cdc.Position, *state)

	preface func(done cdc.Position) error // nil once it has run
	tail    *tableLoad                    // finished, but for its held row
	states  data.Chunks[rowState]
	source  cachedSource
}

type heldRow struct {
	part *part
	row  Row
}

type cachedSource struct {
	table  *cdc.Table
	marker string
	value  data.Value
}

func tableNames(tables []*tableLoad) string {
	names := make([]string, len(tables))
	for i, t := range tables {
		names[i] = t.ID.String()
	}
	return strings.Join(names, ",")
}

// execute reads the plan's tables, with one thread for each connection.
func (l *load) execute(ctx context.Context, conns []Conn) error {
	ctx, cancel := context.WithCancel(ctx)
	l.threads, l.blocks = len(conns), make(chan block, len(conns))
	results, running := make(chan error, len(conns)), len(conns)
	defer func() {
		cancel()
		for ; running > 0; running-- {
			<-results
		}
	}()
	for _, conn := range conns {
		go func() { results <- (&reader{load: l, conn: conn}).run(ctx) }()
	}
	idle := time.NewTimer(flushDelay)
	defer idle.Stop()
	for running > 0 || len(l.blocks) > 0 {
		var err error
		select {
		case b := <-l.blocks:
			err = l.receive(b)
			idle.Reset(flushDelay)
		case err = <-results:
			running--
		case <-idle.C:
			err = l.run.Emitter.Flush()
		}
		if err != nil {
			return err
		}
	}
	return l.conclude()
}

func (l *load) receive(b block) error {
	t := b.part.table
	if !t.announced {
		t.announced = true
		l.report.begin(t.Table)
		err := l.notifier.Send("", notify.Initial, notify.InProgress,
			"current_collection_in_progress", t.ID.String(), "data_collections", l.names)
		if err != nil {
			return err
		}
	}
	if n := len(b.rows) - 1; n >= 0 {
		if err := l.emitPreface(nil); err != nil {
			return err
		}
		if err := l.releaseTail(); err != nil {
			return err
		}
		if t.held != nil {
			if err := l.send(t.held.part, []Row{t.held.row}); err != nil {
				return err
			}
		}
		if err := l.send(b.part, b.rows[:n]); err != nil {
			return err
		}
		t.held = &heldRow{b.part, b.rows[n]}
		t.rows += int64(len(b.rows))
		l.report.add(t.Table, t.rows, len(b.rows))
	}
	if !b.end || !l.plan.end(b.part) {
		return nil
	}
	if t.held == nil {
		l.plan.finish(t, false)
	} else {
		if err := l.releaseTail(); err != nil {
			return err
		}
		l.tail = t
	}
	l.report.done(t.ID)
	return l.notifier.Send("", notify.Initial, notify.TableScanned, "scanned_collection", t.ID.String(),
		"total_rows_scanned", strconv.FormatInt(t.rows, 10), "status", "SUCCEEDED", "data_collections", l.names)
}

// send emits rows that are not the last of their table.
func (l *load) send(n *part, rows []Row) error {
	if len(rows) == 0 {
		return nil
	}
	marker := markRow
	if t := n.table; !t.sent {
		marker = markFirstInTable
		if t.first {
			marker = markFirst
		}
	}
	p, c, exact := l.plan.advance(n, rows[len(rows)-1].Key)
	s := l.during(p, c)
	exact = exact && s.rows == "" // a blocking snapshot does not resume
	l.run.Emitter.SetExtra(s)
	for i := range rows {
		if exact {
			after := &l.states.Take(1)[0]
			*after = rowState{s, rows[i].Key}
			l.run.Emitter.SetExtra(after)
		}
		if err := l.emit(&rows[i], marker, nil); err != nil {
			return err
		}
		marker = markRow
	}
	return nil
}

// releaseTail emits the last row of a finished table, given that another row follows.
func (l *load) releaseTail() error {
	t := l.tail
	if t == nil {
		return nil
	}
	marker := markLastInTable
	if t.first && !t.sent {
		marker = markFirst
	}
	row := t.held.row
	l.tail, t.held = nil, nil
	l.plan.finish(t, true)
	l.run.Emitter.SetExtra(l.during(l.plan.current(), cursor{}))
	return l.emit(&row, marker, nil)
}

func (l *load) emitPreface(done cdc.Position) error {
	preface := l.preface
	if preface == nil {
		return nil
	}
	l.preface = nil
	return preface(done)
}

func (l *load) conclude() error {
	if l.tail != nil {
		l.plan.finish(l.tail, true)
	}
	at, s := l.end()
	l.run.Emitter.SetExtra(s)
	if l.tail == nil {
		if err := l.emitPreface(at); err != nil {
			return err
		}
		return l.run.Emitter.Checkpoint(at)
	}
	return l.emit(&l.tail.held.row, markLast, at)
}

func (l *load) emit(row *Row, marker string, at cdc.Position) error {
	if l.source.table != row.Table || l.source.marker != marker {
		l.source = cachedSource{row.Table, marker, l.db.Source(row.Table, marker)}
	}
	return l.emitRow(row, l.source.value, at)
}
