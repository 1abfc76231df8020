package worker

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// replayLetters replays a connector's dead letters and returns the sums. One request ends early when its
// time is up or the task moves, and then names the rest.
func replayLetters(w *harness.Worker, name string, body map[string]any) (sum cluster.ReplayAnswer) {
	w.T.Helper()
	for body = maps.Clone(body); ; {
		var a cluster.ReplayAnswer
		text := w.Request(200, "POST", harness.ConnectorPath(name)+"/dlq/replay", body)
		if err := json.Unmarshal([]byte(text), &a); err != nil {
			w.T.Fatal(err)
		}
		sum.Replayed, sum.Written, sum.Failed = sum.Replayed+a.Replayed, sum.Written+a.Written, sum.Failed+a.Failed
		if a.Next == nil {
			return sum
		}
		body["next"] = *a.Next
	}
}

// TestDeadLetterLoop sends records to the dead letter queue of a sink, finds them there, and replays them
// at a node that doesn't run the task: first in vain, then one, then all, after the setting was mended.
func TestDeadLetterLoop(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, 2, "gossip.enable", gossipEnabled())
	name, dir := harness.Unique("letters"), t.TempDir()
	in, out := filepath.Join(dir, "in"), filepath.Join(dir, "out")
	var good, bad []string
	for i := range 30 {
		good, bad = append(good, fmt.Sprintf(`{"n":%d}`, i)), append(bad, fmt.Sprintf("bad %d", i))
		harness.AppendLines(t, in, good[i], bad[i])
	}
	w := c.Nodes[0]
	w.Put(name+"-source", harness.FileSource(name+"-source", in, name))
	config := harness.FileSink(name+"-sink", out, name, "value.converter", harness.JSONConverter, "value.converter.schemas.enable", "false",
		"errors.tolerance", "all", "errors.deadletterqueue.topic.name", name+"-dead", "errors.deadletterqueue.topic.replication.factor", "1")
	w.Put(name+"-sink", config)
	page := func(query string) cluster.Letters {
		t.Helper()
		var l cluster.Letters
		if err := json.Unmarshal([]byte(w.Request(200, "GET", harness.ConnectorPath(name+"-sink")+"/dlq?"+query, nil)), &l); err != nil {
			t.Fatal(err)
		}
		return l
	}
	harness.Eventually(t, func() string {
		if n := len(page("limit=100").Letters); n != len(bad) {
			return fmt.Sprintf("%d dead letters", n)
		}
		return ""
	})
	l := page("limit=1")
	if one := l.Letters[0]; one.ID != name+"-0@59" || *one.Value != "xxx 99" || one.Stage != "VALUE_CONVERTER" || one.Tries != 1 || l.Next == nil {
		t.Errorf("the newest letter is %+v", one)
	}
	if message := l.Letters[0].Message; !strings.Contains(message, "plain text, unlike other records: not valid JSON: column 1") {
		t.Errorf("the letter's cause is %q", message)
	}
	replay := func(n *harness.Node, body map[string]any) cluster.ReplayAnswer {
		t.Helper()
		return replayLetters(n.Worker, name+"-sink", body)
	}
	queue := harness.ConnectorPath(name+"-sink") + "/dlq"
	for _, tt := range []struct {
		status     int
		path, want string
		body       map[string]any
	}{
		{404, queue + "/replay", "no dead letter nope-0@1", map[string]any{"letters": []string{name + "-0@3", "nope-0@1"}}},
		{400, queue + "/replay", "ends at offset 30", map[string]any{"all": true, "next": "0:500-600"}},
		{400, queue + "/replay", "has no partition 7", map[string]any{"all": true, "next": "7:0-1"}},
		{400, queue + "/replay", "next is", map[string]any{"all": true, "next": "0:9-3"}},
		{400, queue + "/replay", "true or false is expected", map[string]any{"all": "yes"}},
		{400, queue + "?stage=NOPE", "VALUE_CONVERTER", nil},
		{400, queue + "?all=yes", "true or false is expected", nil},
		{400, queue + "?before=0:-5", "before is", nil},
		{400, "/logs?level=LOUD", "DEBUG", nil},
	} {
		method, body := "GET", any(nil)
		if tt.body != nil {
			method, body = "POST", tt.body
		}
		for _, n := range c.Nodes {
			if got := n.Request(tt.status, method, tt.path, body); !strings.Contains(got, tt.want) {
				t.Errorf("%s %v: %s", tt.path, tt.body, got)
			}
		}
	}
	all := map[string]any{"all": true}
	if a := replay(c.Nodes[0], all); a.Failed != 30 || a.Replayed != 30 {
		t.Errorf("as it was: %+v", a)
	}
	if l = page("limit=100&all=true"); len(l.Letters) != 60 || l.Letters[0].Tries != 2 || !l.Letters[59].Replayed {
		t.Errorf("%d letters, the newest %+v", len(l.Letters), l.Letters[0])
	}
	delete(config, "value.converter.schemas.enable")
	config["value.converter"] = "org.apache.kafka.connect.storage.StringConverter"
	w.Put(name+"-sink", config)
	if a := replay(c.Nodes[1], map[string]any{"letters": []string{name + "-0@3"}}); a.Written != 1 || a.Replayed != 1 {
		t.Errorf("one: %+v", a)
	}
	if a := replay(c.Nodes[0], all); a.Written != 29 || a.Replayed != 29 {
		t.Errorf("the others: %+v", a)
	}
	if a := replay(c.Nodes[1], all); a.Replayed != 0 {
		t.Errorf("once more: %+v", a)
	}
	got := slices.DeleteFunc(harness.FileLines(out), func(s string) bool { return !strings.HasPrefix(s, "bad") })
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(bad))) {
		t.Errorf("the file has %v", got)
	}
	// Letters of a source are records that its transforms have not taken.
	rows := filepath.Join(dir, "rows.csv")
	harness.AppendLines(t, rows, "id,name", "1,11", "2,Anna", "3,33")
	source := map[string]string{"connector.class": "CsvSource", "file": rows, "topic": name + "-rows", "value.converter": harness.JSONConverter, "value.converter.schemas.enable": "false",
		"errors.tolerance": "all", "errors.deadletterqueue.topic.name": name + "-dead-rows", "errors.deadletterqueue.topic.replication.factor": "1",
		"transforms": "c", "transforms.c.type": "org.apache.kafka.connect.transforms.Cast$Value", "transforms.c.spec": "name:int32"}
	w.Put(name+"-rows", source)
	topic := harness.NewTopicReader(t, c.Addr, name+"-rows")
	topic.Await(2)
	source["transforms.c.spec"] = "name:string"
	w.Put(name+"-rows", source)
	if a := replayLetters(w.Worker, name+"-rows", all); a.Written != 1 || a.Replayed != 1 {
		t.Errorf("of the source: %+v", a)
	}
	if r := topic.Await(3)[2]; string(r.Value) != `{"id":"2","name":"Anna"}` {
		t.Errorf("the record is %s", r.Value)
	}
	// The task goes on behind them.
	harness.AppendLines(t, in, "last")
	harness.Eventually(t, func() string {
		if lines := harness.FileLines(out); len(lines) != 61 || lines[60] != "last" {
			return fmt.Sprintf("the file has %d lines", len(lines))
		}
		return ""
	})
}

