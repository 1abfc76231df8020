package manage

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/internal/errtext"
	"github.com/troupeio/troupe/internal/retry"
	"github.com/troupeio/troupe/restapi"
)

// view returns the cluster without its units. The view of a standalone worker is empty.
func (c *client) view(ctx context.Context) (*restapi.ClusterView, error) {
	v := &restapi.ClusterView{}
	err := c.get(ctx, "/cluster?units=false", v)
	if isStatus(err, 404) {
		return v, nil
	}
	slices.SortFunc(v.Nodes, func(a, b restapi.NodeView) int { return cmp.Compare(a.ID, b.ID) })
	return v, err
}

// leader returns the ID of the leader, or "" if there is none.
func leader(v *restapi.ClusterView) string {
	if v.Leader == nil {
		return ""
	}
	return *v.Leader
}

func describe(v *restapi.ClusterView) string {
	switch {
	case v.Group == "" && len(v.Nodes) == 0:
		return "one worker"
	case len(v.Nodes) == 0:
		return fmt.Sprintf("group %s, which this node has not joined yet", v.Group)
	case leader(v) == "":
		return fmt.Sprintf("group %s, %s, no leader yet", v.Group, errtext.Count(len(v.Nodes), "node"))
	}
	return fmt.Sprintf("group %s, %s, %s leads", v.Group, errtext.Count(len(v.Nodes), "node"), leader(v))
}

func nodes(ctx context.Context, c *call) error {
	v, err := c.view(ctx)
	if err != nil {
		return err
	}
	if len(v.Nodes) == 0 && v.Group != "" {
		return wrong("this node has not joined the group %s yet; try again in a few seconds", v.Group)
	} else if len(v.Nodes) == 0 {
		return wrong("this worker is alone: there is no cluster")
	}
	printed := func(n restapi.NodeView) object {
		o := printedNode(n)
		if slices.Contains(v.UsersDiffer, n.ID) {
			o["users_differ"] = true
		}
		return o
	}
	values := printedList(v.Nodes, printed)
	t := &table{head: []string{"NODE", "STATE", "CONNECTORS", "TASKS", "VERSION", "LABELS", "ADDRESS"},
		right: map[int]bool{2: true, 3: true}, values: values}
	for _, n := range v.Nodes {
		var labels []string
		for _, k := range slices.Sorted(maps.Keys(n.Labels)) {
			labels = append(labels, k+"="+n.Labels[k])
		}
		name := n.ID
		if n.ID == leader(v) {
			name += "*"
		}
		t.add(name, n.State, fmt.Sprint(n.Connectors), fmt.Sprint(n.Tasks), n.Version, strings.Join(labels, " "), n.URL)
		t.names = append(t.names, n.ID)
	}
	addUsage(ctx, c, t, values)
	err = c.print(t)
	if c.output == "table" {
		printClusterProblems(c, v)
	}
	return err
}

// addUsage appends the CPU and memory to a table of nodes, and to its values.
func addUsage(ctx context.Context, c *call, t *table, values []object) {
	var all []restapi.NodeUsage
	if c.output == "name" || c.get(ctx, "/cluster/usage", &all) != nil { // earlier releases lack the route
		return
	}
	t.right[len(t.head)], t.right[len(t.head)+1] = true, true
	t.head = append(t.head, "CPU", "MEMORY")
	for i, id := range t.names {
		cpu, memory := "-", "-"
		if j := slices.IndexFunc(all, func(u restapi.NodeUsage) bool { return u.Node == id }); j >= 0 {
			values[i]["usage"], cpu = all[j].Usage, fmt.Sprintf("%.0f%%", all[j].CPUPercent)
			if all[j].MemoryBytes > 0 {
				memory = fmt.Sprintf("%dMB", all[j].MemoryBytes/1e6)
			}
		}
		t.rows[i] = append(t.rows[i], cpu, memory)
	}
}

