package snapshot

import (
	"context"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/internal/cdc/notify"
	"github.com/troupeio/troupe/connectors/internal/cdc/signal"
)

// tickInterval is how often pending work is checked while the stream is quiet.
const tickInterval = 200 * time.Millisecond

// core is what the parts of a [Runner] share. It belongs to the goroutine that holds the emitter.
type core struct {
	run      *cdc.Run
	db       Database
	notifier *notify.Notifier
	limits   limits
	state    state
	conn     Conn // for the work during the stream; nil while there is none
	change   cdc.Change
	coverage *Coverage
	wanted   cdc.Patterns // snapshot.include.collection.list
	wake     chan struct{}
}

// publish puts the state into the following offsets.
func (c *core) publish() {
	s := c.state
	c.run.Emitter.SetExtra(&s)
}

func (c *core) emitRow(row *Row, source data.Value, at cdc.Position) error {
	c.change = cdc.Change{Op: cdc.Read, Table: row.Table, After: row.Values, Source: source, At: at, Size: row.Size}
	return c.run.Emitter.Emit(&c.change)
}

func (c *core) connection(ctx context.Context) (Conn, error) {
	if c.conn == nil {
		conn, err := c.db.Connect(ctx)
		if err != nil {
			return nil, err
		}
		c.conn = conn
	}
	return c.conn, nil
}

func (c *core) disconnect() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

// Runner takes the snapshots of one connection to the database. Its methods are for the session's goroutine.
type Runner struct {
	*core
	resumed   bool
	tookFirst bool

	// Set by Follow.
	ctx          context.Context // of the stream, for the observer's methods
	tableSignals bool
	overlap      *overlap // nil unless the stream is behind a view of the first snapshot
	requests     requests
	barriers     barriers
}

// New restores the state of the snapshots from the connection's offset.
func New(r *cdc.Run, p cdc.Plan, db Database) *Runner {
	s := &Runner{resumed: p.Resume, core: &core{run: r, db: db, notifier: notify.New(r), limits: defaultLimits,
		wanted: r.Settings.Patterns("snapshot.include.collection.list"), wake: make(chan struct{}, 1)}}
	s.requests = newRequests(s.core)
	s.state.completion = !r.Settings.Dialect.Binlog
	s.state.signals, s.state.repairs = readReceipts(r.Offset), r.Repairs()
	if signal.Enabled(r.Settings, signal.KafkaChannel) {
		s.state.signals.Kafka = signal.Start(r.Settings, s.state.signals.Kafka)
	} else {
		s.state.signals.Kafka = nil
	}
	if !p.Fresh {
		s.state.first, _ = readProgress(r.Offset) // usually absent
	}
	var err error
	if s.state.queue, err = readQueue(r.Offset); err != nil {
		r.RowsMissing(cdc.AllTables, "the offset's list of requested snapshots is damaged")
	}
	s.coverage = newCoverage(s.requests)
	s.barriers.requests, s.barriers.coverage = s.requests, s.coverage
	s.publish()
	return s
}

// Follow attaches the runner to the stream, which must be about to start.
func (s *Runner) Follow(ctx context.Context) error {
	r := s.run
	s.ctx = ctx
	s.tableSignals = signal.Enabled(r.Settings, signal.SourceChannel)
	if s.state.first != nil {
		s.overlap = newOverlap(s.core, s.state.first.residue(nil))
	}
	if !s.tookFirst && !r.Reconnect {
		if err := s.notifier.Send("", notify.Initial, notify.Skipped); err != nil {
			return err
		}
	}
	if err := s.coverage.follow(ctx, s.tookFirst && !s.resumed); err != nil {
		return err
	}
	r.Emitter.Observe(s)
	r.OnSignal(s.handleREST)
	r.Go(s.tick)
	if from := s.state.signals.Kafka; from != nil {
		if stored := readReceipts(r.Offset).Kafka; stored == nil || *stored != *from {
			// From now on, signals that are sent while the task is stopped are applied after its start.
			if err := r.Emitter.Checkpoint(nil); err != nil {
				return err
			}
		}
		r.Go(func(ctx context.Context) error { return s.consumeKafka(ctx, *from) })
	}
	if q := s.state.queue; q.Paused {
		report := s.requests.incremental.reporter()
		report.status.Tables = len(q.Jobs)
		report.pause(true)
	}
	if s.busy() {
		s.rouse()
	}
	return nil
}

// Close releases the runner's connection.
func (s *Runner) Close() { s.disconnect() }

// Changed implements [cdc.Observer].
func (s *Runner) Changed(c *cdc.Change) error {
	s.db.Observe()
	s.coverage.tally(c)
	if c.Table.Signal && c.Op == cdc.Create && s.tableSignals {
		if err := s.handleRow(c); err != nil {
			return err
		}
	}
	if s.overlap != nil {
		return s.overlap.filter(s.ctx, c)
	}
	if s.requests.incremental.chunk != nil {
		s.requests.incremental.chunk.observe(c)
	}
	for _, b := range s.barriers.waiting {
		b.observe(c)
	}
	return nil
}

// Committed implements [cdc.Observer].
func (s *Runner) Committed() error {
	if !s.busy() {
		return nil
	}
	return s.step(s.ctx)
}

func (s *Runner) busy() bool {
	return s.overlap != nil || s.requests.busy() || s.coverage.auditing() || len(s.barriers.waiting) > 0
}

// step does the work that is due between two transactions.
func (s *Runner) step(ctx context.Context) error {
	if s.overlap != nil {
		if !s.overlap.over() {
			return nil
		}
		s.overlap, s.state.first = nil, nil
		s.publish()
	}
	if err := s.coverage.advance(ctx); err != nil {
		return err
	}
	if err := s.barriers.advance(ctx); err != nil {
		return err
	}
	if err := s.requests.step(ctx); err != nil {
		return err
	}
	if !s.busy() {
		s.disconnect()
	} else if s.requests.incremental.ready() {
		s.rouse()
	}
	return nil
}

// rouse has the ticker's goroutine take a step soon, and again while there is work.
func (c *core) rouse() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// tick takes the steps for which a quiet stream gives no occasion.
func (s *Runner) tick(ctx context.Context) error {
	var due <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-s.wake:
		case <-due:
		}
		due = nil
		err := s.run.Emitter.Do(ctx, func() (err error) {
			if !s.run.Emitter.InTransaction() {
				err = s.step(ctx)
			}
			if s.busy() {
				due = time.After(tickInterval)
				if s.overlap != nil || s.requests.incremental.waits() || len(s.coverage.audit.probes) > 0 ||
					len(s.barriers.waiting) > 0 {
					s.db.Poke()
				}
			}
			return err
		})
		if err != nil {
			return err
		}
	}
}
