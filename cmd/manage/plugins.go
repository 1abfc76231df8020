package manage

import (
	"context"
	"slices"

	"github.com/troupeio/troupe/cluster"
)

func plugins(ctx context.Context, c *call) error {
	var all []cluster.PluginInfo
	if err := c.get(ctx, "/connector-plugins?connectorsOnly=false", &all); err != nil {
		return err
	}
	wants := c.args
	if len(wants) == 0 {
		wants = []string{"source", "sink"}
	}
	all = slices.DeleteFunc(all, func(p cluster.PluginInfo) bool { return !slices.Contains(wants, p.Type) })
	t := &table{head: []string{"CLASS", "TYPE", "VERSION"}, values: printedList(all, printedPlugin)}
	for _, p := range all {
		t.add(p.Class, p.Type, orDash(p.Version))
		t.names = append(t.names, p.Class)
	}
	return c.print(t)
}
