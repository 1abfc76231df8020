package decide

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/troupeio/troupe/cluster/assign"
	"github.com/troupeio/troupe/cluster/group"
	"github.com/troupeio/troupe/cluster/placement"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/commonconfig"
)

// round is the working state of one call of [Round].
type round struct {
	in     *Input
	out    *Output
	memory *Memory
	// log is a copy of in.Units, which the round updates with the deaths and quarantines that it finds.
	log map[assign.Unit]assign.Entry

	members  *members
	evidence *evidence
	jars     *jarLabels

	watching map[string]bool // nodes on which a suspected unit has just been started
	// stopping are the tasks, by connector, that have to stop before others of it start.
	stopping map[string][]assign.Unit
}

func newRound(in *Input, memory *Memory) *round {
	if memory.lives == nil {
		*memory = Memory{lives: make(map[string]life), victims: make(map[victim]assign.Death),
			handovers: make(map[string]*slowHandover)}
	}
	r := &round{in: in, out: &Output{Next: longestPause}, memory: memory, log: maps.Clone(in.Units),
		members: newMembers(in), stopping: make(map[string][]assign.Unit),
		jars: &jarLabels{in: in, classes: jarClasses(in.Group.Peers), builtIns: unevenBuiltIns(in.Group)}}
	r.evidence = &evidence{in: in, out: r.out, memory: memory, log: r.log, members: r.members}
	return r
}

// awaitLeases has the units of a node wait that a rebalance may have gone on without because
// Kafka did not reach it: it works on until its lease ends, which is later than the
// rebalance timeout. A node need not be waited for that was taken out in a hurry, that
// is back in another life or under another member id, or that this node's gossip has
// seen and lost while it sees half of the others: then its lease was a narrow one. Without
// gossip, a node is waited for only after a rebalance that may have timed out: otherwise its session has
// expired, and its lease before that.
func (r *round) awaitLeases() {
	seen := &r.in.Sightings
	expired := !seen.Gossip && r.in.Now.Sub(r.in.Group.TimedOut) >= r.in.LeaseSlack
	missed := make(map[string]time.Time)
	for _, e := range r.log {
		if e.State != assign.Assigned && e.State != assign.Revoking {
			continue
		}
		boot := group.BootOf(e.Member)
		_, alive := r.members.live[e.Member]
		_, back := r.members.byNode[e.Node]
		_, out := seen.Evicted[e.Member]
		lost := seen.EverSeen[boot] && !seen.Visible[boot] && 2*r.members.seen() >= len(r.in.Group.Peers)
		if alive || back || r.members.alive[boot] || out || expired || lost {
			continue
		}
		since, ok := r.memory.missed[e.Member]
		if !ok {
			since = r.in.Now
		}
		missed[e.Member] = since
	}
	r.memory.missed = missed
	for m, since := range missed {
		if left := since.Add(r.in.LeaseSlack).Sub(r.in.Now); left > 0 {
			r.members.lingers[m] = true
			r.out.Next = min(r.out.Next, left, lateLook)
		}
	}
}

// lateLook is how often the leader looks whether gossip still shows a node that the
// group is without.
const lateLook = 100 * time.Millisecond

// endDrains forgets drains of lives that have ended.
func (r *round) endDrains() {
	for id, n := range r.in.Drains {
		if n.Drain == assign.DrainNode || n.Drain == "" {
			continue
		}
		if p, ok := r.members.byNode[id]; !ok || p.Boot != n.Drain {
			r.out.EndedDrains = append(r.out.EndedDrains, id)
		}
	}
}

