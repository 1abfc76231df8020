package kafkaclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/kafkaprops"
	"github.com/troupeio/troupe/internal/recordbatch"
	"github.com/troupeio/troupe/internal/retry"
)

const (
	// smallBatch is the size below which a request of its own costs more than merging.
	smallBatch = 8 << 10
	// leastRate is the bytes per second that a partition should reach on a slow link. Batches that are too small for
	// that are merged too.
	leastRate = 2 << 20
)

var batchBackoff = retry.Backoff{Initial: 50 * time.Millisecond, Max: time.Second}

// batchSender is an idempotent producer for whole batches, which franz-go lacks. It has one request in flight for each
// leader.
type batchSender struct {
	*Sender
	pending     atomic.Int64  // the promises that were not called yet
	timeout     time.Duration // of a request at the broker
	producer    atomic.Pointer[producerID]
	wake        chan struct{}
	results     chan *batchRequest
	largeClient func() (*kgo.Client, error)

	queuesMu sync.Mutex
	queues   map[connectors.TopicPartition]*batchQueue

	// The loop owns the other fields.
	lent       map[*batchQueue]bool
	busy       map[int32]bool
	roundTrips map[int32]time.Duration // close to the shortest recent one of each leader
}

type producerID struct {
	id    int64
	epoch int16
}

// batchRequest is one produce request, or one look-up of leaders if leader is -1.
type batchRequest struct {
	leader int32
	queues []*batchQueue
	small  int
	large  bool // its only record exceeds the limit of the usual client
	took   time.Duration
}

func newBatchSender(s *Sender) *batchSender {
	b := &batchSender{Sender: s, wake: make(chan struct{}, 1), results: make(chan *batchRequest),
		queues: make(map[connectors.TopicPartition]*batchQueue), lent: make(map[*batchQueue]bool),
		busy: make(map[int32]bool), roundTrips: make(map[int32]time.Duration)}
	b.timeout, _ = s.Client.OptValue(kgo.ProduceRequestTimeout).(time.Duration)
	b.largeClient = sync.OnceValues(s.loneClient)
	s.wg.Go(b.run)
	return b
}

func (b *batchSender) produce(rec *kgo.Record, promise func(*kgo.Record, error)) {
	tp := connectors.TopicPartition{Topic: rec.Topic, Partition: rec.Partition}
	b.queuesMu.Lock()
	defer b.queuesMu.Unlock()
	q := b.queues[tp]
	if q == nil {
		q = &batchQueue{TopicPartition: tp, leader: -1, mergeLimit: mergedBytes}
		b.queues[tp] = q
	}
	b.pending.Add(1)
	q.push(carrier{rec: rec, promise: promise, count: recordbatch.Batch(rec.Value).Count()})
	select {
	case b.wake <- struct{}{}:
	default:
	}
}

func (b *batchSender) flush(ctx context.Context) error {
	for b.pending.Load() > 0 && !b.over() {
		if !retry.Sleep(ctx, 5*time.Millisecond) {
			return ctx.Err()
		}
	}
	return nil
}

func (b *batchSender) run() {
	for {
		var later <-chan time.Time
		if !b.over() && b.dispatch() {
			later = time.After(batchBackoff.Initial)
		}
		select {
		case <-b.life.Done():
			return
		case <-b.wake:
		case <-later:
		case r := <-b.results:
			delete(b.busy, r.leader)
			for _, q := range r.queues {
				delete(b.lent, q)
			}
			last := b.roundTrips[r.leader]
			b.roundTrips[r.leader] = min(r.took, last+last/8+100*time.Microsecond)
		}
	}
}

