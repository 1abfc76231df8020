package decide

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/cluster/assign"
	"github.com/troupeio/troupe/cluster/group"
	"github.com/troupeio/troupe/cluster/placement"
	"github.com/troupeio/troupe/internal/commonconfig"
)

// A connector or task can take down the process that runs it, and then the next one.
// Which of them did it cannot be seen from outside, and most nodes die for reasons of
// their own. So the leader notes each death in the log entries of the units that had
// just been started there, and has those start again on trial: one at a time on each
// node, watched for a while. What the deaths of a unit prove is decided in suspicion.go.
//
// A node that is started again says how its former life ended. What no unit can have
// done is struck off again, even after a quarantine.

const (
	// sameStart is how close to the last start of a node another one counts as last too.
	sameStart = 2 * time.Second
	// newFor is how long after its configuration was written a unit counts as new: that
	// it has never run before is reason enough to suspect it.
	newFor = 10 * time.Second
)

// blame notes the deaths of this round in the entries of the units that are suspected.
// A death counts if this process was running when the unit started, or if the dead node reports it after its restart.
func (ev *evidence) blame() {
	dead := make(map[string][]assign.Unit) // by member id
	self, _ := ev.in.Group.Peer(ev.in.Group.Member)
	for u, e := range ev.log {
		if _, alive := ev.members.live[e.Member]; alive || e.Member == "" ||
			e.State != assign.Assigned && e.State != assign.Revoking {
			continue
		}
		if d := ev.in.Drains[e.Node].Drain; d != "" && d == group.BootOf(e.Member) || ev.in.QuarantineWindow <= 0 {
			continue // it had said that it was leaving
		}
		if e.At < self.Since && !ev.isReported(e) || ev.members.lingers[e.Member] {
			continue // both nodes may have lost their power, or the node is still alive
		}
		dead[e.Member] = append(dead[e.Member], u)
	}
	for _, member := range slices.Sorted(maps.Keys(dead)) {
		ev.charge(member, dead[member])
	}
}

// isReported reports whether the node of an entry has restarted and reports that the entry's process died while its
// machine kept running. That is the only evidence when tasks crash all nodes at once. The time of such a death is
// unknown, so diedAt uses the start of the new process, which never makes a unit's run look shorter than it was.
// A single worker is exempt: it has no other node to protect, or to try a suspect on.
func (ev *evidence) isReported(e assign.Entry) bool {
	return len(ev.members.byNode) > 1 && slices.ContainsFunc(ev.members.byNode[e.Node].Lives, func(l group.Life) bool {
		return l.Boot == group.BootOf(e.Member) && l.End != group.Ended && l.End != group.Rebooted
	})
}

// charge notes the death of a member in the entries of those of its units that are
// suspected: the ones on trial there, or else the ones that it had started last.
func (ev *evidence) charge(member string, units []assign.Unit) {
	boot := group.BootOf(member)
	died := ev.diedAt(ev.log[units[0]])
	var suspects []assign.Unit
	for _, u := range units {
		if ev.onTrial(ev.log[u], died) {
			suspects = append(suspects, u)
		}
	}
	trial := len(suspects) > 0
	if !trial {
		last := int64(0)
		for _, u := range units {
			last = max(last, ev.began(u, ev.log[u]))
		}
		for _, u := range units {
			at := time.UnixMilli(ev.began(u, ev.log[u]))
			if died.Sub(at) <= ev.in.QuarantineWindow && time.UnixMilli(last).Sub(at) <= sameStart {
				suspects = append(suspects, u)
			}
		}
	}
	for _, u := range units {
		if d := ev.death(u, boot, died); d.Lived <= ev.in.QuarantineWindow.Milliseconds() {
			ev.memory.victims[victim{boot, u}] = d
		}
	}
	charged := make(map[assign.Unit]assign.Entry)
	found, doubted := false, false
	for _, u := range suspects {
		e := ev.log[u]
		before := func(d assign.Death) bool { return d.Boot == boot } // it was taken for dead then
		d := ev.death(u, boot, died)
		d.Alone = len(suspects) == 1 && (trial || ev.isNew(u, e) || d.Lived > shortLife.Milliseconds())
		e.Deaths = ev.unexplained(u, append(slices.DeleteFunc(slices.Clone(e.Deaths), before), d), false)
		charged[u] = e
		found = found || ev.isGuilty(e.Deaths)
		doubted = doubted || len(e.Deaths) > 0 && !e.Deaths[len(e.Deaths)-1].Killed
	}
	if doubted {
		ev.out.notice(slog.LevelWarn, "a node died soon after it had started these", "node", ev.log[suspects[0]].Node,
			"units", some(suspects))
	}
	for u, e := range charged {
		if !found || ev.isGuilty(e.Deaths) { // with a culprit the death is explained
			ev.log[u] = e
		}
	}
}

