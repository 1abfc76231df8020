package task

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/connectors"
)

// Lag is how far a sink task is behind in the partitions that it has. It is safe for concurrent
// use.
type Lag struct {
	mu    sync.Mutex
	parts map[connectors.TopicPartition]*behind
	asked time.Time // when somebody wanted to know
}

// behind is that of one partition. Offsets are one past the last.
type behind struct {
	end, read, put int64
	told           time.Time // when the end was
	oldest         int64     // timestamp of the first record that is not put, as far as it is known
}

// PartitionLag is how far a partition is behind.
type PartitionLag struct {
	connectors.TopicPartition
	Done, End int64         // offsets: of the next record to put, and of the next that will be written
	Age       time.Duration // of the oldest record that is not put; 0 where there is none
}

// Records is how many are not put. What compaction or transactions have left out counts too.
func (p PartitionLag) Records() int64 { return max(0, p.End-p.Done) }

// Partitions returns the lag of each partition, sorted.
func (l *Lag) Partitions() []PartitionLag {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	l.asked = now
	out := make([]PartitionLag, 0, len(l.parts))
	for tp, b := range l.parts {
		p := PartitionLag{TopicPartition: tp, Done: b.put, End: b.end}
		if p.Records() > 0 && b.oldest > 0 {
			p.Age = max(0, now.Sub(time.UnixMilli(b.oldest)))
		}
		out = append(out, p)
	}
	slices.SortFunc(out, func(a, b PartitionLag) int { return ComparePartitions(a.TopicPartition, b.TopicPartition) })
	return out
}

// ComparePartitions orders partitions by topic and number.
func ComparePartitions(a, b connectors.TopicPartition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// Total returns the records of all partitions that are not put, and the age of the oldest.
func (l *Lag) Total() (records int64, age time.Duration) {
	for _, p := range l.Partitions() {
		records += p.Records()
		age = max(age, p.Age)
	}
	return records, age
}

func (l *Lag) of(tp connectors.TopicPartition) *behind {
	b := l.parts[tp]
	if b == nil {
		b = &behind{read: -1, put: -1}
		if l.parts == nil {
			l.parts = make(map[connectors.TopicPartition]*behind)
		}
		l.parts[tp] = b
	}
	return b
}

// fetched notes records that came, and where the partition ended then.
func (l *Lag) fetched(end partEnd, high int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	b := l.of(end.tp)
	if b.put < 0 {
		b.put = end.first
	}
	if b.read <= b.put { // nothing else waits
		b.oldest = end.stamp
	}
	b.read, b.end, b.told = end.next, max(high, end.next), time.Now()
}

// putting notes that records are about to be put, and done that they were.
func (l *Lag) putting(ends []partEnd, done bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range ends {
		b := l.parts[ends[i].tp]
		switch {
		case b == nil || ends[i].dropped:
		case done:
			b.put = ends[i].next
		default:
			b.oldest = ends[i].stamp
		}
	}
}

// goTo notes that a partition is read on from another offset.
func (l *Lag) goTo(tp connectors.TopicPartition, offset int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if b := l.parts[tp]; b != nil {
		b.put, b.read = offset, offset
	}
}

// forget is for partitions that are taken away; none are all.
func (l *Lag) forget(parts ...connectors.TopicPartition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if parts == nil {
		l.parts = nil
	}
	for _, tp := range parts {
		delete(l.parts, tp)
	}
}

// interest is how long somebody who has asked is thought to ask again. Nobody else makes a task
// that is idle ask Kafka.
const interest = 2 * time.Minute

// wanted reports whether somebody has asked lately.
func (l *Lag) wanted() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Since(l.asked) <= interest
}

// endsAge is how old the knowledge of a partition's end may be while nothing is read from it.
const endsAge = 10 * time.Second

// outdated returns the topics of which it isn't known how far they are behind: none of their
// records has come yet, or none comes although there are more.
func (l *Lag) outdated(owned []connectors.TopicPartition, still bool) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var out []string
	for _, tp := range owned {
		b := l.parts[tp]
		if b != nil && (time.Since(b.told) < endsAge || !still && b.end <= b.put) {
			continue
		}
		if !slices.Contains(out, tp.Topic) {
			out = append(out, tp.Topic)
		}
	}
	return out
}

// lookAtEnds asks where partitions end of which no record comes that would tell it.
func (r *sinkRun) lookAtEnds() {
	if !r.Metrics.Lag.wanted() {
		return
	}
	owned := r.put.ownedPartitions()
	paused, _ := r.gate.state()
	topics := r.Metrics.Lag.outdated(owned, paused)
	if len(topics) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(r.pollCtx, patience)
	defer cancel()
	adm := kadm.NewClient(r.client)
	isolation, _ := r.client.OptValue(kgo.FetchIsolationLevel).(kgo.IsolationLevel)
	ends, err := EndOffsets(ctx, adm, isolation == kgo.ReadCommitted(), topics...)
	if err != nil {
		return // it is asked again
	}
	committed := r.client.CommittedOffsets()
	var starts kadm.ListedOffsets
	for _, tp := range owned {
		end, ok := ends.Lookup(tp.Topic, tp.Partition)
		if !ok || end.Err != nil {
			continue
		}
		from := int64(-1)
		if at, ok := committed[tp.Topic][tp.Partition]; ok {
			from = at.Offset
		}
		if from < 0 {
			if starts == nil {
				if starts, err = adm.ListStartOffsets(ctx, topics...); err != nil {
					return
				}
			}
			start, _ := starts.Lookup(tp.Topic, tp.Partition)
			from = start.Offset
		}
		r.Metrics.Lag.ends(tp, end.Offset, from)
	}
}

// ends notes where a partition ends, and where it is read from if nothing was read yet.
func (l *Lag) ends(tp connectors.TopicPartition, end, from int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	b := l.of(tp)
	if b.put < 0 {
		b.put, b.read = from, from
	}
	b.end, b.told = end, time.Now()
}
