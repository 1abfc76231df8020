package kafkaclient

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/retry"
)

// Sender hands records to a producer and keeps their order within a partition,
// whatever brokers refuse.
//
// A broker refuses a batch as a whole, for one bad record in it or for its size, and
// the client fails with it everything that it holds for the partition, good records
// too. The sender takes those over and sends them again, in order and in smaller
// batches, until only the record to blame is left. Nothing overtakes them: records of
// one generation share a context, which ends before the client can send another batch
// to the partition (see [answerConn]), and the next generation begins when the client
// holds nothing any more.
//
// It is safe for concurrent use.
type Sender struct {
	SenderConfig
	life context.Context //nolint:containedctx // the sender's life, which its records' is tied to
	end  context.CancelFunc
	wg   sync.WaitGroup

	batches *batchSender // nil without Batches

	turn    sync.Mutex // held by who hands records to the client
	client  atomic.Pointer[kgo.Client]
	lone    atomic.Pointer[kgo.Client] // sends single records that are over a batch's limit; nil: none did yet
	sizes   *sizes
	smaller map[string]error // topics whose batches have become smaller, and why; told once they pass
	topics  map[string]bool  // that records went to
	topic   string           // of the last record

	late    sync.Once // fails the sender for the first record whose time is over
	gen     atomic.Pointer[generation]
	cutting atomic.Bool // the client is being closed, for one with smaller requests
	last    *kgo.Record // that the client was given; of the turn

	mu      sync.Mutex // guards what follows
	failed  []failure
	said    []refusal
	mending chan struct{} // closed once what failed is settled; nil: nothing did
	closed  bool
	hangUps int           // in a row, on large requests
	hungOn  int           // bytes of the smallest of those requests
	cutDown chan struct{} // closed once the client is that is being closed; nil: none is
	alone   bool          // a single record is under way, and nothing else
	wanted  []string      // topics that records are for
	notYet  error         // what brokers last answered that may change by itself; nil: they took the records
}

// SenderConfig is what a [Sender] is made of. All but Client may be left out.
type SenderConfig struct {
	Client *kgo.Client // the sender closes it, and may replace it by one with smaller batches
	Line   *Line       // of the client
	Log    *slog.Logger
	// MaxRecord is the most bytes of a single record with its batch (max.request.size);
	// 0: what the client takes.
	MaxRecord int
	// MaxBlock bounds the wait for a topic and for room in the client's buffer
	// (max.block.ms); 0: without bound.
	MaxBlock time.Duration
	// Delivery bounds the wait for the answer to a record (delivery.timeout.ms); 0: without bound.
	Delivery time.Duration
	// Fail is told why no record can be sent any more. It must not block.
	Fail func(error)
	// Whole says that the records are of transactions, which belong to one client: the sender
	// neither replaces it nor uses another.
	Whole bool
	// Batches reports whether the value of each record is a whole recordbatch.Batch. Its promise gets the base offset,
	// or -1 if the batch's records are not consecutive. All errors go to Fail.
	Batches bool
	// Plugins are notified of each record's result; see [Sender.Prepare]. The sender does not stop them.
	Plugins *ProducerPlugins
}

// generation is what the records share that are in the client at one time.
type generation struct {
	context.Context //nolint:containedctx // ends with the generation
	cancel          context.CancelFunc
}

// failure is a record that failed, perhaps because of others.
type failure struct {
	rec     *kgo.Record
	promise func(*kgo.Record, error)
	err     error
	suspect bool // the broker named it
}

// RefusedError is the error of a record that a broker doesn't take, even when it is alone.
type RefusedError struct {
	Err  error
	Text string // the broker's own words; may be empty
}

// Error returns the broker's words, then those of the code.
func (r *RefusedError) Error() string {
	if r.Text == "" {
		return r.Err.Error()
	}
	return r.Text + ": " + r.Err.Error()
}

// Unwrap returns the error for the code.
func (r *RefusedError) Unwrap() error { return r.Err }

