package flow

import (
	"strings"
	"testing"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/mirror/internal/offsetmap"
	"github.com/troupeio/troupe/internal/mirroring"
)

// configWith returns a valid configuration with further settings, given as "key=value key=value".
func configWith(settings string) map[string]string {
	config := map[string]string{"source.cluster.alias": "a", "target.cluster.alias": "b",
		"source.cluster.bootstrap.servers": "127.0.0.1:1", "target.cluster.bootstrap.servers": "127.0.0.1:2"}
	for setting := range strings.FieldsSeq(settings) {
		name, value, _ := strings.Cut(setting, "=")
		config[name] = value
	}
	return config
}

func parse(t *testing.T, settings string) *Settings {
	s, err := Parse(SourceDef(), configWith(settings))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestTopicNames(t *testing.T) {
	for settings, copies := range map[string]map[string]string{
		"": {"t": "a.t", "c.t": "a.c.t", "b.t": "", "c.b.t": "", "t.b": "a.t.b", "x.internal": "a.x.internal"},
		"topics.exclude=": {"__t": "", ".t": "", "mm2-configs.c.internal": "", "c.checkpoints.internal": "",
			"t": "a.t"},
		"topics=t,u.*":                      {"tt": "", "uu": "a.uu", "c.heartbeats": "a.c.heartbeats", "b.heartbeats": ""},
		"topics=t troupe.allowed.topics=*t": {"heartbeats": ""},
		"topics.blacklist=t":                {"t": "", "u": "a.u"},
		"replication.policy.separator=_":    {"b.t": "a_b.t", "b_t": "", "c_checkpoints_internal": ""},
		policySetting + "=" + mirroring.Package + identityPolicy: {"b.t": "b.t", "heartbeats": "a.heartbeats",
			"b.heartbeats": ""},
	} {
		s := parse(t, settings)
		for topic, want := range copies {
			if s.CopiesTopic(topic) != (want != "") || want != "" && (s.Remote(topic) != want || s.Original(want) != topic) {
				t.Errorf("%s: %s becomes %s (%t), want %q", settings, topic, s.Remote(topic), s.CopiesTopic(topic), want)
			}
		}
	}
}

func TestInternalTopicNames(t *testing.T) {
	const separator, enabled = "replication.policy.separator=_ ", "replication.policy.internal.topic.separator.enabled"
	for settings, want := range map[string]string{
		locationSetting + "=target":    "mm2-offset-syncs.a.internal a.checkpoints.internal",
		separator:                      "mm2-offset-syncs_b_internal a_checkpoints_internal",
		separator + enabled + "=false": "mm2-offset-syncs.b.internal a.checkpoints.internal",
	} {
		if s := parse(t, settings); s.SyncsTopic()+" "+s.CheckpointsTopic() != want {
			t.Errorf("%s: %s and %s", settings, s.SyncsTopic(), s.CheckpointsTopic())
		}
	}
}

func TestClientProperties(t *testing.T) {
	p := SourceConsumer(configWith("source.cluster.fetch.min.bytes=1 consumer.client.id=x source.consumer.client.id=y"))
	if p.Get("fetch.min.bytes") != "" || p.Get("client.id") != "y" || p.Get(serversProperty) != "127.0.0.1:1" {
		t.Errorf("the consumer takes %v", p.settings)
	}
	_, why := new(Connector).Explain(nil, "source.cluster.fetch.min.bytes")
	if !strings.Contains(why, "source.consumer.") {
		t.Errorf("an ignored property has the explanation %q", why)
	}
	for settings, want := range map[string]string{
		"consumer.isolation.level=some":                   "consumer.isolation.level",
		"source.cluster.security.protocol=SASL_PLAINTEXT": "source.cluster.sasl.jaas.config",
	} {
		if errs := new(Connector).ValidateOffline(configWith(settings)); len(errs) != 1 || errs[want] == nil {
			t.Errorf("%s: %v", settings, errs)
		}
	}
	if _, err := Parse(SourceDef(), configWith("source.cluster.bootstrap.servers=")); err == nil {
		t.Error("a source without servers is accepted")
	}
	if SourceDef().NotBuilt(configWith(policySetting+"=com.example.Policy")) == nil {
		t.Error("another policy does not need the jar")
	}
}

func TestPositions(t *testing.T) {
	p := Position{Epoch: 3, Anchor: offsetmap.Pair{Down: 9}, Anchored: true,
		IDs: offsetmap.IDs{Source: [16]byte{1}, Target: [16]byte{255}}}
	if got, ok := ParsePosition(p.Offset(-1)); !ok || got != p {
		t.Errorf("the position before the first record becomes %+v", got)
	}
	edited := data.CopyMap(p.Offset(22), 0)
	edited.PutString(offsetKey, data.OfInt64(21))
	if got, ok := ParsePosition(edited.Build()); !ok || got.Next != 22 || got.Anchored || got.Epoch != -1 {
		t.Errorf("an edited offset becomes %+v", got)
	}
	if _, ok := ParsePosition(data.LongOffset(offsetKey, -1).Map()); ok {
		t.Error("Java's negative offset is a position")
	}
}
