package harness

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"testing"

	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// JSONConverter is the class name of Kafka's JSON converter.
const JSONConverter = "org.apache.kafka.connect.json.JsonConverter"

// SameJSON reports whether two JSON documents have the same value.
func SameJSON(t *testing.T, a, b string) bool {
	t.Helper()
	var x, y any
	if err := json.Unmarshal([]byte(a), &x); err != nil {
		t.Fatalf("%s: %v", a, err)
	}
	if err := json.Unmarshal([]byte(b), &y); err != nil {
		t.Fatalf("%s: %v", b, err)
	}
	return fmt.Sprint(x) == fmt.Sprint(y)
}

// DistributedProps returns the properties of a distributed worker with its own group and port.
func DistributedProps(t testing.TB, addr string, extra ...string) map[string]string {
	t.Helper()
	p := kafkatest.ConnectWorkerProperties(addr, Unique("group"), "", tcptest.FreePort(t), false)
	p["offset.storage.partitions"], p["status.storage.partitions"] = "1", "1"
	maps.Copy(p, Pairs(extra))
	return p
}

// Pairs converts alternating keys and values to a map.
func Pairs(kv []string) map[string]string {
	m := make(map[string]string)
	for i := 0; i < len(kv); i += 2 {
		m[kv[i]] = kv[i+1]
	}
	return m
}

// WriteProps writes a temporary properties file and returns its path.
func WriteProps(t testing.TB, props map[string]string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), Unique("file")+".properties")
	if err := kafkatest.WriteProperties(path, props); err != nil {
		t.Fatal(err)
	}
	return path
}

// FileSource returns the configuration of a FileStreamSource. Extra holds alternating keys and values.
func FileSource(name, path, topic string, extra ...string) map[string]string {
	m := map[string]string{"name": name, "connector.class": "FileStreamSource", "tasks.max": "1", "file": path, "topic": topic}
	maps.Copy(m, Pairs(extra))
	return m
}

// FileSink returns the configuration of a FileStreamSink. Extra holds alternating keys and values.
func FileSink(name, path, topic string, extra ...string) map[string]string {
	m := map[string]string{"name": name, "connector.class": "FileStreamSink", "tasks.max": "1", "file": path, "topics": topic}
	maps.Copy(m, Pairs(extra))
	return m
}

// With returns a copy of a configuration with some settings changed.
func With(config map[string]string, extra ...string) map[string]string {
	m := maps.Clone(config)
	maps.Copy(m, Pairs(extra))
	return m
}
