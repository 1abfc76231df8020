package status

import (
	"time"

	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/placement"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/connectors"
)

// Listener is notified of the connector instances that run on this node. Its methods must not block.
type Listener interface {
	// TaskConfigs is [worker.Listener.TaskConfigs].
	TaskConfigs(name string, applied map[string]string, configs []map[string]string)
	// InstanceIdle reports that the instance was paused, stopped or unassigned, and generates no tasks.
	InstanceIdle(name string)
	// StartEnded reports that the instance's start has ended without tasks: it is paused, stopped, failed or in
	// back-off.
	StartEnded(name string)
}

var _ worker.Listener = (*Recorder)(nil)

// TaskConfigs implements [worker.Listener].
func (r *Recorder) TaskConfigs(name string, applied map[string]string, configs []map[string]string) {
	r.listener.TaskConfigs(name, applied, configs)
}

// ConnectorRunning implements [worker.Listener].
func (r *Recorder) ConnectorRunning(name string) { r.putConnector(name, "RUNNING", "") }

// ConnectorWaiting implements [worker.WaitListener]. The connector stays RUNNING, and its trace gives the reason.
func (r *Recorder) ConnectorWaiting(name, trace string) { r.putConnector(name, "RUNNING", trace) }

// ConnectorPaused implements [worker.Listener].
func (r *Recorder) ConnectorPaused(name string) {
	r.listener.InstanceIdle(name)
	r.putConnector(name, "PAUSED", "")
	r.listener.StartEnded(name)
}

// ConnectorStopped implements [worker.Listener].
func (r *Recorder) ConnectorStopped(name string) {
	r.listener.InstanceIdle(name)
	r.putConnector(name, "STOPPED", "")
	r.listener.StartEnded(name)
}

// ConnectorFailed implements [worker.Listener].
func (r *Recorder) ConnectorFailed(name, trace string) {
	r.putConnector(name, "FAILED", trace)
	r.listener.StartEnded(name)
}

// ConnectorRestarting implements [worker.Listener].
func (r *Recorder) ConnectorRestarting(name, trace string) {
	r.putConnector(name, "RESTARTING", trace)
	r.listener.StartEnded(name) // a POST does not wait for the world to come back
}

// ConnectorUnassigned implements [worker.Listener].
func (r *Recorder) ConnectorUnassigned(name string) {
	r.listener.InstanceIdle(name)
	u := placement.Instance(name)
	r.Unassigned(u, r.Epoch(u), r.Lease().Cause())
}

// TaskRunning implements [task.Listener].
func (r *Recorder) TaskRunning(id connectors.TaskID) { r.putTask(id, "RUNNING", "") }

// TaskWaiting implements [task.WaitListener]. The task stays RUNNING, and its trace gives the reason for the wait.
func (r *Recorder) TaskWaiting(id connectors.TaskID, trace string) { r.putTask(id, "RUNNING", trace) }

// TaskPaused implements [task.Listener].
func (r *Recorder) TaskPaused(id connectors.TaskID) { r.putTask(id, "PAUSED", "") }

// TaskFailed implements [task.Listener].
func (r *Recorder) TaskFailed(id connectors.TaskID, trace string) { r.putTask(id, "FAILED", trace) }

// TaskRestarting implements [task.Listener].
func (r *Recorder) TaskRestarting(id connectors.TaskID, trace string) {
	r.putTask(id, "RESTARTING", trace)
}

// TaskUnassigned implements [task.Listener].
func (r *Recorder) TaskUnassigned(id connectors.TaskID) {
	r.Unassigned(cluster.Unit(id), r.Epoch(cluster.Unit(id)), "")
}

// TaskStopped implements [task.StopListener].
func (r *Recorder) TaskStopped(id connectors.TaskID, cause string) {
	r.Unassigned(cluster.Unit(id), r.Epoch(cluster.Unit(id)), cause)
}

// TopicUsed implements [task.Listener].
func (r *Recorder) TopicUsed(id connectors.TaskID, topic string) {
	if !r.o.TopicTracking {
		return
	}
	r.mu.Lock()
	seen := r.topicSeen[id.Connector][topic]
	if r.topicSeen[id.Connector] == nil {
		r.topicSeen[id.Connector] = make(map[string]bool)
	}
	r.topicSeen[id.Connector][topic] = true
	r.mu.Unlock()
	if seen {
		return
	}
	if _, known := r.o.Statuses.Topic(id.Connector, topic); known {
		return
	}
	r.o.Statuses.PutTopic(store.TopicUse{Topic: topic, Connector: id.Connector, Task: id.Task,
		Discovered: time.Now().UnixMilli()})
}
