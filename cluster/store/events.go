package store

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/redact"
)

// Event is something that has happened to a connector.
type Event struct {
	Connector string // set by Add
	At        time.Time
	Task      int    // -1: to the connector itself
	What      string // a state; or created, changed, deleted, paused, resumed, stopped, moved
	Text      string // why, or what was changed
	Where     string // the worker that says so
	Cause     Cause  // of what somebody has asked for

	pending bool // added before its status was read from the topic
}

// What happens besides changes of state.
const (
	Created = "created"
	Changed = "changed"
	Deleted = "deleted"
	Moved   = "moved"
)

// Events keeps the last events of each connector. Internal topics hold them for as long as
// they are not compacted, so that a node that starts knows most of them again. It is safe for
// concurrent use; a nil one keeps nothing.
type Events struct {
	mu   sync.Mutex
	of   map[string][]Event
	gone []string // connectors that were deleted, the latest last

	followers map[chan *Event]bool
}

const (
	keptEvents  = 200
	keptDeleted = 100  // connectors
	mostBehind  = 4096 // events
	eventText   = 300  // bytes
)

// NewEvents returns one that knows of nothing yet.
func NewEvents() *Events {
	return &Events{of: make(map[string][]Event), followers: make(map[chan *Event]bool)}
}

// Follow returns the events of all connectors from now on, until stop is called. Nobody waits for
// a follower: the channel of one that falls behind is closed.
func (e *Events) Follow() (events <-chan *Event, stop func()) {
	c := make(chan *Event, mostBehind)
	e.mu.Lock()
	defer e.mu.Unlock()
	e.followers[c] = true
	return c, func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		delete(e.followers, c)
	}
}

// Add notes an event, unless it repeats the last state. A node adds its own states early when it may be unable to
// write them; they are not added again when they are read from the status topic.
func (e *Events) Add(connector string, ev Event) { e.add(connector, ev, false) }

// confirm reports whether a state that was read from the topic is among the pending events. A node writes the states of
// a task in order, so earlier pending ones are not expected any longer.
func confirm(all []Event, read Event) bool {
	for i := range all {
		ev := &all[i]
		if !ev.pending || ev.Task != read.Task || ev.Where != read.Where {
			continue
		}
		same := ev.What == read.What && ev.Text == read.Text
		ev.pending = !same && ev.At.After(read.At)
		if same {
			return true
		}
	}
	return false
}

func (e *Events) add(connector string, ev Event, read bool) {
	if e == nil {
		return
	}
	ev.Connector, ev.Text = connector, firstLine(ev.Text)
	e.mu.Lock()
	defer e.mu.Unlock()
	all := e.of[connector]
	if read && confirm(all, ev) {
		return
	}
	if ev.What == strings.ToUpper(ev.What) {
		ev.pending = !read
		for _, old := range slices.Backward(all) {
			if old.Task == ev.Task && old.What == strings.ToUpper(old.What) {
				if old.What == ev.What && old.Text == ev.Text && old.Where == ev.Where {
					return
				}
				break
			}
		}
	}
	if all = append(all, ev); len(all) > keptEvents {
		// A restart loop must not push out the recent change that caused it.
		oldest := max(0, slices.IndexFunc(all[:keptEvents/2], func(old Event) bool {
			return old.What != Changed || ev.At.Sub(old.At) > time.Hour
		}))
		all = slices.Delete(all, oldest, oldest+1)
	}
	e.of[connector] = all
	for c := range e.followers {
		select {
		case c <- new(ev):
		default:
			delete(e.followers, c)
			close(c)
		}
	}
	e.gone = slices.DeleteFunc(e.gone, func(name string) bool { return name == connector })
	if ev.What != Deleted {
		return
	}
	if e.gone = append(e.gone, connector); len(e.gone) > keptDeleted {
		delete(e.of, e.gone[0])
		e.gone = e.gone[1:]
	}
}

// Of returns what has happened to a connector, the latest last.
func (e *Events) Of(connector string) []Event {
	if e == nil {
		return nil
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	out := slices.Clone(e.of[connector])
	// They are read from several topics.
	slices.SortStableFunc(out, func(a, b Event) int { return a.At.Compare(b.At) })
	return out
}

// firstLine is what a trace says first.
func firstLine(text string) string {
	text, _, _ = strings.Cut(text, "\n")
	if len(text) > eventText {
		text = text[:eventText]
		for !utf8.ValidString(text) {
			text = text[:len(text)-1]
		}
		text += "…"
	}
	return text
}

// differing returns the masked names of the settings that differ between two configurations.
func differing(old, now map[string]string) string {
	var out []string
	for k, v := range now {
		if was, ok := old[k]; !ok || was != v {
			out = append(out, redact.Name(k))
		}
	}
	for k := range old {
		if _, ok := now[k]; !ok {
			out = append(out, redact.Name(k))
		}
	}
	slices.Sort(out)
	return strings.Join(slices.Compact(out), ", ")
}

// status notes a state that was read, or set where nothing is read.
func (e *Events) status(k statusKey, v statusValue, at time.Time) {
	if e == nil || k.kind == topicStatus || !v.there {
		return
	}
	task := -1
	if k.kind == taskStatus {
		task = k.task
	}
	st := v.status
	e.add(k.connector, Event{At: at, Task: task, What: st.State, Text: st.Trace, Where: st.WorkerID}, true)
}

// config notes that a configuration was set; now is nil for a connector that was deleted.
func (e *Events) config(name string, old, now map[string]string, at time.Time, cause Cause) {
	ev := Event{At: at, Task: -1, What: Changed, Cause: cause}
	switch {
	case now == nil:
		ev.What = Deleted
	case old == nil:
		ev.What = Created
	case maps.Equal(old, now):
		return
	default:
		ev.Text = differing(old, now)
	}
	e.Add(name, ev)
}

// target notes that somebody has asked for another state.
func (e *Events) target(name string, s connectors.TargetState, at time.Time, cause Cause) {
	what := map[connectors.TargetState]string{connectors.Started: "resumed", connectors.Paused: "paused", connectors.Stopped: "stopped"}[s]
	e.Add(name, Event{At: at, Task: -1, What: cmp.Or(what, s.String()), Cause: cause})
}
