package worker

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// Exit codes of troupe standalone --until-done, besides those of the command.
const (
	exitFailed     = 5
	exitUnfinished = 6
)

// job is a directory in which `troupe standalone --until-done` runs again and again.
type job struct {
	t    testing.TB
	dir  string
	addr string
}

func newJob(t testing.TB) *job { return &job{t, t.TempDir(), harness.EmbeddedBroker(t)} }

func (j *job) path(name string) string { return filepath.Join(j.dir, name) }

// args writes the properties and returns what comes after the flags.
func (j *job) args(connectors ...map[string]string) []string {
	j.t.Helper()
	out := []string{harness.WriteProps(j.t, patient(kafkatest.ConnectWorkerProperties(j.addr, "", j.dir, 0, true)))}
	for i, c := range connectors {
		state, has := c["initial_state"]
		if !has {
			out = append(out, harness.WriteProps(j.t, c))
			continue
		}
		delete(c, "initial_state")
		b, err := json.Marshal(map[string]any{"name": c["name"], "config": c, "initial_state": state})
		if err == nil {
			out = append(out, j.path(fmt.Sprint(i, ".json")))
			err = os.WriteFile(out[len(out)-1], b, 0o600)
		}
		if err != nil {
			j.t.Fatal(err)
		}
	}
	return out
}

func (j *job) start(flags []string, connectors ...map[string]string) *harness.Command {
	j.t.Helper()
	return harness.RunTroupe(j.t, nil, slices.Concat([]string{"standalone", "--until-done"}, flags, j.args(connectors...))...)
}

// run runs the job to its end, which is to be exit code 0.
func (j *job) run(connectors ...map[string]string) *harness.Command {
	j.t.Helper()
	p := j.start(nil, connectors...)
	wantExit(p, 0)
	return p
}

// wantExit waits for the process to exit, and checks its exit code and the texts in its log.
func wantExit(p *harness.Command, code int, texts ...string) {
	p.T.Helper()
	if got := p.WaitExit(harness.Timeout); got != code {
		p.T.Fatalf("exit code %d, want %d:\n%s", got, code, harness.LogTail(p.Process))
	}
	for _, text := range texts {
		if !strings.Contains(p.Log(), text) {
			p.T.Errorf("the log does not say %q:\n%s", text, harness.LogTail(p.Process))
		}
	}
}

// TestUntilDone copies a CSV file through a topic into another, runs again without news and
// with as much again, which a kill interrupts.
func TestUntilDone(t *testing.T) {
	harness.Parallel(t)
	const rows = 100_000
	j, topic := newJob(t), harness.Unique("rows")
	in, out := j.path("in.csv"), j.path("out.csv")
	source := map[string]string{"name": "in", "connector.class": "CsvSource", "file": in, "topic": topic, "value.converter": harness.JSONConverter}
	sink := map[string]string{"name": topic, "connector.class": "CsvSink", "file": out, "topics": topic, "value.converter": harness.JSONConverter,
		"consumer.override.group.instance.id": topic} // so that a member that was killed is replaced at once
	lines := append([]string{"id,name"}, harness.NumberedLines("first,", 0, rows)...)
	harness.AppendLines(t, in, lines...)
	wantExit(j.run(source, sink), 0,
		`msg="The work is done" connectors=2 read_by_sources=100000 written_by_sinks=100000 seconds=`)
	if got := harness.FileLines(out); !slices.Equal(got, lines) {
		t.Fatalf("%d of %d lines arrived", len(got), len(lines))
	}
	quiet := j.start([]string{"--log-level", "WARN"}, source, sink)
	if wantExit(quiet, 0); quiet.Log() != "" { // or cron would send mail
		t.Errorf("a run without trouble logs %s", quiet.Log())
	}
	if got := len(harness.FileLines(out)); got != len(lines) {
		t.Fatalf("a run without news wrote %d lines", got-len(lines))
	}

	lines = append(lines, harness.NumberedLines("second,", 0, rows)...)
	harness.AppendLines(t, in, lines[rows+1:]...)
	p := j.start(nil, source, sink)
	harness.Eventually(t, func() string {
		if st, err := os.Stat(out); err != nil || st.Size() < int64(len(lines[1])*rows*5/4) {
			return "the second half is not being written yet"
		}
		return ""
	})
	p.Kill()
	// The kill has a fraction of a second to arrive, which a busy machine can miss.
	if tier.Proofs() && len(harness.FileLines(out)) >= len(lines) {
		t.Error("the job was done before it was killed")
	}
	j.run(source, sink)
	got := harness.FileLines(out)
	slices.Sort(got)
	slices.Sort(lines)
	if got = slices.Compact(got); !slices.Equal(got, lines) {
		t.Fatalf("after a kill %d of %d lines are there", len(got), len(lines))
	}
}

