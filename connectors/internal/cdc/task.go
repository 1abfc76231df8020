package cdc

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/tracecontext"
)

// pollTimeout bounds an idle Poll. The worker can pause a task only between polls.
const pollTimeout = 250 * time.Millisecond

// task is the source task of every dialect. A goroutine of its own reads the database; see [task.read].
type task struct {
	dialect  *Dialect
	settings *Settings
	database Database
	context  connectors.SourceTaskContext
	headers  data.Headers
	out      *outbox

	cancel  context.CancelFunc // nil until Start has succeeded
	done    chan struct{}      // closed when the reading goroutine has ended
	failure error              // written before done is closed

	run      atomic.Pointer[Run]
	stored   atomic.Pointer[storedOffset]
	waits    waits
	inOutage atomic.Bool // the task's wait is that for an outage

	// Owned by Poll.
	boundaries connectors.TransactionContext // nil unless transaction.boundary=connector
	timer      *time.Timer
	caughtUp   bool
}

// storedOffset is the latest durable offset, or nil before the first.
type storedOffset struct {
	offset   *data.MapValue
	replaced chan struct{}
}

// Start implements [connectors.SourceTask]. It does not wait for the database.
func (t *task) Start(ctx context.Context, tc connectors.SourceTaskContext, config map[string]string) (err error) {
	// After a worker switches from the jar, the task starts with the configuration that the jar has stored.
	if config, err = withRelease(config, installedVersion(tc)); err != nil {
		return err
	}
	if t.settings, t.database, err = open(t.dialect, config); err != nil {
		return connectors.ConfigError("%w", err)
	}
	t.context, t.settings.taskContext, t.headers = tc, tc, contextHeaders(t.settings)
	t.out = newOutbox(data.NewStringMap(t.dialect.terms().partitionKey, data.OfString(t.settings.Prefix)))
	offset, err := t.readOffset(ctx)
	if err != nil {
		return err
	}
	if transactional, ok := tc.(connectors.Transactional); ok {
		t.boundaries = transactional.TransactionContext()
	}
	if a, ok := t.database.(assessor); ok {
		t.settings.SetRisks("settings", a.Risks()...)
	}
	t.resolveRepaired(offset)
	t.stored.Store(&storedOffset{replaced: make(chan struct{})})
	connectors.OnOffsetsStored(tc, t.offsetsStored)
	connectors.RegisterMetrics(tc, func() []connectors.Metric { return t.settings.metrics.collect(t.settings) })
	capture.OnSignal(tc, t.signal)

	reading, cancel := context.WithCancel(context.WithoutCancel(ctx))
	t.cancel, t.done, t.timer = cancel, make(chan struct{}), time.NewTimer(pollTimeout)
	go func() { // Stop waits for it
		defer close(t.done)
		t.failure = guard(func() error { return t.read(reading, offset) })
	}()
	return nil
}

// readOffset returns the stored offset, or nil.
func (t *task) readOffset(ctx context.Context) (*data.MapValue, error) {
	offset, err := t.context.Offsets().Offset(ctx, t.out.partition)
	lister, canList := t.context.Offsets().(contract.OffsetLister)
	if m, ok := t.database.(Migrator); ok && canList && offset == nil && err == nil {
		var all []connectors.PartitionOffset
		if all, err = lister.All(ctx); err == nil {
			return m.FormerOffset(all)
		}
	}
	if err != nil {
		return nil, connectors.Errorf("reading the stored offset: %w", err)
	}
	return offset, nil
}

func open(d *Dialect, config map[string]string) (*Settings, Database, error) {
	s, err := Parse(d, config)
	if err != nil {
		return nil, nil, err
	}
	db, err := d.New(s)
	return s, db, err
}

func contextHeaders(s *Settings) data.Headers {
	if !s.Values.Bool("extended.headers.enabled") {
		return data.Headers{}
	}
	header := func(name, value string) data.Header {
		return data.Header{Key: "__debezium.context." + name, Schema: data.StringSchema, Value: data.OfString(value)}
	}
	return data.NewHeaders(header("connectorLogicalName", s.Prefix), header("taskId", "0"),
		header("connectorName", s.Dialect.Name), header("runId", newRunID()))
}

// newRunID returns a UUID of version 7.
func newRunID() string {
	var b [16]byte
	binary.BigEndian.PutUint64(b[:], uint64(time.Now().UnixMilli())<<16)
	_, _ = rand.Read(b[6:]) // it never fails
	b[6], b[8] = b[6]&0x0f|0x70, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

func (t *task) offsetsStored(stored []connectors.PartitionOffset) {
	for _, po := range stored {
		if po.Offset == nil || !data.OfMap(po.Partition).Equal(data.OfMap(t.out.partition)) {
			continue
		}
		if listener, ok := t.database.(storedListener); ok {
			listener.Stored(po.Offset)
		}
		t.resolveRepaired(po.Offset)
		close(t.stored.Swap(&storedOffset{po.Offset, make(chan struct{})}).replaced)
	}
}

func (t *task) signal(ctx context.Context, s capture.Signal) (capture.Response, error) {
	if r := t.run.Load(); r != nil {
		return r.signal(ctx, s)
	}
	return capture.Response{}, capture.Conflict("the connector is still starting")
}

// Poll implements [connectors.SourceTask].
func (t *task) Poll(ctx context.Context) ([]data.Record, error) {
	t.timer.Reset(pollTimeout)
	defer t.timer.Stop()
	select {
	case b := <-t.out.ready:
		defer t.out.recycle(b)
		if t.caughtUp = b.caughtUp; len(b.records) == 0 {
			return nil, nil
		}
		if t.boundaries != nil && b.complete > 0 {
			t.boundaries.CommitAfter(b.complete - 1)
		}
		if b.micros > 0 {
			tracecontext.CommittedAt(t.context, time.UnixMicro(b.micros))
		}
		return append(t.context.Batch(len(b.records)), b.records...), nil
	case <-t.done:
		return nil, t.failure
	case <-t.timer.C:
		return nil, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Finished implements [connectors.Finisher].
func (t *task) Finished() (bool, error) { return t.caughtUp, nil }

// Stop implements [connectors.SourceTask].
func (t *task) Stop(ctx context.Context) error {
	if t.cancel == nil {
		return nil
	}
	t.cancel()
	select {
	case <-t.done:
	case <-ctx.Done():
		return fmt.Errorf("closing the database connection: %w", ctx.Err())
	}
	if s, ok := t.database.(stopper); ok {
		return s.Stop(ctx)
	}
	return nil
}
