package decide

import (
	"maps"
	"slices"
	"time"

	"github.com/troupeio/troupe/cluster/assign"
	"github.com/troupeio/troupe/cluster/group"
)

// What the deaths of nodes prove about a connector or task that they had started.
//
//   - A unit that had lived for longer than shortLife is not suspected: whoever ends a
//     process from outside hits those, and a node that stays away can say nothing else.
//     Only the node's next life can: it has the report of a crash.
//   - A shorter life is a reason for a trial. Two nodes that die with a unit while it is
//     alone on trial there are proof, and so is the second crash that was reported.
//   - Nodes that die without the unit at about the same time make chance likelier: then
//     that takes more of them.
//
// Until there is proof the unit is tried again, after longer and longer pauses.

const (
	// shortLife is how long a unit lives at most that is suspected of a silent death.
	shortLife = 5 * time.Second
	// shortestTrial allows for a machine that starts things more slowly this time.
	shortestTrial = 3 * time.Second
	// keptDeaths is how long a death is remembered.
	keptDeaths = 10 * time.Minute

	maxDeaths     = 3
	maxDeathNodes = 2
	// manyKills in a row are no chance any more, though each looks like a kill from
	// outside: of twenty units that are killed together again and again, and placed
	// anew on two nodes, hardly one meets so many.
	manyKills = 10

	// stormBefore is how long before the first death of a unit those of other nodes count
	// as well, and perExtra how many of them have it take one more death to prove something:
	// with five nodes and trials of four seconds each step makes up for what chance gains.
	stormBefore = 2 * time.Minute
	perExtra    = 4
	mostExtra   = 4
)

// pauses are how long a unit waits after its second short life, its third, and so on.
var pauses = []time.Duration{10 * time.Second, 30 * time.Second, time.Minute, 2 * time.Minute, 5 * time.Minute}

// evidence weighs the deaths of nodes against the units that they had started.
type evidence struct {
	in      *Input
	out     *Output
	memory  *Memory
	members *members
	log     map[assign.Unit]assign.Entry // the round's; evidence updates the Deaths of its entries
}

// short returns the deaths that a unit is suspected of.
func short(deaths []assign.Death) []assign.Death {
	return slices.DeleteFunc(slices.Clone(deaths), func(d assign.Death) bool { return d.Killed })
}

// told reports whether the node's next life has said that the process ended by itself.
func told(d assign.Death) bool { return d.Told != "" && d.Told != string(group.Killed) }

func isProof(d assign.Death) bool { return d.Proof }

// trial is how long a unit is watched after its next start; 0: not at all.
func trial(deaths []assign.Death) time.Duration {
	if len(deaths) == 0 {
		return 0
	}
	last := deaths[len(deaths)-1]
	lived := time.Duration(last.Lived) * time.Millisecond
	if last.Killed || lived > shortLife {
		return 0
	}
	return max(shortestTrial, lived*3/2+time.Second)
}

// onTrial reports whether a unit is, or was at a time, on trial.
func (ev *evidence) onTrial(e assign.Entry, at time.Time) bool {
	return e.State == assign.Assigned && at.Sub(time.UnixMilli(e.At)) < trial(e.Deaths)
}

// doubt is how many short lives of a unit chance does not explain.
func (ev *evidence) doubt(deaths []assign.Death) int {
	if n := len(short(deaths)); n > 0 {
		return n - ev.extra(deaths)
	}
	return 0
}

// pauseLeft is for how long a unit is not to be started yet.
func (ev *evidence) pauseLeft(u assign.Unit) time.Duration {
	deaths := ev.log[u].Deaths
	n := ev.doubt(deaths)
	if n < 2 {
		return 0
	}
	last := time.UnixMilli(deaths[len(deaths)-1].At)
	return last.Add(pauses[min(n-2, len(pauses)-1)]).Sub(ev.in.Now)
}

// isGuilty reports whether the deaths of a unit are proof.
func (ev *evidence) isGuilty(deaths []assign.Death) bool {
	if slices.ContainsFunc(deaths, isProof) {
		return true
	}
	suspect := short(deaths)
	if areProof(slices.DeleteFunc(slices.Clone(suspect), func(d assign.Death) bool { return !told(d) })) {
		return true
	}
	proof := weighty(suspect)
	if areProof(proof) && len(proof) >= maxDeathNodes+min(mostExtra, ev.extra(deaths)) {
		return true
	}
	return len(deaths) >= manyKills && ev.inARow(deaths)
}