// TestReplayThroughADeath kills the node that replays letters. Another one goes on: none is missing, and
// only those of the last moment come twice.
func TestReplayThroughADeath(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, 3, "gossip.enable", gossipEnabled())
	name, dir := harness.Unique("replay"), t.TempDir()
	in, out := filepath.Join(dir, "in"), filepath.Join(dir, "out")
	letters := 6000
	if tier.Proofs() {
		letters = 20_000
	}
	bad := harness.NumberedLines("bad ", 0, letters)
	harness.AppendLines(t, in, bad...)
	w := c.Nodes[0]
	w.Put(name+"-source", harness.FileSource(name+"-source", in, name))
	config := harness.FileSink(name+"-sink", out, name, "value.converter", harness.JSONConverter, "value.converter.schemas.enable", "false",
		"errors.tolerance", "all", "errors.deadletterqueue.topic.name", name+"-dead", "errors.deadletterqueue.topic.replication.factor", "1")
	w.Put(name+"-sink", config)
	harness.NewTopicReader(t, c.Addr, name+"-dead").Await(len(bad))
	delete(config, "value.converter.schemas.enable")
	config["value.converter"] = "org.apache.kafka.connect.storage.StringConverter"
	w.Put(name+"-sink", config)
	c.WaitRunning(2)
	all := map[string]any{"all": true}
	runs := c.Node(w.View().Tasks()[name+"-sink-0"].Node)
	lost := make(chan struct{})
	go func() {
		defer close(lost)
		_, _, _ = runs.TryFor(harness.Timeout, "POST", harness.ConnectorPath(name+"-sink")+"/dlq/replay", all) // its answer never comes
	}()
	harness.Eventually(t, func() string {
		if len(harness.FileLines(out)) == 0 {
			return "nothing is replayed"
		}
		return ""
	})
	runs.Crash()
	<-lost
	other := c.Nodes[0]
	if other == runs {
		other = c.Nodes[1]
	}
	begun := time.Now()
	var first cluster.ReplayAnswer
	harness.Eventually(t, func() string { // the task needs a place first
		code, text, err := other.TryFor(harness.Timeout, "POST", harness.ConnectorPath(name+"-sink")+"/dlq/replay", all)
		if err != nil || code != 200 || json.Unmarshal([]byte(text), &first) != nil {
			return fmt.Sprint(code, text, err)
		}
		return ""
	})
	if first.Next != nil {
		replayLetters(other.Worker, name+"-sink", map[string]any{"all": true, "next": *first.Next})
	}
	tier.Within(t, "the replay on another node", time.Since(begun), harness.Timeout)
	lines := harness.FileLines(out)
	slices.Sort(lines)
	if got := slices.Compact(slices.Clone(lines)); !slices.Equal(got, bad) {
		t.Errorf("%d of %d letters were written", len(got), len(bad))
	}
	if twice := len(lines) - len(bad); twice > 1000 {
		t.Errorf("%d were written twice", twice)
	}
}

