package mirrorfile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupeio/troupe/connectors/mirror"
	"github.com/troupeio/troupe/internal/mirroring"
)

// parse reads settings of the form "key=value key=value", after those of a flow from a to b.
func parse(t *testing.T, settings string) *File {
	props := make(map[string]string)
	for setting := range strings.FieldsSeq("clusters=a,b a.bootstrap.servers=127.0.0.1:1 " +
		"b.bootstrap.servers=127.0.0.1:2 a->b.enabled=true " + settings) {
		name, value, _ := strings.Cut(setting, "=")
		props[name] = value
	}
	f, err := Parse(props, mirror.Plugins())
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func TestSettings(t *testing.T) {
	flows, err := parse(t, "clusters=b,a security.protocol=SSL a.security.protocol=PLAINTEXT topics=x a->b.topics=y "+
		"tasks.max=3 b.producer.acks=1 a.consumer.client.id=c producer.linger.ms=5 offset.storage.partitions=2").Flows(nil)
	if fmt.Sprint(flows) != "[a->b b->a]" {
		t.Fatal(flows, err)
	}
	for want, got := range map[string]map[string]string{
		"group.id=a-mm2 bootstrap.servers=127.0.0.1:2 producer.security.protocol=SSL producer.acks=1 producer.linger.ms= " +
			"offset.storage.partitions=2 assignment.storage.topic=mm2-assignments.a.internal": flows[0].Worker,
		"listeners=http://127.0.0.1:8084 config.storage.topic=mm2-configs.b.internal": flows[1].Worker,
		"name=MirrorSourceConnector topics=y tasks.max=3 source.cluster.security.protocol=PLAINTEXT " +
			"target.cluster.security.protocol=SSL source.consumer.client.id=c": flows[0].Connectors[0],
		"name=MirrorHeartbeatConnector enabled=false topics=x target.cluster.alias=a": flows[1].Connectors[2],
	} {
		for setting := range strings.FieldsSeq(want) {
			if name, value, _ := strings.Cut(setting, "="); got[name] != value {
				t.Errorf("%s is %q, want %q", name, got[name], value)
			}
		}
	}
}

func TestFlows(t *testing.T) {
	const identity = "replication.policy.class=" + mirroring.Package + "IdentityReplicationPolicy "
	const twoWay = identity + "b->a.enabled=true "
	for _, row := range []struct{ settings, targets, want string }{
		{"emit.heartbeats.enabled=false", "", "[a->b] <nil>"},
		{"", "a", "[b->a] <nil>"},
		{"", "c", "does not list"},
		{"listeners=8083", "", "not of the form"},
		{"b->a.enabled=true", "", "<nil>"},
		{identity, "", "<nil>"},
		{twoWay, "b", "a->b->a would copy"},
		{twoWay + "a->b.topics=eu-.* b->a.topics=us-.*", "", "<nil>"},
		{twoWay + "a->b.topics=eu-.* b->a.topics.exclude=eu-.*", "", "<nil>"},
		{twoWay + "a->b.topics=(eu|us)-.* b->a.topics=.*-log", "", "a->b->a would copy"},
		{identity + "clusters=a,b,c c.bootstrap.servers=127.0.0.1:3 b->c.enabled=true c->a.enabled=true", "", "a->b->c->a"},
	} {
		if got := fmt.Sprint(parse(t, row.settings).Flows(strings.Fields(row.targets))); !strings.Contains(got, row.want) {
			t.Errorf("%+v: %s", row, got)
		}
	}
}

func TestWarnings(t *testing.T) {
	for setting, want := range map[string]string{
		"producer.compression.type=zstd":           "use b.producer.compression.type",
		"exactly.once.source.support=enabled":      "use b.exactly.once.source.support",
		"consumer.isolation.level=read_committed":  "use a.consumer.isolation.level",
		"a->b.producer.acks=1":                     "use b.producer.acks",
		"a->c.enabled=true":                        "does not list both",
		"a->b.producer.override.acks=1 groups=g.*": "[]",
	} {
		if got := fmt.Sprint(parse(t, setting).Warnings()); !strings.Contains(got, want) {
			t.Errorf("%s: %s", setting, got)
		}
	}
}
