package coordinator

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/assign"
	"github.com/troupeio/troupe/cluster/group"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/commonconfig"
)

// This file has the methods that the herder calls while it serves a request.

// AwaitLeader returns nil if this node leads and may write. Otherwise it waits for a leader and returns an
// [cluster.Elsewhere], or a [cluster.NotHere] for a forwarded request.
func (c *Coordinator) AwaitLeader(ctx context.Context) error { return c.leader.here(ctx) }

// Unwritable returns the reason why the cluster accepts no writes, or nil. outage reports whether Kafka has
// supported transactions since this node started.
func (c *Coordinator) Unwritable() (outage bool, reason error) {
	return c.leader.hadTransactions.Load(), c.leader.unable()
}

// Refresh reads the config topic to its end.
func (c *Coordinator) Refresh(ctx context.Context) error { return c.o.Configs.Refresh(ctx) }

// LiveSettings reports whether every node applies live settings without restarting its tasks.
func (c *Coordinator) LiveSettings() bool { return c.member.State().AllCan(group.LiveSettings) }

// Assignment returns the member id and the offset of the last record about u in the assignment log, or zeros.
func (c *Coordinator) Assignment(u cluster.Unit) (member string, epoch int64) {
	e, _ := c.o.Log.Unit(u)
	return e.Member, e.Offset
}

// AwaitOwner returns nil if this node runs u. If another node does, it returns an [cluster.Elsewhere], or a
// [cluster.NotHere] for a forwarded request. While no node runs u, it waits.
func (c *Coordinator) AwaitOwner(ctx context.Context, u cluster.Unit) error {
	ctx, cancel := context.WithTimeout(ctx, ownedTimeout)
	defer cancel()
	for {
		change := c.loop.change()
		e, ok := c.o.Log.Unit(u)
		st := c.member.State()
		switch {
		case ok && e.State == assign.Assigned && e.Member == st.Member && st.Member != "":
			return nil
		case ok && e.State == assign.Assigned && !c.roster.isGone(e.Member):
			if cluster.Forwarded(ctx) {
				return &cluster.NotHere{Why: fmt.Sprintf("%s does not run on node %s", u, c.o.Node)}
			}
			if p, there := st.Peer(e.Member); there && p.URL != "" {
				return &cluster.Elsewhere{URL: p.URL, Member: p.Member}
			}
		}
		select {
		case <-change:
		case <-ctx.Done():
			why := "no node has been given it yet"
			if ok {
				why = fmt.Sprintf("it is %s: %s", e.State, e.Reason)
			}
			return cluster.Errorf(500, "Request timed out: %s runs on no node now (%s)", u, why)
		}
	}
}

// ownedTimeout is how long a restart waits for its connector or task to have a place.
const ownedTimeout = 10 * time.Second

// Release lets units start at once that are quarantined or wait after a node's death, and reports whether there were
// any. If there are and another node leads, the error is an [cluster.Elsewhere].
func (c *Coordinator) Release(ctx context.Context, units ...cluster.Unit) (bool, error) {
	var recs []*kgo.Record
	for _, u := range units {
		if e, ok := c.o.Log.Unit(u); ok && (e.State == assign.Quarantined || e.State == assign.Waiting && len(e.Deaths) > 0) {
			recs = append(recs, c.o.Log.UnitRecord(u, nil))
		}
	}
	if len(recs) == 0 {
		return false, nil
	}
	return true, c.leader.appendHere(ctx, recs...) // what is read back has the leader decide
}

// AwaitTasksStopped waits until no node runs a task of the connector, but no longer than a task may take to stop.
func (c *Coordinator) AwaitTasksStopped(ctx context.Context, connector string) {
	ctx, cancel := context.WithTimeout(ctx, c.o.RevokeTimeout)
	defer cancel()
	for {
		change := c.loop.change()
		if !c.o.Log.HasTasks(connector) {
			return
		}
		select {
		case <-change:
		case <-ctx.Done():
			return
		}
	}
}

// movePause bounds AwaitMove.
const movePause = 100 * time.Millisecond

// AwaitMove waits briefly for the assignments to change. It always returns true, because units can move.
func (c *Coordinator) AwaitMove(ctx context.Context) bool {
	select {
	case <-c.loop.change():
	case <-time.After(movePause):
	case <-ctx.Done():
	}
	return true
}

// PutOffsets writes the offsets of a stopped source connector. They carry an epoch later than any assignment of its
// tasks, so that a late write of a former task does not count.
func (c *Coordinator) PutOffsets(ctx context.Context, name string, to store.Offsets,
	offs []connectors.PartitionOffset) error {
	if c.o.Fence != nil {
		return c.fencer.alterFenced(ctx, name, to, offs)
	}
	return to.Put(ctx, name, offs, store.WithAll(store.EpochHeader(c.o.Log.Last())))
}

// EvictSinkTasks removes the static members of a sink's tasks from its consumer group, and reports whether it did.
// It does nothing while a node still runs one of the tasks. config is resolved.
func (c *Coordinator) EvictSinkTasks(ctx context.Context, name string, config map[string]string) (bool, error) {
	if c.o.Log.HasTasks(name) {
		return false, nil
	}
	for i := range commonconfig.Parse(config).TasksMax {
		if err := c.decider.evictTask(ctx, cluster.Unit{Connector: name, Task: i}, config); err != nil {
			return false, err
		}
	}
	return true, nil
}
