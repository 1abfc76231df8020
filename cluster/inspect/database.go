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

// reportsLog reports whether a task publishes the state of its database's log.
func reportsLog(reports []cluster.TaskReport) bool {
	return slices.ContainsFunc(reports, func(r cluster.TaskReport) bool {
		return r.Capture != nil && r.Capture.Log != nil
	})
}

// examineDatabase starts to examine the database of a change data capture connector whose task does not report on it:
// a slot also retains WAL while its connector is stopped or failed. The result is as in [survey.refresh].
func (in *Inspector) examineDatabase(s *store.Snapshot, name string, reports []cluster.TaskReport) <-chan struct{} {
	if reportsLog(reports) || !in.o.Plugins.CanInspect(s.Config(name)) {
		return nil
	}
	at := s.ConfigOffset(name)
	return in.databases.refresh(name,
		func(last examination, age time.Duration) bool { return last.config != at || age >= databaseRefresh },
		func(ctx context.Context, _ examination) (examination, error) {
			found, err := in.inspectDatabase(ctx, name, s.Config(name))
			if err != nil { // kept as an empty result, because frequent failed logins can lock an account
				in.o.Log.Debug("examining the connector's database failed", "connector", name, "err", err)
			}
			return examination{found, at}, nil
		})
}

func (in *Inspector) inspectDatabase(ctx context.Context, name string,
	config map[string]string) (capture.Findings, error) {
	resolved, err := in.configOf(ctx, name)
	if err != nil {
		return capture.Findings{}, in.o.Plugins.HideSecrets(err)
	}
	offsets, err := in.o.Herder.SourceOffsets(name, resolved).All(ctx, name)
	if err != nil {
		return capture.Findings{}, in.o.Plugins.HideSecrets(err)
	}
	return in.o.Plugins.Inspect(ctx, config, offsets)
}

// examinedDatabase returns the last result of [Inspector.examineDatabase], unless it is outdated.
func (in *Inspector) examinedDatabase(s *store.Snapshot, name string, reports []cluster.TaskReport) capture.Findings {
	found, age, ok := in.databases.get(name)
	if !ok || age >= databaseExpiry || found.config != s.ConfigOffset(name) || reportsLog(reports) {
		return capture.Findings{}
	}
	return found.Findings
}