// weighty returns the deaths that can prove something. The argument is changed.
func weighty(deaths []assign.Death) []assign.Death {
	return slices.DeleteFunc(deaths, func(d assign.Death) bool { return !d.Alone && !told(d) })
}

// areProof reports whether deaths are enough of them, on enough nodes: one node may be ill,
// and of units that were always suspected together two deaths do not say which it was.
func areProof(deaths []assign.Death) bool {
	alone := slices.ContainsFunc(deaths, func(d assign.Death) bool { return d.Alone })
	return len(deaths) >= maxDeaths || alone && nodesOf(deaths) >= maxDeathNodes
}

// remainsGuilty reports whether a unit that was quarantined is to stay so: what has been
// heard since must take something away from what there was against it.
func (ev *evidence) remainsGuilty(deaths []assign.Death) bool {
	left := short(deaths)
	return slices.ContainsFunc(deaths, isProof) || nodesOf(left) >= maxDeathNodes || len(left) >= maxDeaths ||
		len(deaths) >= manyKills && ev.inARow(deaths)
}

func nodesOf(deaths []assign.Death) int {
	nodes := make(map[string]bool)
	for _, d := range deaths {
		nodes[d.Node] = true
	}
	return len(nodes)
}

// extra is how many more deaths than usual it takes to prove something of a unit with
// these, since nodes have died without it. A node does not count that another unit may
// have taken down, one that has two deaths of the kind that prove something.
func (ev *evidence) extra(deaths []assign.Death) int {
	explained := make(map[string]bool)
	since := ev.in.Now.UnixMilli()
	for _, d := range deaths {
		explained[d.Boot] = true
		if !d.Killed {
			since = min(since, d.At)
		}
	}
	before, meanwhile := 0, 0
	for boot, at := range ev.in.Sightings.left {
		switch at := at.UnixMilli(); {
		case explained[boot] || ev.members.alive[boot] || ev.memory.lives[boot].End == group.Ended ||
			at < since-stormBefore.Milliseconds() || ev.hasCulprit(boot):
		case at < since:
			before++
		default:
			meanwhile++
		}
	}
	return meanwhile + (before+perExtra/2)/perExtra
}

// hasCulprit reports whether a unit that has taken down more nodes, as it seems, was alone
// on trial when this one died.
func (ev *evidence) hasCulprit(boot string) bool {
	for _, e := range ev.log {
		if len(e.Deaths) < maxDeathNodes || !slices.ContainsFunc(e.Deaths, func(d assign.Death) bool { return d.Boot == boot }) {
			continue
		}
		if w := weighty(short(e.Deaths)); len(w) >= maxDeathNodes && slices.ContainsFunc(w, func(d assign.Death) bool { return d.Boot == boot }) {
			return true
		}
	}
	return false
}

// inARow reports whether no node has died between the first of some deaths and the last
// without being one of them, as far as this node knows: who kills nodes from outside
// does not care what runs there.
func (ev *evidence) inARow(deaths []assign.Death) bool {
	own := make(map[string]bool)
	for _, d := range deaths {
		own[d.Boot] = true
	}
	another := func(boot string, at int64) bool {
		return !own[boot] && at > deaths[0].At && at < deaths[len(deaths)-1].At
	}
	for boot, l := range ev.memory.lives { // those that took no unit with them are not in the log
		if another(boot, l.since.UnixMilli()) {
			return false
		}
	}
	for boot, at := range ev.in.Sightings.left {
		if another(boot, at.UnixMilli()) && !ev.members.alive[boot] {
			return false
		}
	}
	for _, e := range ev.log {
		for _, d := range e.Deaths {
			if another(d.Boot, d.At) {
				return false
			}
		}
	}
	return true
}

// life is what has been heard of the end of a node's life, and when first and last.
type life struct {
	group.Life
	since, heard time.Time
}

// names reports whether the report of a crash says what crashed, and whether that was u.
func (l life) names(u assign.Unit) (any, it bool) {
	if u.Task < 0 {
		return l.Task != "" || l.Connector != "", l.Connector == u.Connector
	}
	return l.Task != "" || l.Connector != "", l.Task == u.String()
}

// victim is a unit that ran on a node when that died.
type victim struct {
	boot string
	unit assign.Unit
}