// dispatch starts a request for each idle leader with batches. It reports whether a partition waits for a retry.
func (b *batchSender) dispatch() (waits bool) {
	now, byLeader := time.Now(), make(map[int32][]*batchQueue)
	b.queuesMu.Lock()
	defer b.queuesMu.Unlock()
	for _, q := range b.queues { // in random order, so that full requests starve no partition
		switch {
		case b.lent[q] || b.busy[q.leader] || len(q.ready)+len(q.peek()) == 0:
		case now.Before(q.retryAt):
			waits = true
		default:
			b.lent[q], byLeader[q.leader] = true, append(byLeader[q.leader], q)
		}
	}
	for leader, queues := range byLeader {
		b.busy[leader] = true
		r := &batchRequest{leader: leader, queues: queues,
			small: max(smallBatch, int(b.roundTrips[leader].Seconds()*leastRate))}
		b.wg.Go(func() { b.serve(r) })
	}
	return waits
}

func (b *batchSender) serve(r *batchRequest) {
	step := b.send
	if r.leader < 0 {
		step = b.locate
	} else if b.producer.Load() == nil {
		step = b.identify
	}
	if err := step(r); err != nil && !b.over() {
		b.Stop()
		b.Fail(err)
	}
	select {
	case b.results <- r:
	case <-b.life.Done():
	}
}

// postpone schedules another attempt, after a look-up of the leader.
func (b *batchSender) postpone(err error, queues ...*batchQueue) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, q := range queues {
		q.leader, q.retryAt = -1, time.Now().Add(batchBackoff.Delay(q.failures))
		q.failures++
		b.notYet = fmt.Errorf("%s: %w", q, err)
	}
}

// locate finds the leaders. It fails if a topic was deleted, because its task must then report the loss.
func (b *batchSender) locate(r *batchRequest) error {
	var req kmsg.MetadataRequest
	topics := make(map[string]kmsg.MetadataResponseTopic)
	for _, q := range r.queues {
		if _, listed := topics[q.Topic]; !listed {
			topics[q.Topic] = kmsg.MetadataResponseTopic{}
			req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &q.Topic})
		}
	}
	resp, err := req.RequestWith(b.life, b.Client)
	if err != nil {
		b.postpone(err, r.queues...)
		return nil
	}
	for _, t := range resp.Topics {
		topics[*cmp.Or(t.Topic, new(""))] = t
	}
	for _, q := range r.queues {
		const propagation = 5 // attempts until every broker knows a new topic
		t := topics[q.Topic]
		i := slices.IndexFunc(t.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool {
			return p.Partition == q.Partition
		})
		missing := i < 0 && (t.ErrorCode == 0 || t.ErrorCode == kerr.UnknownTopicOrPartition.Code)
		switch {
		case missing && q.failures > propagation, t.ErrorCode == 0 && q.topicID != [16]byte{} && q.topicID != t.TopicID:
			return batchError(q, connectors.Transient, errors.New("the topic was deleted"))
		case i < 0 || t.Partitions[i].Leader < 0:
			b.postpone(cmp.Or[error](kerr.ErrorForCode(t.ErrorCode), kerr.LeaderNotAvailable), q)
		default:
			q.leader, q.topicID = t.Partitions[i].Leader, t.TopicID
		}
	}
	return nil
}

// identify gets the producer's ID, for the next attempt.
func (b *batchSender) identify(r *batchRequest) error {
	switch id, epoch, err := b.Client.ProducerID(b.life); {
	case err == nil:
		b.producer.CompareAndSwap(nil, &producerID{id, epoch})
	case ClassOfOwn(err) == connectors.Transient:
		b.postpone(err, r.queues...)
	default: // the client keeps such an error, so only a new task notices a right that is granted later
		return batchError(r.queues[0], connectors.Transient, err)
	}
	return nil
}

func (b *batchSender) send(r *batchRequest) error {
	req, sent, err := b.build(r, b.producer.Load())
	client := b.Client
	if err == nil && r.large {
		client, err = b.largeClient()
	}
	if err != nil {
		return err
	}
	begun := time.Now()
	resp, err := req.RequestWith(b.life, client.Broker(int(r.leader)))
	if r.took = time.Since(begun); err != nil {
		client.ForceMetadataRefresh() // the broker may have a new address
		b.postpone(err, r.queues...)
		return nil
	}
	names := make(map[[16]byte]string)
	for _, t := range req.Topics {
		names[t.TopicID] = t.Topic
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			tp := connectors.TopicPartition{Topic: cmp.Or(t.Topic, names[t.TopicID]), Partition: p.Partition}
			if q := sent[tp]; q != nil {
				delete(sent, tp)
				err = cmp.Or(err, b.conclude(q, p))
			}
		}
	}
	return err
}

