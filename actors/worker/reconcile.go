package worker

import (
	"maps"
	"slices"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupeio/troupe/actors/flow"
	"github.com/troupeio/troupe/actors/lease"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/connectors"
)

// take notes what is wanted from now on, and returns the connectors that it may be news of.
func (w *Worker) take(m Apply) []string {
	if m.Of == nil {
		w.wanted = Wanted{Connectors: make(map[string]WantedConnector), Tasks: make(map[connectors.TaskID]WantedTask), Moved: make(map[connectors.TaskID]bool)}
		clear(w.lapsed)
	}
	for _, name := range m.Of {
		delete(w.wanted.Connectors, name)
		for n := range w.parts[name] {
			id := connectors.TaskID{Connector: name, Task: n}
			delete(w.wanted.Tasks, id)
			delete(w.wanted.Moved, id)
		}
	}
	maps.Copy(w.wanted.Connectors, m.Wanted.Connectors)
	maps.Copy(w.wanted.Tasks, m.Wanted.Tasks)
	for id, moved := range m.Wanted.Moved {
		if moved && w.isHere(part(id)) { // it says how the task that is here is to end
			w.wanted.Moved[id] = true
		}
	}
	for name := range m.Wanted.Connectors {
		w.note(part{name, -1})
	}
	for id := range m.Wanted.Tasks {
		w.note(part(id))
	}
	if m.Of == nil {
		return w.all()
	}
	return m.Of
}

// all returns the connectors of which something is wanted or here.
func (w *Worker) all() []string { return slices.Sorted(maps.Keys(w.parts)) }

func (w *Worker) note(p part) {
	if w.parts[p.Connector] == nil {
		w.parts[p.Connector] = make(map[int]bool)
	}
	w.parts[p.Connector][p.Task] = true
}

// forget drops what is neither wanted nor here of a connector.
func (w *Worker) forget(name string) {
	for n := range w.parts[name] {
		p := part{name, n}
		_, task := w.wanted.Tasks[connectors.TaskID(p)]
		_, instance := w.wanted.Connectors[name]
		if !w.isHere(p) && !task && (n >= 0 || !instance) {
			delete(w.parts[name], n)
			delete(w.wanted.Moved, connectors.TaskID(p))
		}
	}
	if len(w.parts[name]) == 0 {
		delete(w.parts, name)
	}
}

// isHere reports whether something runs or has not ended yet.
func (w *Worker) isHere(p part) bool {
	_, running := w.tasks[connectors.TaskID(p)]
	if p.Task < 0 {
		_, running = w.connectors[p.Connector]
	}
	return running || w.isLeaving(p)
}

func (w *Worker) isLeaving(p part) bool {
	_, ok := w.leaving[p]
	return ok
}

// reconcile makes what runs of some connectors what is wanted. Something that is still
// stopping under the same name is waited for, as are the former tasks of a source (see
// handover): their Terminated brings us here again.
func (w *Worker) reconcile(c actor.Context, names []string) {
	for _, name := range names {
		w.stopUnwanted(c, name)
	}
	for _, name := range names {
		w.startConnector(c, name)
	}
	h := w.handover(names)
	for _, name := range names {
		for n := range w.parts[name] {
			w.startTask(c, h, connectors.TaskID{Connector: name, Task: n})
		}
		w.forget(name)
	}
	h.noticeWaiting(c, names)
}

func (w *Worker) stopUnwanted(c actor.Context, name string) {
	for n := range w.parts[name] {
		id := connectors.TaskID{Connector: name, Task: n}
		rt, running := w.tasks[id]
		if !running {
			continue
		}
		want, ok := w.wanted.Tasks[id]
		if ok && want.version() == rt.version {
			setThrottle(rt.throttle, want, nil)
			if want.Paused != rt.paused {
				rt.paused = want.Paused
				c.Send(rt.pid, task.SetPaused{Paused: want.Paused})
			}
			continue
		}
		delete(w.tasks, id)
		w.leaving[part(id)] = stopping{rt.pid, rt.version.config}
		final := !ok && !w.shutdown && !w.wanted.Moved[id]
		c.Send(rt.pid, task.Stop{Final: final})
		w.metrics.Delete(id)
		if final && w.Lease.Status().State == lease.Valid {
			delete(w.places, name)
		}
	}
	want, ok := w.wanted.Connectors[name]
	if rc, running := w.connectors[name]; running {
		if ok && want.version() == rc.version {
			if want.Target != rc.target {
				rc.target = want.Target
				c.Send(rc.pid, setTarget{want.Target})
			}
		} else {
			delete(w.connectors, name)
			w.leaving[part{name, -1}] = stopping{rc.pid, rc.version.config}
			c.Send(rc.pid, stopConnector{})
			w.conns.Delete(name)
		}
	}
	if !ok && w.restarts[name] != nil {
		answerAll(w.restarts[name], ErrNotHere)
		delete(w.restarts, name)
	}
}

// StartListener is a [Listener] that needs to know which configuration the states that it receives describe.
type StartListener interface {
	// Starting reports that a task, or with task number -1 a connector's instance, starts with the given Version.
	// Its predecessor on this node has ended, and reports no further state.
	Starting(id connectors.TaskID, version int64)
}

func (w *Worker) announce(p part, version int64) {
	if l, ok := w.Listener.(StartListener); ok {
		l.Starting(connectors.TaskID(p), version)
	}
}

func (w *Worker) startConnector(c actor.Context, name string) {
	want, ok := w.wanted.Connectors[name]
	if !ok || w.isHere(part{name, -1}) {
		return
	}
	info := &ConnectorInfo{Name: name}
	w.conns.Store(name, info)
	w.announce(part{name, -1}, want.Version)
	reload := w.newReloader(part{name, -1})
	pid := c.SpawnPrefix(w.connectorProps(name, want, info, w.restarts[name], reload), "connector-")
	w.reloaders[pid.Id] = reload
	delete(w.restarts, name)
	w.connectors[name] = &runningConnector{pid: pid, version: want.version(), target: want.Target}
	w.actors[pid.Id] = part{name, -1}
}

func (w *Worker) startTask(c actor.Context, h *handover, id connectors.TaskID) {
	want, ok := w.wanted.Tasks[id]
	if _, running := w.tasks[id]; !ok || running || w.hasLapsed(id) || h.mustWait(id, want) || w.isLeaving(part(id)) ||
		!w.isSearched(c, want.Connector) {
		return
	}
	throttle := flow.NewThrottle()
	setThrottle(throttle, want, nil)
	permit := w.Lease.Permit(id, want.Member, want.Epoch)
	w.announce(part(id), want.Version)
	reload := w.newReloader(part(id))
	pid := c.SpawnPrefix(w.taskProps(id, want, throttle, permit, reload), "task-")
	w.reloaders[pid.Id] = reload
	w.tasks[id] = &runningTask{pid: pid, throttle: throttle, permit: permit, version: want.version(), paused: want.Paused,
		missing: !w.Registry.Settled(connectors.ConnectorChoice(want.Connector))}
	w.actors[pid.Id] = part(id)
}
