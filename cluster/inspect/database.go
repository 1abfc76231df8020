package inspect

import (
	"context"
	"slices"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/internal/capture"
)

const (
	// databaseRefresh is how often the database of a connector without a reporting task is examined.
	databaseRefresh = time.Minute
	// databaseExpiry is the age at which the result is unknown again.
	databaseExpiry = 5 * time.Minute
)

// examination is the result of examining a connector's database.
type examination struct {
	capture.Findings
	config int64 // offset of the configuration that was used
}

// examiner examines the databases of change data capture connectors whose tasks do not report on them: a slot also
// retains WAL while its connector is stopped or failed.
type examiner struct {
	*survey[examination] // by connector
	o                    *Options
	configOf             func(ctx context.Context, name string) (map[string]string, error)
}

// reportsLog reports whether a task publishes the state of its database's log.
func reportsLog(reports []cluster.TaskReport) bool {
	return slices.ContainsFunc(reports, func(r cluster.TaskReport) bool {
		return r.Capture != nil && r.Capture.Log != nil
	})
}

// examine starts to examine a connector's database if that is due. The result is as in [survey.refresh].
func (x *examiner) examine(s *store.Snapshot, name string, reports []cluster.TaskReport) <-chan struct{} {
	if reportsLog(reports) || !x.o.Plugins.CanInspect(s.Config(name)) {
		return nil
	}
	at := s.ConfigOffset(name)
	return x.refresh(name,
		func(last examination, age time.Duration) bool { return last.config != at || age >= databaseRefresh },
		func(ctx context.Context, _ examination) (examination, error) {
			found, err := x.inspect(ctx, name, s.Config(name))
			if err != nil { // kept as an empty result, because frequent failed logins can lock an account
				x.o.Log.Debug("examining the connector's database failed", "connector", name, "err", err)
			}
			return examination{found, at}, nil
		})
}

func (x *examiner) inspect(ctx context.Context, name string,
	config map[string]string) (capture.Findings, error) {
	resolved, err := x.configOf(ctx, name)
	if err != nil {
		return capture.Findings{}, x.o.Plugins.HideSecrets(err)
	}
	offsets, err := x.o.Herder.SourceOffsets(name, resolved).All(ctx, name)
	if err != nil {
		return capture.Findings{}, x.o.Plugins.HideSecrets(err)
	}
	return x.o.Plugins.Inspect(ctx, config, offsets)
}

// result returns the last result of [examiner.examine], unless it is outdated.
func (x *examiner) result(s *store.Snapshot, name string, reports []cluster.TaskReport) capture.Findings {
	found, age, ok := x.get(name)
	if !ok || age >= databaseExpiry || found.config != s.ConfigOffset(name) || reportsLog(reports) {
		return capture.Findings{}
	}
	return found.Findings
}
