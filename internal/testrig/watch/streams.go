package watch

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Stream is the path of numbered lines through one task: from a file to a topic, or from one partition to a file.
type Stream struct {
	Connector, Topic, File string
	Source                 bool
	Partition              int32 // of a sink's topic

	// Guarded by Streams.mu. A line arrives when it reaches the destination for the first time.
	written  int
	seen     []int           // how often each line has reached the destination
	mark     int             // lines from this number on are new
	newAt    time.Time       // when the first new line arrived
	lastAt   time.Time       // when the latest line arrived
	gap      time.Duration   // the longest time between two arrivals, since ResetGaps
	arrivals []time.Time     // since ResetHistory
	absences []time.Duration // the gaps above absentAfter, since ResetHistory
}

// absentAfter is the gap above which a stream's task counts as not running.
const absentAfter = time.Second

func (s *Stream) String() string {
	if s.Source {
		return "source " + s.Connector
	}
	return fmt.Sprintf("sink %s, partition %d", s.Connector, s.Partition)
}

func (s *Stream) line(n int) string { return fmt.Sprintf("line %d %07d", s.Partition, n) }

// number returns the number of a line, and reports whether the stream has written that line.
func (s *Stream) number(text string) (int, bool) {
	n, err := strconv.Atoi(text[strings.LastIndexByte(text, ' ')+1:])
	return n, err == nil && n >= 0 && n < s.written && text == s.line(n)
}

// count records that line n has reached the destination.
func (s *Stream) count(n int, now time.Time) {
	for len(s.seen) <= n {
		s.seen = append(s.seen, 0)
	}
	if s.seen[n]++; s.seen[n] > 1 {
		return
	}
	if gap := now.Sub(s.lastAt); !s.lastAt.IsZero() {
		if s.gap = max(s.gap, gap); gap > absentAfter {
			s.absences = append(s.absences, gap)
		}
	}
	s.lastAt, s.arrivals = now, append(s.arrivals, now)
	if n >= s.mark && s.newAt.IsZero() {
		s.newAt = now
	}
}

// Pace is the time between two lines of a stream, and between two reads of the sinks' files. It limits the precision
// of all measured times.
type Pace struct{ Write, Read time.Duration }

// Streams writes lines into streams at a steady rate, and records their arrival. It is safe for concurrent use.
type Streams struct {
	All []*Stream

	stopWriting, stopWatching context.CancelFunc
	writing, watching         sync.WaitGroup
	producer, consumer        *kgo.Client
	inputs                    map[*Stream]*os.File

	mu      sync.Mutex // guards the rest
	unknown []string   // lines at a destination that were never written
	err     error      // the first failure to write or to watch
}

// StartStreams starts writing and watching. The topics must exist; brokers is a comma-separated list.
func StartStreams(brokers string, all []*Stream, pace Pace) (_ *Streams, err error) {
	t := &Streams{All: all, inputs: make(map[*Stream]*os.File)}
	var writing, watching context.Context
	writing, t.stopWriting = context.WithCancel(context.Background())
	watching, t.stopWatching = context.WithCancel(context.Background())
	defer func() {
		if err != nil {
			t.Close()
		}
	}()
	byTopic, byFile := make(map[string][]*Stream), make(map[string][]*Stream)
	for _, s := range all {
		if !s.Source {
			byFile[s.File] = append(byFile[s.File], s)
			continue
		}
		byTopic[s.Topic] = append(byTopic[s.Topic], s)
		if t.inputs[s], err = os.OpenFile(s.File, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644); err != nil {
			return nil, err
		}
	}
	seeds, retries := kgo.SeedBrokers(strings.Split(brokers, ",")...), kgo.RequestRetries(20)
	// The topics are new, and a busy broker can take seconds to learn of them.
	t.producer, err = kgo.NewClient(seeds, retries, kgo.UnknownTopicRetries(-1), kgo.ProducerLinger(0),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return nil, err
	}
	if len(byTopic) > 0 {
		t.consumer, err = kgo.NewClient(seeds, retries, kgo.ConsumeTopics(slices.Collect(maps.Keys(byTopic))...),
			kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchMaxWait(time.Second))
		if err != nil {
			return nil, err
		}
		t.watching.Go(func() { t.consume(watching, byTopic) })
	}
	t.watching.Go(func() { t.fail(t.tail(watching, byFile, pace.Read)) })
	t.writing.Go(func() { t.fail(t.write(writing, pace.Write)) })
	return t, nil
}

// StopWriting writes no further lines. Records that are in flight are still produced.
func (t *Streams) StopWriting() {
	t.stopWriting()
	t.writing.Wait()
}

// Close stops writing and watching.
func (t *Streams) Close() {
	t.StopWriting()
	t.stopWatching()
	t.watching.Wait()
	for _, client := range []*kgo.Client{t.producer, t.consumer} {
		if client != nil {
			client.Close()
		}
	}
	for _, f := range t.inputs {
		_ = f.Close() // its writes are not buffered
	}
}

// fail keeps the first error. It ignores nil.
func (t *Streams) fail(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.err = cmp.Or(t.err, err)
}

