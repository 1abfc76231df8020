package sink

import (
	"encoding/base64"
	"testing"

	"github.com/troupeio/troupe/connectors"
)

// The metadata is stored data, so these examples must never change. TestStoredPlanIsRebuilt in
// connectors/internal/objects/engine rebuilds the rotation that their plan describes.
func TestStoredPlanMetadata(t *testing.T) {
	const plan = "AW7sm58KAAQAgLD9rI03CNAPBuPx0VkAehO3WAKU9uHPBg=="
	for _, metadata := range []string{
		`m-1 troupe.account={"since":5,"in":9,"filtered":1,"failed":2,"acknowledged":6,"uncounted":3,"upTo":12,` +
			`"offset":12,"plan":"AW7sm58KAAQAgLD9rI03CNAPBuPx0VkAehO3WAKU9uHPBg=="}`,
		`m-1 troupe.account={"offset":12,"plan":"AW7sm58KAAQAgLD9rI03CNAPBuPx0VkAehO3WAKU9uHPBg=="}`,
	} {
		data := committedPlan(12, metadata)
		if got := base64.StdEncoding.EncodeToString(data); got != plan {
			t.Errorf("%s has the plan %q", metadata, got)
		}
		sum, _ := committedBalance(12, metadata)
		if got := *sum.metadataWithPlan("m-1", connectors.Plan{Offset: 12, Data: data}); got != metadata {
			t.Errorf("%s is written again as %s", metadata, got)
		}
		if moved := committedPlan(13, metadata); moved != nil {
			t.Errorf("the plan of %s applies to another offset", metadata)
		}
	}
}

// The plugin must be able to write the records that it holds, and the group must not get their offset.
func TestPlanOfTruncatedRecords(t *testing.T) {
	r := bookedRun(puts(takesAll))
	t.Cleanup(r.run.Cancel)
	r.assigned.open[booked] = r.assigned.of(booked)
	mustPut(t, r, polled(r, offsetsFrom(0, 20)))
	mustPut(t, r, polled(r, offsetsFrom(0, 2)))
	for offset, refused := range map[int64]bool{10: false, 21: true} {
		commit := &planCommit{member: r.member, pending: make(map[connectors.TopicPartition]*pendingPlan)}
		commit.add(map[connectors.TopicPartition]connectors.Plan{booked: {Offset: offset, Data: []byte("a")}})
		if err := commit.failed[booked]; (err != nil) != refused || len(commit.pending) > 0 {
			t.Errorf("offset %d: got %v, and %d plans to send", offset, err, len(commit.pending))
		}
	}
}