// TestUntilDoneEnds goes through what else a job can meet. All run at once.
func TestUntilDoneEnds(t *testing.T) {
	harness.Parallel(t)
	lines := harness.NumberedLines("l", 0, 100)
	timeout := "15s" // the task must have started by then, also on a busy machine
	if tier.Proofs() {
		timeout = "3s"
	}
	var checks []func()
	for _, row := range []struct {
		name       string
		flags      []string
		connectors func(j *job, topic string) []map[string]string
		code       int
		log        []string
		out        []string // in out.txt
	}{
		{name: "a missing file", code: exitFailed, out: lines, log: []string{"troupe: not everything was done: task gone-0 is FAILED: ", "none.txt"},
			connectors: func(j *job, topic string) []map[string]string {
				return []map[string]string{harness.FileSource("gone", j.path("none.txt"), topic), harness.FileSource("in", j.path("in.txt"), topic), harness.FileSink(topic, j.path("out.txt"), topic)}
			}},
		{name: "a source that never ends", code: harness.ExitConnector, log: []string{"org.apache.kafka.connect.tools.VerifiableSourceConnector can't say when it has read everything"},
			connectors: func(_ *job, topic string) []map[string]string {
				return []map[string]string{{"name": "endless", "connector.class": "VerifiableSource", "topic": topic}}
			}},
		{name: "a probe without a limit", code: exitFailed, log: []string{"The source makes records without end; set limit"},
			connectors: func(_ *job, topic string) []map[string]string {
				return []map[string]string{{"name": "endless", "connector.class": "troupe.probe.ProbeSourceConnector", "topic": topic, "rate": "0.1"}}
			}},
		{name: "three tasks, four partitions", log: []string{"connectors=2 read_by_sources=3000 written_by_sinks=3000"},
			connectors: func(j *job, topic string) []map[string]string {
				return []map[string]string{
					{"name": "made", "connector.class": "troupe.probe.ProbeSourceConnector", "topic": topic, "limit": "1000", "tasks.max": "3", "topic.creation.default.partitions": "4", "topic.creation.default.replication.factor": "1"},
					{"name": topic, "connector.class": "troupe.probe.ProbeSinkConnector", "topics.regex": topic + ".*", "tasks.max": "2"}}
			}},
		{name: "an empty directory", log: []string{"A source has no tasks, because there is nothing that it could read"},
			connectors: func(j *job, topic string) []map[string]string {
				return []map[string]string{{"name": "none", "connector.class": "CsvSource", "dir": j.dir, "pattern": "*.csv", "topic": topic}}
			}},
		{name: "a topic that is not there", connectors: func(j *job, topic string) []map[string]string {
			return []map[string]string{harness.FileSink(topic, j.path("out.txt"), topic)}
		}},
		{name: "all is filtered", out: []string{}, log: []string{"read_by_sources=100 written_by_sinks=0"}, connectors: func(j *job, topic string) []map[string]string {
			return []map[string]string{harness.FileSource("in", j.path("in.txt"), topic, "transforms", "none", "transforms.none.type", "org.apache.kafka.connect.transforms.Filter"), harness.FileSink(topic, j.path("out.txt"), topic)}
		}},
		{name: "dead letters that another sink writes", out: lines, log: []string{"read_by_sources=100 written_by_sinks=100"}, connectors: func(j *job, topic string) []map[string]string {
			return []map[string]string{harness.FileSource("in", j.path("in.txt"), topic), harness.FileSink(topic+"-letters", j.path("out.txt"), topic+"-dead"),
				harness.FileSink(topic+"-bad", j.path("none.txt"), topic, "value.converter", harness.JSONConverter, "errors.tolerance", "all",
					"errors.deadletterqueue.topic.name", topic+"-dead", "errors.deadletterqueue.topic.replication.factor", "1")}
		}},
		{name: "a connector that is paused from the start", log: []string{"A connector is PAUSED from the start and is left out", "read_by_sources=100 written_by_sinks=0"},
			connectors: func(j *job, topic string) []map[string]string {
				return []map[string]string{harness.FileSource("in", j.path("in.txt"), topic), harness.FileSink(topic, j.path("out.txt"), topic, "initial_state", "PAUSED")}
			}},
		{name: "a database that is away", code: harness.ExitConnector, log: []string{"connection.url: ", " is unreachable: ", "connection refused"},
			connectors: func(_ *job, topic string) []map[string]string {
				return []map[string]string{{"name": "db", "connector.class": "JdbcSource", "connection.url": fmt.Sprintf("jdbc:postgresql://127.0.0.1:%d/x", tcptest.FreePort(t)), "mode": "bulk", "topic.prefix": topic}}
			}},
		{name: "a missing directory", code: exitFailed, log: []string{"connector none is FAILED: ", "gone: no such file or directory"},
			connectors: func(j *job, topic string) []map[string]string {
				return []map[string]string{{"name": "none", "connector.class": "CsvSource", "dir": j.path("gone"), "topic": topic}}
			}},
		{name: "only what is new", log: []string{"written_by_sinks=0"}, connectors: func(j *job, topic string) []map[string]string {
			return []map[string]string{harness.FileSink(topic, j.path("out.txt"), topic, "consumer.override.auto.offset.reset", "latest")}
		}},
		{name: "time is up", flags: []string{"--timeout", timeout}, code: exitUnfinished,
			log: []string{"it took longer than --timeout", "task slow-0 reads"},
			connectors: func(_ *job, topic string) []map[string]string {
				return []map[string]string{{"name": "slow", "connector.class": "troupe.probe.ProbeSourceConnector", "topic": topic, "limit": "1000", "rate": "2"}}
			}},
	} {
		j := newJob(t)
		harness.AppendLines(t, j.path("in.txt"), lines...)
		p := j.start(row.flags, row.connectors(j, harness.Unique("until"))...)
		checks = append(checks, func() {
			t.Run(row.name, func(t *testing.T) {
				wantExit(&harness.Command{T: t, Process: p.Process}, row.code, row.log...)
				if got := harness.FileLines(j.path("out.txt")); row.out != nil && !slices.Equal(got, row.out) {
					t.Errorf("%d lines were written, want %d", len(got), len(row.out))
				}
			})
		})
	}
	for _, check := range checks {
		check()
	}
}

