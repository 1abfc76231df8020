package db

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/connectors/connectortest"
	"github.com/troupeio/troupe/connectors/mirror"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
	"github.com/troupeio/troupe/internal/topiclimit"
)

// mirrorConfig starts a source with three records in t-0 and a group on the empty t-1, and a target.
func mirrorConfig(t testing.TB) map[string]string {
	start := func(topic string) string {
		c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.ClusterID(topic), kfake.SeedTopics(2, topic))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		return c.ListenAddrs()[0]
	}
	source := start("t")
	client, err := kgo.NewClient(kgo.SeedBrokers(source), kgo.DefaultProduceTopic("t"),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	var offsets kadm.Offsets
	offsets.AddOffset("t", 1, 0, -1)
	sent := client.ProduceSync(t.Context(), kgo.StringRecord("1"), kgo.StringRecord("2"), kgo.StringRecord("3"))
	err = errors.Join(sent.FirstErr(), kadm.NewClient(client).CommitAllOffsets(t.Context(), "g", offsets))
	if err != nil {
		t.Fatal(err)
	}
	return map[string]string{"source.cluster.alias": "a", "source.cluster.bootstrap.servers": source,
		"target.cluster.bootstrap.servers": start("a.t"), "offset-syncs.topic.replication.factor": "1",
		"checkpoints.topic.replication.factor": "1", "heartbeats.topic.replication.factor": "1"}
}

func mirrorSuites() map[string]suites {
	source := connectortest.Suite{Records: 3,
		Config: func(t testing.TB) map[string]string {
			tier.Integration(t)
			return mirrorConfig(t)
		},
		Unreachable: func(t testing.TB) map[string]string {
			closed := tcptest.FreeAddr(t)
			return map[string]string{"source.cluster.bootstrap.servers": closed, "target.cluster.bootstrap.servers": closed}
		}}
	other := source
	other.Records, other.Waivers = 1, waivers{connectortest.Resume: "as in Java, the offset is always 0"}
	return map[string]suites{"MirrorSource": {"default": source}, "MirrorCheckpoint": {"default": other},
		"MirrorHeartbeat": {"default": other}}
}

func TestMirrorTopicLimits(t *testing.T) {
	const internal = "mm2-*,a.checkpoints.*,"
	config := mirrorConfig(t)
	for _, row := range []struct {
		plugin           int
		allowed, refused string
	}{
		{0, internal + "a.t", "topic t"},
		{0, internal + "t", "topic a.t"},
		{0, "t,a.t", "topic mm2-offset-syncs.target.internal"},
		{1, "t,a.t,g", "topic a.checkpoints.internal"},
		{1, internal + "t,a.t", "group g"},
		{2, "t", "topic heartbeats"},
	} {
		config[topiclimit.Setting], config["task.assigned.partitions"] = row.allowed, "t-0"
		task := mirror.Plugins()[row.plugin].NewSourceTask()
		err := task.Start(t.Context(), connectortest.NewContext(t), config)
		for polls := 0; err == nil && polls < 2; polls++ {
			_, err = task.Poll(t.Context())
		}
		if err = errors.Join(err, task.Stop(t.Context())); err == nil ||
			!strings.Contains(err.Error(), row.refused+" is outside") {
			t.Errorf("with %s: %v", row.allowed, err)
		}
	}
}