// printClusterProblems names a standstill, nodes with other users, and nodes that can't reach each other.
func printClusterProblems(c *call, v *restapi.ClusterView) {
	if v.Standstill != nil {
		fmt.Fprintf(c.Out, "Standstill: %s.\n", v.Standstill)
	}
	if len(v.UsersDiffer) > 0 {
		fmt.Fprintf(c.Out, "Users differ: the users or roles of %s differ from those of %s. Give all nodes the same "+
			"users file, role settings and release.\n", c.filter.line(strings.Join(v.UsersDiffer, ", ")),
			c.filter.line(v.Node))
	}
	for _, link := range v.BrokenLinks {
		fmt.Fprintf(c.Out, "Unreachable: %s.\n", c.filter.line(link.String()))
	}
}

// drain moves a node's work away, and says what has to stay.
func drain(ctx context.Context, c *call) error {
	node, verb := c.args[0], "drain"
	if c.undo {
		verb = "undrain"
	}
	held := func() (n int, stays []string, err error) {
		v := &restapi.ClusterView{}
		if err := c.get(ctx, "/cluster", v); err != nil {
			return 0, nil, err
		}
		for _, u := range v.Units {
			if u.Node == nil || *u.Node != node {
				continue
			}
			n++
			name := u.Connector
			if u.Task != nil {
				name = fmt.Sprintf("%s-%d", name, *u.Task)
			}
			stays = append(stays, fmt.Sprintf("%s (%s)", name, u.Reason))
		}
		return n, stays, nil
	}
	before, _, err := held()
	if err != nil {
		return err
	}
	if err := c.do(ctx, http.MethodPost, "/cluster/nodes/"+url.PathEscape(node)+"/"+verb, nil, nil); err != nil {
		return err
	}
	if c.undo {
		fmt.Fprintf(c.Out, "%s may have work again\n", node)
		return nil
	}
	if c.nowait {
		fmt.Fprintf(c.Out, "%s is being drained\n", node)
		return nil
	}
	begun, last, since := c.Now(), before, c.Now()
	for {
		n, stays, err := held()
		if err != nil {
			return err
		}
		now := c.Now()
		if n != last {
			last, since = n, now
		}
		if n == 0 || now.Sub(since) > 10*time.Second || now.Sub(begun) > c.wait {
			fmt.Fprintf(c.Out, "%d moved in %s.", before-n, now.Sub(begun).Round(100*time.Millisecond))
			if n > 0 {
				fmt.Fprintf(c.Out, " %d stay: %s", n, strings.Join(stays, ", "))
			}
			fmt.Fprintln(c.Out)
			if n > 0 {
				return trouble
			}
			return nil
		}
		if !retry.Sleep(ctx, poll) {
			return ctx.Err()
		}
	}
}

func loggers(ctx context.Context, c *call) error {
	if len(c.args) == 0 {
		var all map[string]restapi.LoggerStatus
		if err := c.get(ctx, "/admin/loggers", &all); err != nil {
			return err
		}
		levels := make(object)
		t := &table{head: []string{"LOGGER", "LEVEL"}, values: levels}
		for _, name := range slices.Sorted(maps.Keys(all)) {
			levels[name] = object{"level": all[name].Level}
			t.add(name, all[name].Level)
			t.names = append(t.names, name)
		}
		return c.print(t)
	}
	if len(c.args) != 3 || c.args[0] != "set" {
		return wrong("troupe loggers takes nothing, or: set LOGGER LEVEL")
	}
	logger, level := c.args[1], strings.ToUpper(c.args[2])
	var before restapi.LoggerStatus
	if c.last > 0 {
		if err := c.get(ctx, "/admin/loggers/"+url.PathEscape(logger), &before); err != nil {
			return err
		}
	}
	set := func(ctx context.Context, level string) error {
		scope := ""
		if c.cluster {
			scope = "?scope=cluster"
		}
		return c.do(ctx, http.MethodPut, "/admin/loggers/"+url.PathEscape(logger)+scope, map[string]string{"level": level}, nil)
	}
	if err := set(ctx, level); err != nil {
		return err
	}
	fmt.Fprintf(c.Out, "%s  %s\n", logger, level)
	if c.last <= 0 {
		return nil
	}
	fmt.Fprintf(c.Err, "It goes back to %s after %s, or when this command is ended.\n", before.Level, c.last)
	retry.Sleep(ctx, c.last)
	back, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
	defer cancel()
	if err := set(back, before.Level); err != nil {
		return err
	}
	fmt.Fprintf(c.Out, "%s  %s\n", logger, before.Level)
	return nil
}
