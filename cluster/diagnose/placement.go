package diagnose

import (
	"slices"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
)

const (
	// startTime is how long a unit may take to start after a request before that counts as a problem.
	startTime = 30 * time.Second
	// planTime is the same for a running instance to generate its first tasks.
	planTime = 5 * time.Second
)

var (
	seeNodes = advice.Cure{Text: "Check that the nodes are up and that one of them leads.", Action: advice.ActionNodes}
	seeLogs  = advice.Cure{Text: "Read the connector's log.", Action: advice.ActionLogs}
)

// changedWithin reports whether a user created, changed or resumed the connector within d.
func (f *Facts) changedWithin(d time.Duration) bool {
	if f.Now.Sub(f.Changed) < d {
		return true
	}
	e := f.lastEvent(func(e *cluster.Event) bool {
		return e.What == "created" || e.What == "changed" || e.What == "resumed"
	})
	return e != nil && f.Now.Sub(e.At) < d
}

func starting(state, what string) *cluster.Reason {
	return &cluster.Reason{State: state, Health: cluster.HealthStarting, Cause: advice.Starting, What: what}
}

// restartRequested explains a unit that is RESTARTING without a failure.
func (f *Facts) restartRequested(task int, report *cluster.TaskReport) *cluster.Reason {
	if r := f.waiting("", report); r != nil {
		r.State = "RESTARTING"
		return r
	}
	if since := f.since(task, "RESTARTING"); since == nil || f.Now.Sub(*since) < startTime {
		return starting("RESTARTING", "It is restarting on request.")
	}
	return &cluster.Reason{Health: cluster.HealthRestarting, Cause: advice.Slow,
		What: "A requested restart has not finished.", Cures: []advice.Cure{seeLogs}}
}

// assignment returns the assignment of a unit. It is zero without a cluster.
func (f *Facts) assignment(task int) cluster.UnitView {
	if i := slices.IndexFunc(f.Units, func(u cluster.UnitView) bool { return u.Unit.Task == task }); i >= 0 {
		return f.Units[i]
	}
	return cluster.UnitView{}
}

// unassigned explains a unit that does not run.
func (f *Facts) unassigned(task int, s cluster.InstanceStatus) *cluster.Reason {
	if f.Target != connectors.Started {
		return nil
	}
	r := &cluster.Reason{Health: cluster.HealthUnassigned, Cause: advice.Placement, Cures: []advice.Cure{seeNodes}}
	checkBrokers := []advice.Cure{advice.Outside("Check that the brokers run and that the nodes reach them.")}
	u, slowStart := f.assignment(task), f.waiting("", f.report(task, ""))
	requested := f.lastEvent(func(e *cluster.Event) bool {
		return e.Task == task && e.What == "RESTARTING" && e.Text == "" && f.Now.Sub(e.At) < startTime
	})
	switch standstill := f.Cluster.Standstill; {
	case standstill != nil:
		r.What, r.Since = sentence(standstill.String()), &standstill.Since
		r.Cause, r.Stage, r.Cures = advice.Kafka, stageKafka, checkBrokers
		r.Next = "It starts when a leader and a node for it have a lease."
	case s.Trace != "": // its node has lost the lease
		r.What, r.Worker = sentence("It was "+cluster.CauseIn(s.Trace)), s.WorkerID
		r.Cause, r.Stage, r.Cures = advice.Kafka, stageKafka, checkBrokers
	case slowStart != nil:
		slowStart.State = "UNASSIGNED"
		return slowStart
	case f.changedWithin(startTime) || requested != nil:
		return starting("UNASSIGNED", "It is starting.")
	case u.Node == "" && u.Reason != "":
		r.What = sentence("No node runs it: " + u.Reason)
		if !u.Since.IsZero() {
			r.Since = &u.Since
		}
	case u.Node != "":
		r.What, r.Cures = "Node "+u.Node+" has not started it yet.", []advice.Cure{seeLogs, seeNodes}
	default:
		r.What, r.Next = "No node has started it yet.", "The leader normally assigns it within seconds."
	}
	return r
}