// place has the units placed and makes the records of what changes.
func (r *round) place() {
	in := placement.Input{Current: make(map[placement.Unit]string, len(r.log)), Connectors: r.wanted()}
	for _, id := range slices.Sorted(maps.Keys(r.members.byNode)) {
		p := r.members.byNode[id]
		n := placement.Node{ID: id, Capacity: p.Capacity, Labels: r.jars.labels(p), Limit: p.Limit,
			Draining: r.members.draining(p)}
		if left := r.members.unproven(p); left > 0 {
			// What runs is not moved to where it might wait for a session to end. What has
			// no owner waits for nobody; while gossip shows no other node it says nothing
			// about this one, and work is spread as if all were seen.
			n.NoMoves, n.Last = true, r.members.seen() > 1
			r.out.Next = min(r.out.Next, left)
		}
		in.Nodes = append(in.Nodes, n)
	}
	moving, under := 0, make(map[assign.Unit]bool)
	again := make(map[assign.Unit]string) // units that start again on the node that they had, and why
	outdated := make(map[assign.Unit]bool)
	for u, e := range r.log {
		if e.State != assign.Assigned && e.State != assign.Revoking {
			if p, there := r.members.byNode[e.To]; there && r.isWanted(u) && !r.members.draining(p) {
				in.Current[u], again[u] = e.To, r.whyNew(u)
			}
			continue // nobody has it
		}
		_, alive := r.members.live[e.Member]
		former := r.isOutdated(u, e)
		if r.members.lingers[e.Member] {
			under[u] = true // it is given to nobody yet
			if former {
				r.await(u)
			}
			continue
		}
		if e.State == assign.Revoking {
			if !alive || r.hasLetGo(u, e) {
				if !r.isWanted(u) {
					r.end(u, alive)
				} else if p, there := r.members.byNode[e.Node]; there && e.To == e.Node && !r.members.draining(p) {
					in.Current[u], again[u] = e.Node, e.Reason
				}
				continue // else placed anew below, if it is wanted
			}
			// Still on its way: it counts where it goes to, and is given to nobody.
			r.out.Moving = r.out.Moving || e.To != ""
			if e.To != e.Node {
				moving++
			}
			if former {
				r.await(u)
			}
			under[u] = true
			r.out.Next = min(r.out.Next, r.deadline(u, e).Sub(r.in.Now))
			in.Current[u] = cmp.Or(e.To, e.Node)
			continue
		}
		if alive {
			in.Current[u] = e.Node
			if former {
				r.await(u)
				outdated[u] = true
			}
		} else if p, back := r.members.byNode[e.Node]; back && !r.members.draining(p) {
			in.Current[u], again[u] = e.Node, "its node was started again" // in another life; it gets a new epoch there
		}
	}
	in.MaxMoves = r.moves(moving)
	plan := placement.Place(in)
	for _, u := range r.turns(plan.Assign) {
		if under[u] || r.log[u].State == assign.Quarantined {
			continue // its owner has not let go of it; nobody is to have it
		}
		if r.jars.awaitsScan(u.Connector, r.members.byNode[plan.Assign[u]]) {
			continue
		}
		r.begin(u, plan.Assign[u], r.whyNew(u))
	}
	for _, u := range r.turns(again) {
		if plan.Assign[u] == "" && !slices.Contains(plan.Drop, u) {
			r.begin(u, in.Current[u], again[u])
		}
	}
	for _, m := range plan.Moves {
		e := r.log[m.Unit]
		if _, alive := r.members.live[e.Member]; !alive || e.State != assign.Assigned {
			continue
		}
		if (m.Cause == placement.Load || m.Cause == placement.Spread) && r.evidence.onTrial(e, r.in.Now) {
			r.awaitTrial(e) // its node was chosen for the trial, and balance can wait
			continue
		}
		r.revoke(m.Unit, e, m.To, m.Reason)
		delete(outdated, m.Unit)
	}
	for _, u := range plan.Drop {
		delete(outdated, u)
		e := r.log[u]
		_, alive := r.members.live[e.Member]
		switch {
		case e.State == assign.Revoking && e.To == "": // under way
		case e.State == assign.Revoking:
			e.To = ""
			e.Reason = "it is no longer wanted"
			r.out.Changes = append(r.out.Changes, Change{u, &e.Record})
		case alive:
			r.revoke(u, e, "", "it is no longer wanted")
		default:
			r.end(u, false)
		}
	}
	r.revokeOutdated(outdated)
	r.noticeWaiting()
	for u, e := range r.log {
		if r.members.lingers[e.Member] {
			continue
		}
		if e.State != assign.Assigned && e.State != assign.Revoking && !r.isWanted(u) {
			r.drop(u)
		} else if _, here := in.Current[u]; !here && e.State == assign.Assigned && !r.isWanted(u) {
			r.end(u, false) // its node is gone, and so is what it ran
		}
	}
	for u, reason := range plan.Unplaced {
		if under[u] {
			continue
		}
		if e, ok := r.log[u]; !ok || e.State != assign.Unplaced || e.Reason != reason {
			r.set(u, assign.Record{State: assign.Unplaced, Config: r.in.Configs.Offset(), Reason: reason})
		}
	}
}

// wanted lists what should run, from the configurations.
func (r *round) wanted() []placement.Connector {
	var out []placement.Connector
	for _, name := range r.in.Configs.Connectors() {
		rules := commonconfig.Parse(r.in.Configs.Config(name)).Placement
		pc := placement.Connector{Name: name, Instance: true, Weight: rules.Weight}
		if target, ok := r.in.Configs.TargetState(name); !ok || target != connectors.Stopped {
			pc.Tasks = r.in.Configs.TaskCount(name)
		}
		// Rules that cannot be read are reported when the connector is validated.
		pc.Require, pc.Avoid, _ = placement.ParseRules(rules.Require, rules.Avoid)
		pc.Require = append(pc.Require, r.jars.needed(name)...)
		out = append(out, pc)
	}
	return out
}

