package stats

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/kafkajob"
)

// Lag is how far a sink task is behind in the partitions that it has. It is safe for concurrent
// use.
type Lag struct {
	mu    sync.Mutex
	parts map[connectors.TopicPartition]*partitionState
	asked time.Time // when the lag was last read
	// sampled permits one listing of the ends; see [Lag.Sample].
	sampled bool
	blocked bool // see [Lag.SetBlocked]
}

// partitionState is the state of one partition. Offsets are one past the last.
type partitionState struct {
	put      int64 // the next record to put; negative: unknown
	read     int64 // after the last record in flight
	assumed  bool  // put is only what auto.offset.reset would select
	markers  int64 // between read and this offset there are only transaction markers
	gen      int64 // the last seek; batches of earlier generations are dropped
	lastRead time.Time

	end       int64
	confirmed time.Time // when end was last known to be current; zero: never
	listed    time.Time // when the task last tried to list end

	oldest int64 // timestamp of the record at put, epoch ms; negative: unknown
	exact  bool  // false: oldest is estimated from the preceding batch

	// unsafe is the first record that was put and is not safe yet, and later is a batch after it. Once later is
	// safe, its timestamp becomes the estimate for unsafe.
	unsafe, later *recordMark
	handed        int64 // after the last record that the plugin has received
}

// recordMark is the offset of a record and its timestamp in epoch ms.
type recordMark struct{ offset, timestamp int64 }

// start returns the record from which the lag counts.
func (b *partitionState) start(blocked bool) recordMark {
	if blocked && b.unsafe != nil && b.unsafe.offset < b.put {
		return *b.unsafe
	}
	return recordMark{b.put, b.oldest}
}

func (b *partitionState) nothingInFlight() bool { return b.read <= b.put }

// unsettled reports whether the end is unknown, or the lag rests on a position that a committed offset may replace.
func (b *partitionState) unsettled() bool { return b.confirmed.IsZero() || b.assumed && b.put < b.end }

// moveTo sets the position of a partition that has no record in flight.
func (b *partitionState) moveTo(offset int64) {
	b.put, b.read, b.assumed, b.exact = offset, offset, false, false
	if b.put >= b.end {
		b.oldest = -1
	}
}

// sawEnd takes the end from a fetch. The fetch may have been buffered for long, so it can only raise the end, and
// only the first fetch of an assignment confirms it.
func (b *partitionState) sawEnd(end int64) {
	b.end, b.lastRead = max(b.end, end), time.Now()
	if b.confirmed.IsZero() {
		b.confirmed = b.lastRead
	}
}

// PartitionLag is how far a partition is behind.
type PartitionLag struct {
	connectors.TopicPartition
	// Records is the number of offsets from the next record to put to the end; nil: unknown. Markers, aborted
	// records and compacted records after that record count too. See also [Lag.SetBlocked].
	Records *int64
	// Seconds is the age of that record, or 0 if there is none; nil: unknown.
	Seconds *float64
}

const (
	// interest is how long after a read of the lag a paused task keeps asking Kafka for it.
	interest = 2 * time.Minute
	// endsInterval is how often a task lists the ends of its partitions.
	endsInterval = 5 * time.Second
	// endsExpiry is the age at which an end is too old to compute a lag from.
	endsExpiry = 30 * time.Second
)

