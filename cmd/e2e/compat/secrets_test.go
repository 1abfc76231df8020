package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cluster/workerconfig"
	"github.com/troupeio/troupe/cmd/dev"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// TestSecretsStayBehindTheirReferences gives a password by a config provider to
// connectors that work, that are refused and that fail, and looks for it wherever the
// worker says something.
func TestSecretsStayBehindTheirReferences(t *testing.T) {
	harness.Parallel(t)
	const secret = "s3cr3t-value"
	for _, mode := range []workerconfig.Mode{workerconfig.Distributed, workerconfig.Standalone} {
		t.Run(map[workerconfig.Mode]string{workerconfig.Distributed: "distributed", workerconfig.Standalone: "standalone"}[mode], func(t *testing.T) {
			dir := t.TempDir()
			vault := filepath.Join(dir, "vault")
			if err := os.WriteFile(vault, []byte("pw="+secret+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			ref := "${file:" + vault + ":pw}"
			broker := goldenBroker(t)
			props := dev.Properties(broker.Addr(), tcptest.FreeAddr(t))
			props["config.providers"], props["config.providers.file.class"] = "file", "org.apache.kafka.common.config.provider.FileConfigProvider"
			props["producer.ssl.truststore.password"], props["unknown.setting"] = ref, ref
			props["offset.storage.file.filename"] = filepath.Join(dir, "offsets")
			if mode == workerconfig.Standalone {
				delete(props, "group.id")
			}
			start := func() *harness.Worker {
				return &harness.Worker{Command: harness.RunTroupe(t, nil, commandOf(mode), "--log-level", "DEBUG", harness.WriteProps(t, props)), URL: props["listeners"]}
			}
			g := &goldenNode{Worker: start(), t: t, addr: strings.TrimPrefix(props["listeners"], "http://"), broker: broker}
			g.WaitReady()
			says := make(map[string]string) // what was said, by where
			ask := func(method, path string, body any) restAnswer {
				t.Helper()
				var text *string
				if body != nil {
					b, err := json.Marshal(body)
					if err != nil {
						t.Fatal(err)
					}
					text = new(string(b))
				}
				a := g.send(method, path, map[string]string{"Content-Type": "application/json"}, text)
				says[method+" "+path] += a.body
				return a
			}
			file := map[string]string{"connector.class": "FileStreamSource", "topic": "t", "file": "/none/x"}
			with := func(more ...string) map[string]string {
				out := map[string]string{}
				for k, v := range file {
					out[k] = v
				}
				for i := 0; i < len(more); i += 2 {
					out[more[i]] = more[i+1]
				}
				return out
			}
			for name, c := range map[string]struct {
				config map[string]string
				status int
			}{
				"waits":          {with("file", "/none/"+ref, "some.password", ref), 201},
				"fails":          {with("connector.class", "FileStreamSink", "topics", "t", "file", "/none/"+ref), 201},
				"client-fails":   {with("producer.override.acks", ref), 201},
				"refused":        {with("batch.size", ref), 400},
				"refused-by-two": {with("connector.class", "FileStreamSink", "topics.regex", "s3cr.*", "errors.deadletterqueue.topic.name", ref), 400},
				"refused-alias":  {with("transforms", ref), 400},
				"refused-regex":  {with("transforms", "r", "transforms.r.type", "org.apache.kafka.connect.transforms.RegexRouter", "transforms.r.regex", "("+ref, "transforms.r.replacement", "x"), 400},
				"without-class":  {map[string]string{"file": ref}, 400},
			} {
				if a := ask("POST", "/connectors", map[string]any{"name": name, "config": c.config}); a.status != c.status {
					t.Errorf("%s: %d %s", name, a.status, a.body)
				}
				ask("PUT", "/connector-plugins/"+c.config["connector.class"]+"/config/validate", c.config)
				if c.status != 201 {
					continue
				}
				var got map[string]string
				if a := ask("GET", "/connectors/"+name+"/config", nil); json.Unmarshal([]byte(a.body), &got) != nil || got["file"] != c.config["file"] {
					t.Errorf("%s: the configuration is not as it was put: %s", name, a.body)
				}
			}
			for _, name := range []string{"fails", "client-fails"} {
				if err := waitREST([]*goldenNode{g}, []restWait{{Path: "/connectors/" + name + "/status", UntilJSON: map[string]any{"/tasks/0/state": "FAILED"}}}); err != nil {
					t.Fatal(err)
				}
				if a := ask("GET", "/connectors/"+name+"/status", nil); !strings.Contains(a.body, ref) {
					t.Errorf("%s: the trace does not name the reference: %s", name, a.body)
				}
			}
			for _, path := range []string{"/connectors?expand=info&expand=status", "/connectors/waits/tasks", "/connectors/fails/tasks", "/metrics", "/cluster"} {
				ask("GET", path, nil)
			}
			if mode == workerconfig.Distributed {
				says["the internal topics"] = allRecords(t, broker.Addr(), "connect-configs", "connect-status", "connect-offsets")
				props["offset.flush.interval.ms"] = ref
				path := harness.WriteProps(t, props)
				for _, flag := range []string{"", "--json"} {
					d := harness.RunTroupe(t, nil, append([]string{"doctor", "takeover", path}, strings.Fields(flag)...)...)
					d.WaitExit(harness.Timeout)
					says["the doctor "+flag] = d.Log()
					if !strings.Contains(d.Log(), "Invalid value ${file:") {
						t.Errorf("the doctor %s does not name the wrong setting: %s", flag, d.Log())
					}
				}
				refused := start()
				if code := refused.WaitExit(harness.Timeout); code != harness.ExitStart {
					t.Errorf("a wrong setting ends the start with code %d", code)
				}
				says["a start that is refused"] = refused.Log()
			}
			g.Shutdown()
			says["the log"] = g.Log()
			for where, text := range says {
				for line := range strings.Lines(text) {
					if i := strings.Index(line, secret); i >= 0 {
						t.Errorf("%s shows the secret: %s", where, line[max(0, i-200):min(len(line), i+100)])
					}
				}
			}
		})
	}
}

// allRecords returns the keys and values that are in topics, one record a line.
func allRecords(t *testing.T, addr string, topics ...string) string {
	t.Helper()
	var out strings.Builder
	for _, topic := range topics {
		for _, r := range harness.RecordsNow(t, addr, topic) {
			fmt.Fprintf(&out, "%s %s\n", r.Key, r.Value)
		}
	}
	if out.Len() == 0 {
		t.Fatal("the internal topics are empty")
	}
	return out.String()
}
