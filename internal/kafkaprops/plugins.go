package kafkaprops

import (
	"regexp"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
)

// PluginClasses are the Java classes that a client's properties name.
type PluginClasses struct {
	Interceptors []string // run in a JVM, in this order
	Partitioner  string   // runs in a JVM; "" if the client has the partitioner itself
	Skipped      []string // interceptors that only observe
}

// observer matches the interceptors of Confluent's monitoring and of OpenTelemetry.
var observer = regexp.MustCompile(`^(io\.confluent\.monitoring\.clients\.interceptor\.Monitoring|` +
	`io\.opentelemetry\.instrumentation\.kafka[\w.]*\.(Tracing|OpenTelemetry))(Producer|Consumer)Interceptor$`)

// SkippedText explains why the classes in [PluginClasses].Skipped do not run.
const SkippedText = "it only observes records, and Troupe has its own metrics and traces"

// PluginsOf returns the plugins of a producer or consumer with the given effective properties.
func PluginsOf(kind Kind, props map[string]string) (c PluginClasses) {
	for _, class := range configdef.SplitList(props["interceptor.classes"]) {
		if observer.MatchString(class) {
			c.Skipped = append(c.Skipped, class)
		} else if class != "" {
			c.Interceptors = append(c.Interceptors, class)
		}
	}
	class := strings.TrimSpace(props["partitioner.class"])
	builtIn := []string{roundRobinPartitioner, defaultPartitioner, stickyPartitioner}
	if kind == Producer && !slices.Contains(builtIn, class) {
		c.Partitioner = class
	}
	return c
}

func (b *build) plugins(value) { b.out.Settings.Plugins = PluginsOf(b.kind, b.props) }

// PluginMayRead reports whether a setting of a worker or a connector is for a client to which the same configuration
// gives plugins. Those receive all of the client's properties, so an unknown name need not be a mistake.
func PluginMayRead(setting string, config map[string]string) bool {
	for _, kind := range []Kind{Producer, Consumer} {
		for _, prefix := range []string{OverridePrefix(kind), kind.String() + "."} {
			if strings.HasPrefix(setting, prefix) {
				return len(PluginsOf(kind, withPrefix(config, prefix)).Running()) > 0
			}
		}
	}
	return false
}

// Running returns the classes that run in a JVM.
func (c PluginClasses) Running() []string {
	if c.Partitioner == "" {
		return c.Interceptors
	}
	return append(slices.Clone(c.Interceptors), c.Partitioner)
}
