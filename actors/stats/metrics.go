package stats

import (
	"sync/atomic"
	"time"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// Metrics are one task's numbers: plain atomics, so that the hot path pays an
// addition, read by whoever exports them. Times are in nanoseconds. They outlive
// the restarts of a task and end with its actor.
//
// The maxima are taken away by [Timing.TakeMax] and the like, so a task's numbers
// have one exporter.
type Metrics struct {
	pipeline.Counters

	Polled, Written      atomic.Int64 // source: records polled; acknowledged
	Read, Sent           atomic.Int64 // sink: records consumed; put
	Accepted             atomic.Int64 // sink: records that the destination has accepted
	Active               Level        // source: records polled and not settled; sink: consumed and not committed
	Batches              atomic.Int64
	BatchMax             atomic.Int64
	PollTime, PutTime    Timing
	CommitTime           Timing
	BatchTime            Timing // from poll or consume until settled
	Commits, CommitFails atomic.Int64
	Transaction          Level        // records of a transaction
	Missing              atomic.Int64 // see [Account.Missing]
	CommitSeq            atomic.Int64
	Partitions           atomic.Int64
	PutRetries           atomic.Int64
	RequestedRestarts    atomic.Int64
	RunFailures          atomic.Int64 // failures that ended a run, except those of a record, which Errors counts
	StalledSince         atomic.Int64 // epoch ms; 0: it is not
	Newest               atomic.Int64 // source: timestamp of the newest record, or when it was polled; 0: there was none
	Lag                  Lag
	Traffic              kafkaprops.Traffic // of the source's producer or the sink's consumer

	Restarts, Failed, BackoffMs   atomic.Int64
	Abandoned, Goroutines, Credit atomic.Int64
	Mailbox                       atomic.Int64 // batches that are between two stages

	Published atomic.Pointer[Published] // of the current run; nil between runs

	finishedAtFailure atomic.Pointer[int64] // nil: the task has not failed
}

// Delivered returns the number of records that the destination has accepted. A source's destination is Kafka.
func (m *Metrics) Delivered() int64 { return m.Written.Load() + m.Accepted.Load() }

// MarkFailure notes that a run has ended with a failure.
func (m *Metrics) MarkFailure() { m.finishedAtFailure.Store(new(m.Written.Load() + m.Read.Load())) }

// NoProgress reports whether the task has failed and has finished no record since. A source's record is finished when
// Kafka has acknowledged it, and a sink's when its offset is committed: a sink that buffers can accept the same
// records in every run, and fail each time that it flushes them.
func (m *Metrics) NoProgress() bool {
	at := m.finishedAtFailure.Load()
	if at == nil {
		return false
	}
	if read := m.Read.Load(); read > 0 {
		return read-m.Active.Load() <= *at
	}
	return m.Written.Load() == *at
}

// ResetLevels clears the gauges of a run that has ended.
func (m *Metrics) ResetLevels() {
	m.Mailbox.Store(0)
	m.Credit.Store(0)
	m.Partitions.Store(0)
	m.Active.now.Store(0)
	m.Lag.Forget()
	m.StalledSince.Store(0)
}

// Timing counts durations. Count and Sum only grow; [Timing.TakeMax] resets Max.
type Timing struct{ Count, Sum, Max atomic.Int64 }

// Add counts one duration.
func (t *Timing) Add(d time.Duration) {
	t.Count.Add(1)
	t.Sum.Add(int64(d))
	StoreMax(&t.Max, int64(d))
}

// TakeMax returns the longest duration since the last call and forgets it.
func (t *Timing) TakeMax() int64 { return t.Max.Swap(0) }

// Level is a gauge that also tracks the average and the maximum of its stored values, one per batch.
type Level struct{ now, Count, Sum, Max atomic.Int64 }

// Store sets the level.
func (l *Level) Store(v int64) {
	l.now.Store(v)
	l.Count.Add(1)
	l.Sum.Add(v)
	StoreMax(&l.Max, v)
}

// Load returns the present level.
func (l *Level) Load() int64 { return l.now.Load() }

// TakeMax returns the highest level since the last call and forgets it.
func (l *Level) TakeMax() int64 { return l.Max.Swap(0) }

// StoreMax raises a to v if v is larger.
func StoreMax(a *atomic.Int64, v int64) {
	for {
		old := a.Load()
		if v <= old || a.CompareAndSwap(old, v) {
			return
		}
	}
}
