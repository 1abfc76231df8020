package manage

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/errtext"
	"github.com/troupeio/troupe/restapi"
)

func strictFlag(fs *pflag.FlagSet, c *call) {
	fs.BoolVar(&c.strict, "strict", false, "exit with 2 for anything unhealthy, not only for FAILED")
}

// overview is the output of status.
type overview struct {
	Cluster    object               `json:"cluster"`
	Connectors int                  `json:"connectors"`
	Failures   []failure            `json:"failures"`
	TaskStates map[string]int       `json:"task_states"`
	Tasks      int                  `json:"tasks"`
	Waiting    int                  `json:"waiting_tasks"`
	Unhealthy  []problem            `json:"unhealthy"`
	AtRisk     []problem            `json:"at_risk,omitempty"` // the healthy connectors that have risks
	Links      []cluster.BrokenLink `json:"unreachable_nodes"`

	UsersDiffer []string `json:"users_differ,omitempty"` // node IDs
}

// failure is a FAILED connector instance or task.
type failure struct {
	Name string `json:"name"`
	Why  string `json:"why"`
}

// problem is the diagnosis of a connector that is unhealthy or has risks.
type problem struct {
	Name    string       `json:"name"`
	Health  string       `json:"health"`
	Cause   advice.Cause `json:"cause"`
	Summary string       `json:"summary"`

	label string // Name, or the name of the first failed task
}

func unitName(connector string, task int) string {
	if task == instance {
		return connector
	}
	return fmt.Sprintf("%s-%d", connector, task)
}

func summarize(v *restapi.ClusterView, all map[string]*connector) *overview {
	o := &overview{Cluster: printedCluster(v), Connectors: len(all), Failures: []failure{},
		TaskStates: make(map[string]int), Unhealthy: []problem{},
		Links: append([]cluster.BrokenLink{}, v.BrokenLinks...), UsersDiffer: v.UsersDiffer}
	names := slices.Sorted(maps.Keys(all))
	labels := make(map[string]string)
	for _, name := range names {
		for _, u := range unitsOf(all[name].Status) {
			if u.state == failed {
				o.Failures = append(o.Failures, failure{unitName(name, u.Task), cluster.CauseIn(u.trace)})
				labels[name] = cmp.Or(labels[name], unitName(name, u.Task))
			}
			if u.Task == instance {
				continue
			}
			o.Tasks++
			o.TaskStates[u.state]++
			if u.state == running && u.trace != "" {
				o.Waiting++
			}
		}
	}
	worstFirst(names, all)
	for _, name := range names {
		if e := all[name].diagnosis(); !e.Healthy {
			o.Unhealthy = append(o.Unhealthy, problem{name, e.Health, e.Cause, e.Summary, cmp.Or(labels[name], name)})
		} else if risks := riskSummary(e); risks != "" {
			o.AtRisk = append(o.AtRisk, problem{name, e.Health, e.Cause, risks, name})
		}
	}
	return o
}

func status(ctx context.Context, c *call) error {
	v, err := c.view(ctx)
	if err != nil {
		return err
	}
	all, err := c.all(ctx, "status", "health")
	if err != nil {
		return err
	}
	o := summarize(v, all)
	switch {
	case c.output == "json" || c.output == "yaml":
		err = c.encode(o)
	case c.output == "name" && c.strict:
		for _, p := range o.Unhealthy {
			fmt.Fprintln(c.Out, p.Name)
		}
	case c.output == "name":
		for _, f := range o.Failures {
			fmt.Fprintln(c.Out, f.Name)
		}
	default:
		o.print(c, v)
	}
	unhealthy := len(o.Unhealthy)+len(o.Links) > 0 || v.Standstill != nil
	if err == nil && (len(o.Failures) > 0 || c.strict && unhealthy) {
		return trouble
	}
	return err
}

func (o *overview) print(c *call, v *restapi.ClusterView) {
	count := maps.Clone(o.TaskStates)
	count[running], count[cluster.HealthWaiting] = count[running]-o.Waiting, o.Waiting
	var parts []string
	for _, s := range []string{running, cluster.HealthWaiting, paused, restarting, unassigned, failed} {
		if count[s] > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", count[s], strings.ToLower(s)))
		}
	}
	line := fmt.Sprintf("%s. %s, %s", describe(v), errtext.Count(o.Connectors, "connector"),
		errtext.Count(o.Tasks, "task"))
	if len(parts) > 0 {
		line += ": " + strings.Join(parts, ", ")
	}
	fmt.Fprintln(c.Out, strings.ToUpper(line[:1])+line[1:]+".")
	printClusterProblems(c, v)
	t := &table{}
	for _, p := range slices.Concat(o.Unhealthy, o.AtRisk) {
		t.add("  "+p.label, p.Health, c.fit(p.Summary, 160))
	}
	t.write(c)
}