// TestSourceReplay replays many letters of a source, of which Kafka refuses two. The others are
// written once, in their order, and the two stay the letters that they were.
func TestSourceReplay(t *testing.T) {
	harness.Parallel(t)
	addr, name, in := kafkatest.Shared(t).Addr(), harness.Unique("replay"), filepath.Join(t.TempDir(), "in.txt")
	harness.CreateTopic(t, addr, name, 1, "max.message.bytes", "50000")
	good, large := harness.NumberedLines("line ", 0, 2000), strings.Repeat("x", 60_000)
	harness.AppendLines(t, in, slices.Concat(good[:1990], []string{large}, good[1990:1995], []string{large}, good[1995:])...)
	w := harness.StartWorker(t, harness.DistributedProps(t, addr))
	config := harness.FileSource(name, in, name, "errors.tolerance", "all", "errors.deadletterqueue.topic.name", name+"-dead")
	w.Put(name, harness.With(config, "transforms", "c", "transforms.c.type", "org.apache.kafka.connect.transforms.Cast$Value", "transforms.c.spec", "int32"))
	harness.Eventually(t, func() string {
		if got := w.Request(200, "GET", harness.ConnectorPath(name)+"/audit", nil); !strings.Contains(got, `"failed":2002`) {
			return got
		}
		return ""
	})
	w.Request(200, "PUT", harness.ConnectorPath(name)+"/config", config)
	begun := time.Now()
	if a := replayLetters(w, name, map[string]any{"all": true}); a.Written != 2000 || a.Failed != 2 {
		t.Errorf("replayed: %+v", a)
	}
	tier.Within(t, "the replay", time.Since(begun), 30*time.Second) // the time of one request
	if got := harness.TopicNow(t, addr, name); !slices.Equal(got, good) {
		t.Errorf("%d records, want %d in order", len(got), len(good))
	}
	left := w.Request(200, "GET", harness.ConnectorPath(name)+"/dlq?limit=2", nil)
	if !strings.Contains(left, `-1991","tries":2`) || !strings.Contains(left, `-1997","tries":2`) {
		t.Errorf("the letters are %s", left)
	}
}