// TestUntilDoneInput reads standard input, whose last line has no line end.
func TestUntilDoneInput(t *testing.T) {
	harness.Parallel(t)
	exe := harness.Program(t)
	j, topic := newJob(t), harness.Unique("input")
	source := harness.FileSource("in", "", topic)
	delete(source, "file")
	args := append([]string{"-c", `(echo one; sleep 1; printf 'two\nthree') | exec "$0" standalone --until-done "$@"`, exe}, j.args(source, harness.FileSink(topic, j.path("out.txt"), topic))...)
	p := harness.StartTroupe(t, kafkatest.ProcessSpec{Path: "sh", Args: args})
	wantExit(p, 0, "read_by_sources=3 written_by_sinks=3")
	if got := harness.FileLines(j.path("out.txt")); !slices.Equal(got, []string{"one", "two", "three"}) {
		t.Errorf("%q was written", got)
	}
}

// TestUntilDoneStopped stops a job, and has it read a topic that ends with the marker of a
// transaction.
func TestUntilDoneStopped(t *testing.T) {
	harness.Parallel(t)
	onBothBrokers(t, func(t *testing.T, addr string) { stopAndGoOn(&job{t, t.TempDir(), addr}) })
}

func stopAndGoOn(j *job) {
	t, topic := j.t, harness.Unique("stopped")
	slow := map[string]string{"name": "slow", "connector.class": "troupe.probe.ProbeSourceConnector", "topic": topic,
		"format": "string", "limit": "1000", "rate": "10"}
	p := j.start(nil, slow)
	harness.NewTopicReader(t, j.addr, topic).Await(10)
	p.Signal(syscall.SIGTERM)
	wantExit(p, exitUnfinished, "troupe: the work was not done, because it was told to stop; "+
		"the next run continues it. At the end task slow-0 reads")
	slow["rate"] = "0"
	j.run(slow)
	cl, err := kgo.NewClient(kgo.SeedBrokers(j.addr), kgo.TransactionalID(topic), kgo.DefaultProduceTopic(topic))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), harness.Timeout)
	defer cancel()
	for i, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
		if err := cl.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := cl.ProduceSync(ctx, kgo.StringRecord(fmt.Sprint("in transaction ", i))).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if err := cl.EndTransaction(ctx, end); err != nil {
			t.Fatal(err)
		}
	}
	sink := harness.FileSink(topic, j.path("out.txt"), topic, "consumer.override.isolation.level", "read_committed")
	begun := time.Now()
	wantExit(j.run(sink), 0, "written_by_sinks=1001")
	wantExit(j.run(sink), 0, "written_by_sinks=0")
	t.Logf("two runs took %s", time.Since(begun).Round(time.Millisecond))
}