// unreported explains a task that is RUNNING by its status, but has no report.
func (f *Facts) unreported(task int) *cluster.Reason {
	r := &cluster.Reason{State: "RUNNING", Health: cluster.HealthUnknown, Cause: advice.NodeUnreachable,
		What: "No node has reported the task, so its status may be out of date.", Cures: []advice.Cure{seeNodes}}
	node := f.assignment(task).Node
	if !slices.Contains(f.Cluster.Silent, node) {
		if f.changedWithin(startTime) {
			return starting("RUNNING", "It is starting.")
		}
		return r
	}
	r.What = "Node " + node + " did not respond, so the state of its tasks is unknown."
	if i := slices.IndexFunc(f.Cluster.Links, func(l cluster.BrokenLink) bool { return l.To == node }); i >= 0 {
		link := f.Cluster.Links[i]
		r.What, r.Since, r.Cures = sentence(link.String()), &link.Since, linkCures(link)
		r.Next = "The state of the tasks on node " + node + " is unknown until it responds."
	}
	return r
}

func linkCures(link cluster.BrokenLink) []advice.Cure {
	text := "Check that node " + link.To + " is up, and that the other nodes can connect to " + link.URL +
		" (worker settings rest.advertised.host.name and rest.advertised.port)."
	if classify(link.Error) == advice.TLS {
		text = "Make the nodes trust each other's certificates: the worker setting " +
			"listeners.https.ssl.truststore.location also applies to requests between nodes."
	}
	return []advice.Cure{{Text: text, Action: advice.ActionNodes}}
}

// leaderLink returns a broken link that may keep the instance's node from sending task configurations to the
// leader, or nil. Nodes that cannot reach each other cannot exchange their findings either, so any link to one of the
// two counts if the direct one is not known.
func (f *Facts) leaderLink() *cluster.BrokenLink {
	node, leader := f.assignment(instance).Node, f.Cluster.Leader
	if node == leader {
		return nil
	}
	var found *cluster.BrokenLink
	for _, l := range f.Cluster.Links {
		if l.From == node && l.To == leader {
			return &l
		}
		if found == nil && (l.To == leader || l.To == node) {
			found = &l
		}
	}
	return found
}

// taskConfigs explains a running instance whose task configurations are missing or outdated.
func (f *Facts) taskConfigs() *cluster.Reason {
	if f.Tasks > 0 && !f.Outdated || f.status(instance).State != "RUNNING" {
		return nil
	}
	r := &cluster.Reason{Health: cluster.HealthWaiting, Cause: advice.NoTasks, Stage: stageConnector,
		What: "The connector has generated no tasks.",
		Cures: []advice.Cure{{Action: advice.ActionLogs, Text: "Check the settings that select its files, tables " +
			"or topics: many connectors generate no task while nothing matches. Its log may name the cause."}}}
	state, patience := "WAITING", planTime
	if f.Tasks > 0 {
		state, patience = "RUNNING", startTime
		r.What, r.Cures = "The tasks still run with the previous configuration.", []advice.Cure{seeLogs}
	}
	r.State = state
	if link := f.leaderLink(); link != nil {
		r.Next = r.What + " Task configurations must reach the leader."
		r.What, r.Since, r.Cures = sentence(link.String()), &link.Since, linkCures(*link)
		r.Cause, r.Stage = advice.NodeUnreachable, ""
	} else if f.changedWithin(patience) {
		return starting(state, "It is generating its tasks.")
	}
	return r
}

// withoutPartitions explains a sink whose tasks have run for a while, and of which none has a partition.
func (f *Facts) withoutPartitions() *cluster.Reason {
	if f.Kind != string(connectors.SinkKind) || len(f.Reports) == 0 {
		return nil
	}
	for _, r := range f.Reports {
		if r.Read == nil || r.Partitions > 0 || r.Rate > 0 || r.Since == nil || f.Now.Sub(*r.Since) < startTime {
			return nil
		}
	}
	return &cluster.Reason{State: "RUNNING", Health: cluster.HealthWaiting, Cause: advice.ConsumerGroup,
		Stage: stageKafka, What: "The consumer group has assigned no partition to any task.",
		Next:  "During a rebalance this lasts a few seconds.",
		Cures: []advice.Cure{advice.Outside("Check the other members of the connector's consumer group."), seeLogs}}
}
