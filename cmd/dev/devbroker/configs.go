package devbroker

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/codec/configdef"
)

// topicConfigs has the types of Kafka's topic configurations. kfake stores any name and value, and reads a number
// that it cannot parse as 0: retention.ms=7d would delete all records.
var topicConfigs = func() *configdef.Def {
	def := configdef.New()
	define := func(t configdef.Type, v configdef.Validator, names ...string) {
		for _, name := range names {
			def.Define(configdef.Key{Name: name, Type: t, Validator: configdef.NullOr(v)})
		}
	}
	define(configdef.Long, configdef.AtLeast(-1), "retention.ms")
	define(configdef.Long, configdef.AtLeast(-2), "retention.bytes", "local.retention.ms", "local.retention.bytes")
	define(configdef.Long, configdef.AtLeast(0), "delete.retention.ms", "file.delete.delay.ms", "flush.ms",
		"min.compaction.lag.ms", "segment.jitter.ms", "message.timestamp.before.max.ms",
		"message.timestamp.after.max.ms")
	define(configdef.Long, configdef.AtLeast(1), "flush.messages", "max.compaction.lag.ms", "segment.ms")
	define(configdef.Int, configdef.AtLeast(0), "max.message.bytes", "index.interval.bytes")
	define(configdef.Int, configdef.AtLeast(1), "min.insync.replicas", "segment.bytes", "segment.index.bytes")
	define(configdef.Int, configdef.NonNull(), "compression.gzip.level", "compression.lz4.level",
		"compression.zstd.level")
	define(configdef.Double, configdef.Between(0, 1), "min.cleanable.dirty.ratio")
	define(configdef.Boolean, configdef.NonNull(), "preallocate", "unclean.leader.election.enable",
		"remote.storage.enable", "remote.log.copy.disable", "remote.log.delete.on.disable")
	define(configdef.String, configdef.OneOf("CreateTime", "LogAppendTime"), "message.timestamp.type")
	define(configdef.String, configdef.OneOf("producer", "uncompressed", "gzip", "snappy", "lz4", "zstd"),
		"compression.type")
	define(configdef.List, configdef.NonNull(), "leader.replication.throttled.replicas",
		"follower.replication.throttled.replicas")
	define(configdef.List, configdef.Lambda(checkPolicies, "[compact, delete]"), "cleanup.policy")
	return def
}()

func checkPolicies(name string, value any) error {
	policies, _ := value.([]string)
	for _, policy := range policies {
		if policy != "compact" && policy != "delete" {
			return configdef.InvalidValue(name, policy, "Each policy must be compact or delete")
		}
	}
	return nil
}

// topicDefaults maps broker configurations to the topic configurations whose default they set.
var topicDefaults = map[string]string{
	"compression.type":           "compression.type",
	"log.message.timestamp.type": "message.timestamp.type",
	"log.retention.bytes":        "retention.bytes",
	"log.retention.ms":           "retention.ms",
	"log.roll.ms":                "segment.ms",
	"log.segment.bytes":          "segment.bytes",
	"message.max.bytes":          "max.message.bytes",
	"min.insync.replicas":        "min.insync.replicas",
}

// checkValue trims a value, as Kafka does, and checks it by the rules of the topic configuration key. The error
// mentions name. Any value passes if key is unknown.
func checkValue(name, key string, value *string) error {
	known := topicConfigs.Key(key)
	if known == nil || value == nil {
		return nil
	}
	*value = strings.TrimSpace(*value)
	renamed := *known
	renamed.Name = name
	_, err := configdef.New(renamed).Parse(map[string]string{name: *value})
	return err
}

// checkNewTopics removes the topics with an invalid value from the request, and returns the function that adds their
// errors to the response. Unknown names pass, because stored connectors may create topics with them.
func checkNewTopics(req *kmsg.CreateTopicsRequest) func(kmsg.Response) {
	var refused []kmsg.CreateTopicsResponseTopic
	req.Topics = slices.DeleteFunc(req.Topics, func(t kmsg.CreateTopicsRequestTopic) bool {
		for _, c := range t.Configs {
			if err := checkValue(c.Name, c.Name, c.Value); err != nil {
				refused = append(refused, kmsg.CreateTopicsResponseTopic{Topic: t.Topic,
					ErrorCode: kerr.InvalidConfig.Code, ErrorMessage: kmsg.StringPtr(err.Error())})
				return true
			}
		}
		return false
	})
	return func(resp kmsg.Response) {
		r := resp.(*kmsg.CreateTopicsResponse)
		r.Topics = append(r.Topics, refused...)
	}
}

