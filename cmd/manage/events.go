package manage

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/restapi"
)

func events(ctx context.Context, c *call) error {
	var all []restapi.Event
	if err := c.get(ctx, at(c.args[0])+"/events", &all); err != nil {
		return err
	}
	all = all[:min(len(all), max(c.count, 0))]
	t := &table{head: []string{"TIME", "WHAT", "WHY"}, values: all}
	for _, e := range all {
		what, text := e.What, cluster.CauseIn(e.Text)
		if e.Task != nil {
			what = fmt.Sprintf("task %d %s", *e.Task, e.What)
		}
		if e.Node != "" {
			what += " to " + e.Node
		}
		by := ""
		if e.User != "" {
			by = "by " + e.User
		}
		if e.From != "" {
			by = strings.TrimSpace(by + " from " + e.From)
		}
		when := ""
		if e.At != nil {
			at, err := time.Parse(time.RFC3339Nano, *e.At)
			if err != nil {
				return err
			}
			when = c.clock(at)
		}
		t.add(when, what, c.fit(strings.TrimSpace(text+" "+by), 100))
		t.names = append(t.names, e.What)
	}
	return c.print(t)
}
