package source

import (
	"context"
	"hash/maphash"
	"slices"
	"sync"

	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/contract"
)

// A source task that ends with the node's lease, because the broker is away, cannot store
// the offsets of what Kafka has acknowledged since its last commit. When the node has the
// task again it goes on behind these records, so that they do not come twice, if the
// stored offset is still one that this node left behind. Whatever else is stored counts:
// another node has been there, or a user has set it.

// Positions records how far the tasks of a source connector got on this node. A worker keeps it while the
// connector's configuration is unchanged. It is safe for concurrent use.
type Positions struct {
	mu sync.Mutex
	m  map[string]*position // by the partition's key
}

type position struct {
	stored  []uint64          // the offsets that the store may hold, as sums
	at      data.SourceOffset // null: all that is acknowledged is stored
	account stats.Account     // up to at
	told    bool              // a task has begun at it, and is to store it
}

// maxPositions bounds the partitions that are remembered. A task that has more, such as one
// for each file that there ever was, begins at the stored offsets.
const maxPositions = 4096

var offsetSeed = maphash.MakeSeed()

// offsetSum is equal for equal offsets, in whatever order their entries stand.
func offsetSum(m *data.MapValue) (sum uint64) {
	for _, e := range m.Entries() {
		sum += maphash.String(offsetSeed, partitionKey(data.NewMap([]data.MapEntry{e})))
	}
	return sum
}

// commit notes what became of offsets that were to be stored. One that failed may have
// been stored all the same.
func (r *Positions) commit(offsets []PartitionOffset, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, o := range offsets {
		key, sum := partitionKey(o.Partition), offsetSum(o.Offset.Map())
		if p := r.m[key]; p != nil && err != nil {
			p.stored = append(p.stored, sum)
		} else if err == nil {
			r.set(key, &position{stored: []uint64{sum}})
		}
	}
}

func (r *Positions) set(key string, p *position) {
	if r.m == nil || len(r.m) >= maxPositions && r.m[key] == nil {
		r.m = make(map[string]*position)
	}
	r.m[key] = p
}

// leave remembers offsets that are acknowledged and can't be stored any more. With a null one
// the next task begins at the stored offset.
func (r *Positions) leave(offsets []PartitionOffset) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, o := range offsets {
		if p := r.m[partitionKey(o.Partition)]; p != nil {
			p.at, p.account, p.told = o.Offset, o.Account, false
		}
	}
}

// from returns where a task begins in a partition with a stored offset; first says that it
// is behind that one, and that nobody has been told so yet.
func (r *Positions) from(partition, stored *data.MapValue) (at PartitionOffset, first bool) {
	at = PartitionOffset{Partition: partition, Offset: data.MapOffset(stored)}
	if stored == nil { // never stored, or reset by a user: nothing tells which
		return at, false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	key, sum := partitionKey(partition), offsetSum(stored)
	if p := r.m[key]; p != nil && slices.Contains(p.stored, sum) {
		if !p.at.IsNull() {
			first, p.told = !p.told, true
			at.Offset, at.Account = p.at, p.account
		}
		return at, first
	}
	r.set(key, &position{stored: []uint64{sum}})
	return at, false
}

// positionReader reads the offsets at which a task begins.
type positionReader struct{ r *sourceRun }

// Offset implements [connectors.OffsetReader].
func (o positionReader) Offset(ctx context.Context, partition *data.MapValue) (*data.MapValue, error) {
	stored, err := o.r.Spec.Offsets.Offset(ctx, partition)
	if err != nil {
		return nil, err
	}
	return o.from(partition, stored), nil
}

// Offsets implements [connectors.OffsetReader].
func (o positionReader) Offsets(ctx context.Context, partitions []*data.MapValue) ([]*data.MapValue, error) {
	stored, err := o.r.Spec.Offsets.Offsets(ctx, partitions)
	if err != nil {
		return nil, err
	}
	out := make([]*data.MapValue, len(stored))
	for i, m := range stored {
		out[i] = o.from(partitions[i], m)
	}
	return out, nil
}

func (o positionReader) from(partition, stored *data.MapValue) *data.MapValue {
	at, first := o.r.Positions.from(partition, stored)
	if !first {
		return at.Offset.Map()
	}
	o.r.Log.Info("nobody else has read this source partition: the task goes on where it was, behind its last commit", "partition", data.OfMap(partition).String())
	o.r.ledger.PutBack([]PartitionOffset{at}) // to be stored with the next commit
	return at.Offset.Map()
}

var _ connectors.OffsetReader = positionReader{}

var _ contract.OffsetLister = positionReader{}

// All implements [contract.OffsetLister]. It returns only stored offsets, and none if the store cannot list them.
func (o positionReader) All(ctx context.Context) ([]connectors.PartitionOffset, error) {
	if lister, ok := o.r.Spec.Offsets.(contract.OffsetLister); ok {
		return lister.All(ctx)
	}
	return nil, nil
}