// death is that of a node as one of its units sees it.
func (ev *evidence) death(u assign.Unit, boot string, at time.Time) assign.Death {
	e := ev.log[u]
	return assign.Death{Node: e.Node, Boot: boot, At: at.UnixMilli(), Lived: max(0, at.UnixMilli()-ev.began(u, e))}
}

// some names units for a line of the log.
func some(units []assign.Unit) string {
	const most = 10
	names := make([]string, 0, len(units))
	for _, u := range units {
		names = append(names, u.String())
	}
	slices.Sort(names)
	if len(names) > most {
		names = append(names[:most], fmt.Sprintf("and %d more", len(names)-most))
	}
	return strings.Join(names, ", ")
}

// configured returns where in the config topic the configuration of a unit stands, and
// when it was written.
func (ev *evidence) configured(u assign.Unit) (offset int64, at time.Time) {
	if u.Task >= 0 {
		return ev.in.Configs.TasksOffset(u.Connector), ev.in.Configs.TasksTime(u.Connector)
	}
	return ev.in.Configs.ConfigOffset(u.Connector), ev.in.Configs.ConfigTime(u.Connector)
}

// began is when a unit was started with the configuration that it has, in ms since the
// epoch. A live move does not make it new: it has shown for longer what it does.
func (ev *evidence) began(u assign.Unit, e assign.Entry) int64 {
	at := cmp.Or(e.Since, e.At)
	if offset, written := ev.configured(u); offset >= e.Config {
		at = max(at, written.UnixMilli())
	}
	return at
}

// isNew reports whether a unit was started for the first time with its configuration.
func (ev *evidence) isNew(u assign.Unit, e assign.Entry) bool {
	_, written := ev.configured(u)
	return time.UnixMilli(e.At).Sub(written) < newFor
}

// isReconfigured reports whether a unit has a configuration that is newer than its entry in
// the log: a task once it has one of its own that was made from the connector's.
func (ev *evidence) isReconfigured(u assign.Unit, e assign.Entry) bool {
	return ev.in.Configs.ConfigOffset(u.Connector) >= e.Config &&
		(u.Task < 0 || ev.in.Configs.TasksOffset(u.Connector) >= e.Config)
}

// quarantine takes the guilty out of this round's work and says so in the log. A new
// configuration lets a unit out.
func (r *round) quarantine() {
	for u, e := range r.log {
		switch {
		case e.State == assign.Quarantined && r.evidence.isReconfigured(u, e):
			delete(r.log, u) // as new
		case e.State == assign.Quarantined && !r.evidence.remainsGuilty(e.Deaths) && r.isWanted(u):
			e.State = assign.Waiting
			r.log[u] = e
			r.out.notice(slog.LevelInfo,
				"a connector or task is no longer quarantined: the nodes that died have said why", "unit", u.String())
		case e.State == assign.Assigned || e.State == assign.Revoking || e.State == assign.Waiting:
			if r.members.lingers[e.Member] || !r.isWanted(u) || !r.evidence.isGuilty(e.Deaths) {
				continue
			}
			if _, alive := r.members.live[e.Member]; alive && e.State == assign.Assigned {
				// A node that is back has given the proof.
				r.log[u] = assign.Entry{Record: r.revoke(u, e, "", "nodes that ran it died of it"), Offset: e.Offset}
				continue
			} else if alive && !r.hasLetGo(u, e) {
				continue
			}
			reason := quarantined(u, e.Deaths)
			rec := r.set(u, assign.Record{State: assign.Quarantined, Config: r.ranWith(u), Reason: reason, Deaths: e.Deaths})
			r.log[u] = assign.Entry{Record: rec}
			r.out.notice(slog.LevelError, "a connector or task is not placed again", "unit", u.String(), "reason", reason)
		}
	}
}

// ranWith returns what the log is to say that a unit was quarantined on: what comes later
// in the config topic may let it out. A task whose connector has been configured anew, but
// has not made new tasks of that, died of the old configuration.
func (r *round) ranWith(u assign.Unit) int64 {
	if made := r.in.Configs.TasksOffset(u.Connector); u.Task >= 0 && made < r.in.Configs.ConfigOffset(u.Connector) {
		return made + 1
	}
	return r.in.Configs.Offset()
}

func quarantined(u assign.Unit, deaths []assign.Death) string {
	return fmt.Sprintf("org.apache.kafka.connect.errors.ConnectException: %s is quarantined: the nodes that ran it died (%s)\nIt is not started again until somebody restarts it or changes its configuration; the dead nodes' logs say what happened.", u, places(deaths))
}

// places says where and when nodes died, and how long a unit had run there.
func places(deaths []assign.Death) string {
	var when []string
	for _, d := range deaths {
		when = append(when, fmt.Sprintf("%s at %s, %v after it was started there", d.Node, time.UnixMilli(d.At).UTC().Format(time.RFC3339), time.Duration(d.Lived)*time.Millisecond))
	}
	return strings.Join(when, "; ")
}

