package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// TestManage is a session of the command line with a cluster.
func TestManage(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, 3, patient()...)
	topic, dir := harness.Unique("managed"), t.TempDir()
	files := filepath.Join(dir, "connectors")
	if err := os.Mkdir(files, 0o700); err != nil {
		t.Fatal(err)
	}
	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(files, name), []byte(strings.NewReplacer("TOPIC", topic, "DIR", dir).Replace(text)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("lines.yaml", `name: TOPIC-source
connector.class: FileStreamSource
file: DIR/in
topic: TOPIC
---
name: TOPIC-sink
connector.class: FileStreamSink
file: DIR/out
topics: TOPIC
key.converter: org.apache.kafka.connect.storage.StringConverter
value.converter: org.apache.kafka.connect.storage.StringConverter
`)
	write("broken.json", `{"name": "TOPIC-broken", "config": {"connector.class": "FileStreamSink", "file": "DIR/no/folder", "topics": "TOPIC"}}`)
	write("invalid.properties", "name=TOPIC-invalid\nconnector.class=FileStreamSink\n")
	harness.AppendLines(t, filepath.Join(dir, "in"), "one", "two", "three")

	// Nothing listens on the first address, so the command uses the second.
	urls := fmt.Sprintf("127.0.0.1:%d,%s", tcptest.FreePort(t), c.Nodes[0].URL)
	env := []string{"TROUPE_URL=" + urls, "XDG_CONFIG_HOME=" + dir, "HOME=" + dir}
	run := func(code int, want string, args ...string) string {
		t.Helper()
		for i := range args {
			args[i] = strings.ReplaceAll(args[i], "TOPIC", topic)
		}
		p := harness.RunTroupe(t, env, args...)
		got := p.WaitExit(2 * harness.Timeout)
		out := strings.ReplaceAll(p.Log(), topic, "TOPIC")
		if got != code || !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("troupe %s ends with %d, want %d, and says no %s:\n%s", strings.Join(args, " "), got, code, want, out)
		}
		return out
	}
	drained := "n3"
	if strings.Contains(run(0, `3 nodes, n\d leads\. 0 connectors`, "status"), "n3 leads") {
		drained = "n2" // the list has a star behind the leader's name
	}
	run(2, `(?s)\+ TOPIC-broken  FileStreamSink\n! TOPIC-invalid\n    topics  Must configure one of topics or topics.regex.*\+ TOPIC-sink.*0 to change, 3 to create, 0 the same, 1 not valid`, "diff", files)
	run(2, `(?s)TOPIC-broken  created; FAILED after .*find or create file.*TOPIC-invalid  not valid.*TOPIC-sink  created; RUNNING after .*TOPIC-source  created; RUNNING`, "apply", files)
	harness.WaitFile(t, filepath.Join(dir, "out"), []string{"one", "two", "three"})
	if err := os.Remove(filepath.Join(files, "invalid.properties")); err != nil {
		t.Fatal(err)
	}
	run(0, `0 to change, 0 to create, 3 the same, 0 not valid`, "diff", files)
	run(2, `3 connectors, 3 tasks: 2 running, 1 failed\.\n  TOPIC-broken-0  `, "status")
	run(2, `(?s)^TOPIC-broken is FAILED\.\n  Task 0 on .*, since .*no such file.*\n    do  `, "why", "TOPIC-broken")
	run(0, `(?s)^TOPIC-broken\n.*TOPIC-sink\n`, "ls", "-o", "name")
	harness.Eventually(t, func() string { // the offsets are committed each second
		p := harness.RunTroupe(t, env, "lag", topic+"-sink")
		if p.WaitExit(harness.Timeout); regexp.MustCompile(`/?0  +3  +3  +0  +-`).MatchString(p.Log()) {
			return ""
		}
		return "the lag is " + p.Log()
	})
	harness.Eventually(t, func() string {
		p := harness.RunTroupe(t, env, "audit", topic+"-source")
		if p.WaitExit(harness.Timeout); regexp.MustCompile(`/in"\}  +3  +0  +0  +3  +0  `).MatchString(p.Log()) {
			return ""
		}
		return "the account is " + p.Log()
	})

	// A setting is changed, and its change is seen.
	write("lines.yaml", "name: TOPIC-source\nconnector.class: FileStreamSource\nfile: DIR/in\ntopic: TOPIC\nbatch.size: 100\n")
	run(2, `~ TOPIC-source\n    batch.size  \(none\) -> 100\n`, "diff", files)
	run(0, `TOPIC-source  changed; RUNNING after`, "apply", filepath.Join(files, "lines.yaml"))
	// Whichever node responds, it judges the tasks of the new configuration.
	for _, n := range c.Nodes {
		run(2, `changed; FAILED after .*no/`+n.ID, "set", "TOPIC-broken", "file="+dir+"/no/"+n.ID, "--to", n.URL)
		run(2, `restarted; FAILED after`, "restart", "TOPIC-broken", "--to", n.URL)
		run(0, `changed; RUNNING after`, "set", "TOPIC-broken", "file="+dir+"/fixed", "--to", n.URL)
		rollout := n.Request(200, "GET", harness.ConnectorPath(topic+"-broken")+"/status?expand=rollout", nil)
		if strings.Count(rollout, `"current":true`) != 2 {
			t.Errorf("%s does not know that the instance and the task have the new configuration: %s", n.ID, rollout)
		}
	}
	run(0, `changed +batch.size from 127.0.0.1`, "events", "TOPIC-source")

	// The sink writes all again.
	run(0, `TOPIC-sink  stopped; STOPPED`, "stop", "*-sink")
	run(0, `(?s)TOPIC/0  3 -> 0\n.*altered successfully`, "offsets", "set", "TOPIC-sink", "TOPIC=earliest")
	run(0, `TOPIC-sink  resumed; RUNNING`, "resume", "TOPIC-sink")
	harness.WaitFile(t, filepath.Join(dir, "out"), []string{"one", "two", "three", "one", "two", "three"})

	// So does the source.
	run(0, `TOPIC-source  stopped; STOPPED`, "stop", "TOPIC-source")
	run(0, `(?s)/in"\}  \{"position":14\} -> \{"position":4\}\n    what lies between comes again\n.*altered successfully`, "offsets", "set", "TOPIC-source", fmt.Sprintf(`{"filename":%q}={"position":4}`, filepath.Join(dir, "in")))
	run(0, `TOPIC-source  resumed; RUNNING`, "resume", "TOPIC-source")
	harness.WaitFile(t, filepath.Join(dir, "out"), []string{"one", "two", "three", "one", "two", "three", "two", "three"})

	run(0, `(?s)NODE .*n1\*? +running.*n3\*? +running`, "nodes")
	run(0, `\d moved in `, "drain", drained)
	run(0, drained+` +draining +0 +0`, "nodes")
	run(0, drained+` may have work again`, "drain", drained, "--undo")
	run(0, `n\d TOPIC-source INFO  Starting`, "logs", "TOPIC-source")
	run(0, `context now`, "context", "add", "here", c.Nodes[1].URL)
	run(0, `TOPIC-broken  deleted`, "delete", "TOPIC-broken", "--context", "here")
	run(0, `Nothing has failed`, "restart", "--failed")
	run(1, `there is no connector nothing`, "why", "nothing")
	run(1, `troupe lag takes: lag NAME`, "lag")
	harness.Promptly(t, func() string { // completion gives up after a second
		out := run(0, ``, "__complete", "why", "TOPIC-s")
		if !slices.Contains(strings.Split(out, "\n"), "TOPIC-sink") {
			return "the completions are " + out
		}
		return ""
	})
}
