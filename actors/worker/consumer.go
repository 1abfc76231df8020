package worker

import (
	"maps"
	"strings"
	"sync/atomic"

	"github.com/troupeio/troupe/actors/sink"
	"github.com/troupeio/troupe/actors/source"
)

const (
	// A member learns of a rebalance by its next heartbeat, and the others wait for it:
	// 0.3 s instead of 3. The only task of a connector has nobody who would wait; it
	// keeps Kafka's default, which is a sixth of the requests.
	sharedHeartbeat = "500"
	// A dead member that nobody takes out of its group is kept for so long.
	consumerSession = "10000"
)

// consumerDefaults sets what a sink's consumer has by default and Kafka's has not, where
// the user has not set it. All values are Kafka's properties, in milliseconds.
func consumerDefaults(props map[string]string, tasksMax int) {
	give := func(name, value string) {
		if _, ok := props[name]; !ok {
			props[name] = value
		}
	}
	if serverSide(props) {
		return // the times are the broker's to say
	}
	if tasksMax > 1 {
		give("heartbeat.interval.ms", sharedHeartbeat)
	}
	give("session.timeout.ms", consumerSession)
}

// serverSide reports whether the group works by KIP-848. Then the broker keeps a static
// id from the successor of a member that was killed: such members come and go.
func serverSide(props map[string]string) bool {
	return strings.EqualFold(strings.TrimSpace(props["group.protocol"]), "consumer")
}

// places are where a connector's tasks have been on this node, for as long as its
// configuration is this one.
type places struct {
	config   map[string]string
	sink     *sink.Positions
	source   *source.Positions
	restarts map[int]*atomic.Int64 // by task; see [task.Common.CarriedRestarts]
}

func (p places) restartsOf(task int) *atomic.Int64 {
	if p.restarts[task] == nil {
		p.restarts[task] = new(atomic.Int64)
	}
	return p.restarts[task]
}

// placesOf returns where the tasks of a connector have been on this node. It belongs to
// the worker's actor.
func (w *Worker) placesOf(connector string, config map[string]string) places {
	p, ok := w.places[connector]
	if !ok || !maps.Equal(p.config, config) {
		p = places{config: config, sink: &sink.Positions{}, restarts: make(map[int]*atomic.Int64)}
		if w.Lease != nil { // else nothing ends a task whose offsets can't be stored
			p.source = &source.Positions{}
		}
		w.places[connector] = p
	}
	return p
}
