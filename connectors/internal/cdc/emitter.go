package cdc

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/retry"
	"github.com/troupeio/troupe/internal/seldom"
)

// idleInterval is the shortest time between two offsets that are stored only because the log has moved.
const idleInterval = 10 * time.Second

// Emitter turns the changes of one connection into batches of records.
//
// One goroutine holds it at a time: the session's, except while that goroutine is in [Emitter.Wait], or another
// goroutine within [Emitter.Do].
type Emitter struct {
	ctx      context.Context // of the connection
	settings *Settings
	log      *slog.Logger
	out      *outbox
	session  Session

	turn      chan struct{} // holds a token while a goroutine holds the emitter
	streaming chan struct{} // closed when the stream begins
	idleMoved chan struct{} // wakes the goroutine that stores idle positions
	alive     func()        // called at the first sign that the connection works, then nil

	arena            Arena
	batch            *batch
	headers          data.Headers
	transactionTopic string
	observer         Observer
	now              time.Time // the time of the batch's changes; zero until one needs it
	hasChanges       bool      // this connection has emitted a change or a snapshot row
	scratch          []byte

	current offset // states that everything emitted so far is done
	due     bool   // the next flush outside a transaction stores current
	idle    bool   // current has moved, and is stored after idleInterval

	inTransaction bool  // Begin was called on this connection, and Commit was not
	open          bool  // the same, on this or an earlier connection
	hasRecords    bool  // the transaction has produced a record
	total         int64 // its records, with transaction metadata
}

// Observer watches the stream, for signals and incremental snapshots. Its methods may call the emitter.
type Observer interface {
	// Changed is called for each streamed change before its records are built.
	Changed(c *Change) error
	// Committed is called after each commit and each idle position.
	Committed() error
}

// Observe sets the observer.
func (e *Emitter) Observe(o Observer) { e.observer = o }

// Arena returns the arena for the rows of the stream.
func (e *Emitter) Arena() *Arena { return &e.arena }

// Headers returns the context headers. They are empty with extended.headers.enabled=false.
func (e *Emitter) Headers() data.Headers { return e.headers }

// Offset returns the current offset, or nil if there is no position yet.
func (e *Emitter) Offset() *data.MapValue { return e.current.build() }

// SetExtra sets keys that every following offset has, in addition to and in place of the position's.
func (e *Emitter) SetExtra(p Position) {
	if r, ok := e.current.at.(resumed); ok && e.current.extra == nil {
		e.current.at = r.withoutExtra()
	}
	e.current.extra = p
}

// Advance moves to a new start position without storing it. The change after it is sent whole.
func (e *Emitter) Advance(at Position) { e.current.at, e.current.sent = at, progress{} }

// Filtered counts a change that produces no record. It moves the position unless at is nil.
func (e *Emitter) Filtered(at Position) {
	e.settings.metrics.filtered.Add(1)
	e.moveTo(at)
}

func (e *Emitter) moveTo(at Position) {
	if at != nil {
		e.current.at = at
	}
}

// Checkpoint stores an offset without a record. A nil position stands for the current one.
func (e *Emitter) Checkpoint(at Position) error {
	e.moveTo(at)
	e.addOffset()
	return e.Flush()
}

// Idle moves to a position between transactions. It is stored without a record, at most every 10 seconds.
func (e *Emitter) Idle(at Position) error {
	e.current.at, e.current.counts, e.open = at, counts{}, false
	e.moved()
	return e.betweenTransactions()
}

// moved schedules the storing of a position that no record carries.
func (e *Emitter) moved() {
	if e.idle {
		return
	}
	e.idle = true
	select {
	case e.idleMoved <- struct{}{}:
	default:
	}
}

// storeIdle runs concurrently with the stream and stores the positions that [Emitter.moved] has scheduled.
func (e *Emitter) storeIdle(ctx context.Context) error {
	for {
		select {
		case <-e.idleMoved:
		case <-ctx.Done():
			return nil
		}
		err := e.Do(ctx, func() error {
			e.due, e.idle = e.due || e.idle, false
			return nil
		})
		if err != nil || !retry.Sleep(ctx, idleInterval) {
			return err
		}
	}
}