// turns lists units in the order in which they are to start: those that somebody waits
// for most come first.
func (r *round) turns(placed map[assign.Unit]string) []assign.Unit {
	return slices.SortedFunc(maps.Keys(placed), func(a, b assign.Unit) int {
		instance := func(u assign.Unit) int { return min(0, u.Task) }
		return cmp.Or(cmp.Compare(len(r.log[a].Deaths), len(r.log[b].Deaths)), cmp.Compare(instance(b), instance(a)),
			cmp.Compare(a.Connector, b.Connector), cmp.Compare(a.Task, b.Task))
	})
}

// mayStart reports whether a unit that was placed on a node may start now, and where. One
// on trial gets a node that no other one on trial has, so that its death would say
// something; if need be another one than it was placed on.
func (r *round) mayStart(u assign.Unit, node string) (string, bool) {
	e := r.log[u]
	if left := r.evidence.pauseLeft(u); left > 0 {
		r.out.Next = min(r.out.Next, left+time.Millisecond)
		return node, false
	}
	watch := trial(e.Deaths)
	if watch == 0 {
		return node, true
	}
	if r.watching == nil {
		r.watching = make(map[string]bool)
		for _, o := range r.log {
			if _, alive := r.members.live[o.Member]; alive && r.evidence.onTrial(o, r.in.Now) {
				r.watching[o.Node] = true
				r.awaitTrial(o)
			}
		}
	}
	if avoid := repeatedNode(e); r.watching[node] || node == avoid {
		others := slices.DeleteFunc(r.trialNodes(u), func(id string) bool { return id == avoid })
		if free := slices.IndexFunc(others, func(id string) bool { return !r.watching[id] }); free >= 0 {
			node = others[free]
		} else if r.evidence.doubt(e.Deaths) > 0 && (r.watching[node] || len(others) > 0) {
			return node, false
		}
	}
	r.watching[node] = true
	r.out.Next = min(r.out.Next, watch+time.Millisecond)
	return node, true
}

// awaitTrial schedules a round for the end of an entry's trial.
func (r *round) awaitTrial(e assign.Entry) {
	r.out.Next = min(r.out.Next, time.UnixMilli(e.At).Add(trial(e.Deaths)).Sub(r.in.Now)+time.Millisecond)
}

// repeatedNode returns the node that a unit's next trial should avoid, or "". After two deaths that is the node of the
// last one: proof takes two different nodes, or one more death. A live move keeps its target, because the placement
// would otherwise repeat it.
func repeatedNode(e assign.Entry) string {
	if suspect := short(e.Deaths); len(suspect) >= maxDeathNodes && e.State != assign.Revoking {
		return suspect[len(suspect)-1].Node
	}
	return ""
}

// trialNodes returns the nodes that may run a unit on trial, the least loaded first. Nodes with a limit are left to
// the placement.
func (r *round) trialNodes(u assign.Unit) (nodes []string) {
	rules := commonconfig.Parse(r.in.Configs.Config(u.Connector)).Placement
	require, avoid, err := placement.ParseRules(rules.Require, rules.Avoid)
	if err != nil {
		return nil
	}
	require = append(require, r.jars.needed(u.Connector)...)
	units := make(map[string]int) // by member id
	for _, e := range r.log {
		units[e.Member]++
	}
	for id, p := range r.members.byNode {
		if !r.members.draining(p) && p.Limit <= 0 && placement.Allows(r.jars.labels(p), require, avoid) &&
			r.members.unproven(p) == 0 {
			nodes = append(nodes, id)
		}
	}
	load := func(id string) int { return units[r.members.byNode[id].Member] }
	slices.SortFunc(nodes, func(a, b string) int { return cmp.Or(cmp.Compare(load(a), load(b)), cmp.Compare(a, b)) })
	return nodes
}

// hold keeps a unit that may not start yet, and says for what it waits.
func (r *round) hold(u assign.Unit) {
	e := r.log[u]
	until, when := int64(0), "within seconds, when no other one that was started just before a node died is on trial on its node"
	if left := r.evidence.pauseLeft(u); left > 0 {
		until = r.in.Now.Add(left).UnixMilli()
		when = "at " + r.in.Now.Add(left).UTC().Format(time.RFC3339)
	}
	reason := waits(u, "nodes died soon after they had started it (%s)\nIt starts again %s; a restart over REST starts it at once.", places(short(e.Deaths)), when)
	if e.State != assign.Waiting || e.Reason != reason {
		r.set(u, assign.Record{State: assign.Waiting, Config: r.in.Configs.Offset(), Deadline: until, Deaths: e.Deaths,
			Reason: reason})
	}
}
