package kafkaclient

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// settle waits until the client holds nothing and every record that failed was sent
// again; false when the sender ends before. The turn is held.
func (s *Sender) settle() bool {
	for {
		if s.client.Load().Flush(s.life) != nil {
			return false
		}
		s.renewIfCut()
		s.tellSmaller()
		if s.mended() {
			s.next()
			return s.life.Err() == nil
		}
		s.again(s.returned())
	}
}

// returned is what failed since the last call, in its order, and what the brokers said of
// it. The turn is held, and the client is empty.
func (s *Sender) returned() ([]failure, []refusal) {
	s.mu.Lock()
	defer s.mu.Unlock()
	failed, said := s.failed, s.said
	s.failed, s.said = nil, nil
	// A client that is closed gives the record back first that it is just given.
	if i := slices.IndexFunc(failed, func(m failure) bool { return m.rec == s.last }); i >= 0 {
		m := failed[i]
		failed = append(slices.Delete(failed, i, i+1), m)
	}
	return failed, said
}

// mended ends the mending unless something failed again.
func (s *Sender) mended() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.failed) > 0 {
		return false
	}
	if s.mending != nil {
		close(s.mending)
		s.mending = nil
	}
	return true
}

func (s *Sender) over() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.closed || s.life.Err() != nil
}

// again sends records that failed, in their order. The turn is held, and the client is
// empty.
func (s *Sender) again(todo []failure, said []refusal) {
	todo, n := s.learn(todo, said, len(todo))
	for len(todo) > 0 && !s.over() {
		if !s.sizes.fits(todo[0].rec) {
			s.sendAlone(todo[0])
			todo = todo[1:]
			continue
		}
		k := s.part(todo, n)
		s.next()
		for i, m := range todo[:k] {
			if s.cutting.Load() {
				k = i
				break
			}
			s.hand(m.rec, m.promise)
		}
		if s.client.Load().Flush(s.life) != nil {
			return
		}
		s.renewIfCut()
		failed, said := s.returned()
		if len(failed) == 0 {
			todo, n = todo[k:], min(2*n, kafkaprops.MaxBufferedRecords)
			continue
		}
		failed, n = s.learn(failed, said, k)
		todo = append(failed, todo[k:]...)
	}
}

// tellSmaller logs for which topics batches have become smaller.
func (s *Sender) tellSmaller() {
	for topic, err := range s.smaller {
		s.Log.Warn(fmt.Sprintf("topic %s did not take batches of the size that the producer made; they are smaller from now on, and no record is lost or overtaken. producer.override.max.request.size=%d has them so from the start, and a larger max.message.bytes of the topic allows larger ones",
			topic, s.sizes.room(topic)), "err", err)
	}
	clear(s.smaller)
}

// part is how many of the records may go at once, n at most: one that a broker named
// goes alone, and so does one that is over a batch's limit.
func (s *Sender) part(todo []failure, n int) int {
	n = max(1, min(n, len(todo)))
	for k := 1; k < n; k++ {
		if todo[k-1].suspect || todo[k].suspect || !s.sizes.fits(todo[k].rec) {
			return k
		}
	}
	return n
}

// learn finds out why records failed that were sent n at a time. It returns those to
// send again, and how many at a time.
func (s *Sender) learn(failed []failure, said []refusal, n int) ([]failure, int) {
	at := slices.IndexFunc(failed, func(m failure) bool { return AboutRecord(m.err) })
	if at < 0 {
		return failed, kafkaprops.MaxBufferedRecords // the generation ended, or the client did
	}
	bad := failed[at]
	// The batch that was refused is the first that the client held for the partition, so
	// these are its records and those behind it.
	var same []int
	bytes := 0
	for i, m := range failed[at:] {
		if m.rec.Topic == bad.rec.Topic && m.rec.Partition == bad.rec.Partition {
			same = append(same, at+i)
			bytes += sizeOf(m.rec)
		}
	}
	switch {
	case len(same) == 1 && TooLarge(bad.err):
		s.sendAlone(bad) // with the most that a record may have
		return slices.Delete(failed, at, at+1), n
	case len(same) == 1:
		bad.promise(bad.rec, &RefusedError{Err: bad.err, Text: words(said, bad)})
		return slices.Delete(failed, at, at+1), n
	case TooLarge(bad.err) && !s.Whole && s.sizes.shrink(bad.rec.Topic, bytes):
		s.smaller[bad.rec.Topic] = bad.err
		s.renew()
		return failed, n
	}
	named := false
	for _, r := range said {
		if r.partition != bad.rec.Partition || !errors.Is(bad.err, r.err) {
			continue
		}
		for place := range r.records {
			if int(place) < len(same) {
				failed[same[place]].suspect, named = true, true
			}
		}
		break
	}
	if named {
		return failed, n
	}
	return failed, max(1, min(n, len(failed))/2)
}