// NewSender returns a sender that ends with ctx, and at the latest with Close.
func NewSender(ctx context.Context, c SenderConfig) *Sender {
	s := &Sender{SenderConfig: c, topics: make(map[string]bool), smaller: make(map[string]error), sizes: newSizes(c.Client, c.MaxRecord)}
	if s.Log == nil {
		s.Log = slog.New(slog.DiscardHandler)
	}
	if s.Fail == nil {
		s.Fail = func(error) {}
	}
	s.life, s.end = context.WithCancel(ctx)
	s.client.Store(c.Client)
	s.next()
	if c.Batches {
		s.batches = newBatchSender(s)
	} else if acks, _ := c.Client.OptValue(kgo.RequiredAcks).(kgo.Acks); acks != kgo.NoAck() {
		c.Line.listen(s) // without acknowledgements there are no answers
	}
	return s
}

// next begins a generation.
func (s *Sender) next() {
	ctx, cancel := context.WithCancel(s.life)
	if old := s.gen.Swap(&generation{ctx, cancel}); old != nil {
		old.cancel()
	}
	if s.over() {
		cancel() // nothing new goes out
	}
}

// Produce hands a record to the client, and may block as the client does. promise is
// called once or more often: it must give a record that failed to [Sender.Again] first,
// and has the last word only when that returns false.
func (s *Sender) Produce(rec *kgo.Record, promise func(*kgo.Record, error)) {
	if s.batches != nil {
		s.batches.produce(rec, promise)
		return
	}
	if ms := rec.Timestamp.UnixMilli(); !rec.Timestamp.IsZero() && ms > lastMilli {
		promise(rec, &RefusedError{Err: kerr.InvalidTimestamp, Text: fmt.Sprintf("Timestamp %d of message is after the year 2262; is it in microseconds?", ms)})
		return
	}
	if len(rec.Topic) > maxTopicName {
		// The client refuses such a name too, but without Kafka's error code, which makes it a configuration error.
		promise(rec, fmt.Errorf("the name has %d bytes, and Kafka allows at most %d: %w",
			len(rec.Topic), maxTopicName, kerr.InvalidTopicException))
		return
	}
	promise = s.Plugins.observe(promise)
	s.turn.Lock()
	defer s.turn.Unlock()
	if rec.Topic != s.topic && !s.begin(rec.Topic) || s.cutting.Load() && !s.settle() {
		return
	}
	if !s.sizes.fits(rec) {
		if s.settle() { // what is before it goes first
			s.sendAlone(failure{rec: rec, promise: promise})
			s.next()
		}
		return
	}
	if s.MaxBlock > 0 {
		full := time.AfterFunc(s.MaxBlock, func() {
			s.Fail(blocked("Failed to allocate memory within the configured max blocking time %d ms.", s.MaxBlock.Milliseconds()))
		})
		defer full.Stop()
	}
	s.hand(rec, promise)
}

// maxTopicName is Kafka's limit on the length of a topic name.
const maxTopicName = 249

// lastMilli is the latest timestamp that the client can write. It would turn a later one
// into any other, since it counts in nanoseconds.
const lastMilli = math.MaxInt64 / int64(time.Millisecond)

// hand gives a record to the client. The turn is held.
func (s *Sender) hand(rec *kgo.Record, promise func(*kgo.Record, error)) {
	// Of the two contexts the client uses the first for its requests. The second one is
	// looked at before a partition's next batch is sent.
	rec.Context, s.last = s.gen.Load(), rec
	if s.Delivery > 0 {
		timer, tell := s.deadline(rec.Topic), promise
		promise = func(rec *kgo.Record, err error) {
			timer.Stop()
			tell(rec, err)
		}
	}
	s.client.Load().Produce(s.life, rec, promise)
}

// deadline ends the sender unless the timer is stopped within s.Delivery. The client's own
// timeout is of no use: it counts from a record's timestamp, so an old record is never written.
func (s *Sender) deadline(topic string) *time.Timer {
	return time.AfterFunc(s.Delivery, func() {
		s.late.Do(func() {
			if s.over() {
				return
			}
			s.Fail(&connectors.Error{JavaClass: "org.apache.kafka.common.errors.TimeoutException", Class: connectors.Transient, Cause: kgo.ErrRecordTimeout,
				Msg: fmt.Sprintf("producing to topic %s within %d ms (delivery.timeout.ms)", topic, s.Delivery.Milliseconds())})
			s.Stop()
		})
	})
}

