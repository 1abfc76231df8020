package coordinator

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/assign"
	"github.com/troupeio/troupe/cluster/group"
	"github.com/troupeio/troupe/internal/topiclimit"
)

// AwaitLeft implements [cluster.Nodes].
func (c *Coordinator) AwaitLeft(ctx context.Context, member string) error {
	for {
		change := c.loop.change()
		st := c.member.State()
		if _, there := st.Peer(member); st.Member != "" && (!there || c.roster.isGone(member)) {
			return nil
		}
		select {
		case <-change:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Drain implements [cluster.Nodes]. If node is a boot id, only that process run is drained.
func (c *Coordinator) Drain(ctx context.Context, node string, drain bool) error {
	if err := c.leader.here(ctx); err != nil { // who is known is the leader's to say
		return err
	}
	rec := &assign.NodeRecord{Drain: assign.DrainNode, At: time.Now().UnixMilli()}
	known := false
	for _, p := range c.member.State().Peers {
		if p.Boot == node {
			node, rec.Drain, known = p.ID, p.Boot, true
			break
		}
		known = known || p.ID == node
	}
	if _, there := c.o.Log.Nodes()[node]; !known && !there {
		return cluster.Errorf(404, "Unknown node %s", node)
	}
	if !drain {
		rec = nil
	}
	return c.leader.appendHere(ctx, c.o.Log.NodeRecord(node, rec))
}

// View implements [cluster.Nodes].
func (c *Coordinator) View(context.Context) (cluster.View, error) {
	st := c.member.State()
	v := cluster.View{Group: c.o.Group, Node: c.o.Node, Generation: st.Generation, Lease: c.member.Lease().Left()}
	v.Standstill = c.leaseView.Standstill()
	units, drains := c.o.Log.Units(), c.o.Log.Nodes()
	type load struct{ connectors, tasks int }
	loads := make(map[string]load)
	for u, e := range units {
		uv := cluster.UnitView{Unit: u, Epoch: e.Stay(), State: e.State, Reason: e.Reason, Since: time.UnixMilli(e.At)}
		if e.State == assign.Assigned || e.State == assign.Revoking {
			uv.Node = e.Node
			l := loads[e.Member]
			if u.Task < 0 {
				l.connectors++
			} else {
				l.tasks++
			}
			loads[e.Member] = l
		}
		v.Units = append(v.Units, uv)
	}
	slices.SortFunc(v.Units, func(a, b cluster.UnitView) int {
		return cmp.Or(cmp.Compare(a.Unit.Connector, b.Unit.Connector), cmp.Compare(a.Unit.Task, b.Unit.Task))
	})
	for _, p := range st.Peers {
		nv := cluster.NodeView{ID: p.ID, Member: p.Member, Boot: p.Boot, URL: p.URL, Gossip: p.Gossip,
			Version: p.Version, State: "running",
			Capacity: cmp.Or(p.Capacity, 1), Labels: maps.Clone(p.Labels), Connectors: loads[p.Member].connectors, Tasks: loads[p.Member].tasks}
		nv.LimitsTopics = p.Labels[topiclimit.LabelKey] != ""
		delete(nv.Labels, topiclimit.LabelKey)
		switch d := drains[p.ID].Drain; {
		case c.roster.isGone(p.Member):
			nv.State = "gone"
		case d == assign.DrainNode:
			nv.State = "draining"
		case d != "" && d == p.Boot:
			nv.State = "leaving"
		case c.o.Gossip != nil && p.ID != c.o.Node && !c.o.Gossip.Sees(p.Boot):
			nv.State = "silent"
		}
		if p.Member == st.Leader {
			v.Leader = p.ID
		}
		v.Nodes = append(v.Nodes, nv)
	}
	for _, m := range c.o.Log.Moves() {
		v.Moves = append(v.Moves, cluster.MoveView(m))
	}
	if c.o.Gossip != nil {
		v.Unreachable = c.o.Gossip.Unreachable()
	}
	return v, nil
}

// CanDiscard reports whether a member's version of Troupe can discard dead-letter records. It is true for a member
// that has left.
func (c *Coordinator) CanDiscard(member string) bool {
	p, ok := c.member.State().Peer(member)
	return !ok || slices.Contains(p.Can, group.DiscardsLetters)
}

// OtherNodes returns the ID and URL of each other live node.
func (c *Coordinator) OtherNodes() []cluster.NodeView {
	var others []cluster.NodeView
	for _, p := range c.member.State().Peers {
		if p.ID != c.o.Node && !c.roster.isGone(p.Member) {
			others = append(others, cluster.NodeView{ID: p.ID, URL: p.URL})
		}
	}
	return others
}
