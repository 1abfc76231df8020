package sink

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/seldom"
)

// The metadata of a sink's committed offset is the member id (see positions.go), accountTag, and a
// storedBalance as JSON. A node that keeps no accounts takes the whole for the id of another
// member, which is true enough, and overwrites it.
const accountTag = " troupe.account="

// storedBalance names the offset that it was committed with: tools that change or translate an
// offset may keep its metadata.
type storedBalance struct {
	balance
	Offset int64  `json:"offset"`
	Plan   []byte `json:"plan,omitempty"` // see plans.go; a node that does not know plans ignores it
}

// metadata is what a member commits with an offset.
func (b balance) metadata(member string, offset int64) *string {
	return b.metadataWithPlan(member, connectors.Plan{Offset: offset})
}

// metadataWithPlan is what a member commits with a plan. The zero balance is omitted.
func (b balance) metadataWithPlan(member string, plan connectors.Plan) *string {
	var stored any = storedBalance{b, plan.Offset, plan.Data}
	if b == (balance{}) {
		if len(plan.Data) == 0 {
			return &member
		}
		stored = map[string]any{"offset": plan.Offset, "plan": plan.Data}
	}
	text, _ := json.Marshal(stored) // numbers and bytes can't fail
	return new(member + accountTag + string(text))
}

// splitMetadata returns the member that has committed an offset, and the text of its account.
func splitMetadata(metadata string) (member, account string) {
	i := strings.LastIndex(metadata, accountTag)
	if i < 0 {
		return metadata, ""
	}
	return metadata[:i], metadata[i+len(accountTag):]
}

func committedBalance(offset int64, metadata string) (balance, bool) {
	var b storedBalance
	if _, text := splitMetadata(metadata); json.Unmarshal([]byte(text), &b) != nil || b.Since <= 0 || b.Offset != offset {
		return balance{}, false
	}
	return b.balance, true
}

// committedGapEnd returns [balance.GapEnd] from the metadata of an offset, which need not have an account.
func committedGapEnd(offset int64, metadata string) int64 {
	var b storedBalance
	if _, text := splitMetadata(metadata); json.Unmarshal([]byte(text), &b) != nil || b.Offset != offset {
		return 0
	}
	return b.GapEnd
}

// ChosenMetadata returns the metadata for an offset that a user sets outside of a log that starts at logStart. The
// sink then reports no loss for it.
func ChosenMetadata(offset, logStart int64) string {
	return fmt.Sprintf(`%s{"offset":%d,"gapEnd":%d}`, accountTag, offset, logStart)
}

// committedPlan returns the data of the plan in the metadata of an offset, or nil.
func committedPlan(offset int64, metadata string) []byte {
	var b storedBalance
	if _, text := splitMetadata(metadata); json.Unmarshal([]byte(text), &b) != nil || b.Offset != offset {
		return nil
	}
	return b.Plan
}

// CommittedAccount reads the account in the metadata of a sink's offset; false if it has none.
func CommittedAccount(offset int64, metadata string) (stats.Account, bool) {
	b, ok := committedBalance(offset, metadata)
	return b.Account, ok
}

// continueTally has a partition's account continue a balance, with the record at an offset. The
// plugin may have asked for another offset already. The lock is held.
func (s *assignments) continueTally(tp connectors.TopicPartition, sum balance, offset int64) {
	k := s.of(tp).tally
	if k == nil || k.known {
		return
	}
	if sum.GapEnd > offset {
		k.gap, k.committedGapEnd = gap{offset, sum.GapEnd}, sum.GapEnd
		k.safeGap = k.gap
	}
	sum.GapEnd = 0
	k.sum, k.known = sum, true
	if k.pollAt == nowhere {
		k.pollAt = offset
	}
}

// tallyPolled marks the records of a new batch. It belongs to the consume loop.
func (s *assignments) tallyPolled(recs []pipeline.Raw, ends []partEnd) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range ends {
		end := &ends[i]
		p := s.of(end.tp)
		k := p.tally
		if k == nil || end.gen < k.gen {
			continue
		}
		s.checkPolled(p, end)
		k = p.tally
		k.mark(wasPolled, recs[end.from:end.to])
		k.pollAt, k.known, end.tally = end.next, true, k
	}
}

// Some plugins never name a safe offset. So a task's tallies share a number of lines, 2.5 MB, and
// one that has used its share sums its older half ahead of the commit.
const (
	taskLines  = 1 << 16
	leastLines = 256
)

// tallyPut marks what became of a partition's records in a batch that is put. The lock is held.
func (s *assignments) tallyPut(b *pipeline.Batch, end *partEnd) {
	k := end.tally
	if k == nil {
		return
	}
	if recs := b.Raw[end.from:end.to]; b.Live() == len(b.Raw) {
		k.mark(wasPut, recs)
	} else {
		k.markStates(recs, b.States[end.from:end.to])
	}
	k.putAt = end.next
	if len(k.lines) > max(taskLines/max(len(s.partitions), 1), leastLines) {
		s.balanceAt(end.tp, k, k.lines[len(k.lines)/2].first)
	}
}

// balanceAt sums a tally up to an offset, and tells if it does not add up. The lock is held.
func (s *assignments) balanceAt(tp connectors.TopicPartition, k *tally, offset int64) balance {
	added := k.sumUp(offset)
	if added.Acknowledged > 0 {
		k.sum.Passed = s.common.Filter
	}
	if n := added.Missing(); n != 0 {
		s.common.ReportUnaccounted(tp.String(), n)
	}
	sum := k.sum
	sum.GapEnd = s.gapEnd(k, offset)
	return sum
}

// sendWithAccounts commits offsets with their accounts, or alone if the brokers have no room. The caller holds the
// turn to commit.
func (r *member) sendWithAccounts(ctx context.Context, offsets map[string]map[int32]kgo.EpochOffset,
	sums map[connectors.TopicPartition]balance, numbers map[connectors.TopicPartition]int64) error {
	err := r.sendFenced(ctx, offsets, numbers, func(tp connectors.TopicPartition, member string, offset int64) *string {
		return sums[tp].metadata(member, offset)
	})
	if !errors.Is(err, kerr.OffsetMetadataTooLarge) || !r.lease.Allowed() {
		return err
	}
	seldom.Log(r.Log, slog.LevelWarn, "offsets are committed without their account: offset.metadata.max.bytes of the brokers is too small for it")
	err = r.sendFenced(ctx, offsets, numbers, func(_ connectors.TopicPartition, member string, _ int64) *string {
		return &member
	})
	if !errors.Is(err, kerr.OffsetMetadataTooLarge) || !r.lease.Allowed() {
		return err
	}
	return r.sendFenced(ctx, offsets, numbers, func(connectors.TopicPartition, string, int64) *string { return new("") })
}
