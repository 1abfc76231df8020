package peek

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/kafkajob"
	"github.com/troupeio/troupe/internal/retry"
)

const (
	// A search starts no further fetch after searchTime, or once it has kept searchBytes of records.
	searchTime  = 5 * time.Second
	searchBytes = 32 << 20

	partitionFetchBytes = 256 << 10
	// windowGrowth is the first width of a backward window, and the factor by which each further one is wider.
	windowGrowth = 4
)

// lane is the search in one partition. Kafka reads only forward, and offsets can lack a record, so a backward search
// reads ever wider windows that end where the previous one started.
type lane struct {
	cluster.PartitionRange
	from, to int64 // the unread part of the current window; empty when the lane is exhausted
	low      int64 // the start of a backward window
	window   []*kgo.Record
	found    []*kgo.Record // in the direction of the search
	taken    int           // the number of found records on the page
}

// search merges the lanes of a topic by timestamp. It reads further only in the lanes whose records are all on the
// page, because no other lane can add to it.
type search struct {
	cluster.RecordQuery
	backward bool
	lanes    []*lane
	kept     int  // bytes
	hidden   bool // a lane ends at an open transaction
}

// read returns a page without its records, and those records before decoding.
func read(ctx context.Context, client *kgo.Client, q cluster.RecordQuery) (*cluster.RecordPage, []*kgo.Record, error) {
	s := &search{RecordQuery: q, backward: q.Offset == nil && q.Time == nil && q.Cursor == ""}
	ranges, err := s.position(ctx, kadm.NewClient(client))
	if err != nil {
		return nil, nil, err
	}
	reader, deadline := kafkajob.NewRangeReader(client), time.Now().Add(searchTime)
	records, open := s.merge()
	for len(open) > 0 && s.kept < searchBytes && time.Now().Before(deadline) {
		if err := s.fetch(ctx, reader, open); err != nil {
			return nil, nil, err
		}
		records, open = s.merge()
	}
	if s.backward {
		slices.Reverse(records)
	}
	page := &cluster.RecordPage{Records: []cluster.Record{}, Partitions: ranges, Partial: len(open) > 0}
	page.Next, page.More = s.cursor()
	page.OpenTransaction = s.hidden
	return page, records, nil
}

// position creates the lanes, and returns the ranges of all partitions.
func (s *search) position(ctx context.Context, adm *kadm.Client) (ranges []cluster.PartitionRange, err error) {
	first, err := parseCursor(s.Cursor)
	if err != nil {
		return nil, err
	}
	starts, err := s.offsets(adm.ListStartOffsets(ctx, s.Topic))
	if err == nil && s.Time != nil {
		first, err = s.offsets(adm.ListOffsetsAfterMilli(ctx, max(s.Time.UnixMilli(), 0), s.Topic))
	}
	if err != nil {
		return nil, err
	}
	// Listed before the committed offsets, so that a record that arrives between both does not count as hidden.
	written, err := s.offsets(adm.ListEndOffsets(ctx, s.Topic))
	if err != nil {
		return nil, err
	}
	ends, err := s.offsets(adm.ListCommittedOffsets(ctx, s.Topic))
	if err != nil {
		return nil, err
	}
	for _, p := range slices.Sorted(maps.Keys(ends)) {
		l := &lane{PartitionRange: cluster.PartitionRange{Partition: p, Start: starts[p], End: ends[p]}, to: ends[p]}
		ranges = append(ranges, l.PartitionRange)
		from := *cmp.Or(s.Offset, new(first[p]))
		if s.backward {
			from = l.End - windowGrowth
		}
		l.from = min(max(from, l.Start), l.End)
		l.low = l.from
		if s.Partition == nil || *s.Partition == p {
			s.lanes = append(s.lanes, l)
			s.hidden = s.hidden || written[p] > l.End
		}
	}
	if len(s.lanes) == 0 {
		return nil, cluster.Errorf(http.StatusNotFound, "Topic %s has no partition %d", s.Topic, *s.Partition)
	}
	return ranges, nil
}

// offsets returns the result of a listing by partition. It has at least one partition.
func (s *search) offsets(listed kadm.ListedOffsets, err error) (map[int32]int64, error) {
	if err = cmp.Or(err, listed.Error()); err == nil && len(listed[s.Topic]) == 0 {
		err = kerr.UnknownTopicOrPartition
	}
	out := make(map[int32]int64)
	for p, o := range listed[s.Topic] {
		out[p] = o.Offset
	}
	return out, err
}