// testimony takes up what nodes say of their former lives, and has the deaths that are
// held against nobody any more forgotten in this round's view of the log.
func (ev *evidence) testimony() {
	for _, p := range ev.in.Group.Peers {
		for _, l := range p.Lives {
			since := ev.in.Now
			if known, ok := ev.memory.lives[l.Boot]; ok {
				since = known.since
			}
			ev.memory.lives[l.Boot] = life{l, since, ev.in.Now}
		}
	}
	maps.DeleteFunc(ev.memory.lives, func(_ string, l life) bool { return ev.in.Now.Sub(l.heard) > keptDeaths })
	maps.DeleteFunc(ev.memory.victims, func(v victim, d assign.Death) bool {
		_, listed := ev.log[v.unit] // a restart over REST removes the entry, and with it all earlier deaths
		return !listed || ev.in.Now.Sub(time.UnixMilli(d.At)) > keptDeaths
	})
	for v, d := range ev.memory.victims { // what a report names counts though others were suspected
		e := ev.log[v.unit]
		_, it := ev.memory.lives[v.boot].names(v.unit)
		_, configured := ev.configured(v.unit)
		noted := slices.ContainsFunc(e.Deaths, func(d assign.Death) bool { return d.Boot == v.boot })
		if it && configured.UnixMilli() < d.At && !noted {
			e.Deaths = append(slices.Clone(e.Deaths), d)
			ev.log[v.unit] = e
		}
	}
	for u, e := range ev.log {
		if len(e.Deaths) == 0 {
			continue
		}
		switch {
		case e.State == assign.Quarantined: // that does not end with time
			e.Deaths = ev.unexplained(u, e.Deaths, true)
		case ev.isReconfigured(u, e): // they were of the configuration before
			e.Deaths = nil
		default:
			e.Deaths = ev.recent(ev.unexplained(u, e.Deaths, false))
			if ev.stoodTrial(e) {
				e.Deaths = slices.DeleteFunc(e.Deaths, func(d assign.Death) bool { return !d.Killed && !told(d) })
			}
		}
		ev.log[u] = e
	}
}

// stoodTrial reports whether a unit has outlived its trial: then it was not the one.
func (ev *evidence) stoodTrial(e assign.Entry) bool {
	end := ev.in.Now
	if _, alive := ev.members.live[e.Member]; !alive {
		end = ev.diedAt(e)
	}
	return e.State == assign.Assigned && trial(e.Deaths) > 0 && !ev.onTrial(e, end)
}

// recent returns the deaths that are still remembered. The argument is changed.
func (ev *evidence) recent(deaths []assign.Death) []assign.Death {
	return slices.DeleteFunc(deaths, func(d assign.Death) bool { return ev.in.Now.Sub(time.UnixMilli(d.At)) > keptDeaths })
}

// unexplained returns the deaths that nothing else explains, in memory of their own. A
// node that was taken for dead and is there again has not died. One that went without a
// word may have been ended by a unit that called exit; such a one does it soon after its
// start, as a rule, and only then is it suspected. What a unit was quarantined for before
// that was the rule is only taken back when the node's next life says so.
func (ev *evidence) unexplained(u assign.Unit, deaths []assign.Death, served bool) []assign.Death {
	out := slices.DeleteFunc(slices.Clone(deaths), func(d assign.Death) bool {
		l := ev.memory.lives[d.Boot]
		named, it := l.names(u)
		return ev.members.alive[d.Boot] || l.End == group.Rebooted || l.End == group.Ended || named && !it
	})
	for i, d := range out {
		if l, ok := ev.memory.lives[d.Boot]; ok {
			d.Told = string(l.End)
			_, d.Proof = l.names(u)
		}
		long := time.Duration(d.Lived)*time.Millisecond > shortLife
		d.Killed = long && !told(d) && (!served || d.Killed || d.Told != "")
		out[i] = d
	}
	return out[max(0, len(out)-manyKills):]
}

// diedAt is when the node of an entry of the log died, as well as this one knows. Gossip
// notices it within about a second. Without gossip the group has waited for a session, or
// for the node's next life, which takes the former one out.
func (ev *evidence) diedAt(e assign.Entry) time.Time {
	boot := group.BootOf(e.Member)
	if at, ok := ev.in.Sightings.Lost[boot]; ok {
		return at
	}
	at := ev.in.Now
	if left, ok := ev.in.Sightings.left[boot]; ok {
		at = left
	}
	if ev.in.Sightings.EverSeen[boot] {
		return at
	}
	if p, back := ev.members.byNode[e.Node]; back && p.Boot != boot && p.Since > 0 {
		return time.UnixMilli(min(p.Since, at.UnixMilli()))
	}
	return at.Add(-ev.in.Session)
}