// Again takes over a record that failed, unless the error is the last word on it or
// concerns more than records. The promise hears of it again.
func (s *Sender) Again(rec *kgo.Record, err error, promise func(*kgo.Record, error)) bool {
	var last *RefusedError
	ended := errors.Is(err, context.Canceled) || errors.Is(err, kgo.ErrClientClosed)
	if errors.As(err, &last) || !ended && !AboutRecord(err) {
		s.Plugins.Acknowledge(rec, err)
		return false
	}
	if !ended {
		s.gen.Load().cancel() // if nobody listens to the answers, not before
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || s.life.Err() != nil {
		return true // not acknowledged, and not asked for any more
	}
	s.resend(failure{rec: rec, promise: s.Plugins.observe(promise), err: err})
	return true
}

// Resend sends a record once more that its promise has changed after it was refused. It
// may be overtaken.
func (s *Sender) Resend(rec *kgo.Record, promise func(*kgo.Record, error)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.resend(failure{rec: rec, promise: s.Plugins.observe(promise)})
	}
}

// resend keeps a record until it is sent again, and sees to that. s.mu is held.
func (s *Sender) resend(m failure) {
	s.failed = append(s.failed, m)
	if s.mending == nil {
		s.mending = make(chan struct{})
		s.wg.Go(func() {
			s.turn.Lock()
			defer s.turn.Unlock()
			s.settle()
		})
	}
}

// Idle reports whether every record is acknowledged or has failed for good.
func (s *Sender) Idle() bool {
	if s.client.Load().BufferedProduceRecords() > 0 || s.batches != nil && s.batches.pending.Load() > 0 {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mending == nil && len(s.failed) == 0
}

// Flush waits until every record is acknowledged or has failed for good.
func (s *Sender) Flush(ctx context.Context) error {
	if s.batches != nil {
		return s.batches.flush(ctx)
	}
	for {
		if err := s.client.Load().Flush(ctx); err != nil {
			return err
		}
		s.mu.Lock()
		mending := s.mending
		s.mu.Unlock()
		if mending == nil {
			return nil
		}
		select {
		case <-mending:
		case <-s.life.Done():
			return s.life.Err()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Stop has the records given up that are not on their way yet, and those that failed: one
// before them ends their task.
func (s *Sender) Stop() {
	s.mu.Lock()
	s.closed, s.failed = true, nil
	s.mu.Unlock()
	s.gen.Load().cancel()
}

// Close ends the sender and closes its client. Promises of records that were neither
// acknowledged nor refused may not be called.
func (s *Sender) Close() {
	s.Stop()
	s.end()
	s.closeClients() // whoever holds the turn may wait for one of them
	s.wg.Wait()
	s.turn.Lock()
	defer s.turn.Unlock()
	s.closeClients() // the turn may have made another
}

func (s *Sender) closeClients() {
	s.client.Load().Close()
	if lone := s.lone.Load(); lone != nil {
		lone.Close()
	}
}

// begin is told of a topic whose record comes next; false when that can't be written.
// The turn is held.
func (s *Sender) begin(topic string) bool {
	if !s.topics[topic] {
		s.want(topic)
		if s.MaxBlock > 0 && !s.await(topic) {
			return false
		}
		s.topics[topic] = true
	}
	s.topic = topic
	return true
}

// want notes a topic that records are for, so that [Sender.Stuck] can report that it is missing.
func (s *Sender) want(topic string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Contains(s.wanted, topic) {
		s.wanted = append(s.wanted, topic)
	}
}

// await waits until a topic is there; false when that takes too long, or the sender
// ends. The turn is held.
func (s *Sender) await(topic string) bool {
	if s.over() {
		return false
	}
	ctx, cancel := context.WithTimeout(s.life, s.MaxBlock)
	defer cancel()
	for lookUp(ctx, s.client.Load(), topic) != nil {
		if !retry.Sleep(ctx, awaitPause) {
			if s.life.Err() == nil {
				s.Stop()
				s.Fail(blocked("Topic %s not present in metadata after %d ms.", topic, s.MaxBlock.Milliseconds()))
			}
			return false
		}
	}
	return true
}

// awaitPause is how long to wait before a broker is asked for a topic again.
const awaitPause = 250 * time.Millisecond

// blocked is the error of a wait that max.block.ms ended, in Kafka's words.
func blocked(format string, args ...any) error {
	return &connectors.Error{JavaClass: "org.apache.kafka.common.errors.TimeoutException", Class: connectors.Transient,
		Msg: fmt.Sprintf(format, args...), Cause: errors.New("max.block.ms is set (producer.override.max.block.ms in the connector's configuration, producer.max.block.ms in the worker's) and ends the producer's wait")}
}
