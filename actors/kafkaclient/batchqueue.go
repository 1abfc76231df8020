package kafkaclient

import (
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/recordbatch"
)

// mergedBytes is the uncompressed size at which a merged batch ends, unless its topic refuses that.
const mergedBytes = 512 << 10

// carrier is a record whose value is a whole batch.
type carrier struct {
	rec          *kgo.Record
	promise      func(*kgo.Record, error)
	count, acked int32
}

// batchQueue holds the batches of one partition.
type batchQueue struct {
	connectors.TopicPartition

	mu      sync.Mutex
	waiting []carrier // guarded by mu

	// The sender's loop owns the other fields, and lends them to one request at a time.
	open       []carrier           // whose records are in ready
	ready      []recordbatch.Batch // the first one is sent unchanged until the broker takes or refuses it
	sequence   int32               // of the first one
	mergeLimit int
	topicID    [16]byte
	leader     int32 // -1 if it must be looked up
	failures   int   // in a row
	retryAt    time.Time
}

func (q *batchQueue) push(c carrier) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = append(q.waiting, c)
}

// peek returns the waiting batches. Later calls of push do not change the result.
func (q *batchQueue) peek() []carrier {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.waiting
}

// next returns the batch to send. A request carries only one for each partition, so it merges consecutive batches
// below a size.
func (q *batchQueue) next(small int) (recordbatch.Batch, error) {
	if len(q.ready) > 0 {
		return q.ready[0], nil
	}
	waiting := q.peek()
	batch, n := recordbatch.Batch(waiting[0].rec.Value), 1
	if len(waiting) > 1 && len(batch) < small && len(waiting[1].rec.Value) < small {
		var all []recordbatch.Record
		size := 0
		for n = 0; n < len(waiting) && len(waiting[n].rec.Value) < small && size < q.mergeLimit; n++ {
			records, err := recordbatch.Batch(waiting[n].rec.Value).Records()
			if err != nil {
				return nil, err
			}
			for _, r := range records {
				size += r.Size() + 8
			}
			all = append(all, records...)
		}
		batch = recordbatch.Encode(all, batch.Codec())
	}
	q.open, q.ready = append(q.open, waiting[:n]...), append(q.ready, batch)
	q.mu.Lock()
	defer q.mu.Unlock()
	clear(q.waiting[:n])
	q.waiting = q.waiting[n:]
	return batch, nil
}

// split replaces the first ready batch, which has several records, by its halves.
func (q *batchQueue) split() error {
	records, err := q.ready[0].Records()
	if err != nil {
		return err
	}
	half, codec := len(records)/2, q.ready[0].Codec()
	q.ready = slices.Replace(q.ready, 0, 1,
		recordbatch.Encode(records[:half], codec), recordbatch.Encode(records[half:], codec))
	return nil
}

// acknowledge completes the first ready batch, which starts at base or at an unknown offset (-1). It returns the number
// of promises that it has called.
func (q *batchQueue) acknowledge(base int64) (done int) {
	count := q.ready[0].Count()
	q.ready, q.sequence, q.failures = slices.Delete(q.ready, 0, 1), (q.sequence+count)&math.MaxInt32, 0
	for at := int32(0); at < count; {
		c := &q.open[done]
		if first := base + int64(at-c.acked); base >= 0 && (c.acked == 0 || c.rec.Offset == first) {
			c.rec.Offset = first
		} else {
			c.rec.Offset = -1
		}
		n := min(count-at, c.count-c.acked)
		if at, c.acked = at+n, c.acked+n; c.acked == c.count {
			c.promise(c.rec, nil)
			done++
		}
	}
	q.open = slices.Delete(q.open, 0, done)
	return done
}
