package workerconfig

import "github.com/troupeio/troupe/codec/configdef"

// clusterKeys are our settings for several nodes.
var clusterKeys = []configdef.Key{
	{Name: "node.id", Type: configdef.String, Default: nil, Importance: configdef.Medium, Group: "Troupe", Order: 20,
		Doc: "Name of this node in the cluster. It must be unique and stable across restarts. The default is " +
			"the advertised REST address."},
	{Name: "node.capacity", Type: configdef.Double, Default: "1", Importance: configdef.Low, Group: "Troupe", Order: 21,
		Doc: "How much work this node gets compared with the others: capacity 2 gets twice as much as capacity 1.", Validator: configdef.AtLeast(0.01)},
	{Name: "node.limit", Type: configdef.Int, Default: "0", Importance: configdef.Low, Group: "Troupe", Order: 22,
		Doc:       "The maximum number of connectors and tasks on this node; 0 means no limit.",
		Validator: configdef.AtLeast(0)},
	{Name: "node.labels", Type: configdef.String, Default: "", Importance: configdef.Low, Group: "Troupe", Order: 23,
		Doc: "Labels of this node, such as zone=a,disk=ssd. Connectors select nodes by label with " +
			"placement.require and placement.avoid."},
	{Name: "assignment.storage.topic", Type: configdef.String, Default: nil, Importance: configdef.Medium, Group: "Troupe", Order: 24,
		Doc: "The single-partition topic that records which node runs each connector and task. The default is " +
			"the group.id followed by -assignments."},
	{Name: "assignment.storage.replication.factor", Type: configdef.Short, Default: nil, Importance: configdef.Low, Group: "Troupe", Order: 25,
		Doc: "Replication factor of the assignment topic when it is created. The default is config.storage.replication.factor."},
	{Name: "config.history.topic", Type: configdef.String, Default: nil, Importance: configdef.Low, Group: "Troupe",
		Order: 25, Doc: "The topic of the configuration history. It holds secrets and needs the same ACLs as the " +
			"config topic. The default is config.storage.topic followed by -history."},
	{Name: "gossip.enable", Type: configdef.Boolean, Default: "true", Importance: configdef.Low, Group: "Troupe", Order: 26,
		Doc: "Detect failed nodes by gossip. Without it, a failed node is detected only when its group session " +
			"expires (session.timeout.ms)."},
	{Name: "gossip.bind", Type: configdef.String, Default: "0.0.0.0:7946", Importance: configdef.Medium, Group: "Troupe", Order: 27,
		Doc: "Address and port, UDP and TCP, on which this node gossips. Port 0 picks a free port."},
	{Name: "gossip.advertise", Type: configdef.String, Default: nil, Importance: configdef.Medium, Group: "Troupe", Order: 28,
		Doc: "Address and port that other nodes use to reach gossip.bind. The default is the host of the " +
			"advertised REST address."},
	{Name: "gossip.seeds", Type: configdef.List, Default: "", Importance: configdef.Low, Group: "Troupe", Order: 29,
		Doc: "Addresses, or DNS names, of nodes to gossip with. They are optional: nodes find each other through the group."},
	{Name: "gossip.secret.keys", Type: configdef.PasswordType, Default: nil, Importance: configdef.Medium, Group: "Troupe", Order: 30,
		Doc: "AES keys, each of 16, 24 or 32 bytes in base64, separated by commas. The first encrypts gossip; " +
			"all can decrypt it. If not set, the leader generates a key and stores it in the assignment " +
			"topic."},
	{Name: "gossip.probe.interval.ms", Type: configdef.Int, Default: "200", Importance: configdef.Low, Group: "Troupe", Order: 31,
		Doc: "How often a node probes another node.", Validator: configdef.AtLeast(10)},
	{Name: "gossip.probe.timeout.ms", Type: configdef.Int, Default: "100", Importance: configdef.Low, Group: "Troupe", Order: 32,
		Doc: "Timeout for a probe's response. Set it slightly above the round-trip time of the slowest link " +
			"between nodes.", Validator: configdef.AtLeast(5)},
	{Name: "gossip.suspicion.multiplier", Type: configdef.Int, Default: "4", Importance: configdef.Low, Group: "Troupe", Order: 33,
		Doc: "Roughly how many probe intervals a node may be unresponsive before it is declared dead. A lower " +
			"value detects failures sooner, but declares slow nodes dead more often.",
		Validator: configdef.Between(1, 100)},
	{Name: "rebalance.max.moves", Type: configdef.Int, Default: "4", Importance: configdef.Low, Group: "Troupe", Order: 34,
		Doc: "How many connectors and tasks move concurrently during a rebalance or a drain. The work of a " +
			"dead node moves immediately.", Validator: configdef.AtLeast(1)},
	{Name: "rebalance.settle.ms", Type: configdef.Int, Default: "5000", Importance: configdef.Low, Group: "Troupe", Order: 35,
		Doc: "How long cluster membership must be stable before work is rebalanced.", Validator: configdef.AtLeast(0)},
	{Name: "failover.quarantine.window.ms", Type: configdef.Int, Default: "60000", Importance: configdef.Low, Group: "Troupe", Order: 37,
		Doc: "How long after its start a connector or task is a suspect if its node's process crashes, exits " +
			"or runs out of memory. After it takes down two or three nodes, it is quarantined until you " +
			"restart or reconfigure it. 0 disables quarantine.", Validator: configdef.AtLeast(0)},
	{Name: "node.state.dir", Type: configdef.String, Default: nil, Importance: configdef.Low, Group: "Troupe", Order: 38,
		Doc: "Directory for a small state file and the crash report, from which a restarted node reports how " +
			"its process ended and which task crashed it. The default is $STATE_DIRECTORY, or troupe/nodes " +
			"in the user's state directory (~/.local/state)."},
	{Name: "task.hold.timeout.ms", Type: configdef.Int, Default: "45000", Importance: configdef.Low, Group: "Troupe",
		Order: 39, Validator: configdef.AtLeast(0),
		Doc: "How long connectors and tasks stay up, without writing, after this node's lease has expired. It " +
			"must outlast Kafka's replacement of a dead broker. With 0 they stop immediately."},
	{Name: "drain.timeout.ms", Type: configdef.Int, Default: "30000", Importance: configdef.Medium, Group: "Troupe", Order: 36,
		Doc: "How long a stopping node waits for its work to move to other nodes. Remaining work is then " +
			"stopped and restarted elsewhere.", Validator: configdef.AtLeast(0)},
}