// Send emits a record other than a table's change. It sets the record's timestamp, source partition and offset. A nil
// position stands for the current one.
func (e *Emitter) Send(r data.Record, at Position, size int) error {
	e.moveTo(at)
	if e.current.at == nil {
		return errNoPosition
	}
	slot := e.add(r.Topic, &e.current, size)
	slot.Partition, slot.Headers = r.Partition, r.Headers
	slot.KeySchema, slot.Key, slot.ValueSchema, slot.Value = r.KeySchema, r.Key, r.ValueSchema, r.Value
	e.arena.Next(size)
	return e.flushIfFull()
}

// A record without an offset would delete the stored offset.
var errNoPosition = errors.New("cdc: a record was emitted before the session set a position")

// add appends a record to the batch and returns its slot.
func (e *Emitter) add(topic string, o *offset, size int) *data.Record {
	e.hasRecords, e.due, e.idle = e.inTransaction, false, false
	r := e.batch.add(o, size, !e.open)
	r.Topic, r.SourcePartition = topic, e.out.partition
	r.Partition, r.Timestamp, r.TimestampType = data.NoPartition, data.NoTimestamp, data.NoTimestampType
	return r
}

// addOffset appends the current offset without a record.
func (e *Emitter) addOffset() {
	if e.current.at != nil {
		e.due, e.idle = false, false
		r := e.batch.add(&e.current, 0, !e.open)
		*r = data.NewOffsetRecord(e.out.partition, r.SourceOffset)
	}
}

// CaughtUp sets whether the stream has reached the end of the server's log. The next change resets it.
func (e *Emitter) CaughtUp(yes bool) { e.batch.caughtUp = yes }

func (e *Emitter) flushIfFull() error {
	if e.batch.full() {
		return e.Flush()
	}
	return nil
}

// Flush passes the batch to Poll. It blocks while the worker takes no records.
func (e *Emitter) Flush() error { return e.flush(e.ctx) }

func (e *Emitter) flush(ctx context.Context) error {
	if e.due && !e.open {
		e.addOffset()
	}
	e.now = time.Time{}
	e.settings.reportLosses()
	next, err := e.out.send(ctx, e.batch)
	e.batch = next
	return err
}

// Wait flushes, and releases the emitter while the blocking function f runs.
func (e *Emitter) Wait(f func() error) error {
	if err := e.Flush(); err != nil {
		return err
	}
	e.signalAlive()
	<-e.turn
	defer func() { e.turn <- struct{}{} }()
	return f()
}

func (e *Emitter) signalAlive() {
	if e.alive != nil {
		e.alive()
		e.alive = nil
	}
}

// Do runs f between two messages of the stream, holding the emitter, and then flushes. It waits until the stream has
// begun. The session's goroutine must not call it.
func (e *Emitter) Do(ctx context.Context, f func() error) error {
	select {
	case <-e.streaming:
	case <-ctx.Done():
		return ctx.Err()
	case <-e.ctx.Done():
		return e.ctx.Err()
	}
	select {
	case e.turn <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	case <-e.ctx.Done():
		return e.ctx.Err()
	}
	defer func() { <-e.turn }()
	if err := f(); err != nil {
		return err
	}
	return e.Flush()
}

// heartbeat runs heartbeat.action.query and emits a heartbeat record.
func (e *Emitter) heartbeat() error {
	s := e.settings
	if x, ok := e.session.(executor); ok && s.Values.String("heartbeat.action.query") != "" {
		err := x.Execute(e.ctx, s.Values.String("heartbeat.action.query"))
		if err != nil && (e.ctx.Err() != nil || connectors.ClassOf(err) == connectors.Transient) {
			return err
		}
		if err != nil {
			seldom.Log(e.log, slog.LevelWarn, "heartbeat.action.query failed", "err", err)
		}
	}
	if e.current.at == nil {
		return nil
	}
	schemas := common()
	r := e.add(s.heartbeatTopic(), &e.current, 0)
	r.Partition = 0
	r.KeySchema, r.Key = schemas.heartbeatKey, structOf(schemas.heartbeatKey, data.OfString(s.Prefix))
	r.ValueSchema, r.Value = schemas.heartbeat, structOf(schemas.heartbeat, data.OfInt64(time.Now().UnixMilli()))
	return nil
}