// build fills a request up to max.request.size. A larger record gets a request of its own.
func (b *batchSender) build(r *batchRequest, as *producerID,
) (*kmsg.ProduceRequest, map[connectors.TopicPartition]*batchQueue, error) {
	req := &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: int32(b.timeout.Milliseconds())}
	sent, topics := make(map[connectors.TopicPartition]*batchQueue), make(map[string]int)
	limit := int(b.sizes.requests()) - kafkaprops.RequestMargin
	capacity := limit
	for _, q := range r.queues {
		batch, err := b.nextWithin(q, r.small, limit)
		if err != nil {
			return nil, nil, batchError(q, connectors.Poison, err)
		}
		if capacity -= len(batch) + len(q.Topic) + 32; capacity < 0 && len(sent) > 0 {
			break
		}
		r.large = len(batch) > limit
		batch.Stamp(as.id, as.epoch, q.sequence)
		if _, ok := topics[q.Topic]; !ok {
			topics[q.Topic] = len(req.Topics)
			req.Topics = append(req.Topics, kmsg.ProduceRequestTopic{Topic: q.Topic, TopicID: q.topicID})
		}
		t := &req.Topics[topics[q.Topic]]
		t.Partitions = append(t.Partitions, kmsg.ProduceRequestTopicPartition{Partition: q.Partition, Records: batch})
		sent[q.TopicPartition] = q
	}
	return req, sent, nil
}

// nextWithin returns a partition's next batch, which it splits until it fits a limit or has one record.
func (b *batchSender) nextWithin(q *batchQueue, small, limit int) (recordbatch.Batch, error) {
	batch, err := q.next(small)
	for ; err == nil && len(batch) > limit && batch.Count() > 1; batch = q.ready[0] {
		err = q.split()
	}
	if err == nil && len(batch) > max(limit, int(b.sizes.record)) {
		return nil, advice.With(fmt.Errorf("a record of %d bytes exceeds the max.request.size of %d", len(batch),
			b.sizes.record), advice.Configuration, advice.Edit("Raise the limit.", "producer.override.max.request.size"))
	}
	return batch, err
}

// conclude applies the broker's response for one partition.
func (b *batchSender) conclude(q *batchQueue, resp kmsg.ProduceResponseTopicPartition) error {
	switch err := kerr.ErrorForCode(resp.ErrorCode); {
	case err == nil, errors.Is(err, kerr.DuplicateSequenceNumber):
		b.pending.Add(-int64(q.acknowledge(resp.BaseOffset)))
	case AboutRecord(err) && q.ready[0].Count() > 1:
		q.mergeLimit = max(q.mergeLimit/2, leastBatch)
		return q.split()
	case AboutRecord(err):
		return batchError(q, connectors.Poison, advice.With(&RefusedError{err, *cmp.Or(resp.ErrorMessage, new(""))},
			advice.BadRecord, advice.Restart("Give the topic "+q.Topic+" a max.message.bytes, cleanup.policy and "+
				"message.timestamp.* properties that accept the source's records, then restart the connector.")))
	case kerr.IsRetriable(err), errors.Is(err, kerr.TopicAuthorizationFailed):
		b.postpone(err, q)
	case errors.Is(err, kerr.OutOfOrderSequenceNumber), errors.Is(err, kerr.UnknownProducerID),
		errors.Is(err, kerr.InvalidProducerEpoch): // the next task finds out which records the broker has
		return batchError(q, connectors.Transient, err)
	default:
		return batchError(q, ClassOf(err), err)
	}
	return nil
}

func batchError(q *batchQueue, class connectors.Class, cause error) error {
	return &connectors.Error{JavaClass: "org.apache.kafka.common.KafkaException", Class: class,
		Msg: "producing to " + q.String(), Cause: cause}
}
