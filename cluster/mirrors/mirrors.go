// Package mirrors finds the connectors of a MirrorMaker flow, and gives their configuration, offsets and losses to the
// source connector's status and cutover.
package mirrors

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/herder"
	"github.com/troupeio/troupe/cluster/plugins"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/mirroring"
)

// Service implements [cluster.Mirrors]. It has no state, so any goroutine may use it.
type Service struct {
	Herder   *herder.Herder
	Configs  store.Configs
	Plugins  *plugins.Catalog
	Findings *finding.Keeper
}

// Status implements [cluster.Mirrors].
func (s *Service) Status(ctx context.Context, name string) (*mirroring.Status, error) {
	operator, flow, err := s.open(ctx, name)
	if err != nil {
		return nil, err
	}
	status, err := operator.Status(ctx, flow)
	return status, s.Plugins.HideSecrets(err)
}

// Cutover implements [cluster.Mirrors].
func (s *Service) Cutover(ctx context.Context, name string, r mirroring.CutoverRequest) (*mirroring.Cutover, error) {
	operator, flow, err := s.open(ctx, name)
	if err != nil {
		return nil, err
	}
	result, err := operator.Cutover(ctx, flow, r)
	if err == nil && len(r.Groups) == 0 {
		result.Stop = s.toStop(name)
	}
	return result, s.Plugins.HideSecrets(err)
}

func (s *Service) open(ctx context.Context, name string) (mirroring.Operator, mirroring.Flow, error) {
	var flow mirroring.Flow
	info, err := s.Herder.Connector(ctx, name)
	if err != nil {
		return nil, flow, err
	}
	if !s.is(mirroring.Source, info.Config) {
		return nil, flow, cluster.Errorf(http.StatusBadRequest, "Connector %s is not a %s", name, mirroring.Source)
	}
	s.Plugins.Registry.Await(ctx, connectors.ConnectorChoice(info.Config))
	operator, config, err := plugins.BuiltIn[mirroring.Operator](ctx, s.Plugins, s.withGroupFilter(name, info.Config))
	if err != nil {
		return nil, flow, s.Plugins.HideSecrets(cluster.Errorf(http.StatusBadRequest, "Connector %s: %v", name, err))
	}
	flow.Config, flow.Log = config, s.Plugins.Log.With("connector", name)
	flow.Offsets = func(ctx context.Context) ([]connectors.PartitionOffset, error) {
		offsets, err := s.Herder.SourceOffsets(name, config).All(ctx, name)
		return offsets, cmp.Or(err, s.Findings.Refresh(ctx))
	}
	flow.KnownLogs = s.Findings.Recorder(connectors.TaskID{Connector: name, Task: -1}, flow.Log).KnownLogs
	flow.Losses = func() (losses []connectors.Finding) {
		for _, e := range finding.Select(s.Findings.Of(name)) {
			losses = append(losses, e.Finding)
		}
		return losses
	}
	return operator, flow, nil
}

func (s *Service) is(class string, config map[string]string) bool {
	p, ok := s.Plugins.Registry.Connector(config["connector.class"])
	return ok && p.Class == mirroring.Package+class
}

// relatives returns the other connectors of a class that have the aliases of a connector.
func (s *Service) relatives(name, class string) []string {
	stored := s.Configs.Snapshot()
	aliases := func(name string) [2]string {
		config := stored.Config(name)
		return [2]string{strings.TrimSpace(config["source.cluster.alias"]),
			cmp.Or(strings.TrimSpace(config["target.cluster.alias"]), "target")}
	}
	return slices.DeleteFunc(stored.Connectors(), func(other string) bool {
		return other == name || aliases(other) != aliases(name) || !s.is(class, stored.Config(other))
	})
}

// withGroupFilter adds the group filter of the flow's checkpoint connector, if it has exactly one.
func (s *Service) withGroupFilter(name string, config map[string]string) map[string]string {
	config = maps.Clone(config)
	if names := s.relatives(name, mirroring.Checkpoint); len(names) == 1 {
		for setting, value := range s.Configs.Snapshot().Config(names[0]) {
			if setting == "groups" || strings.HasPrefix(setting, "groups.") {
				config[setting] = value
			}
		}
	}
	return config
}

// toStop returns a flow's connectors. It omits the shared ones while another source connector needs them.
func (s *Service) toStop(name string) []string {
	for _, other := range s.relatives(name, mirroring.Source) {
		if state, _ := s.Configs.Snapshot().TargetState(other); state != connectors.Stopped {
			return []string{name}
		}
	}
	return slices.Concat([]string{name}, s.relatives(name, mirroring.Checkpoint), s.relatives(name, mirroring.Heartbeat))
}
