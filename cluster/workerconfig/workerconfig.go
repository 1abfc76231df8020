// Package workerconfig reads a worker's properties: Kafka Connect's settings, and
// ours in a group of their own.
package workerconfig

import (
	"strings"
	"time"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// RecordsRegistry is the setting that names the last resort for decoding a topic's records.
const RecordsRegistry = "rest.records.schema.registry.url"

// Mode is how a worker runs.
type Mode uint8

// The modes of a worker.
const (
	Distributed Mode = iota
	Standalone
)

// troupeKeys are our own settings.
var troupeKeys = []configdef.Key{
	{Name: "task.restart.policy", Type: configdef.String, Default: "restart", Importance: configdef.Medium, Group: "Troupe", Order: 1,
		Doc: "restart: a crashed task or connector is restarted after a backoff, and is retried for as long as " +
			"its external system is unavailable. never: it stays FAILED, as in Kafka Connect.",
		Validator: configdef.OneOf("restart", "never")},
	{Name: "task.restart.max", Type: configdef.Int, Default: "5", Importance: configdef.Low, Group: "Troupe", Order: 2,
		Doc:       "Crashes within task.restart.window.ms after which a task is FAILED instead of restarted.",
		Validator: configdef.AtLeast(0)},
	{Name: "task.restart.window.ms", Type: configdef.Long, Default: "600000", Importance: configdef.Low, Group: "Troupe", Order: 3,
		Doc: "The time window in which crashes are counted.", Validator: configdef.AtLeast(1)},
	{Name: "plugin.call.timeout.ms", Type: configdef.Long, Default: "300000", Importance: configdef.Low, Group: "Troupe", Order: 4,
		Doc: "How long a plugin's start, taskConfigs, open, close, flush and preCommit may take before the call is abandoned and the task counted as crashed.", Validator: configdef.AtLeast(1)},
	{Name: "task.buffer.bytes", Type: configdef.Long, Default: "16777216", Importance: configdef.Medium, Group: "Troupe", Order: 5,
		Doc:       "Memory for the records that one task has in flight; polling and consuming pause while it is full.",
		Validator: configdef.AtLeast(65536)},
	{Name: "rest.basic.auth.credentials.file", Type: configdef.String, Default: nil, Importance: configdef.Medium, Group: "Troupe", Order: 6,
		Doc: "User names and passwords for the basic authentication extension, one user=password per line. " +
			"Without it the file is taken from the JAAS configuration that KAFKA_OPTS names with " +
			"-Djava.security.auth.login.config."},
	{Name: "rest.metrics.enable", Type: configdef.Boolean, Default: "true", Importance: configdef.Low, Group: "Troupe", Order: 7,
		Doc: "Serve /metrics in Prometheus format on the REST listeners."},
	{Name: "plugin.host.java", Type: configdef.String, Default: nil, Importance: configdef.Medium, Group: "Troupe", Order: 8,
		Doc: "The java command that runs plugins from plugin.path. The default is that of JAVA_HOME, else the " +
			"one on PATH. Not subject to config providers, like all plugin.host settings."},
	{Name: "plugin.host.libs", Type: configdef.String, Default: nil, Importance: configdef.Medium, Group: "Troupe", Order: 9,
		Doc: "The folder with Kafka's jars, which plugins need. The default is the first of lib/java next to " +
			"the executable, $KAFKA_HOME/libs, /usr/share/troupe/java, /opt/kafka/libs and " +
			"/usr/share/java/kafka that has them."},
	{Name: "plugin.host.isolation", Type: configdef.String, Default: "plugin", Importance: configdef.Medium, Group: "Troupe", Order: 10,
		Doc: "Which plugins share a JVM: plugin for the connectors of one folder or jar, connector for none, " +
			"node for all. A connector can override it.", Validator: configdef.OneOf("plugin", "connector", "node")},
	{Name: "plugin.host.memory", Type: configdef.String, Default: "2g", Importance: configdef.Medium, Group: "Troupe", Order: 11,
		Doc: "The maximum heap of a JVM, in the format of -Xmx; it is allocated as needed. If this is not set, " +
			"a limit in KAFKA_HEAP_OPTS applies. A connector can override it."},
	{Name: "plugin.host.options", Type: configdef.String, Default: "", Importance: configdef.Low, Group: "Troupe", Order: 12,
		Doc: "Additional JVM options, separated by spaces."},
	{Name: "plugin.host.idle.ms", Type: configdef.Long, Default: "60000", Importance: configdef.Low, Group: "Troupe", Order: 13,
		Doc: "How long a JVM keeps running after its last connector stops.", Validator: configdef.AtLeast(1)},
	{Name: "task.stall.timeout.ms", Type: configdef.Long, Default: "60000", Importance: configdef.Low, Group: "Troupe", Order: 14,
		Doc: "How long a task may have records in flight without progress before it is reported as stalled; 0 " +
			"disables the check.", Validator: configdef.AtLeast(0)},
	{Name: "node.buffer.bytes", Type: configdef.Long, Default: nil, Importance: configdef.Medium, Group: "Troupe", Order: 15,
		Doc: "Memory for the in-flight records of all tasks on this node. As it fills, each task may use less " +
			"of its task.buffer.bytes. The default is an eighth of the machine's or container's memory.",
		Validator: configdef.NullOr(configdef.AtLeast(65536))},
	{Name: "troupe.objects.buffer.bytes", Type: configdef.Long, Default: "67108864", Importance: configdef.Medium,
		Group: "Troupe", Order: 15, Validator: configdef.AtLeast(65536),
		Doc: "Memory for the open objects and buffered requests of all S3, search and HTTP sink tasks on this " +
			"node. Above it, S3 tasks spill to disk and the others read more slowly."},
	{Name: "troupe.objects.spill.dir", Type: configdef.String, Default: nil, Importance: configdef.Low,
		Group: "Troupe", Order: 15,
		Doc: "Directory on a local disk for the open objects that exceed troupe.objects.buffer.bytes. The " +
			"default is node.state.dir if that is writable, else the temporary directory."},
	{Name: "rest.ui.enable", Type: configdef.Boolean, Default: "false", Importance: configdef.Medium, Group: "Troupe", Order: 16,
		Doc: "Whether the REST listeners serve the web UI at /ui/."},
	{Name: RecordsRegistry, Type: configdef.String, Importance: configdef.Low, Group: "Troupe", Order: 16,
		Doc: "The schema registry for troupe peek and the web UI's records, if no converter names one."},
	{Name: "config.history.enable", Type: configdef.Boolean, Default: "true", Importance: configdef.Low,
		Group: "Troupe", Order: 16, Doc: "Keep the last 20 configurations of each connector for troupe history and " +
			"troupe rollback, in config.history.topic or in a file next to offset.storage.file.filename."},
	{Name: connectors.PreferSetting, Type: configdef.String, Default: nil, Importance: configdef.Low, Group: "Troupe", Order: 17,
		Doc:       "native runs Troupe's own classes even where an installed jar of the same class would run by default. A connector can set it too.",
		Validator: configdef.NullOr(configdef.OneOfAnyCase("native"))},
}

// Def returns the settings of a mode, ours last.
func Def(m Mode) *configdef.Def {
	d := configdef.New()
	lists := [][]configdef.Key{commonKeys, tlsKeys}
	if m == Distributed {
		lists = append(lists, distributedKeys, saslKeys, clusterKeys)
	} else {
		lists = append(lists, standaloneKeys)
	}
	for _, list := range append(lists, troupeKeys, accessKeys, proxyKeys, loginKeys, confineKeys) {
		for _, k := range list {
			if why, ok := withoutEffect[k.Name]; ok {
				k.Doc = "No effect: " + why
			}
			d.Define(k)
		}
	}
	return d
}

// withoutEffect are known settings that change nothing here, with the reason.
var withoutEffect = map[string]string{
	"scheduled.rebalance.max.delay.ms": "a lost worker's work is reassigned immediately",
	"rebalance.timeout.ms":             "a rebalance does not stop tasks",
	"connect.protocol":                 "there is one protocol",
	"worker.sync.timeout.ms":           "a worker that lags catches up without leaving the group",
	"worker.unsync.backoff.ms":         "a worker that lags catches up without leaving the group",
	"metric.reporters":                 "metrics are at /metrics",
	"metrics.num.samples":              "totals and sums are exported; the monitoring system computes windows",
	"metrics.sample.window.ms":         "totals and sums are exported; the monitoring system computes windows",
	"metrics.recording.level":          "all metrics are recorded",
	"send.buffer.bytes":                "the operating system sizes the buffers",
	"receive.buffer.bytes":             "the operating system sizes the buffers",

	"inter.worker.key.generation.algorithm": "workers sign their requests to each other with keys of 256 random bits, which fit every MAC",
	"inter.worker.key.size":                 "workers sign their requests to each other with keys of 256 random bits, which fit every MAC",

	"key.converter.plugin.version": "the version is selected per connector, so set it in the connector's " +
		"configuration",
	"value.converter.plugin.version": "the version is selected per connector, so set it in the connector's " +
		"configuration",
	"header.converter.plugin.version": "the version is selected per connector, so set it in the connector's " +
		"configuration",

	"reconnect.backoff.ms":                   "reconnects use retry.backoff.ms",
	"reconnect.backoff.max.ms":               "reconnects use retry.backoff.max.ms",
	"socket.connection.setup.timeout.max.ms": "the connection timeout does not grow after failures",
	"metadata.cluster.check.enable":          "the clients don't send a cluster ID to brokers",
	"bootstrap.resolve.timeout.ms":           "host names are resolved for each connection",
	"metadata.recovery.strategy": "the clients always return to bootstrap.servers when no other " +
		"broker responds",
	"metadata.recovery.rebootstrap.trigger.ms": "the clients return to bootstrap.servers without waiting",
}

// prefixes are those of settings that are passed on to somebody else.
var prefixes = []string{"producer.", "consumer.", "admin.", "key.converter.", "value.converter.", "header.converter.", "config.providers.",
	"config.storage.", "assignment.storage.", "offset.storage.", "status.storage.", "metrics.context.", "listeners.https.", "admin.listeners.https.",
	"rest.oidc.ssl."}

// Settings are a worker's properties, checked.
type Settings struct {
	Mode   Mode
	Props  map[string]string // all of them, resolved
	Values *configdef.Values
	Policy kafkaprops.Policy

	FlushInterval, FlushTimeout, Grace, CallTimeout time.Duration
	TopicCreation, TopicTracking, TopicReset        bool
	ExactlyOnce                                     bool // exactly.once.source.support is enabled

	// Notes are what the user should be told once: settings without effect or not
	// known.
	Notes []Note
}

// Millis returns a setting that is a number of milliseconds.
func (s *Settings) Millis(name string) time.Duration {
	return time.Duration(s.Values.Long(name)) * time.Millisecond
}

// HistoryTopic returns the name of a distributed worker's topic for the configuration history.
func (s *Settings) HistoryTopic() string {
	return strings.TrimSpace(orElse(s.Props["config.history.topic"], s.Values.String("config.storage.topic")+"-history"))
}

func orElse(v, other string) string {
	if strings.TrimSpace(v) == "" {
		return other
	}
	return v
}
