package offsetmap

import (
	"encoding/binary"
	"math"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/troupeio/troupe/connectors"
)

const (
	slots       = 64
	pageMark    = 'T'
	pageVersion = 1
	pageBytes   = 1024
	pageHeader  = 1 + 2*16
	// runBytes is the most that one run takes, and the most by which it can grow.
	runBytes = 4 * binary.MaxVarintLen64
)

// IDs are the IDs of a source topic and of its copy. They are zero on brokers before Kafka 2.8.
type IDs struct{ Source, Target [16]byte }

// page is the part of a map that one record stores.
type page struct {
	ids  IDs
	runs Map
}

// Record is a record of the offset-syncs topic. Its value is never null, which would break Java's reader.
type Record struct{ Key, Value []byte }

// Sample returns Java's record for one copied record.
func Sample(tp connectors.TopicPartition, at Pair) Record {
	return Record{kbin.AppendInt32(kbin.AppendString(nil, tp.Topic), tp.Partition),
		kbin.AppendInt64(kbin.AppendInt64(nil, at.Up), at.Down)}
}

// record appends the page to a sample. Java ignores the additional bytes.
func (p page) record(tp connectors.TopicPartition, slot int, newest Pair) Record {
	r := Sample(tp, newest)
	r.Key = append(r.Key, pageMark, byte(slot))
	r.Value = append(append(append(r.Value, pageVersion), p.ids.Source[:]...), p.ids.Target[:]...)
	r.Value = appendRuns(r.Value, p.runs)
	return r
}

// appendRuns writes each run as varint differences. The low bit of the first one announces an unknown stretch, whose
// length follows.
func appendRuns(b []byte, runs Map) []byte {
	var end Pair
	for _, r := range runs {
		if skipped := uint64(r.Up-r.From) << 1; r.From == end.Up {
			b = binary.AppendUvarint(b, skipped)
		} else {
			b = binary.AppendUvarint(binary.AppendUvarint(b, skipped|1), uint64(r.From-end.Up))
		}
		b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(r.Down-end.Down)), uint64(r.Len))
		end = r.End()
	}
	return b
}

// spareBytes returns the bytes that a page with these runs has left.
func spareBytes(runs Map) int {
	var buffer [pageBytes]byte
	return pageBytes - pageHeader - len(appendRuns(buffer[:0], runs))
}

// parsePage returns an empty page for a malformed one, and for a later version.
func parsePage(b []byte) page {
	if len(b) < pageHeader || len(b) > pageBytes || b[0] != pageVersion {
		return page{}
	}
	p, valid := page{ids: IDs{[16]byte(b[1:]), [16]byte(b[17:])}}, true
	b = b[pageHeader:]
	next := func() int64 {
		n, size := binary.Uvarint(b)
		valid = valid && size > 0 && n <= math.MaxInt64/pageBytes // no sum overflows
		b = b[max(size, 0):]
		return int64(n)
	}
	for end := (Pair{}); len(b) > 0; {
		first, r := next(), Run{From: end.Up}
		if first&1 != 0 {
			r.From += next()
		}
		r.Up, r.Down = r.From+first>>1, end.Down+next()
		if r.Len = next(); !valid {
			return page{}
		}
		p.runs, end = append(p.runs, r), r.End()
	}
	return p
}
