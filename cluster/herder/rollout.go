package herder

import (
	"context"
	"maps"
	"strconv"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/connectors"
)

// rolloutTimeout bounds the read of the config topic for one call of Rollout.
const rolloutTimeout = 5 * time.Second

// Rollout implements [cluster.API].
func (h *Herder) Rollout(ctx context.Context, name string) (cluster.ConnectorStatus, *cluster.Rollout, error) {
	readCtx, cancel := context.WithTimeout(ctx, rolloutTimeout)
	defer cancel()
	caughtUp := h.o.Cluster.Refresh(readCtx) == nil
	status, err := h.Status(ctx, name)
	if err != nil {
		return status, nil, err
	}
	s := h.o.Configs.Snapshot()
	out := &cluster.Rollout{CaughtUp: caughtUp, Target: "RUNNING", Tasks: -1}
	if target, ok := s.TargetState(name); ok && target != connectors.Started {
		out.Target = target.String()
	}
	if s.TasksOffset(name) >= 0 && !s.Inconsistent(name) && maps.Equal(s.AppliedConfig(name), s.Config(name)) {
		out.Tasks = s.TaskCount(name)
	}
	out.Units = append(out.Units, unitRollout(-1, status.Connector.Run, s.ConfigOffset(name)))
	for _, t := range status.Tasks {
		unit := unitRollout(t.ID, t.Run, s.TasksOffset(name))
		unit.Current = unit.Current && t.ID < out.Tasks
		out.Units = append(out.Units, unit)
	}
	return status, out, nil
}

func unitRollout(task int, run store.Run, stored int64) cluster.UnitRollout {
	if !run.Known() {
		return cluster.UnitRollout{Task: task}
	}
	return cluster.UnitRollout{Task: task, Run: strconv.FormatInt(run.ID, 36), Current: run.Config == stored}
}
