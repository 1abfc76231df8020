package cluster

// NodeProblems are the faults that a node finds by probing the other nodes.
type NodeProblems struct {
	Links []BrokenLink
	// UsersDiffer are the IDs of the nodes whose users or roles differ from this node's, sorted.
	UsersDiffer []string
}

// Probe is a node's response to a probe.
type Probe struct {
	Node        string
	Links       []BrokenLink // only links that start at the node
	UsersDigest string       // "" from an earlier release
}

// Users identifies the users and roles that a node applies.
type Users struct {
	Digest string // derived from passwords, so only other nodes may see it
	// LimitTopics reports whether a role has topic patterns, which earlier releases cannot load.
	LimitTopics bool
}

// DifferFrom reports whether the probed node is known to apply other users or roles.
func (u Users) DifferFrom(p Probe) bool {
	if p.UsersDigest == "" {
		return u.LimitTopics
	}
	return p.UsersDigest != u.Digest
}
