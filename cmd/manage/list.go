package manage

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/internal/retry"
)

func list(ctx context.Context, c *call) error {
	t, err := connectorTable(ctx, c)
	if err != nil {
		return err
	}
	return c.print(t)
}

func connectorTable(ctx context.Context, c *call) (*table, error) {
	names, err := c.names(ctx, c.args)
	if err != nil {
		return nil, err
	}
	all, err := c.all(ctx, "status", "metrics", "health")
	if err != nil {
		return nil, err
	}
	names = slices.DeleteFunc(names, func(n string) bool { return all[n] == nil })
	worstFirst(names, all)
	values := make(object)
	t := &table{head: []string{"NAME", "TYPE", "STATE", "TASKS", "REC/S", "BEHIND", "NODES", "WHY"},
		right: map[int]bool{3: true, 4: true, 5: true}, names: names, values: values}
	for _, name := range names {
		k, e := all[name], all[name].diagnosis()
		values[name] = printedConnector(k)
		behind, why := "-", c.fit(riskSummary(e), 80)
		if k.Metrics.LagRecords != nil {
			behind = fmt.Sprint(*k.Metrics.LagRecords)
		}
		if !e.Healthy || e.Health == cluster.HealthThrottled {
			why = c.fit(e.Summary, 80)
		}
		t.add(name, e.Type, e.Health, fmt.Sprintf("%d/%d", k.runningTasks(), len(k.Status.Tasks)),
			fmt.Sprintf("%.0f", k.Metrics.Rate), behind, strings.Join(k.nodes(), ","), why)
	}
	return t, nil
}

func (k *connector) runningTasks() (n int) {
	for _, t := range k.Status.Tasks {
		if t.State == running {
			n++
		}
	}
	return n
}

// nodes returns the nodes that run the connector's tasks.
func (k *connector) nodes() (ids []string) {
	for _, task := range k.Metrics.Tasks {
		ids = append(ids, task.Node)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// clearScreen is the escape sequence that clears a terminal.
const clearScreen = "\x1b[H\x1b[2J"

// top prints the list repeatedly. On a terminal each list replaces the last.
func top(ctx context.Context, c *call) error {
	for n := 1; ; n++ {
		t, err := connectorTable(ctx, c)
		if err != nil {
			return err
		}
		if c.Screen {
			fmt.Fprint(c.raw, clearScreen)
		}
		fmt.Fprintln(c.Out, c.Now().Format(time.TimeOnly))
		t.write(c)
		if n == c.count || !retry.Sleep(ctx, c.sleep) {
			return nil
		}
	}
}
