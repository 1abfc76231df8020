package deadletter

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/kafkajob"
	"github.com/troupeio/troupe/internal/retry"
)

// Page selects dead letters, the newest first.
type Page struct {
	Before map[int32]int64 // offsets by partition; nil: start at the end
	Limit  int
	Wanted func(*Letter) bool
}

const (
	// letterWindow is how many records of a partition are read at once when they are read
	// backwards.
	letterWindow = 200
	// lettersLooked bounds how many records are looked at for a page whose letters are few.
	lettersLooked = 20_000
)

// Page reads the dead letters that p selects. next is the Before of the following page, or nil if there is none.
func (q *Queue) Page(ctx context.Context, p Page) (out []*Letter, next map[int32]int64, err error) {
	next = maps.Clone(q.Ends)
	for part, at := range p.Before {
		if end, ok := q.Ends[part]; ok {
			next[part] = min(at, end)
		}
	}
	// Of each partition the letters that were read and not taken yet, the newest first; from is
	// down to where it was read.
	heads, from := make(map[int32][]*Letter), maps.Clone(next)
	for looked := 0; len(out) < p.Limit; {
		windows := make(map[int32]Span)
		for part, at := range from {
			if start := q.Starts[part]; len(heads[part]) == 0 && at > start {
				windows[part] = Span{max(start, at-letterWindow), at}
			}
		}
		if len(windows) > 0 {
			if looked >= lettersLooked {
				break
			}
			if err := q.Read(ctx, windows, func(rec *kgo.Record) {
				if l := Parse(q.ID, rec); p.Wanted(l) {
					l.Shorten()
					heads[l.Partition] = append(heads[l.Partition], l)
				}
			}); err != nil {
				return nil, nil, err
			}
			for part, s := range windows {
				slices.Reverse(heads[part])
				from[part], next[part] = s.From, s.From
				looked += int(s.To - s.From)
				if len(heads[part]) > 0 {
					next[part] = heads[part][0].Offset + 1
				}
			}
			continue // until each partition has one or is at its start
		}
		newest := int32(-1)
		for part, list := range heads {
			if len(list) > 0 && (newest < 0 || cmp.Or(cmp.Compare(list[0].Note.At, heads[newest][0].Note.At), cmp.Compare(newest, part)) > 0) {
				newest = part
			}
		}
		if newest < 0 {
			break
		}
		list := heads[newest]
		out, heads[newest], next[newest] = append(out, list[0]), list[1:], list[0].Offset
	}
	for part, at := range next { // those that are done stay in it, or they would begin anew
		if at > q.Starts[part] {
			return out, next, nil
		}
	}
	return out, nil, nil
}

// Queue reads a dead letter queue, up to the offsets at which it ended when it was opened.
type Queue struct {
	ID           string // the topic's name and id, which tell it from a deleted topic of the same name
	Topic        string
	Starts, Ends map[int32]int64 // offsets by partition

	client *kgo.Client
	reader *kafkajob.RangeReader
}

// Span is a range of offsets. To is exclusive.
type Span struct{ From, To int64 }

// OpenQueue lists the start and end offsets of topic. A topic that does not exist is an empty queue. The queue takes
// over cl, which is closed on an error.
func OpenQueue(ctx context.Context, cl *kgo.Client, topic string) (_ *Queue, err error) {
	defer func() {
		if err != nil {
			cl.Close()
		}
	}()
	adm := kadm.NewClient(cl)
	q := &Queue{Topic: topic, Starts: make(map[int32]int64), Ends: make(map[int32]int64),
		client: cl, reader: kafkajob.NewRangeReader(cl)}
	topics, err := adm.ListTopics(ctx, q.Topic)
	if err != nil {
		return nil, kafkaclient.RequestError("asking for topic "+q.Topic, err)
	}
	q.ID = q.Topic + "/" + topics[q.Topic].ID.String()
	if !topics.Has(q.Topic) {
		return q, nil
	}
	starts, err := adm.ListStartOffsets(ctx, q.Topic)
	if err != nil {
		return nil, kafkaclient.RequestError("asking where topic "+q.Topic+" begins", err)
	}
	ends, err := adm.ListEndOffsets(ctx, q.Topic)
	if err != nil {
		return nil, kafkaclient.RequestError("asking where topic "+q.Topic+" ends", err)
	}
	for _, end := range ends[q.Topic] {
		start := starts[q.Topic][end.Partition]
		if err := cmp.Or(start.Err, end.Err); err != nil {
			return nil, kafkaclient.RequestError("asking where topic "+q.Topic+" begins and ends", err)
		}
		q.Starts[end.Partition], q.Ends[end.Partition] = start.Offset, end.Offset
	}
	return q, nil
}

// Close closes the queue's client.
func (q *Queue) Close() { q.client.Close() }

const (
	// letterPatience is how long a read of the queue may make no progress, and letterFetchTime bounds one fetch.
	letterPatience  = 20 * time.Second
	letterFetchTime = 8 * time.Second
	// letterFetchBytes is the size of a fetch for a long range. A short range gets letterBytes for each offset.
	letterFetchBytes = 1 << 20
	letterBytes      = 1 << 10
)

// Read passes the records of a window of each partition to take, in each partition's order.
func (q *Queue) Read(ctx context.Context, windows map[int32]Span, take func(*kgo.Record)) error {
	for windows = maps.Clone(windows); len(windows) > 0; {
		records, err := q.Fetch(ctx, windows)
		if err != nil {
			return err
		}
		for _, rec := range records {
			take(rec)
		}
	}
	return nil
}

// Fetch reads the start of at least one window. It advances the windows, and deletes those that are finished.
func (q *Queue) Fetch(ctx context.Context, windows map[int32]Span) (records []*kgo.Record, err error) {
	var ranges []kafkajob.Range
	longest := int64(0)
	for part, s := range windows {
		tp := connectors.TopicPartition{Topic: q.Topic, Partition: part}
		ranges = append(ranges, kafkajob.Range{TopicPartition: tp, From: s.From, To: s.To})
		longest = max(longest, s.To-s.From)
	}
	size := int32(min(longest, letterFetchBytes/letterBytes) * letterBytes)
	backoff := retry.Backoff{Initial: 100 * time.Millisecond, Max: time.Second}
	for attempt, begun := 0, time.Now(); ; attempt++ {
		fetchCtx, cancel := context.WithTimeout(ctx, letterFetchTime)
		results := q.reader.Fetch(fetchCtx, ranges, size)
		cancel()
		progress, failure := false, error(nil)
		for i, got := range results {
			want := ranges[i]
			if failure = cmp.Or(failure, got.Err); got.Next <= want.From {
				continue
			}
			progress, records = true, append(records, got.Records...)
			if windows[want.Partition] = (Span{got.Next, want.To}); got.Next >= want.To {
				delete(windows, want.Partition)
			}
		}
		refusal, refused := errors.AsType[*kerr.Error](failure)
		switch {
		case progress:
			return records, nil
		case refused && !refusal.Retriable, time.Since(begun) >= letterPatience:
			return nil, kafkaclient.RequestError("reading topic "+q.Topic,
				cmp.Or(failure, errors.New("the broker returns no records")))
		case !retry.Sleep(ctx, backoff.Delay(attempt)):
			return nil, ctx.Err()
		}
	}
}
