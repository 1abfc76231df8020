package cluster

// Rollout reports how far a connector's statuses have caught up with its stored configuration. A status alone does
// not show that: after a change, it describes the former configuration until its task has restarted.
type Rollout struct {
	// CaughtUp reports whether the node has read the config topic to its end. If not, the other fields may be stale.
	CaughtUp bool `json:"caught_up"`
	// Target is the requested state: RUNNING, PAUSED or STOPPED.
	Target string `json:"target"`
	// Tasks is the number of tasks of the stored configuration, or -1 until the connector has generated them.
	Tasks int `json:"tasks"`
	// Units has one entry for each status: the instance's first, then the tasks' in order.
	Units []UnitRollout `json:"units"`
}

// UnitRollout identifies the start that one status describes.
type UnitRollout struct {
	Task int `json:"task"` // -1 for the connector's instance
	// Run changes with each start and each requested restart. It is empty if the status does not record it: the
	// unit runs nowhere, or on a node of an earlier version.
	Run string `json:"run"`
	// Current reports whether the run uses the stored configuration.
	Current bool `json:"current"`
}
