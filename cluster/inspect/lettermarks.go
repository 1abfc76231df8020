package inspect

import (
	"context"
	"fmt"
	"iter"

	"github.com/troupeio/troupe/actors/deadletter"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
)

// queuePart is a partition of a dead letter queue.
type queuePart struct {
	queue     string // see [deadletter.Queue.ID]
	partition int32
}

// letterSet is a set of dead-letter records, by their offsets in the queue.
type letterSet map[queuePart]spans

func (s letterSet) has(l *deadletter.Letter) bool {
	return s[queuePart{l.Queue, l.Partition}].has(l.Offset)
}

func (s letterSet) add(p queuePart, offsets ...span) {
	for _, r := range offsets {
		s[p] = s[p].add(r.from, r.to)
	}
}

// letterMarks records which of a connector's dead-letter records no longer await replay. The offset store holds them
// under [cluster.LetterOwner], in two kinds of entries:
//
//	{"queue": ID, "partition": 0}                   {"replayed": "0-31,40"}
//	{"discarded": ID, "partition": 0, "node": "n1"} {"offsets": "40", "count": 1}
//
// The first kind includes the discarded records, so that releases which know only that kind never replay them. The
// second has one writer, its node: any node may discard for a connector without tasks. Both kinds may also cover
// other connectors' records in a shared queue, which keeps the ranges few.
type letterMarks struct {
	settled   letterSet // replayed or discarded
	discarded letterSet
	counts    map[discarder]int64
}

// discarder is the key of a node's discards in one partition.
type discarder struct {
	queuePart
	node string
}

// discards returns the number of discarded records.
func (m letterMarks) discards() (n int64) {
	for _, count := range m.counts {
		n += count
	}
	return n
}

func (in *Inspector) letterMarks(ctx context.Context, name string) (letterMarks, error) {
	all, err := in.o.Offsets.All(ctx, cluster.LetterOwner(name))
	if err != nil {
		return letterMarks{}, fmt.Errorf("reading which dead letters were replayed or discarded: %w", err)
	}
	return parseMarks(all), nil
}

// lockLetters keeps other replays and discards of a connector on this node out until release is called, and returns
// the current marks.
func (in *Inspector) lockLetters(ctx context.Context, name string) (m letterMarks, release func(), err error) {
	if _, busy := in.replaying.LoadOrStore(name, true); busy {
		return m, nil, cluster.Errorf(409, "Dead letters of connector %s are being replayed or discarded already", name)
	}
	release = func() { in.replaying.Delete(name) }
	if m, err = in.letterMarks(ctx, name); err != nil {
		release()
		return m, nil, err
	}
	return m, release, nil
}

func parseMarks(stored []connectors.PartitionOffset) letterMarks {
	m := letterMarks{settled: letterSet{}, discarded: letterSet{}, counts: make(map[discarder]int64)}
	member := func(of *data.MapValue, name string) data.Value {
		v, _ := of.Get(name)
		return v
	}
	for _, o := range stored {
		partition := int32(member(o.Partition, "partition").Int())
		if queue, ok := o.Partition.Get("queue"); ok {
			m.settled.add(queuePart{queue.Str(), partition}, parseSpans(member(o.Offset, "replayed").Str())...)
		} else if queue, ok := o.Partition.Get("discarded"); ok {
			p, offsets := queuePart{queue.Str(), partition}, parseSpans(member(o.Offset, "offsets").Str())
			m.settled.add(p, offsets...)
			m.discarded.add(p, offsets...)
			m.counts[discarder{p, member(o.Partition, "node").Str()}] = member(o.Offset, "count").Int()
		}
	}
	return m
}

// settledOffsets returns the entries that store the settled records of some partitions.
func settledOffsets(settled letterSet, parts iter.Seq[queuePart]) (out []connectors.PartitionOffset) {
	for p := range parts {
		out = append(out, connectors.PartitionOffset{
			Partition: data.NewStringMap("queue", data.OfString(p.queue),
				"partition", data.OfInt64(int64(p.partition))),
			Offset: data.NewStringMap("replayed", data.OfString(settled[p].String()))})
	}
	return out
}

// discardOffset returns the entry that stores a node's discards.
func (m letterMarks) discardOffset(d discarder) connectors.PartitionOffset {
	return connectors.PartitionOffset{
		Partition: data.NewStringMap("discarded", data.OfString(d.queue),
			"partition", data.OfInt64(int64(d.partition)), "node", data.OfString(d.node)),
		Offset: data.NewStringMap("offsets", data.OfString(m.discarded[d.queuePart].String()),
			"count", data.OfInt64(m.counts[d]))}
}
