package sink

import (
	"sync/atomic"

	"github.com/troupeio/troupe/connectors"
)

// metrics are the counters of a task. They are safe for concurrent use.
type metrics struct {
	commits, retries atomic.Int64
	lastCommit       atomic.Int64 // in milliseconds since 1970
}

func (m *metrics) collect() []connectors.Metric {
	return []connectors.Metric{
		{Name: "troupe_iceberg_commits_total", Counter: true, Value: float64(m.commits.Load()),
			Help: "Batches committed to tables."},
		{Name: "troupe_iceberg_commit_retries_total", Counter: true, Value: float64(m.retries.Load()),
			Help: "Commits repeated after an outage or many conflicts."},
		{Name: "troupe_iceberg_last_commit_timestamp_seconds", Value: float64(m.lastCommit.Load()) / 1e3,
			Help: "The time of the task's last commit, or 0."},
	}
}