// TestDeadLetterTimestamp: the letter of an old record has the time of the failure, unless a setting keeps its own.
func TestDeadLetterTimestamp(t *testing.T) {
	harness.Parallel(t)
	addr := harness.EmbeddedBroker(t)
	w := harness.StartWorker(t, harness.DistributedProps(t, addr))
	topic, begun := harness.Unique("old"), time.Now().Truncate(time.Millisecond)
	old := begun.Add(-time.Hour)
	harness.CreateTopic(t, addr, topic, 1)
	record := &kgo.Record{Topic: topic, Value: []byte("not JSON"), Timestamp: old}
	if err := harness.KafkaClient(t, addr).ProduceSync(t.Context(), record).FirstErr(); err != nil {
		t.Fatal(err)
	}
	for _, mode := range []string{"auto", "record", "other"} {
		name := topic + "-" + mode
		config := harness.FileSink(name, filepath.Join(t.TempDir(), "out"), topic,
			"value.converter", harness.JSONConverter, "errors.tolerance", "all",
			"errors.deadletterqueue.topic.name", name, "errors.deadletterqueue.topic.replication.factor", "1",
			"errors.deadletterqueue.timestamp", mode)
		if mode != "other" {
			w.Put(name, config)
			continue
		}
		for path, status := range map[string]int{harness.ConnectorPath(name) + "/config": 400,
			"/connector-plugins/FileStreamSinkConnector/config/validate": 200} {
			const want = "Invalid value other for configuration errors.deadletterqueue.timestamp"
			if response := w.Request(status, "PUT", path, config); !strings.Contains(response, want) {
				t.Errorf("%s does not name the setting: %s", path, response)
			}
		}
	}
	if at := harness.NewTopicReader(t, addr, topic+"-auto").Await(1)[0].Timestamp; at.Before(begun) {
		t.Errorf("with auto, the letter has the timestamp %s", at)
	}
	if at := harness.NewTopicReader(t, addr, topic+"-record").Await(1)[0].Timestamp; !at.Equal(old) {
		t.Errorf("with record, the letter has the timestamp %s, want %s", at, old)
	}
}

// TestDeadLettersOfASink reports records from Put (KIP-610) beside others.
func TestDeadLettersOfASink(t *testing.T) {
	harness.Parallel(t)
	addr := harness.EmbeddedBroker(t)
	w := harness.StartWorker(t, harness.DistributedProps(t, addr))
	name := harness.Unique("errant")
	lines := make([]string, 100)
	for i := range lines {
		lines[i] = fmt.Sprintf(`{"task":0,"seq":%d}`, i)
	}
	harness.ProduceLines(t, addr, name, lines...)
	report := filepath.Join(t.TempDir(), "report")
	w.Put(name, map[string]string{"name": name, "connector.class": "troupe.probe.ProbeSinkConnector", "topics": name, "fault": "poison", "fault.after": "10",
		"report.file": report, "errors.tolerance": "all", "errors.deadletterqueue.topic.name": name + "-dead", "errors.deadletterqueue.topic.replication.factor": "1",
		"errors.deadletterqueue.context.headers.enable": "true"})
	recs := harness.NewTopicReader(t, addr, name+"-dead").Await(10)
	for i, r := range recs {
		if want := lines[10*i+9]; string(r.Value) != want {
			t.Errorf("dead letter %d is %s, want %s", i, r.Value, want)
		}
		if !slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool {
			return h.Key == "__connect.errors.stage" && string(h.Value) == "TASK_PUT"
		}) {
			t.Errorf("dead letter %d has no stage: %v", i, r.Headers)
		}
	}
	harness.Eventually(t, func() string {
		got := strings.Join(harness.FileLines(report), "\n")
		if !strings.Contains(got, `"Records":90`) {
			return "the sink reports " + got
		}
		return ""
	})
	w.WaitState(name, "RUNNING RUNNING")
	w.Shutdown()
}
