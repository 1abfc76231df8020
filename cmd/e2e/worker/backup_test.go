package worker

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/dev/devbroker"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/restapi"
)

// runAgainst runs a command against a worker, and checks its exit code and parts of its output.
func runAgainst(t *testing.T, w *harness.Worker, code int, args []string, texts ...string) string {
	t.Helper()
	p := harness.RunTroupe(t, nil, append(args, "--to", w.URL)...)
	got := p.WaitExit(2 * harness.Timeout)
	missing := slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(p.Log(), text) })
	if got != code || missing {
		t.Fatalf("troupe %v exits with %d, want %d and %q:\n%s", args, got, code, texts, p.Log())
	}
	return p.Log()
}

// TestExportAndImport moves a pipeline to a second cluster on the same Kafka, and to a third on another Kafka.
func TestExportAndImport(t *testing.T) {
	harness.Parallel(t)
	addr, dir, topic := kafkatest.Shared(t).Addr(), t.TempDir(), harness.Unique("moved")
	in, out, file := filepath.Join(dir, "in"), filepath.Join(dir, "out"), filepath.Join(dir, "export.json")
	source, sink, paused := topic+"-source", topic+"-sink", topic+"-paused"
	start := func(addr string) *harness.Worker {
		return harness.StartWorker(t, harness.DistributedProps(t, addr, "offset.flush.interval.ms", "200"))
	}
	lines := harness.NumberedLines("line", 0, 300)
	harness.CreateTopic(t, addr, topic, 1)
	harness.AppendLines(t, in, lines[:100]...)
	first := start(addr)
	first.Put(source, harness.FileSource(source, in, topic))
	first.Put(sink, harness.FileSink(sink, out, topic))
	first.Put(paused, harness.FileSource(paused, filepath.Join(dir, "none"), topic, "api.password", "s3cret"))
	first.Request(202, "PUT", harness.ConnectorPath(paused)+"/pause", nil)
	harness.WaitFile(t, out, lines[:100])
	first.WaitAccount(source, 1, restapi.Account{In: 100, Acknowledged: 100})
	first.WaitAccount(sink, 1, restapi.Account{In: 100, Acknowledged: 100})
	runAgainst(t, first, 0, []string{"export", "--file", file}, "Exported 3 connectors", "secrets of 1 connector")
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Fatalf("the export is %v, %v", info, err)
	}

	second := start(addr)
	runAgainst(t, second, 2, []string{"import", file, "*-sink", "--offsets", "file"},
		sink+"  stays STOPPED: setting its offsets") // it still runs in the first cluster
	first.Shutdown()
	harness.AppendLines(t, in, lines[100:200]...)
	runAgainst(t, second, 0, []string{"import", file}, source+"  imported with 1 offset; RUNNING",
		sink+"  imported with 1 offset; RUNNING", paused+"  imported without offsets; PAUSED")
	harness.WaitFile(t, out, lines[:200])
	got := second.Request(200, "GET", harness.ConnectorPath(paused)+"/config", nil)
	if !strings.Contains(got, "s3cret") {
		t.Errorf("the secret was not carried: %s", got)
	}
	runAgainst(t, second, 0, []string{"import", file}, source+"  exists and is RUNNING; unchanged")
	second.Put(paused, harness.FileSource(paused, filepath.Join(dir, "other"), topic))
	runAgainst(t, second, 2, []string{"import", file, paused}, "exists with a different configuration")
	runAgainst(t, second, 0, []string{"import", file, paused, "--replace"}, "PAUSED")
	runAgainst(t, second, 0, []string{"stop", source})
	runAgainst(t, second, 2, []string{"import", file, source}, "other offsets")
	runAgainst(t, second, 0, []string{"import", file, source, "--offsets", "existing"}, "existing offsets")
	harness.AppendLines(t, in, lines[200:]...)
	harness.WaitFile(t, out, lines)
	second.Shutdown()
	if got := harness.TopicNow(t, addr, topic); !slices.Equal(got, lines) {
		t.Errorf("the topic has %d records, want each of %d once", len(got), len(lines))
	}

	// The other Kafka's topic begins with line 100, so the sink's offset 100 would skip 100 records.
	broker, err := devbroker.Start(t.Context(), devbroker.Options{Ephemeral: true, Addr: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { broker.Close(context.Background()) })
	harness.CreateTopic(t, broker.Addr(), topic, 1)
	if err := os.Remove(out); err != nil {
		t.Fatal(err)
	}
	third := start(broker.Addr())
	runAgainst(t, third, 2, []string{"import", file, sink, "--offsets", "file"}, "is 100, but the partition ends at 0")
	runAgainst(t, third, 2, []string{"import", file}, sink+"  stays STOPPED: its offsets belong to another Kafka",
		source+"  imported with 1 offset; RUNNING")
	runAgainst(t, third, 0, []string{"import", file, sink, "--offsets", "reset"}, "imported without offsets; RUNNING")
	harness.WaitFile(t, out, lines[100:])
	third.Shutdown()
}