// words are the broker's own about a record that was alone in its batch.
func words(said []refusal, m failure) string {
	for _, r := range slices.Backward(said) {
		if r.partition == m.rec.Partition && errors.Is(m.err, r.err) {
			if t := r.records[0]; t != "" {
				return t
			}
			return r.text
		}
	}
	return ""
}

// loneClient returns the client for large records, and creates it at the first call. Calls must not overlap.
func (s *Sender) loneClient() (*kgo.Client, error) {
	if s.Whole {
		return s.client.Load(), nil
	}
	if s.lone.Load() == nil {
		client, err := kgo.NewClient(slices.Concat(s.client.Load().Opts(), s.sizes.alone())...)
		if err != nil {
			return nil, connectors.Errorf("making a producer for large records: %w", err)
		}
		s.lone.Store(client)
	}
	return s.lone.Load(), nil
}

// sendAlone sends a record that is over the limit of a batch, by a client whose only
// limit is that of a record. The turn is held, and the other client is empty.
func (s *Sender) sendAlone(m failure) {
	client, err := s.loneClient()
	if err != nil {
		s.Fail(err)
		return
	}
	m.rec.Context = s.life
	if s.Delivery > 0 {
		defer s.deadline(m.rec.Topic).Stop()
	}
	s.setAlone(true)
	err = client.ProduceSync(s.life, m.rec).FirstErr()
	said := s.setAlone(false)
	switch {
	case s.over():
	case AboutRecord(err):
		m.promise(m.rec, &RefusedError{Err: err, Text: words(said, m)})
	default:
		m.promise(m.rec, err)
	}
}

// setAlone says whether a single record is under way, and returns what brokers have said
// since the last call.
func (s *Sender) setAlone(alone bool) []refusal {
	s.mu.Lock()
	defer s.mu.Unlock()
	said := s.said
	s.alone, s.said = alone, nil
	return said
}

// renew replaces the client, which is empty, by one with the present sizes.
func (s *Sender) renew() {
	old := s.client.Load()
	client, err := kgo.NewClient(slices.Concat(old.Opts(), s.sizes.batches())...)
	if err != nil {
		s.Fail(connectors.Errorf("making a producer with smaller batches: %w", err))
		return
	}
	s.client.Store(client)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		old.Close()
		return
	}
	s.wg.Go(old.Close)
}

// renewIfCut replaces the client if hungUp has it closed.
func (s *Sender) renewIfCut() {
	s.mu.Lock()
	closed := s.cutDown
	s.mu.Unlock()
	if closed == nil {
		return
	}
	<-closed
	if !s.over() {
		s.renew()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cutDown = nil
	s.cutting.Store(false)
}

// refused implements audience.
func (s *Sender) refused(r refusal) {
	s.gen.Load().cancel()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.said = append(s.said, r)
}

// mostHangUps is how often in a row a broker may hang up on a large request before the
// request's size is taken for the reason.
const mostHangUps = 3

// hungUp implements audience. A broker closes the connection when a request is over its
// socket.request.max.bytes, and says nothing; the client would send the same again for
// ever.
func (s *Sender) hungUp(size int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || s.cutDown != nil || size < leastBatch {
		return
	}
	if s.hungOn == 0 || size < s.hungOn {
		s.hungOn = size
	}
	if s.hangUps++; s.hangUps < mostHangUps {
		return
	}
	size, s.hangUps, s.hungOn = s.hungOn, 0, 0
	const advice = "Its socket.request.max.bytes is probably less. producer.override.max.request.size (producer.max.request.size for all connectors) sets the most that a request may have"
	if s.alone || s.Whole || !s.sizes.cut(size) {
		s.Fail(&connectors.Error{JavaClass: "org.apache.kafka.common.errors.NetworkException", Class: connectors.Transient,
			Msg: fmt.Sprintf("the broker hung up %d times on a request of %d bytes, which can't be made smaller. %s", mostHangUps, size, advice)})
		return
	}
	s.Log.Warn("the broker hangs up on large requests; they are smaller from now on. No record is lost, but those that were on their way may be written twice. "+advice, "bytes", size, "now", s.sizes.requests())
	closed, client := make(chan struct{}), s.client.Load()
	s.cutDown = closed
	s.cutting.Store(true)
	s.wg.Go(func() {
		defer close(closed)
		client.Close() // it gives back what it holds
	})
}

// answered implements audience.
func (s *Sender) answered(size int, notYet error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.notYet = notYet
	if size >= s.hungOn {
		s.hangUps, s.hungOn = 0, 0
	}
}

// lookUp looks for a topic. The error is UNKNOWN_TOPIC_OR_PARTITION for one that is not
// there.
func lookUp(ctx context.Context, client *kgo.Client, topic string) error {
	missing, err := Missing(ctx, client, topic)
	if len(missing) > 0 {
		return kerr.UnknownTopicOrPartition
	}
	return err
}
