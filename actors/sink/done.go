package sink

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/kafkajob"
)

// A worker that ends with its work has to know when a sink has done with all that its
// partitions hold. Committed offsets don't tell: a transaction ends with a marker that no
// sink is given, and a partition may have been empty from the start. So the client keeps
// the markers, and positions say how far it has read.

// readProgress is how far the client has read a partition.
type readProgress struct {
	at       int64 // the next offset, or nowhere
	opened   bool  // the plugin has had the chance to ask for another offset
	sought   bool  // the plugin has asked for one
	reported int64 // to the listener
}

// How often the client looks for topics and partitions that have come: those that a source
// of the same worker has just made, too.
const (
	lookEvery = time.Second
	lookAgain = 100 * time.Millisecond
)

// doneOptions are the client's where somebody waits for the task to have done its work.
func (r *member) doneOptions() []kgo.Opt {
	if r.Done == nil {
		return nil
	}
	return []kgo.Opt{kgo.MetadataMinAge(lookAgain), kgo.MetadataMaxAge(lookEvery)}
}

// readUpTo notes positions after what was polled has been dispatched. A partition that is to
// be read from elsewhere is left as it is.
func (s *assignments) readUpTo(polled []polledEnd) {
	if s.common.Done == nil {
		return
	}
	s.mu.Lock()
	for _, end := range polled {
		if p := s.of(end.tp); !p.seek.pending() && p.assignment != 0 {
			p.progress.at = end.next
		}
	}
	s.mu.Unlock()
	s.reportReached()
}

// opened notes that the plugin knows of partitions and has said from where it wants them.
func (s *assignments) opened(parts []connectors.TopicPartition) {
	if s.common.Done == nil {
		return
	}
	s.mu.Lock()
	for _, tp := range parts {
		s.of(tp).progress.opened = true
	}
	s.mu.Unlock()
	s.reportReached()
}

// reportReached tells how far partitions are done with, where that has changed.
func (s *assignments) reportReached() {
	if s.common.Done == nil {
		return
	}
	news := make(map[connectors.TopicPartition]int64)
	s.mu.Lock()
	for tp, p := range s.partitions {
		at := p.progress.at
		if p.assignment == 0 || at < 0 || !p.progress.opened {
			continue
		}
		if p.consumed.count() > 0 {
			at = p.consumed.from
		}
		if p.progress.reported != at {
			p.progress.reported, news[tp] = at, at
		}
	}
	s.mu.Unlock()
	if len(news) > 0 {
		s.common.Done.SinkReached(s.common.ID, news)
	}
}

// knowBegin finds out at which offsets an assignment begins, where somebody waits for its
// end. offsets are the client's: what would begin at the end, or at a time, is made definite.
// committed are the group's.
func (r *member) knowBegin(ctx context.Context, cl *kgo.Client, offsets map[string]map[int32]kgo.Offset,
	committed map[connectors.TopicPartition]groupOffset) error {
	if r.Done == nil || len(offsets) == 0 {
		return nil
	}
	topics := make([]string, 0, len(offsets))
	for t := range offsets {
		topics = append(topics, t)
	}
	adm := kadm.NewClient(cl)
	starts, err := adm.ListStartOffsets(ctx, topics...)
	if err != nil {
		return fmt.Errorf("asking where partitions begin: %w", err)
	}
	ends, err := kafkaclient.EndOffsets(ctx, adm, kafkajob.ReadsCommitted(cl), topics...)
	if err != nil {
		return fmt.Errorf("asking where partitions end: %w", err)
	}
	reset, _ := cl.OptValue(kgo.ConsumeResetOffset).(kgo.Offset)
	begin := make(map[connectors.TopicPartition]int64)
	for t, parts := range offsets {
		for p, from := range parts {
			start, _ := starts.Lookup(t, p)
			end, ok := ends.Lookup(t, p)
			if !ok || start.Err != nil || end.Err != nil {
				return fmt.Errorf("asking where partition %d of topic %s begins and ends: %w", p, t, errors.Join(start.Err, end.Err))
			}
			tp := connectors.TopicPartition{Topic: t, Partition: p}
			at := from.EpochOffset().Offset
			if _, has := committed[tp]; has && at >= start.Offset && at <= end.Offset {
				begin[tp] = at
				continue
			}
			// Without an offset that the partition has, auto.offset.reset decides.
			switch at = reset.EpochOffset().Offset; {
			case r.parts.Load().NoReset:
				continue // the client says what is wrong
			case at == -2:
				begin[tp] = start.Offset // nothing is lost if it moves until the first fetch
				continue
			case at == -1:
				at = end.Offset
			default: // by_duration
				after, err := adm.ListOffsetsAfterMilli(ctx, at, t)
				if err != nil {
					return fmt.Errorf("asking where partition %d of topic %s was at a time: %w", p, t, err)
				}
				o, _ := after.Lookup(t, p)
				at = o.Offset
			}
			begin[tp], parts[p] = at, kgo.NewOffset().At(at)
		}
	}
	s := r.assigned
	s.mu.Lock()
	for tp, at := range begin {
		if p := s.of(tp); !p.progress.sought { // else the plugin wants to begin elsewhere
			p.progress.at = at
		}
	}
	s.mu.Unlock()
	r.assigned.reportReached()
	return nil
}
