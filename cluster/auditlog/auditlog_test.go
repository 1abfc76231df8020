package auditlog

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/goleak"

	"github.com/troupeio/troupe/cluster/workerconfig"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// open opens the audit log of a distributed worker. The worker's log is in the builder.
func open(t *testing.T, settings ...string) (*Log, *strings.Builder, error) {
	t.Helper()
	props := map[string]string{"key.converter": "x", "value.converter": "x", "group.id": "g", "node.id": "n1",
		"config.storage.topic": "c", "offset.storage.topic": "o", "status.storage.topic": "s",
		"config.storage.replication.factor": "1"}
	for i := 0; i < len(settings); i += 2 {
		props[settings[i]] = settings[i+1]
	}
	s, wrong := workerconfig.Parse(workerconfig.Distributed, props)
	if wrong != nil {
		t.Fatal(wrong)
	}
	logged := new(strings.Builder)
	l, err := Open(s, slog.New(slog.NewTextHandler(logged, nil)))
	return l, logged, err
}

func TestBadSettings(t *testing.T) {
	for _, setting := range [][2]string{{FileSetting, t.TempDir()}, {TopicSetting, "a b"}, {TopicSetting, "c"}} {
		if _, _, err := open(t, setting[:]...); err == nil || !strings.Contains(err.Error(), setting[0]) {
			t.Errorf("%v: %v", setting, err)
		}
	}
}

func TestFileFollowsRotation(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "log")
	must(t, os.Mkdir(dir, 0o700))
	path := filepath.Join(dir, "audit.log")
	must(t, os.WriteFile(path, []byte("earlier\n"), 0o600))
	l, logged, err := open(t, FileSetting, path)
	must(t, err)
	defer l.Close()
	l.Write(Record{User: "line\nbreak"})
	must(t, os.Rename(path, path+".1"))
	l.Write(Record{User: "second"})
	rotated, _ := os.ReadFile(path + ".1")
	current, _ := os.ReadFile(path)
	if !strings.HasPrefix(string(rotated), "earlier\n{") || strings.Count(string(rotated), "\n") != 2 ||
		!strings.Contains(string(current), `"node":"n1","outcome":"","user":"second"`) {
		t.Errorf("rotated:\n%scurrent:\n%s", rotated, current)
	}
	must(t, os.RemoveAll(dir))
	l.Write(Record{User: "third"})
	if !strings.Contains(logged.String(), "third") {
		t.Errorf("the worker's log lacks the record that the file did not take: %s", logged)
	}
}

func TestTopic(t *testing.T) {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1))
	must(t, err)
	defer broker.Close()
	for _, user := range []string{"creates the topic", "finds the topic"} {
		l, logged, err := open(t, TopicSetting, "audit", "bootstrap.servers", broker.ListenAddrs()[0])
		must(t, err)
		l.Write(Record{User: user})
		l.Write(Record{User: "too large", Path: strings.Repeat("x", 2<<20)})
		l.Close()
		if text := logged.String(); strings.Contains(text, user) || !strings.Contains(text, "too large") {
			t.Errorf("the worker's log: %.500s", text)
		}
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.ListenAddrs()...), kgo.ConsumeTopics("audit"))
	must(t, err)
	defer client.Close()
	ends, err := kadm.NewClient(client).ListEndOffsets(t.Context(), "audit")
	must(t, err)
	if end := ends["audit"]; len(end) != 1 || end[0].Offset != 2 {
		t.Fatalf("end offsets: %v", ends)
	}
	if first := client.PollRecords(t.Context(), 1).Records()[0]; !strings.Contains(string(first.Value), "creates") {
		t.Errorf("the first record: %s", first.Value)
	}
}