// checkAlteredConfigs is checkNewTopics for changes of topics and of the broker. It also refuses to set an unknown
// name on a topic.
func checkAlteredConfigs(req *kmsg.IncrementalAlterConfigsRequest) func(kmsg.Response) {
	var refused []kmsg.IncrementalAlterConfigsResponseResource
	req.Resources = slices.DeleteFunc(req.Resources, func(r kmsg.IncrementalAlterConfigsRequestResource) bool {
		var err error
		for _, c := range r.Configs {
			switch {
			case c.Op == kmsg.IncrementalAlterConfigOpDelete || c.Op == kmsg.IncrementalAlterConfigOpSubtract:
			case r.ResourceType == kmsg.ConfigResourceTypeBroker:
				err = cmp.Or(err, checkValue(c.Name, topicDefaults[c.Name], c.Value))
			case r.ResourceType != kmsg.ConfigResourceTypeTopic:
			case topicConfigs.Key(c.Name) == nil:
				err = configdef.Errorf("Unknown topic config name: %s", c.Name)
			default:
				err = cmp.Or(err, checkValue(c.Name, c.Name, c.Value))
			}
		}
		if err != nil {
			refused = append(refused, kmsg.IncrementalAlterConfigsResponseResource{ResourceType: r.ResourceType,
				ResourceName: r.ResourceName, ErrorCode: kerr.InvalidConfig.Code,
				ErrorMessage: kmsg.StringPtr(err.Error())})
		}
		return err != nil
	})
	return func(resp kmsg.Response) {
		r := resp.(*kmsg.IncrementalAlterConfigsResponse)
		r.Resources = append(r.Resources, refused...)
	}
}

// showBrokerConfigs returns the function that shows the broker's dynamic configurations where Kafka's clients look
// for them: among the cluster's defaults, and as the values of the topics that do not override them.
func showBrokerConfigs(req *kmsg.DescribeConfigsRequest) func(kmsg.Response) {
	for i := range req.Resources {
		r := &req.Resources[i]
		for broker, topic := range topicDefaults {
			if r.ResourceType == kmsg.ConfigResourceTypeTopic && slices.Contains(r.ConfigNames, topic) {
				r.ConfigNames = append(r.ConfigNames, broker)
			}
		}
	}
	return func(resp kmsg.Response) {
		resources := resp.(*kmsg.DescribeConfigsResponse).Resources
		for i, r := range resources {
			switch {
			case r.ResourceType == kmsg.ConfigResourceTypeTopic:
				resources[i].Configs = inherit(r.Configs)
			case r.ResourceType == kmsg.ConfigResourceTypeBroker && r.ResourceName == "":
				for j, c := range r.Configs {
					if c.Source == kmsg.ConfigSourceDynamicBrokerConfig {
						r.Configs[j].Source = kmsg.ConfigSourceDynamicDefaultBrokerConfig
					}
				}
			}
		}
	}
}

// inherit moves the broker's values, which kfake lists under the broker's names, to the topic's names.
func inherit(configs []kmsg.DescribeConfigsResponseResourceConfig) []kmsg.DescribeConfigsResponseResourceConfig {
	inherited := make(map[string]*string)
	configs = slices.DeleteFunc(configs, func(c kmsg.DescribeConfigsResponseResourceConfig) bool {
		name := topicDefaults[c.Name]
		if c.Source != kmsg.ConfigSourceDynamicBrokerConfig || name == c.Name {
			return false
		}
		inherited[name] = c.Value
		return true
	})
	for i, c := range configs {
		if value, ok := inherited[c.Name]; ok && c.Source == kmsg.ConfigSourceDefaultConfig {
			configs[i].Value, configs[i].IsDefault = value, false
			configs[i].Source = kmsg.ConfigSourceDynamicBrokerConfig
		}
	}
	return configs
}
