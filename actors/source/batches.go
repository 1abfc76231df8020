package source

import (
	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/recordbatch"
)

// With [Parts.Batches], each entry of a poll carries a whole Kafka batch. It is one entry of the ledger, and counts as
// its records. No stage drops such an entry.

// decodingBytes is the part of a task's budget for the fetched batches that a mirror has not decoded yet. Batches that
// pass through are charged as entries.
const decodingBytes = 8 << 20

// surplus has, for each entry of a poll, the number of its records beyond the first. It is nil without batches.
type surplus []int32

func (p *Parts) surplusOf(entries []data.Record) (s surplus) {
	if !p.Batches {
		return nil
	}
	s = make(surplus, len(entries))
	for i := range entries {
		if !entries[i].OffsetOnly {
			s[i] = recordbatch.Batch(entries[i].Value.Bytes()).Count() - 1
		}
	}
	return s
}

func (s surplus) sum() (n int64) {
	for _, more := range s {
		n += int64(more)
	}
	return n
}

// tapBatch shows one decoded record to the tap.
func tapBatch(tap *pipeline.Tap, b *pipeline.Batch, task int) {
	if !tap.WantsSample() {
		return
	}
	shown := b.Records[b.FirstLive(0)]
	records, _ := recordbatch.Batch(shown.Value.Bytes()).Records() // the broker refuses a malformed batch
	// The entry has the offset of its last record.
	if len(records) == 0 || records[len(records)-1].Decode(&shown, new(data.HeaderMaker)) != nil {
		return
	}
	sample := &pipeline.Batch{Records: []data.Record{shown}}
	sample.Reset(1)
	tap.Begin(sample, task, false)
	sample.EndSample()
}
