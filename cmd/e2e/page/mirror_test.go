package page

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/mirroring"
	"github.com/troupeio/troupe/internal/testrig/browsertest"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
)

// TestMirrorTab shows the lag of a stopped flow, a group that it has passed, and a group ahead of it.
func TestMirrorTab(t *testing.T) {
	harness.Parallel(t)
	b, source, target := browsertest.Start(t), harness.EmbeddedBroker(t), ownBroker(t)
	topic := harness.Unique("orders")
	harness.CreateTopic(t, source, topic, 1)
	harness.ProduceLines(t, source, topic, "1", "2", "3")
	w := harness.StartWorker(t, harness.DistributedProps(t, target, "rest.ui.enable", "true"))
	w.Put("from-old", map[string]string{"connector.class": "MirrorSource", "topics": topic, "source.cluster.alias": "old",
		"source.cluster.bootstrap.servers": source, "target.cluster.bootstrap.servers": target, "replication.factor": "1",
		"offset-syncs.topic.replication.factor": "1", "key.converter": mirroring.Converter,
		"value.converter": mirroring.Converter, "header.converter": mirroring.Converter})
	harness.TopicValues(t, target, "old."+topic, 3)
	w.Manage(0, "STOPPED", "stop", "from-old")
	harness.ProduceLines(t, source, topic, "4", "5")
	for group, at := range map[string]int64{"<b>billing": 2, "shipping": 5} {
		var offsets kadm.Offsets
		offsets.AddOffset(topic, 0, at, -1)
		kafkatest.Check(t, kadm.NewClient(harness.KafkaClient(t, source)).CommitAllOffsets(t.Context(), group, offsets))
	}

	b.Open(w.URL + "/ui/#/")
	b.Click("from-old")
	b.Click("Mirror")
	b.See(".tile", `Lag\s+2\s+from old to target`)
	b.See("tr", `<b>billing\s+\S+\s+2\s+2\s[\s\S]*exact`)
	b.See("tr", `shipping\s+\S+\s+5\s+3\s[\s\S]*behind`)
	inspect(t, b, "")
}