// Partitions returns the lag of each partition, sorted.
func (l *Lag) Partitions() []PartitionLag {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	l.asked = now
	out := make([]PartitionLag, 0, len(l.parts))
	for tp, b := range l.parts {
		p := PartitionLag{TopicPartition: tp}
		first := b.start(l.blocked)
		if first.offset >= 0 && now.Sub(b.confirmed) < endsExpiry {
			p.Records = new(max(0, b.end-first.offset))
		}
		switch {
		case first.offset >= 0 && first.offset < b.end && first.timestamp >= 0: // a later end does not change it
			p.Seconds = new(max(0, now.Sub(time.UnixMilli(first.timestamp)).Seconds()))
		case p.Records != nil && *p.Records == 0:
			p.Seconds = new(0.0)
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

// Total returns the sum of the records and the greatest age. Each is nil if it is unknown for any partition, or if
// the task has no partition.
func (l *Lag) Total() (records *int64, seconds *float64) {
	var sum LagSum
	for _, p := range l.Partitions() {
		sum.Add(p.Records, p.Seconds)
	}
	return sum.Records, sum.Seconds
}

// ByTopic returns the lag in records of each topic, or nil if it is unknown for any partition or there is none.
func (l *Lag) ByTopic() (out map[string]int64) {
	for _, p := range l.Partitions() {
		if p.Records == nil {
			return nil
		}
		if out == nil {
			out = make(map[string]int64)
		}
		out[p.Topic] += *p.Records
	}
	return out
}

// Sample returns the lag in records for a periodic reader. Unlike [Lag.Total] it does not make the lag
// [Lag.Wanted]: a paused task lists its ends only once for the next sample, and never reads a record for its age.
func (l *Lag) Sample() (records int64, partitions int, known bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sampled, known = true, true
	for _, b := range l.parts {
		known = known && b.put >= 0 && time.Since(b.confirmed) < endsExpiry
		records += max(0, b.end-b.start(l.blocked).offset)
	}
	return records, len(l.parts), known
}

// LagSum adds up the lags of partitions or tasks. A total is nil if nothing was added or any part of it was nil.
type LagSum struct {
	Records *int64
	Seconds *float64 // the greatest
	started bool
}

// Add adds one lag; nil means unknown.
func (s *LagSum) Add(records *int64, seconds *float64) {
	if !s.started {
		s.Records, s.Seconds, s.started = new(int64(0)), new(0.0), true
	}
	if records == nil || s.Records == nil {
		s.Records = nil
	} else {
		*s.Records += *records
	}
	if seconds == nil || s.Seconds == nil {
		s.Seconds = nil
	} else {
		*s.Seconds = max(*s.Seconds, *seconds)
	}
}

func (l *Lag) of(tp connectors.TopicPartition) *partitionState {
	b := l.parts[tp]
	if b == nil {
		b = &partitionState{read: -1, put: -1, oldest: -1}
		if l.parts == nil {
			l.parts = make(map[connectors.TopicPartition]*partitionState)
		}
		l.parts[tp] = b
	}
	return b
}

// Assign adds partitions, whose lag is unknown at first.
func (l *Lag) Assign(parts ...connectors.TopicPartition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, tp := range parts {
		l.of(tp)
	}
}

// Polled describes the records of one partition in a sink's batch.
type Polled struct {
	connectors.TopicPartition
	First, Next int64 // the offset of the first record, and the offset after the last
	Gen         int64 // the last seek before the poll; see [Lag.Seek]
	Timestamp   int64 // of the first record, epoch ms
}

// Fetched notes polled records, and where the partition ended when they were fetched.
func (l *Lag) Fetched(batch Polled, end int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	b := l.of(batch.TopicPartition)
	if batch.Gen < b.gen {
		return
	}
	b.sawEnd(max(end, batch.Next))
	if b.nothingInFlight() {
		b.put, b.assumed, b.oldest, b.exact = batch.First, false, batch.Timestamp, true
	}
	b.read = batch.Next
}

// SkipMarkers notes that only transaction markers lie between the polled records and next.
func (l *Lag) SkipMarkers(tp connectors.TopicPartition, gen, next, end int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	b := l.of(tp)
	if gen < b.gen {
		return
	}
	b.sawEnd(max(end, next))
	if b.markers = next; b.nothingInFlight() && (next > b.put || b.assumed) {
		b.moveTo(next)
	}
}

// Putting notes that records are about to be put.
func (l *Lag) Putting(batch Polled) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if b := l.parts[batch.TopicPartition]; b != nil && batch.Gen >= b.gen {
		b.put, b.oldest, b.exact = batch.First, batch.Timestamp, true
		if b.unsafe == nil {
			b.unsafe = &recordMark{batch.First, batch.Timestamp}
		} else if b.later == nil {
			b.later = &recordMark{batch.First, batch.Timestamp}
		}
		b.handed = batch.Next
	}
}

// Safe notes that the plugin has finished the records before an offset.
func (l *Lag) Safe(tp connectors.TopicPartition, offset int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch b := l.parts[tp]; {
	case b == nil || b.unsafe == nil:
	case offset >= b.handed:
		b.unsafe, b.later = nil, nil
	default:
		if b.later != nil && b.later.offset <= offset {
			b.unsafe, b.later = b.later, nil
		}
		b.unsafe.offset = max(b.unsafe.offset, offset)
	}
}

// SetBlocked sets whether the task waits for its destination. The lag then includes the records that the plugin
// buffers. Otherwise it does not, because a healthy sink may buffer records for hours.
func (l *Lag) SetBlocked(blocked bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.blocked = blocked
}

// Put notes that records were put.
func (l *Lag) Put(batch Polled) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch b := l.parts[batch.TopicPartition]; {
	case b == nil || batch.Gen < b.gen:
	case batch.Next < b.read:
		b.put, b.exact = batch.Next, false
	default:
		b.moveTo(max(batch.Next, b.markers))
	}
}

// Seek notes a seek and its generation. Records that were polled in earlier generations no longer count.
func (l *Lag) Seek(tp connectors.TopicPartition, offset, gen int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if b := l.parts[tp]; b != nil {
		b.moveTo(offset)
		b.gen, b.markers, b.oldest, b.handed, b.later = gen, 0, -1, offset, nil
		if b.unsafe != nil && b.unsafe.offset >= offset {
			b.unsafe = nil
		}
	}
}

// Forget removes partitions that were taken away. Without arguments it removes all.
func (l *Lag) Forget(parts ...connectors.TopicPartition) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if parts == nil {
		l.parts = nil
	}
	for _, tp := range parts {
		delete(l.parts, tp)
	}
}

