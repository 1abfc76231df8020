package finish

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/commonconfig"
)

// States, as the status of a connector has them.
const (
	running = "RUNNING"
	paused  = "PAUSED"
	stopped = "STOPPED"
	failed  = "FAILED"
)

// part is a connector with its tasks at one moment.
type part struct {
	name    string
	sink    bool
	config  map[string]string
	planned bool   // its tasks are known
	state   string // "" until it is heard of, as of its tasks
	trace   string
	tasks   []cluster.TaskStatus
}

// partsOf returns the connectors in s.
func partsOf(ctx context.Context, s *store.Snapshot, reg *connectors.Registry, api cluster.API) []part {
	var out []part
	for _, name := range s.Connectors() {
		p := part{name: name, config: s.Config(name), planned: s.TasksOffset(name) >= 0}
		if plugin, ok := reg.Connector(p.config["connector.class"]); ok {
			p.sink = plugin.Kind == connectors.SinkKind
		}
		st, err := api.Status(ctx, name)
		if err == nil {
			p.state, p.trace = st.Connector.State, st.Connector.Trace
		}
		for _, id := range s.Tasks(name) {
			t := cluster.TaskStatus{ID: id.Task}
			if i := slices.IndexFunc(st.Tasks, func(t cluster.TaskStatus) bool { return t.ID == id.Task }); i >= 0 {
				t = st.Tasks[i]
			}
			p.tasks = append(p.tasks, t)
		}
		out = append(out, p)
	}
	return out
}

// failures are what has failed of a connector.
func (p *part) failures() (out []string) {
	if p.state == failed {
		out = append(out, p.says(""))
	}
	for _, t := range p.tasks {
		if t.State == failed {
			out = append(out, p.taskSays(t, ""))
		}
	}
	return out
}

// dead reports whether nothing of a connector goes on by itself.
func (p *part) dead() bool {
	return (p.state == failed || len(p.tasks) > 0) && !slices.ContainsFunc(p.tasks, func(t cluster.TaskStatus) bool { return t.State != failed })
}

// starts says what does not run yet, or not at present; "" when all does that has not
// failed.
func (p *part) starts() string {
	if p.state != failed && (p.state != running || !p.planned) {
		return p.says("starts")
	}
	for _, t := range p.tasks {
		if t.State != running && t.State != failed {
			return p.taskSays(t, "starts")
		}
	}
	return ""
}

func (p *part) says(what string) string {
	return describe("connector "+p.name, p.state, p.trace, what)
}

func (p *part) taskSays(t cluster.TaskStatus, what string) string {
	return describe(fmt.Sprintf("task %s-%d", p.name, t.ID), t.State, t.Trace, what)
}

// describe says what something does, or its state and the cause.
func describe(who, state, trace, what string) string {
	if state != running && state != "" {
		what = "is " + state
	}
	if trace != "" {
		what += ": " + cause(trace)
	}
	return who + " " + what
}

// exception is what a line of a trace begins with.
var exception = regexp.MustCompile(`^(?:Caused by: )?(?:[\w$]+\.)+[\w$]+(?:: |$)`)

// cause is what a trace says in its first line and, where that is not the same, at its root.
func cause(trace string) string {
	lines := strings.Split(strings.TrimSpace(trace), "\n")
	first := exception.ReplaceAllString(lines[0], "")
	for _, line := range slices.Backward(lines[1:]) {
		if strings.HasPrefix(line, "Caused by: ") {
			if root := exception.ReplaceAllString(line, ""); !strings.Contains(first, root) {
				return strings.TrimPrefix(first+": "+root, ": ")
			}
			break
		}
	}
	return first
}

// fed reports whether another sink may still write dead letters that this one reads. Two
// that read each other's don't wait for each other.
func fed(p *part, sinks []*part) bool {
	return slices.ContainsFunc(sinks, func(other *part) bool { return other != p && p.readsLettersOf(other) && !other.readsLettersOf(p) })
}

func (p *part) readsLettersOf(other *part) bool {
	topic := commonconfig.Parse(other.config).DeadLetters.Topic
	return topic != "" && worker.Reads(p.config, topic)
}
