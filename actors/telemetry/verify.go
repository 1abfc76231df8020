package telemetry

import (
	"time"

	"github.com/troupeio/troupe/actors/verify"
)

// Verified holds a sink's stored results of troupe verify.
type Verified struct {
	Targets       []verify.Target
	LastCompleted time.Time
	Interval      time.Duration // 0 if no runs are scheduled
}

func verifyMetrics() []metric {
	return []metric{
		{name: "troupe_verify_rows", extra: []string{"target", "result"},
			help: "Rows of a table or index by their result in its last run of troupe verify.",
			each: func(v *view) (points []point) {
				for _, t := range v.health.Verified.Targets {
					for _, result := range verify.Results {
						labels := []string{t.Name, string(result)}
						points = append(points, point{labels: labels, value: float64(t.Counts[result])})
					}
				}
				return points
			}},
		{name: "troupe_verify_last_completed_timestamp_seconds",
			help: "End of the last run of troupe verify that compared all tables; 0 before the first scheduled one.",
			each: func(v *view) []point {
				if s := v.health.Verified; s.Interval > 0 || !s.LastCompleted.IsZero() {
					return []point{{value: float64(max(0, s.LastCompleted.Unix()))}}
				}
				return nil
			}},
		{name: "troupe_verify_interval_seconds", help: "The sink's troupe.verify.interval.ms, if it is set.",
			each: func(v *view) []point {
				if interval := v.health.Verified.Interval; interval > 0 {
					return []point{{value: interval.Seconds()}}
				}
				return nil
			}},
	}
}
