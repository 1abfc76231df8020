package flow

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/connectors"
)

// Listing is uncached metadata. Unlike kadm's, it has a separate error for each topic and partition.
type Listing struct {
	ClusterID string
	Topics    map[string]Topic
	cluster   *Cluster
}

// Topic is the metadata of a topic.
type Topic struct {
	Logs []Log // by partition
	Err  error
}

// Log describes one partition.
type Log struct {
	connectors.TopicPartition
	TopicID       [16]byte
	Leader, Epoch int32
	// The first offset, the last stable offset and the high watermark. Only [Cluster.Describe] sets them.
	Start, Stable, End int64
	Err                error
}

// IsMissing reports whether an error means that a topic or a partition does not exist.
func IsMissing(err error) bool { return errors.Is(err, kerr.UnknownTopicOrPartition) }

// Log returns the description of a partition, with an error if it has none.
func (l Listing) Log(tp connectors.TopicPartition) Log {
	t := l.Topics[tp.Topic]
	if tp.Partition >= 0 && int(tp.Partition) < len(t.Logs) {
		return t.Logs[tp.Partition]
	}
	return Log{TopicPartition: tp,
		Err: cmp.Or(t.Err, l.cluster.Failure("describing "+tp.String(), kerr.UnknownTopicOrPartition))}
}

// Lacks reports whether the metadata shows that a partition does not exist.
func (l Listing) Lacks(tp connectors.TopicPartition) bool {
	t, listed := l.Topics[tp.Topic]
	return IsMissing(t.Err) || listed && t.Err == nil && int(tp.Partition) >= len(t.Logs)
}

// ListAll lists the topics that the client may describe.
func (c *Cluster) ListAll(ctx context.Context) (Listing, error) { return c.list(ctx, nil) }

// List lists some topics, which may repeat. It lets no broker create one.
func (c *Cluster) List(ctx context.Context, topics []string) (Listing, error) {
	wanted := []kmsg.MetadataRequestTopic{}
	for _, topic := range slices.Compact(slices.Sorted(slices.Values(topics))) {
		wanted = append(wanted, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	return c.list(ctx, wanted)
}

func (c *Cluster) list(ctx context.Context, topics []kmsg.MetadataRequestTopic) (Listing, error) {
	resp, err := (&kmsg.MetadataRequest{Topics: topics}).RequestWith(ctx, c.Admin)
	if err != nil {
		return Listing{}, c.Failure("listing topics", err)
	}
	l := Listing{*cmp.Or(resp.ClusterID, new("")), make(map[string]Topic, len(resp.Topics)), c}
	for _, t := range resp.Topics {
		name := *cmp.Or(t.Topic, new(""))
		topic := Topic{Err: c.Failure("describing the topic "+name, kerr.ErrorForCode(t.ErrorCode))}
		for _, p := range t.Partitions {
			topic.Logs = append(topic.Logs, Log{TopicPartition: connectors.TopicPartition{Topic: name, Partition: p.Partition},
				TopicID: t.TopicID, Leader: p.Leader, Epoch: p.LeaderEpoch})
		}
		slices.SortFunc(topic.Logs, func(a, b Log) int { return cmp.Compare(a.Partition, b.Partition) })
		l.Topics[name] = topic
	}
	return l, nil
}

// The timestamps that stand for the ends of a log.
const earliest, latest = -2, -1

// Describe is [Cluster.List] with the offsets of each partition.
func (c *Cluster) Describe(ctx context.Context, topics []string) (Listing, error) {
	l, err := c.List(ctx, topics)
	var logs []*Log
	for _, t := range l.Topics {
		for i := range t.Logs {
			logs = append(logs, &t.Logs[i])
		}
	}
	c.listOffsets(ctx, logs, earliest, 0, func(l *Log, offset int64) { l.Start = offset })
	c.listOffsets(ctx, logs, latest, 1, func(l *Log, offset int64) { l.Stable = offset })
	c.listOffsets(ctx, logs, latest, 0, func(l *Log, offset int64) { l.End = offset })
	return l, err
}

// OffsetAt returns the first offset whose timestamp is at least the given one, or -1.
func (c *Cluster) OffsetAt(ctx context.Context, l Log, timestamp int64) (found int64, _ error) {
	c.listOffsets(ctx, []*Log{&l}, timestamp, 0, func(_ *Log, offset int64) { found = offset })
	return found, l.Err
}

// listOffsets calls set or sets Err for each log that has no error yet. The logs of a topic are adjacent.
func (c *Cluster) listOffsets(ctx context.Context, logs []*Log, timestamp int64, isolation int8,
	set func(*Log, int64)) {
	req, open := kmsg.NewPtrListOffsetsRequest(), make(map[connectors.TopicPartition]*Log)
	req.IsolationLevel = isolation
	for _, l := range logs {
		if l.Err != nil {
			continue
		}
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != l.Topic {
			req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: l.Topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: l.Partition,
			CurrentLeaderEpoch: -1, Timestamp: timestamp, MaxNumOffsets: 1})
		open[l.TopicPartition] = l
	}
	if len(open) == 0 {
		return
	}
	resp, err := req.RequestWith(ctx, c.Admin) // with an error it still has the responses of the other brokers
	for _, t := range cmp.Or(resp, &kmsg.ListOffsetsResponse{}).Topics {
		for _, p := range t.Partitions {
			tp := connectors.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			if l := open[tp]; l != nil && p.ErrorCode == 0 {
				set(l, p.Offset)
				delete(open, tp)
			} else if l != nil {
				l.Err = kerr.ErrorForCode(p.ErrorCode)
			}
		}
	}
	for _, l := range open {
		l.Err = c.Failure("listing the offsets of "+l.String(), cmp.Or[error](l.Err, err, kerr.LeaderNotAvailable))
	}
}

// EpochEnd returns the offset at which a leader epoch ends in a log (KIP-320), or -1 if the broker cannot tell.
func (c *Cluster) EpochEnd(ctx context.Context, l Log, epoch int32) (int64, error) {
	if epoch < 0 || l.Epoch < 0 {
		return -1, nil
	}
	var req kadm.OffsetForLeaderEpochRequest
	req.Add(l.Topic, l.Partition, epoch)
	resp, err := c.Adm().OffsetForLeaderEpoch(ctx, req)
	end, found := resp[l.Topic][l.Partition]
	if err = cmp.Or(err, end.Err); IsDenied(err) || err == nil && !found { // before Kafka 2.3 only brokers may ask
		return -1, nil
	}
	return end.EndOffset, c.Failure("checking the leader epoch of "+l.String(), err)
}
