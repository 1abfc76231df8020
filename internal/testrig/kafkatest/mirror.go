package kafkatest

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// WithOwnClusterID gives a broker a random cluster ID. Without it, all brokers have the same one.
func WithOwnClusterID() Option {
	return func(o *brokerOptions) { o.id = base64.RawURLEncoding.EncodeToString([]byte(rand.Text()[:16])) }
}

// FirstSegment returns the path of a partition's first log segment.
func (b *Broker) FirstSegment(topic string, partition int32) string {
	return filepath.Join(b.file("data"), fmt.Sprintf("%s-%d", topic, partition), fmt.Sprintf("%020d.log", 0))
}

// MirrorMaker is Java's MirrorMaker.
type MirrorMaker struct {
	kafka Dist
	// PluginPath is the plugin.path with which a Connect worker finds its connectors.
	PluginPath string
}

// FetchMirrorMaker is [Fetch] for MirrorMaker.
func FetchMirrorMaker(ctx context.Context) (m MirrorMaker, err error) {
	if m.kafka, err = Fetch(ctx); err == nil {
		m.PluginPath, err = fetch(ctx, "MirrorMaker", "--mirror")
	}
	return m, err
}

// MirrorMakerMain is the class that connect-mirror-maker.sh runs.
const MirrorMakerMain = "org.apache.kafka.connect.mirror.MirrorMaker"

// Run starts a JVM with the jars of Kafka and MirrorMaker, and keeps its log in dir. With no options in jvm it gets
// those for short tests.
func (m MirrorMaker) Run(dir string, jvm []string, args ...string) (*Process, error) {
	logging := filepath.Join(dir, "log4j2.properties")
	if err := os.WriteFile(logging, []byte(log4jProperties), 0o644); err != nil {
		return nil, err
	}
	if len(jvm) == 0 {
		jvm = append([]string{"-Xmx256m"}, lightJVM...)
	}
	classPath := m.kafka.ClassPath() + string(os.PathListSeparator) + filepath.Join(m.PluginPath, "libs", "*")
	return StartProcess(ProcessSpec{Path: m.kafka.Java, LogFile: filepath.Join(dir, "mirror-maker.log"),
		Args: slices.Concat(jvm, []string{"-Dlog4j2.configurationFile=" + logging, "-cp", classPath}, args)})
}