// Wanted reports whether the lag was read recently.
func (l *Lag) Wanted() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Since(l.asked) <= interest
}

// DueForListing returns the partitions whose ends are to be listed now. polling reports that the consumer waits in
// a fetch with nothing buffered: a new record would arrive at once, so a partition without lag still has none.
// Fetches show nothing of a partition without new records, so it is listed at first even if mayList is false.
func (l *Lag) DueForListing(polling, mayList bool) []connectors.TopicPartition {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	mayList, l.sampled = mayList || l.sampled, false
	var due []connectors.TopicPartition
	for tp, b := range l.parts {
		switch {
		case polling && !b.confirmed.IsZero() && b.put >= b.end:
			b.confirmed = now
		case (mayList || polling && b.unsettled()) && now.Sub(b.listed) >= endsInterval:
			b.listed = now
			due = append(due, tp)
		}
	}
	return due
}

// Listed sets the end of a partition as Kafka listed it. If no record was read yet, the position is the committed
// offset, or else the offset that auto.offset.reset selects. Either is negative if it is unknown.
func (l *Lag) Listed(tp connectors.TopicPartition, end, committed, reset int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	b := l.parts[tp]
	switch {
	case b == nil:
		return
	case committed >= 0 && (b.put < 0 || b.assumed): // the consumer may have fetched its offsets only now
		b.moveTo(committed)
		b.oldest = -1
	case b.put < 0:
		b.moveTo(reset)
		b.assumed = true
	}
	b.end, b.confirmed = max(end, b.read), time.Now()
}

// Empty reports whether the task has partitions, and Kafka has confirmed that each one ends at offset 0.
func (l *Lag) Empty() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, b := range l.parts {
		if b.confirmed.IsZero() || b.end > 0 {
			return false
		}
	}
	return len(l.parts) > 0
}

// HasNoPosition reports whether the position of any partition is unknown.
func (l *Lag) HasNoPosition() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, b := range l.parts {
		if b.put < 0 {
			return true
		}
	}
	return false
}

// Unread returns the backlog of each given partition whose next record the task has not seen. The backlog may hold
// no visible record at all. A partition that is being read and has an estimate is skipped.
func (l *Lag) Unread(parts []connectors.TopicPartition) (out []kafkajob.Range) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, tp := range parts {
		b := l.parts[tp]
		if b == nil || b.put < 0 || b.put >= b.end || b.exact || !b.nothingInFlight() {
			continue
		}
		if b.oldest < 0 || time.Since(b.lastRead) >= endsInterval {
			out = append(out, kafkajob.Range{TopicPartition: tp, From: b.put, To: b.end})
		}
	}
	return out
}

// Found sets the first visible record of a backlog, unless the partition has moved since [Lag.Unread].
func (l *Lag) Found(backlog kafkajob.Range, first kafkajob.FirstRecord) {
	l.mu.Lock()
	defer l.mu.Unlock()
	b := l.parts[backlog.TopicPartition]
	if b == nil || b.put != backlog.From || !b.nothingInFlight() {
		return
	}
	b.put, b.read, b.oldest, b.exact = first.Offset, first.Offset, -1, first.Offset < backlog.To
	if !first.Timestamp.IsZero() {
		b.oldest = first.Timestamp.UnixMilli()
	}
}
