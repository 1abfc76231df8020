package worker

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// TestWhy breaks connectors in ten ways. `troupe why` alone names the cause of each, and what to
// change.
func TestWhy(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, 1)
	w, topic, dir := c.Nodes[0], harness.Unique("why"), t.TempDir()
	harness.CreateTopic(t, c.Addr, topic, 1)
	harness.ProduceLines(t, c.Addr, topic, "no JSON")
	nobody := tcptest.FreeAddr(t)
	sink := func(extra ...string) map[string]string {
		return harness.FileSink("", filepath.Join(dir, "out"), topic, extra...)
	}
	jdbc := func(class string, extra ...string) map[string]string {
		return harness.With(map[string]string{"connector.class": "io.confluent.connect.jdbc." + class, "connection.url": "jdbc:postgresql://" + nobody + "/shop", "connection.user": "u", "connection.password": "hidden",
			"topics": topic, "topic.prefix": "x-", "mode": "bulk", "connection.attempts": "1"}, extra...)
	}
	broken := []struct {
		name   string
		config map[string]string
		want   string // of the answer
	}{
		{"folder", harness.FileSink("", filepath.Join(dir, "no", "out"), topic), `FAILED(?s).*no/out.*no such file or directory.*do .*[Cc]orrect`},
		{"transform", sink("transforms", "t", "transforms.t.type", "org.apache.kafka.connect.transforms.Cast$Value", "transforms.t.spec", "int8"), `FAILED(?s).*setting +transforms\.t\n.*record +record TOPIC-0@0\n.*value +xx xxxx\n.*do .*errors.tolerance=all`},
		{"converter", sink("value.converter", harness.JSONConverter), `FAILED(?s).*stage +VALUE_CONVERTER.*setting +value\.converter\n.*record TOPIC-0@0`},
		{"topic", harness.FileSink("", filepath.Join(dir, "out"), topic+"-missing", "consumer.override.allow.auto.create.topics", "false"), `WAITING(?s).*topic TOPIC-missing.*does not exist`},
		{"database", jdbc("JdbcSinkConnector"), `(FAILED|RESTARTING|WAITING)(?s).*NOBODY.*refused`},
		{"registry", sink("value.converter", "io.confluent.connect.avro.AvroConverter", "value.converter.schema.registry.url", "http://"+nobody), `(FAILED|RESTARTING|WAITING)(?s)`},
		{"place", sink("placement.require", "zone=z9"), `FAILED(?s).*no node can take it: placement.require=zone=z9 is not met \(node n1\).*do `},
		{"skips", sink("value.converter", harness.JSONConverter, "errors.tolerance", "all"), `(?s)1 records? (was|were) skipped.*value\.converter`},
		{"paused", sink(), `PAUSED(?s).*on request.*do .*resume`},
		{"dead letters", sink("value.converter", harness.JSONConverter, "errors.tolerance", "all", "errors.deadletterqueue.topic.name", topic+"-dead"), `(FAILED|RESTARTING|WAITING)(?s).*replication`},
	}
	for _, b := range broken {
		w.Put(topic+" "+b.name, harness.With(b.config, "name", topic+" "+b.name))
	}
	w.Request(202, "PUT", harness.ConnectorPath(topic+" paused")+"/pause", nil)
	env := []string{"TROUPE_URL=" + w.URL, "XDG_CONFIG_HOME=" + dir}
	for _, b := range broken {
		t.Run(b.name, func(t *testing.T) {
			want := regexp.MustCompile(strings.NewReplacer("TOPIC", regexp.QuoteMeta(topic), "NOBODY", regexp.QuoteMeta(nobody)).Replace(b.want))
			harness.EventuallyIn(t, 2*harness.Timeout, func() string {
				p := harness.RunTroupe(t, env, "why", topic+" "+b.name)
				p.WaitExit(harness.Timeout)
				if said := p.Log(); strings.Contains(said, "hidden") || !want.MatchString(said) {
					return "troupe why says " + said
				}
				return ""
			})
		})
	}
}
