package manage

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupeio/troupe/actors/telemetry"
	"github.com/troupeio/troupe/internal/retry"
)

// logs prints what all nodes have logged, in the order of their clocks.
func logs(ctx context.Context, c *call) error {
	connector := ""
	if len(c.args) > 0 {
		connector = c.args[0]
	}
	v, err := c.view(ctx)
	if err != nil {
		return err
	}
	nodes := make(map[string]*client) // by name
	for _, n := range v.Nodes {
		node := &client{bases: []string{strings.TrimRight(n.URL, "/")}, login: c.login, http: c.http}
		if n.ID == v.Node { // its advertised address may be unreachable from here
			node.bases = append(node.bases, c.bases[0])
		}
		nodes[n.ID] = node
	}
	if len(nodes) == 0 {
		nodes[""] = c.client
	}
	after := make(map[string]time.Time)
	for id := range nodes {
		after[id] = c.Now().Add(-c.last)
	}
	for {
		lines, silent := c.gather(ctx, nodes, after, connector)
		if len(silent) == len(nodes) {
			return wrong("no node returned its log: %s", strings.Join(silent, "; "))
		}
		if !c.follow {
			for _, s := range silent {
				fmt.Fprintln(c.Err, s)
			}
		}
		if c.output == "json" || c.output == "yaml" {
			if err := c.encode(lines); err != nil {
				return err
			}
		} else {
			for i := range lines {
				c.write(&lines[i])
			}
		}
		if !c.follow || !retry.Sleep(ctx, time.Second) {
			return nil
		}
	}
}

// gather asks all nodes for what is new.
func (c *call) gather(ctx context.Context, nodes map[string]*client, after map[string]time.Time, connector string) (lines []telemetry.LogLine, silent []string) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	from := maps.Clone(after) // which the answers change
	for id, node := range nodes {
		q := url.Values{"after": {from[id].UTC().Format(time.RFC3339Nano)}, "level": {c.level}, "connector": {connector}}
		wg.Go(func() {
			var new []telemetry.LogLine
			err := node.get(ctx, "/logs?"+q.Encode(), &new)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				silent = append(silent, id+": "+err.Error())
				return
			}
			for i := range new {
				if new[i].Node == "" {
					new[i].Node = id
				}
				if new[i].At.After(after[id]) {
					after[id] = new[i].At
				}
			}
			lines = append(lines, new...)
		})
	}
	wg.Wait()
	slices.SortStableFunc(lines, func(a, b telemetry.LogLine) int { return a.At.Compare(b.At) })
	return lines, silent
}

func (c *call) write(l *telemetry.LogLine) {
	who := l.Connector
	if l.Task != nil {
		who = fmt.Sprintf("%s-%d", who, *l.Task)
	}
	line := strings.Join(strings.Fields(fmt.Sprintf("%s %s %s %-5s", c.clock(l.At), l.Node, who, l.Level)), " ") + "  " + l.Message
	for _, k := range slices.Sorted(maps.Keys(l.Attributes)) {
		line += "  " + k + "=" + cmp.Or(l.Durations[k], fmt.Sprint(l.Attributes[k]))
	}
	if l.Trace != "" {
		line += "  trace=" + l.Trace
	}
	fmt.Fprintln(c.Out, strings.ReplaceAll(line, "\n", "\n    ")) // indented, no line can pass for another entry
}
