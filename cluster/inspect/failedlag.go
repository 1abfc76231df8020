package inspect

import (
	"context"
	"slices"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/connectors"
)

const (
	// failedLagRefresh is how often the lag of a failed sink is measured while it is being read.
	failedLagRefresh = 10 * time.Second
	// failedLagExpiry is the age at which that lag is unknown again.
	failedLagExpiry = 2 * time.Minute
)

// FailedLag implements [cluster.Watcher].
func (in *Inspector) FailedLag(ctx context.Context, name string) (records *int64, seconds *float64) {
	return in.failedLag(ctx, name, failedLagRefresh)
}

// SampleFailedLag is [Inspector.FailedLag] for the series, which reads it for as long as the sink stays failed.
func (in *Inspector) SampleFailedLag(ctx context.Context, name string) *int64 {
	records, _ := in.failedLag(ctx, name, time.Minute)
	return records
}

// failedLag returns the last measurement, and starts a new one if that is older than refresh.
func (in *Inspector) failedLag(ctx context.Context, name string, refresh time.Duration) (records *int64,
	seconds *float64) {
	status, err := in.o.Herder.Status(ctx, name)
	if err != nil || status.Type != string(connectors.SinkKind) {
		return nil, nil
	}
	failed := func(s cluster.InstanceStatus) bool {
		return s.State == "FAILED" || s.State == "RESTARTING" && s.Trace != ""
	}
	if !failed(status.Connector) &&
		!slices.ContainsFunc(status.Tasks, func(t cluster.TaskStatus) bool { return failed(t.InstanceStatus) }) {
		return nil, nil
	}
	in.failedLags.refresh(name,
		func(_ cluster.ConnectorLag, age time.Duration) bool { return age >= refresh },
		func(ctx context.Context, _ cluster.ConnectorLag) (cluster.ConnectorLag, error) {
			return in.Lag(ctx, name, "")
		})
	lag, age, ok := in.failedLags.get(name)
	if !ok || age >= failedLagExpiry {
		return nil, nil
	}
	if records, seconds = lag.Total(); seconds != nil && *seconds > 0 {
		*seconds += age.Seconds()
	}
	return records, seconds
}
