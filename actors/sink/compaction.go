package sink

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/connectors"
)

// behind reports whether a log that starts at start lacks offsets that the task still expects. k may be nil.
func (k *tally) behind(start int64) bool {
	return k != nil && k.pollAt != nowhere && k.gap.skip(k.pollAt) < start && !k.wantsStart()
}

// overtaken returns the log start of each polled partition whose log starts after the task's position.
func (s *assignments) overtaken(fs kgo.Fetches) (logs map[connectors.TopicPartition]bounds) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fs.EachPartition(func(p kgo.FetchTopicPartition) {
		tp := connectors.TopicPartition{Topic: p.Topic, Partition: p.Partition}
		if len(p.Records) == 0 || p.LogStartOffset <= 0 || !s.of(tp).tally.behind(p.LogStartOffset) {
			return
		}
		if logs == nil {
			logs = make(map[connectors.TopicPartition]bounds)
		}
		logs[tp] = bounds{p.LogStartOffset, p.HighWatermark}
	})
	return logs
}

// skipCompacted records a [gap] up to the log start in topics that only compaction cleans, so that no loss is reported.
// The embedded broker advances the log start when it compacts, unlike Apache Kafka. The policy is requested only for
// a suspected loss, and without the lock. If the request fails, the loss stands.
func (r *member) skipCompacted(logs map[connectors.TopicPartition]bounds) {
	if len(logs) == 0 {
		return
	}
	s, compacted := r.assigned, make(map[string]bool)
	s.mu.Lock()
	for tp, b := range logs {
		if s.of(tp).tally.behind(b.start) {
			compacted[tp.Topic] = false
		}
	}
	s.mu.Unlock()
	if len(compacted) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(r.run.ReadContext(), lagRequestTime)
	defer cancel()
	topics, _ := kadm.NewClient(r.client).DescribeTopicConfigs(ctx, slices.Collect(maps.Keys(compacted))...)
	for _, topic := range topics {
		compacted[topic.Name] = slices.ContainsFunc(topic.Configs, func(c kadm.Config) bool {
			return c.Key == "cleanup.policy" && c.MaybeValue() == "compact"
		})
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for tp, b := range logs {
		if k := s.of(tp).tally; compacted[tp.Topic] && k.behind(b.start) {
			k.gap.add(k.pollAt, b.start)
		}
	}
}
