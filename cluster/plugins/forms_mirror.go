package plugins

import "github.com/troupeio/troupe/internal/mirroring"

// mirrorForm returns the form of one of MirrorMaker's connectors.
func mirrorForm(name string) form {
	f := form{keywords: "mirrormaker mm2 kafka replication migration", fields: []field{
		required("source.cluster.alias", "A short name of the source cluster. It prefixes the copied topics."),
		required("target.cluster.bootstrap.servers", "The brokers of the target, which is this worker's Kafka."),
		optional("target.cluster.alias", "A short name of the target cluster."),
	}, values: settings{"key.converter": mirroring.Converter, "value.converter": mirroring.Converter,
		"header.converter": mirroring.Converter}}
	if name == mirroring.Heartbeat {
		f.values["heartbeats.topic.replication.factor"] = "-1"
		return f
	}
	f.values["source.consumer.isolation.level"] = "read_committed"
	f.fields = append(f.fields, required("source.cluster.bootstrap.servers", "The brokers of the source cluster."),
		optional("source.cluster.security.protocol", "SSL, SASL_SSL or SASL_PLAINTEXT, if the source needs one."),
		optional("source.cluster.sasl.mechanism", "The source's SASL mechanism."),
		optional("source.cluster.sasl.jaas.config", "The login for the source, or a reference to a config provider."),
		optional("topics", "The names or patterns of the source's topics, separated by commas."),
		optional("replication.policy.class", mirroring.Package+"IdentityReplicationPolicy keeps the topics' names."))
	if name == mirroring.Source {
		f.values["replication.factor"], f.values["offset-syncs.topic.replication.factor"] = "-1", "-1"
		f.fields = append(f.fields, optional("replication.factor", "The replicas of a copy; -1 is the broker's default."),
			tasksField())
		return f
	}
	f.values["checkpoints.topic.replication.factor"] = "-1"
	f.fields = append(f.fields, optional("groups", "The names or patterns of the consumer groups."),
		optional("sync.group.offsets.enabled", "Whether to commit the translated offsets at the target."))
	return f
}
