package engine

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/spool"
)

// metrics holds a task's numbers. It is safe for concurrent use.
type metrics struct {
	prefix string
	spool  *spool.Spool
	now    func() time.Time

	open, pending atomic.Int64 // objects before and after their cut
	oldest        atomic.Int64 // the arrival of the oldest record that is not uploaded, or 0

	uploads, uploadedBytes, uploadNanos, retries atomic.Int64

	mu        sync.Mutex // guards rotations, and orders the reservations
	rotations map[Reason]int64
}

func (m *metrics) rotated(reason Reason) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.rotations[reason]++
}

func (m *metrics) memory() int64 {
	return m.spool.Memory() + (m.open.Load()+m.pending.Load())*objectOverhead
}

// heapFactor is the resident memory that a live byte costs: the garbage collector lets the heap double.
const heapFactor = 2

// reserve reports the task's memory to the worker, and returns the bytes that the task should free.
func (m *metrics) reserve(tc connectors.SinkTaskContext) (excess int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return (connectors.ReserveMemory(tc, heapFactor*m.memory()) + heapFactor - 1) / heapFactor
}

func (m *metrics) collect() []connectors.Metric {
	gauge := func(name, help string, value float64) connectors.Metric {
		return connectors.Metric{Name: m.prefix + name, Help: help, Value: value}
	}
	counter := func(name, help string, value float64) connectors.Metric {
		return connectors.Metric{Name: m.prefix + name + "_total", Help: help, Value: value, Counter: true}
	}
	var age float64
	if oldest := m.oldest.Load(); oldest != 0 {
		age = float64(max(m.now().UnixMilli()-oldest, 0)) / 1000
	}
	out := []connectors.Metric{
		gauge("open_objects", "Objects that still take records.", float64(m.open.Load())),
		gauge("pending_objects", "Objects that are complete but not uploaded.", float64(m.pending.Load())),
		gauge("memory_bytes", "Memory of open and pending objects.", float64(m.memory())),
		gauge("spilled_bytes", "Bytes of open and pending objects in the spill file.", float64(m.spool.Spilled())),
		gauge("oldest_record_age_seconds", "Time since the oldest record arrived that is not uploaded.", age),
		counter("uploads", "Uploaded objects.", float64(m.uploads.Load())),
		counter("uploaded_bytes", "Bytes of uploaded objects.", float64(m.uploadedBytes.Load())),
		counter("upload_seconds", "Duration of successful uploads.", time.Duration(m.uploadNanos.Load()).Seconds()),
		counter("upload_retries", "Calls that were repeated because of an outage.", float64(m.retries.Load())),
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, reason := range slices.Sorted(maps.Keys(m.rotations)) {
		metric := counter("rotations", "Rotations by reason.", float64(m.rotations[reason]))
		metric.Labels = map[string]string{"reason": reason.String()}
		out = append(out, metric)
	}
	return out
}
