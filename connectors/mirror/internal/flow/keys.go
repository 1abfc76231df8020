package flow

import (
	"slices"
	"strings"
	"sync"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/internal/mirroring"
)

const (
	high, medium, low = configdef.High, configdef.Medium, configdef.Low

	policySetting   = "replication.policy.class"
	locationSetting = "offset-syncs.topic.location"
	identityPolicy  = "IdentityReplicationPolicy"
)

// The definitions of the three connectors.
var (
	SourceDef = sync.OnceValue(func() *configdef.Def {
		return define(topicKeys(), sourceKeys()).AddRule(needsServers(Source))
	})
	CheckpointDef = sync.OnceValue(func() *configdef.Def {
		return define(topicKeys(), groupKeys()).AddRule(needsServers(Source)).AddRule(needsCheckpoints)
	})
	HeartbeatDef = sync.OnceValue(func() *configdef.Def { return define(heartbeatKeys()) })

	// wholeDef has the settings of all three, which often share one configuration.
	wholeDef = sync.OnceValue(func() *configdef.Def {
		return define(topicKeys(), sourceKeys(), groupKeys(), heartbeatKeys())
	})
)

func define(groups ...[]configdef.Key) *configdef.Def {
	return configdef.New(append(clusterKeys(), slices.Concat(groups...)...)...).SetClasses(keydef.AnyClass{}).
		AddRule(needsServers(Target))
}

func flag(name, def, doc string) configdef.Key {
	return keydef.Key(name, configdef.Boolean, def, low, nil, doc)
}

func patterns(name, def, doc string) configdef.Key {
	valid := configdef.Lambda(func(name string, value any) error {
		list, _ := value.([]string)
		if _, err := compile(list); err != nil {
			return configdef.InvalidValue(name, keydef.TextOf(value), err.Error())
		}
		return nil
	}, "regular expressions")
	return keydef.Key(name, configdef.List, def, high, valid, doc)
}

func class(name, doc string, builtIn ...string) configdef.Key {
	return keydef.Key(name, configdef.ClassType, mirroring.Package+builtIn[0], low,
		keydef.Classes(mirroring.Package, builtIn...), doc+" Any other class needs MirrorMaker's jar.")
}

func replicas(name, def, topics string) configdef.Key {
	return keydef.Key(name, configdef.Short, def, medium, nil,
		"The replication factor of "+topics+". -1 uses the broker's default.")
}

// periodic returns the two settings of a repeated activity; see [Settings.Interval].
func periodic(activity, enabled, seconds, action string) []configdef.Key {
	return []configdef.Key{flag(activity+".enabled", enabled, "Whether to "+action+"."),
		keydef.Key(activity+".interval.seconds", configdef.Long, seconds, low, nil, "How often to "+action+".")}
}

func connectionKeys(side Side, alias any) []configdef.Key {
	prefix, cluster := side.clusterPrefix(), " the "+string(side)+" cluster"
	return []configdef.Key{
		keydef.Key(prefix+"alias", configdef.String, alias, high, nil, "The name of"+cluster+" in topic names."),
		keydef.Key(prefix+serversProperty, configdef.String, nil, high, nil, "The brokers of"+cluster+
			". Its ssl.* and sasl.* properties take the same prefix."),
		keydef.Key(prefix+protocolProperty, configdef.String, nil, medium, nil, "The security protocol of"+cluster+"."),
		keydef.Key(prefix+"sasl.mechanism", configdef.String, nil, medium, nil, "The SASL mechanism of"+cluster+"."),
		keydef.Key(prefix+loginProperty, configdef.PasswordType, nil, medium, nil, "The SASL login for"+cluster+"."),
	}
}

func clusterKeys() []configdef.Key {
	const adminPackage = "org.apache.kafka.clients.admin."
	return keydef.Group("Clusters", append(
		slices.Concat(connectionKeys(Source, configdef.Required), connectionKeys(Target, "target")),
		flag("enabled", "true", "Whether the source and checkpoint connectors have tasks."),
		class(policySetting, "The default policy prefixes each copy with the source's alias, and "+identityPolicy+
			" keeps the names.", "DefaultReplicationPolicy", identityPolicy),
		keydef.Key("replication.policy.separator", configdef.String, ".", low, nil,
			"The text between an alias and a topic name."),
		flag("replication.policy.internal.topic.separator.enabled", "true",
			"Whether the names of the offset-syncs and checkpoints topics use that separator."),
		keydef.Key("admin.timeout.ms", configdef.Long, "60000", low, configdef.AtLeast(1),
			"The time limit of one round of administrative requests."),
		keydef.Key("forwarding.admin.class", configdef.ClassType, adminPackage+"ForwardingAdmin", low,
			keydef.Classes(adminPackage, "ForwardingAdmin"), "Any other class needs MirrorMaker's jar."),
		keydef.Key("metric.reporters", configdef.List, "", low, nil, keydef.NoEffect),
	)...)
}