func (r *round) isWanted(u assign.Unit) bool {
	if !r.in.Configs.Contains(u.Connector) {
		return false
	}
	if u.Task < 0 {
		return true
	}
	target, ok := r.in.Configs.TargetState(u.Connector)
	return (!ok || target != connectors.Stopped) && u.Task < r.in.Configs.TaskCount(u.Connector)
}

// moves says how many live moves may be begun now: gently, and for balance only once
// the nodes have been the same for a while. Drains do not wait.
func (r *round) moves(under int) int {
	settled := r.in.Sightings.StableSince.Add(r.in.Settle)
	free := max(0, r.in.MaxMoves-under)
	if left := settled.Sub(r.in.Now); left > 0 {
		for _, p := range r.members.byNode {
			if r.members.draining(p) {
				return free
			}
		}
		r.out.Next = min(r.out.Next, left)
		return 0
	}
	return free
}

func (r *round) whyNew(u assign.Unit) string {
	e, ok := r.log[u]
	switch {
	case !ok:
		return "it is new"
	case e.State == assign.Revoking:
		return e.Reason
	case e.State == assign.Unplaced:
		return "there is a node for it again"
	case e.State == assign.Waiting:
		return "it was its turn"
	}
	return "node " + e.Node + " is gone"
}

// set makes the record of a unit's new state, as of this round.
func (r *round) set(u assign.Unit, rec assign.Record) assign.Record {
	rec.Generation, rec.At = r.in.Group.Generation, r.in.Now.UnixMilli()
	r.out.Changes = append(r.out.Changes, Change{u, &rec})
	return rec
}

// drop makes the record that a unit is no more.
func (r *round) drop(u assign.Unit) {
	r.out.Changes = append(r.out.Changes, Change{u, nil})
}

// begin assigns a unit to a node unless it has to wait.
func (r *round) begin(u assign.Unit, node, reason string) {
	if r.mustWait(u) {
		return
	}
	if node, ok := r.mayStart(u, node); ok {
		r.assign(u, node, reason)
	} else {
		r.hold(u)
	}
}

func (r *round) assign(u assign.Unit, node, reason string) {
	p, e := r.members.byNode[node], r.log[u]
	since := int64(0)
	if _, alive := r.members.live[e.Member]; alive && e.State == assign.Revoking && !e.Outdated(u, r.in.Configs) {
		since = r.evidence.began(u, e)
	}
	r.noticeOverdue(u, e)
	r.countMove(u, node)
	r.set(u, assign.Record{State: assign.Assigned, Node: node, Member: p.Member, Config: r.in.Configs.Offset(),
		Since: since, Reason: reason, Deaths: e.Deaths})
}

// revoke has a unit stop. The record keeps the offset that the stay was decided on: it
// tells with which task configurations the task runs.
func (r *round) revoke(u assign.Unit, e assign.Entry, to, reason string) assign.Record {
	r.out.Moving = r.out.Moving || to != ""
	deadline := r.in.Now.Add(r.in.RevokeTimeout)
	return r.set(u, assign.Record{State: assign.Revoking, Node: e.Node, Member: e.Member, Epoch: e.Offset, To: to, Deadline: deadline.UnixMilli(),
		Config: e.Config, Since: r.evidence.began(u, e), Reason: reason, Deaths: e.Deaths})
}

// hasLetGo reports whether the owner of a unit that is revoked has ended it, or has had
// the time for that.
func (r *round) hasLetGo(u assign.Unit, e assign.Entry) bool {
	ended, told := r.in.Acked[u] // the first epoch of a log is 0
	return told && ended >= e.Epoch || !r.in.Now.Before(r.deadline(u, e))
}

// deadline is until when the owner of a unit that is revoked is waited for. The owner has its
// time from when this node read the record: that may have reached the log late, and the wall
// clock by which it was dated may have jumped since.
func (r *round) deadline(u assign.Unit, e assign.Entry) time.Time {
	if told, ok := r.in.RevokedAt[u]; ok {
		return told.Add(max(r.in.RevokeTimeout, time.Duration(e.Deadline-e.At)*time.Millisecond))
	}
	return time.UnixMilli(e.Deadline)
}

// end removes a unit that nobody wants any more. What its node would have written and
// left behind is done here if the node is gone.
func (r *round) end(u assign.Unit, alive bool) {
	r.noticeOverdue(u, r.log[u])
	r.drop(u)
	if !alive {
		r.out.Ended = append(r.out.Ended, u)
	}
}

// countMove counts a unit that is given to a node, if another one had it.
func (r *round) countMove(u assign.Unit, node string) {
	if e, ok := r.log[u]; ok && e.Node != "" && e.Node != node {
		r.out.Moved++
	}
}
