package sink

import (
	"context"
	"errors"
	"testing"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
)

func wantWritten(t *testing.T, r *sinkRun, want int64) {
	t.Helper()
	if got := r.Metrics.Delivered(); got != want {
		t.Errorf("%d records are written, want %d", got, want)
	}
}

func writtenRun(t *testing.T, plugin connectors.SinkTask) *sinkRun {
	r := bookedRun(plugin)
	t.Cleanup(r.run.Cancel)
	r.assigned.continueTally(booked, newBalance(0), 0)
	return r
}

func TestWrittenCountsAcceptedRecords(t *testing.T) {
	var r *sinkRun
	refusesSecond := puts(func(recs []data.Record) error {
		if len(recs) < 2 {
			return nil
		}
		return errantReporter{r.putter}.Report(r.run.Context(), &recs[1], errors.New("bad"))
	})
	t.Run("a sink without a buffer", func(t *testing.T) {
		r = writtenRun(t, refusesSecond)
		mustPut(t, r, polled(r, offsetsFrom(0, 10)))
		wantWritten(t, r, 9)
		r.putter.commit(nil, true)
		wantWritten(t, r, 9)
	})
	t.Run("a sink that buffers", func(t *testing.T) {
		var safe int64
		r = writtenRun(t, lateSink{refusesSecond, &safe})
		mustPut(t, r, polled(r, offsetsFrom(0, 10)))
		for _, step := range [][2]int64{{0, 0}, {4, 3}, {4, 3}, {10, 9}} {
			safe = step[0]
			r.putter.commit(nil, true)
			wantWritten(t, r, step[1])
		}
	})
	t.Run("a sink that buffers more than the tally holds", func(t *testing.T) {
		safe := int64(2)
		r = writtenRun(t, lateSink{takesAll, &safe})
		mustPut(t, r, polled(r, offsetsFrom(0, 10)))
		r.assigned.balanceAt(booked, r.assigned.of(booked).tally, 8)
		r.putter.commit(nil, true)
		wantWritten(t, r, 2)
		safe = 10
		r.putter.commit(nil, true)
		wantWritten(t, r, 10)
	})
	t.Run("a sink that counts by itself", func(t *testing.T) {
		r = writtenRun(t, lateSink{takesAll, new(int64(10))})
		count := r.putter.pluginContext().CountWritten()
		mustPut(t, r, polled(r, offsetsFrom(0, 10)))
		count(7)
		r.putter.commit(nil, true)
		wantWritten(t, r, 7)
	})
}

// flushingSink fails to flush while *err is set.
type flushingSink struct {
	puts
	err *error
}

func (s flushingSink) Flush(context.Context, map[connectors.TopicPartition]int64) error {
	return *s.err
}

// TestBufferingSinkWaits: a sink that takes records and then cannot write them reports a wait until it can.
func TestBufferingSinkWaits(t *testing.T) {
	var flushErr, putErr error
	r := writtenRun(t, flushingSink{func([]data.Record) error { return putErr }, &flushErr})
	mustPut(t, r, polled(r, offsetsFrom(0, 3)))
	for _, tt := range []struct {
		name string
		err  *error
		call func() error
	}{
		{"an empty put", &putErr, r.putter.putNothing},
		{"a flush", &flushErr, func() error { r.putter.commit(nil, true); return nil }},
	} {
		for _, *tt.err = range []error{connectors.Retriable(errors.New("refused")), nil} {
			if err := tt.call(); err != nil || r.run.Waits().Destination() != (*tt.err != nil) {
				t.Errorf("after %s that returned %v: error %v, waits %t", tt.name, *tt.err, err,
					r.run.Waits().Destination())
			}
		}
	}
}