func topicKeys() []configdef.Key {
	return keydef.Group("Topics",
		patterns("topics", ".*", "The names or patterns of the topics to copy."),
		patterns("topics.exclude", `mm2.*\.internal,.*\.replica,__.*`, "The names or patterns of topics to omit."),
		class("topic.filter.class", "The filter that applies topics and topics.exclude.", "DefaultTopicFilter"),
		keydef.Key(locationSetting, configdef.String, "source", medium, configdef.OneOf("source", "target"),
			"The cluster that stores the offset map. Use target if the source is read-only."),
		flag("emit.offset-syncs.enabled", "true", "Whether to store the offset map, which checkpoints need."),
		keydef.Key("consumer.poll.timeout.ms", configdef.Long, "1000", low, nil, keydef.NoEffect),
	)
}

func sourceKeys() []configdef.Key {
	return keydef.Group("Copies", slices.Concat([]configdef.Key{
		replicas("replication.factor", "2", "new target topics"),
		replicas("offset-syncs.topic.replication.factor", "3", "the offset-syncs topic"),
		flag("heartbeats.replication.enabled", "true", "Whether to copy heartbeat topics that topics does not select."),
		patterns("config.properties.exclude", `follower\.replication\.throttled\.replicas,`+
			`leader\.replication\.throttled\.replicas,message\.timestamp\.difference\.max\.ms,`+
			`message\.timestamp\.type,unclean\.leader\.election\.enable,min\.insync\.replicas`,
			"The names or patterns of topic properties that are not copied."),
		keydef.Key("use.defaults.from", configdef.String, "target", low, configdef.OneOf("source", "target"),
			"The cluster whose defaults apply to properties that a source topic does not set."),
		class("config.property.filter.class", "The filter of topic properties.", "DefaultConfigPropertyFilter"),
		keydef.Key("offset.lag.max", configdef.Long, "100", low, nil, keydef.NoEffect)},
		periodic("refresh.topics", "true", "10", "check for new topics and partitions"),
		periodic("sync.topic.configs", "true", "600", "copy topic properties"),
		periodic("sync.topic.acls", "true", "600", "copy topic ACLs"),
	)...)
}

func groupKeys() []configdef.Key {
	return keydef.Group("Groups", slices.Concat([]configdef.Key{
		patterns("groups", ".*", "The names or patterns of the consumer groups to translate."),
		patterns("groups.exclude", "console-consumer-.*,connect-.*,__.*", "The names or patterns of groups to omit."),
		class("group.filter.class", "The filter that applies groups and groups.exclude.", "DefaultGroupFilter"),
		replicas("checkpoints.topic.replication.factor", "3", "the checkpoints topic")},
		periodic("refresh.groups", "true", "10", "check for new groups"),
		periodic("emit.checkpoints", "true", "10", "write the translated offsets that have changed"),
		periodic("sync.group.offsets", "false", "10", "commit translated offsets to target groups without members"),
	)...)
}

func heartbeatKeys() []configdef.Key {
	return keydef.Group("Heartbeats", append(periodic("emit.heartbeats", "true", "1", "write heartbeats"),
		replicas("heartbeats.topic.replication.factor", "3", "the heartbeats topic"))...)
}

func needsServers(side Side) configdef.Rule {
	return func(v *configdef.Values) []*configdef.Error {
		if strings.TrimSpace(adminOf(side, v.Originals()).Get(serversProperty)) != "" {
			return nil
		}
		name := side.ServersSetting()
		return keydef.ErrorOnEach(name+" is required", name)
	}
}

func needsCheckpoints(v *configdef.Values) (errs []*configdef.Error) {
	for _, name := range []string{"emit.checkpoints.enabled", "emit.offset-syncs.enabled"} {
		if v.Bool("enabled") && !v.Bool(name) {
			errs = append(errs, configdef.ErrorOn(name, "%s cannot run with %s=false", mirroring.Checkpoint, name))
		}
	}
	return errs
}
