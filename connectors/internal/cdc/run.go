package cdc

import (
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/seldom"
)

// Run is the environment of one connection to the database.
type Run struct {
	Settings *Settings
	Log      *slog.Logger
	Task     connectors.SourceTaskContext
	// Offset is where to resume: the stored offset or, after an outage, the last emitted one. It is nil if there is
	// none. It may not be durable yet, so never confirm it to the server.
	Offset      *data.MapValue
	Reconnect   bool // an earlier connection of this task has ended
	ExactlyOnce bool
	Emitter     *Emitter
	Metrics     *Metrics

	task   *task
	ctx    context.Context
	cancel context.CancelCauseFunc

	mu         sync.Mutex // guards handler, and orders additions to goroutines before the wait in end
	handler    capture.Handler
	goroutines sync.WaitGroup
}

// Go runs f until the connection ends. An error of f ends the connection. The session is closed after f returns.
func (r *Run) Go(f func(ctx context.Context) error) {
	if !r.enter() {
		return
	}
	go func() {
		defer r.goroutines.Done()
		if err := guard(func() error { return f(r.ctx) }); err != nil {
			r.cancel(err)
		}
	}()
}

// enter registers a goroutine that uses the connection. It reports false if the connection has ended.
func (r *Run) enter() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ctx.Err() != nil {
		return false
	}
	r.goroutines.Add(1)
	return true
}

// end cancels the connection and waits for its goroutines. It returns the first error.
func (r *Run) end(err error) error {
	r.mu.Lock()
	r.cancel(err)
	r.mu.Unlock()
	r.goroutines.Wait()
	if err == nil {
		return nil
	}
	return context.Cause(r.ctx)
}

// guard turns a panic into an error.
func guard(f func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
	}()
	return f()
}

// Waiting reports what the task waits for. An empty reason ends the wait.
func (r *Run) Waiting(reason string, a advice.Advice) {
	r.task.inOutage.Store(false)
	r.task.setWait(&r.task.waits.step, wait{reason, a})
}

// Table is [NewTable] with the task's settings and log.
func (r *Run) Table(d Definition) (*Table, error) { return NewTable(r.Settings, d, r.Log) }

// Tolerate applies event.processing.failure.handling.mode to the error of one change of a table, or of [AllTables].
// If it returns nil, it has reported the loss, and the caller skips the change. It never tolerates an outage or an
// error of the configuration.
func (r *Run) Tolerate(table string, op Op, err error) error {
	const setting = "event.processing.failure.handling.mode"
	if err == nil || r.ctx.Err() != nil {
		return err
	}
	mode, class := r.Settings.Mode(setting), connectors.ClassOf(err)
	if mode == "fail" || class == connectors.Transient || class == connectors.Configuration {
		return err
	}
	r.Metrics.erroneous.Add(1)
	r.Skipped(table, op, "the connector skipped a row or change that it could not convert, as "+setting+" allows")
	if mode == "warn" { // the finding omits the error, which can quote values
		seldom.Log(r.Log, slog.LevelWarn, "skipped a change, as "+setting+" allows", "err", err)
	}
	return nil
}

// Guard applies guardrail.collections.max to the number of captured tables.
func (r *Run) Guard(tables int) error {
	const setting = "guardrail.collections.max"
	limit := r.Settings.Values.Int(setting)
	if limit <= 0 || tables <= limit {
		return nil
	}
	err := connectors.ConfigError("the connector captures %d tables, and %s allows %d", tables, setting, limit)
	if r.Settings.Mode("guardrail.collections.limit.action") == "fail" {
		return advice.With(err, advice.Configuration,
			advice.Edit("Capture fewer tables, or raise the limit.", r.Settings.Dialect.includeSetting(), setting))
	}
	seldom.Log(r.Log, slog.LevelWarn, "too many tables", "err", err)
	return nil
}

// OnSignal sets the handler of signals from the REST API. Its context also ends with the connection.
func (r *Run) OnSignal(h capture.Handler) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.handler = h
}

func (r *Run) signal(ctx context.Context, s capture.Signal) (capture.Response, error) {
	if !r.enter() {
		return capture.Response{}, capture.Conflict("the connector is not connected to its database")
	}
	defer r.goroutines.Done()
	r.mu.Lock()
	handler := r.handler
	r.mu.Unlock()
	if handler == nil {
		return capture.Response{}, capture.Conflict("the connector takes signals only while it streams changes; " +
			"it is still connecting or taking its first snapshot")
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(r.ctx, cancel)()
	return handler(ctx, s)
}

// AwaitStored blocks until the latest durable offset satisfies the condition.
func (r *Run) AwaitStored(ctx context.Context, condition func(offset *data.MapValue) bool) error {
	for {
		latest := r.task.stored.Load()
		if latest.offset != nil && condition(latest.offset) {
			return nil
		}
		select {
		case <-latest.replaced:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// AwaitCheckpoint blocks until the emitter's current offset is durable. The caller holds the emitter.
func (r *Run) AwaitCheckpoint(ctx context.Context) error {
	e := r.Emitter
	want := e.Offset()
	if err := e.Flush(); err != nil || !connectors.StoreOffsets(r.Task) {
		return err
	}
	stored := func(offset *data.MapValue) bool { return data.OfMap(offset).Equal(data.OfMap(want)) }
	return e.Wait(func() error {
		for {
			round, cancel := context.WithTimeout(ctx, time.Second)
			err := r.AwaitStored(round, stored)
			if cancel(); err == nil || ctx.Err() != nil {
				return err
			}
			connectors.StoreOffsets(r.Task) // a request expires
		}
	})
}
