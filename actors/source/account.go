package source

import (
	"math/bits"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/codec/data"
)

// AccountKeeper is implemented by an [OffsetStore] that keeps accounts beside the offsets.
type AccountKeeper interface {
	// Account returns the account of a partition, or the zero account. It must not block.
	Account(partition *data.MapValue) stats.Account
}

// tally accounts for the entry's records between those that were taken and one, by what they
// are settled as.
func (e *ledgerEntry) tally(to int) stats.Account {
	if e.done {
		return e.rest
	}
	from := e.taken
	f, a := e.batch, stats.Account{In: int64(to - from)}
	if e.records == nil && f.dropped.Load() == 0 && f.surplus == nil {
		a.Acknowledged = f.settledIn(from, to)
		return a
	}
	for k := from; k < to; k++ {
		switch i := e.at(k); {
		case !f.isSettled(i):
		case f.batch.States[i] == pipeline.OffsetOnly:
			a.In--
		case f.batch.States[i] == pipeline.Filtered:
			a.Filtered++
		case f.batch.States[i] == pipeline.Skipped:
			a.Failed++
		case f.surplus != nil:
			a.In += int64(f.surplus[i])
			a.Acknowledged += int64(f.surplus[i]) + 1
		default:
			a.Acknowledged++
		}
	}
	return a
}

// settledIn is how many of the records are settled.
func (f *inflight) settledIn(from, to int) (n int64) {
	for i := from; i < to; {
		next := min(i-i%64+64, to)
		word := f.settled[i/64].Load() >> (i % 64) << (64 - (next - i))
		n += int64(bits.OnesCount64(word))
		i = next
	}
	return n
}
