package manage

import (
	"context"
	"slices"
)

// identity is the user of a command, as the node sees it.
type identity struct {
	User   string
	Grants []grant
}

type grant struct {
	Role       string
	Connectors []string
}

// whoami returns the user's identity. It is empty if the node reports none, as Kafka Connect does not.
func (c *client) whoami(ctx context.Context) identity {
	var me identity
	if c.get(ctx, "/whoami", &me) != nil {
		return identity{}
	}
	return me
}

// editsNothing reports whether the user is known to have no role above operator.
func (me identity) editsNothing() bool {
	edits := func(g grant) bool { return g.Role != "viewer" && g.Role != "operator" }
	return len(me.Grants) > 0 && !slices.ContainsFunc(me.Grants, edits)
}