// merge returns the best page of the records found so far, and the lanes that could still change it.
func (s *search) merge() (records []*kgo.Record, open []*lane) {
	for _, l := range s.lanes {
		l.taken = 0
	}
	for len(records) < s.Limit {
		var best *lane
		for _, l := range s.lanes {
			if l.taken < len(l.found) && (best == nil || s.precedes(l.found[l.taken], best.found[best.taken])) {
				best = l
			}
		}
		if best == nil {
			break
		}
		records = append(records, best.found[best.taken])
		best.taken++
	}
	for _, l := range s.lanes {
		if l.taken == len(l.found) && l.taken < s.Limit && l.from < l.to {
			open = append(open, l)
		}
	}
	return records, open
}

func (s *search) precedes(a, b *kgo.Record) bool {
	return a.Timestamp.Before(b.Timestamp) != s.backward
}

// fetch advances the lanes by one request to each leader.
func (s *search) fetch(ctx context.Context, reader *kafkajob.RangeReader, lanes []*lane) error {
	ranges := make([]kafkajob.Range, len(lanes))
	for i, l := range lanes {
		ranges[i] = kafkajob.Range{TopicPartition: connectors.TopicPartition{Topic: s.Topic, Partition: l.Partition},
			From: l.from, To: l.to}
	}
	progress := false
	for i, got := range reader.Fetch(ctx, ranges, partitionFetchBytes) {
		l := lanes[i]
		if got.Err != nil && !kerr.IsRetriable(got.Err) {
			return fmt.Errorf("partition %d: %w", l.Partition, got.Err)
		}
		progress = progress || got.Next > l.from
		if s.kept < searchBytes && got.Next > l.from {
			s.advance(l, got)
		}
	}
	if !progress {
		retry.Sleep(ctx, 100*time.Millisecond) // the broker throttles this client, or a leader has moved
	}
	return nil
}

// advance keeps the fetched records that can be on the page.
func (s *search) advance(l *lane, got kafkajob.Fetched) {
	wanted := s.Limit - len(l.found)
	if l.from = got.Next; !s.backward {
		if len(got.Records) > wanted {
			l.from, got.Records = got.Records[wanted].Offset, got.Records[:wanted]
		}
		l.found = s.keep(l.found, got.Records)
		return
	}
	last := func(records []*kgo.Record) []*kgo.Record { return records[max(0, len(records)-wanted):] }
	if l.window = last(s.keep(l.window, last(got.Records))); l.from >= l.to {
		slices.Reverse(l.window)
		l.found, l.window = append(l.found, l.window...), nil
		l.from = max(l.Start, l.low-windowGrowth*(l.to-l.low))
		l.to, l.low = l.low, l.from
	}
}

// keep appends copies of records, so that they do not hold the memory of their fetch.
func (s *search) keep(to, records []*kgo.Record) []*kgo.Record {
	for _, r := range records {
		c := *r
		c.Key, c.Value, c.Headers = bytes.Clone(r.Key), bytes.Clone(r.Value), nil
		s.kept += len(r.Key) + len(r.Value)
		for _, h := range r.Headers {
			c.Headers = append(c.Headers, kgo.RecordHeader{Key: strings.Clone(h.Key), Value: bytes.Clone(h.Value)})
			s.kept += len(h.Key) + len(h.Value)
		}
		to = append(to, &c)
	}
	return to
}

// cursor returns the position after the page as PARTITION:OFFSET pairs, and whether any offsets follow it.
func (s *search) cursor() (cursor string, more bool) {
	var pairs []string
	for _, l := range s.lanes {
		next := l.from
		if s.backward {
			next = l.End
		} else if l.taken < len(l.found) {
			next = l.found[l.taken].Offset
		}
		pairs, more = append(pairs, fmt.Sprintf("%d:%d", l.Partition, next)), more || next < l.End
	}
	return strings.Join(pairs, ","), more
}

// parseCursor returns the offsets by partition. A partition that is newer than the cursor starts at its beginning.
func parseCursor(cursor string) (map[int32]int64, error) {
	out := make(map[int32]int64)
	for pair := range strings.FieldsFuncSeq(cursor, func(r rune) bool { return r == ',' }) {
		left, right, _ := strings.Cut(pair, ":")
		partition, partitionErr := strconv.ParseUint(left, 10, 31)
		offset, offsetErr := strconv.ParseUint(right, 10, 63)
		if partitionErr != nil || offsetErr != nil {
			return nil, cluster.Errorf(http.StatusBadRequest, "cursor must be the value of next in a response")
		}
		out[int32(partition)] = int64(offset)
	}
	return out, nil
}