func (t *Streams) write(ctx context.Context, every time.Duration) error {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for n := 0; ; n++ {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
		t.each(func(s *Stream) { s.written = n + 1 }) // first, because a line can arrive at once
		for _, s := range t.All {
			if !s.Source {
				record := &kgo.Record{Topic: s.Topic, Partition: s.Partition, Value: []byte(s.line(n))}
				t.producer.Produce(context.Background(), record, func(_ *kgo.Record, err error) { t.fail(err) })
			} else if _, err := t.inputs[s].WriteString(s.line(n) + "\n"); err != nil {
				return err
			}
		}
	}
}

// consume ignores fetch errors: brokers may fail, and a line that cannot be read is reported as missing.
func (t *Streams) consume(ctx context.Context, byTopic map[string][]*Stream) {
	for ctx.Err() == nil {
		fetches := t.consumer.PollFetches(ctx)
		now := time.Now()
		fetches.EachRecord(func(r *kgo.Record) { t.receive(byTopic[r.Topic], string(r.Value), now) })
	}
}

func (t *Streams) tail(ctx context.Context, byFile map[string][]*Stream, every time.Duration) error {
	return Lines(ctx, slices.Collect(maps.Keys(byFile)), every, func(file string, lines [][]byte, now time.Time) {
		for _, line := range lines {
			t.receive(byFile[file], string(line), now)
		}
	})
}

// receive counts a line at the destination that these streams share.
func (t *Streams) receive(sharing []*Stream, text string, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range sharing {
		if n, ok := s.number(text); ok {
			s.count(n, now)
			return
		}
	}
	t.unknown = append(t.unknown, sharing[0].Connector+": "+text)
}

// each calls f for every stream, under the lock.
func (t *Streams) each(f func(*Stream)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range t.All {
		f(s)
	}
}

// Mark makes the lines that are written from now on the new ones.
func (t *Streams) Mark() { t.each(func(s *Stream) { s.mark, s.newAt = s.written, time.Time{} }) }

// ResetGaps discards the gaps that have ended.
func (t *Streams) ResetGaps() { t.each(func(s *Stream) { s.gap = 0 }) }

// ResetHistory discards the results of [Streams.Arrivals] and [Streams.Absences].
func (t *Streams) ResetHistory() { t.each(func(s *Stream) { s.arrivals, s.absences = nil, nil }) }

// FirstNew returns, for each of these streams, how long after begin its first new line arrived. The times are complete
// only if no stream is missing. The error is a failure to write or to watch.
func (t *Streams) FirstNew(of []*Stream, begin time.Time) (took []time.Duration, missing []*Stream, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range of {
		if s.newAt.IsZero() {
			missing = append(missing, s)
		}
		took = append(took, s.newAt.Sub(begin))
	}
	return took, missing, t.err
}

// Gaps returns the longest time between two arrivals for each connector, including a gap that has not ended.
func (t *Streams) Gaps() map[string]time.Duration {
	gaps := make(map[string]time.Duration)
	t.each(func(s *Stream) { gaps[s.Connector] = max(gaps[s.Connector], s.gap, time.Since(s.lastAt)) })
	return gaps
}

// Absences returns the gaps of more than a second in all streams, in ascending order.
func (t *Streams) Absences() (all []time.Duration) {
	t.each(func(s *Stream) { all = append(all, s.absences...) })
	slices.Sort(all)
	return all
}

// Arrivals returns when lines arrived in all streams but some, in ascending order.
func (t *Streams) Arrivals(without []*Stream) (all []time.Time) {
	t.each(func(s *Stream) {
		if !slices.Contains(without, s) {
			all = append(all, s.arrivals...)
		}
	})
	slices.SortFunc(all, time.Time.Compare)
	return all
}

// NewDuplicates counts the duplicates of new lines, and describes one. Without a fault, a duplicate means that two
// tasks run the same stream.
func (t *Streams) NewDuplicates() (n int, example string) {
	t.each(func(s *Stream) {
		for i := s.mark; i < len(s.seen); i++ {
			if s.seen[i] > 1 {
				n, example = n+s.seen[i]-1, fmt.Sprintf("%s: line %d came %d times", s, i, s.seen[i])
			}
		}
	})
	return n, example
}

// Unknown returns the lines at the destinations that were never written, such as torn ones.
func (t *Streams) Unknown() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.unknown)
}

// Lost returns an error if a line is missing although a later line of its stream has arrived.
func (t *Streams) Lost() (err error) {
	t.each(func(s *Stream) {
		if i := slices.Index(s.seen, 0); i >= 0 {
			err = fmt.Errorf("%s: line %d of %d is missing (%d lines of all streams could not be read)",
				s, i, len(s.seen), len(t.unknown))
		}
	})
	return err
}

// Totals returns the number of written lines and of duplicates, or an error unless every line has arrived.
func (t *Streams) Totals() (lines, duplicates int, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range t.All {
		missing, first := s.written-len(s.seen), len(s.seen)
		for n, times := range s.seen {
			if times == 0 {
				missing, first = missing+1, min(first, n)
			}
			duplicates += max(0, times-1)
		}
		if lines += s.written; missing > 0 {
			err = fmt.Errorf("%s: %d of %d lines are missing, the first is %d", s, missing, s.written, first)
		}
	}
	return lines, duplicates, cmp.Or(t.err, err)
}