// TestHistoryAndRollback changes a connector 22 times, deletes it, restarts the worker and restores the connector.
func TestHistoryAndRollback(t *testing.T) {
	harness.Parallel(t)
	for _, mode := range []string{"distributed", "standalone"} {
		t.Run(mode, func(t *testing.T) {
			addr, dir, name := harness.EmbeddedBroker(t), t.TempDir(), harness.Unique("revised")
			props := kafkatest.ConnectWorkerProperties(addr, name, dir, tcptest.FreePort(t), mode == "standalone")
			w := harness.Launch(t, mode, props)
			w.WaitReady()
			in := filepath.Join(dir, "in")
			harness.AppendLines(t, in, "before")
			config := func(n int) map[string]string {
				return harness.FileSource(name, in, name, "batch.size", fmt.Sprint(100+n), "api.password", "s3cret")
			}
			for n := 1; n <= 22; n++ {
				w.Put(name, config(n))
			}
			runAgainst(t, w, 0, []string{"rollback", name}, "122 -> 121", "rolled back to revision 21; RUNNING")
			harness.TopicValues(t, addr, name, 1)
			w.Request(204, "DELETE", harness.ConnectorPath(name), nil)
			w.Shutdown()

			w = harness.Launch(t, mode, props)
			w.WaitReady()
			var h restapi.History
			text := w.Request(200, "GET", harness.ConnectorPath(name)+"/history", nil)
			if err := json.Unmarshal([]byte(text), &h); err != nil || len(h.Revisions) != 21 ||
				!h.Revisions[0].Deleted || h.Revisions[20].Number != 4 || h.Revisions[1].From != "127.0.0.1" {
				t.Fatalf("the history is %s", text)
			}
			shown := runAgainst(t, w, 0, []string{"history", name}, "deleted", "changed batch.size") +
				runAgainst(t, w, 0, []string{"history", name, "5"}, "105") +
				runAgainst(t, w, 0, []string{"history", name, "-o", "json"}, `"revision": 24`)
			if strings.Contains(shown, "s3cret") {
				t.Errorf("a secret is shown:\n%s", shown)
			}
			runAgainst(t, w, 1, []string{"rollback", name, "3"}, "has no revision 3")
			runAgainst(t, w, 0, []string{"rollback", name, "4"}, "rolled back to revision 4; RUNNING")
			want, _ := json.Marshal(config(4))
			got := w.Request(200, "GET", harness.ConnectorPath(name)+"/config", nil)
			if !harness.SameJSON(t, got, string(want)) {
				t.Errorf("the configuration is %s, want %s", got, want)
			}
			harness.AppendLines(t, in, "after")
			harness.Eventually(t, func() string {
				if got := harness.TopicNow(t, addr, name); !slices.Equal(got, []string{"before", "after"}) {
					return fmt.Sprint("the topic has ", got)
				}
				return ""
			})
			w.Shutdown()
		})
	}
}

// TestWorkerStartsWithoutHistory gives the history a topic that is not compacted.
func TestWorkerStartsWithoutHistory(t *testing.T) {
	harness.Parallel(t)
	addr, name := harness.EmbeddedBroker(t), harness.Unique("unfit")
	harness.CreateTopic(t, addr, name+"-history", 1, "cleanup.policy", "delete")
	w := harness.StartWorker(t, harness.DistributedProps(t, addr, "config.history.topic", name+"-history"))
	in := filepath.Join(t.TempDir(), "in")
	harness.AppendLines(t, in, "line")
	w.Put(name, harness.FileSource(name, in, name))
	harness.TopicValues(t, addr, name, 1)
	w.WaitLog("runs without configuration history")
	runAgainst(t, w, 1, []string{"history", name}, "history is unavailable", name+"-history")
	w.Shutdown()
}
