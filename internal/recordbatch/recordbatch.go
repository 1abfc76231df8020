// Package recordbatch reads and writes Kafka's record batches in their wire form, so that a batch can move between
// clusters without being decompressed.
package recordbatch

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"sync"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/codec/data"
)

// Batch is one record batch, or one message of the formats before Kafka 0.11. Only BaseOffset, IsLegacy, CanPass,
// Codec and Records apply to the latter.
type Batch []byte

// The positions of the header's fields.
const (
	lengthAt        = 8
	leaderEpochAt   = 12
	magicAt         = 16
	crcAt           = 17
	attributesAt    = 21
	flagsAt         = 22 // the low byte of the attributes
	lastDeltaAt     = 23
	firstTimeAt     = 27
	maxTimeAt       = 35
	producerAt      = 43
	producerEpochAt = 51
	sequenceAt      = 53
	countAt         = 57
	headerSize      = 61
)

// The bits of the attributes.
const (
	codecMask     = 0x07
	logAppendTime = 0x08
	transactional = 0x10
	control       = 0x20
	deleteHorizon = 0x40
)

const magic = 2

var (
	errMalformed = errors.New("the record batch is malformed")
	crcTable     = sync.OnceValue(func() *crc32.Table { return crc32.MakeTable(crc32.Castagnoli) })
	decompressor = sync.OnceValue(func() kgo.Decompressor { return kgo.DefaultDecompressor() })
)

// Next splits the first batch off a fetched partition, and checks its CRC. It returns nil if no whole batch remains.
func Next(fetched []byte) (b Batch, rest []byte, err error) {
	if len(fetched) <= crcAt {
		return nil, nil, nil
	}
	size := leaderEpochAt + int64(Batch(fetched).int32(lengthAt))
	switch {
	case size > int64(len(fetched)):
		return nil, nil, nil
	case size <= crcAt, fetched[magicAt] > magic, fetched[magicAt] == magic && size < headerSize:
		return nil, nil, errMalformed
	}
	b = fetched[:size:size]
	if !b.IsLegacy() && b.int32(crcAt) != b.checksum() {
		return nil, nil, fmt.Errorf("the record batch at offset %d has a wrong checksum", b.BaseOffset())
	}
	return b, fetched[size:], nil
}

func (b Batch) int32(at int) int32       { return int32(binary.BigEndian.Uint32(b[at:])) }
func (b Batch) int64(at int) int64       { return int64(binary.BigEndian.Uint64(b[at:])) }
func (b Batch) setInt32(at int, n int32) { binary.BigEndian.PutUint32(b[at:], uint32(n)) }
func (b Batch) setInt64(at int, n int64) { binary.BigEndian.PutUint64(b[at:], uint64(n)) }
func (b Batch) checksum() int32          { return int32(crc32.Checksum(b[attributesAt:], crcTable())) }

// IsLegacy reports whether b has a format from before Kafka 0.11.
func (b Batch) IsLegacy() bool { return b[magicAt] < magic }

// BaseOffset returns the first offset. For a legacy message it is the last one.
func (b Batch) BaseOffset() int64 { return b.int64(0) }

// LastOffset returns the last offset, which compaction does not change.
func (b Batch) LastOffset() int64 { return b.BaseOffset() + int64(b.int32(lastDeltaAt)) }

// Count returns the number of records.
func (b Batch) Count() int32 { return b.int32(countAt) }

// LeaderEpoch returns the epoch of the leader that appended the batch.
func (b Batch) LeaderEpoch() int32 { return b.int32(leaderEpochAt) }

// ProducerID returns the ID of the batch's producer, or -1.
func (b Batch) ProducerID() int64 { return b.int64(producerAt) }

// MaxTimestamp returns the latest timestamp.
func (b Batch) MaxTimestamp() int64 { return b.int64(maxTimeAt) }

// Codec returns the compression of the records.
func (b Batch) Codec() kgo.CompressionCodecType {
	if b.IsLegacy() {
		return kgo.CompressionCodecType(b[magicAt+1] & codecMask)
	}
	return kgo.CompressionCodecType(b[flagsAt] & codecMask)
}

// IsTransactional reports whether the batch belongs to a transaction.
func (b Batch) IsTransactional() bool { return b[flagsAt]&transactional != 0 }

// IsControl reports whether the batch is a marker.
func (b Batch) IsControl() bool { return b[flagsAt]&control != 0 }

// IsAbortMarker reports whether the batch ends an aborted transaction.
func (b Batch) IsAbortMarker() bool {
	if !b.IsControl() {
		return false
	}
	records, err := b.Records()
	if err != nil || len(records) == 0 {
		return false
	}
	key := (&kbin.Reader{Src: records[0].body}).VarintBytes() // a version and a type
	return len(key) >= 4 && binary.BigEndian.Uint16(key[2:]) == 0
}

// CanPass reports whether a broker takes the batch after [Batch.Stamp], and keeps its timestamps.
func (b Batch) CanPass() bool {
	return !b.IsLegacy() && b[flagsAt]&(logAppendTime|deleteHorizon|control) == 0 &&
		b.Count() > 0 && b.Count() == b.int32(lastDeltaAt)+1
}

// Stamp rewrites the header in place, for an idempotent producer without transactions.
func (b Batch) Stamp(producerID int64, epoch int16, sequence int32) {
	b.setInt64(0, 0)
	b.setInt32(leaderEpochAt, -1)
	b[flagsAt] &^= transactional
	b.setInt64(producerAt, producerID)
	binary.BigEndian.PutUint16(b[producerEpochAt:], uint16(epoch))
	b.setInt32(sequenceAt, sequence)
	b.setInt32(crcAt, b.checksum())
}

// Record is a record whose key, value and headers are still encoded.
type Record struct {
	Offset, Timestamp int64
	body              []byte
}

// Size returns the bytes of the key, the value and the headers.
func (r Record) Size() int { return len(r.body) }

// Decode sets the timestamp, the key, the value and the headers of a Connect record. They share memory with r.
func (r Record) Decode(into *data.Record, headers *data.HeaderMaker) error {
	body := kbin.Reader{Src: r.body}
	into.Timestamp = max(r.Timestamp, -1)
	into.Key = bytesValue(body.VarintBytes())
	if into.Value = bytesValue(body.VarintBytes()); into.Value.IsNull() {
		into.ValueSchema = data.OptionalBytesSchema
	}
	if n := body.VarintArrayLen(); n > 0 {
		headers.Begin(data.Headers{})
		for range n {
			headers.Add(data.Header{Key: body.VarintString(), Schema: data.OptionalBytesSchema,
				Value: bytesValue(body.VarintBytes())})
		}
		into.Headers = headers.Make()
	}
	if !body.Ok() {
		return errMalformed
	}
	return nil
}

func bytesValue(b []byte) data.Value {
	if b == nil {
		return data.Null
	}
	return data.OfBytes(b)
}

// Records decompresses the batch.
func (b Batch) Records() ([]Record, error) {
	if b.IsLegacy() {
		return b.legacyRecords()
	}
	plain, err := decompress(b[headerSize:], b.Codec())
	if err != nil {
		return nil, fmt.Errorf("decompressing a record batch: %w", err)
	}
	if b.Count() < 0 || int(b.Count()) > len(plain) {
		return nil, errMalformed
	}
	records, all := make([]Record, b.Count()), kbin.Reader{Src: plain}
	for i := range records {
		one := kbin.Reader{Src: all.VarintBytes()}
		one.Int8() // unused attributes
		r := &records[i]
		r.Timestamp = b.int64(firstTimeAt) + one.Varlong()
		r.Offset = b.BaseOffset() + int64(one.Varint())
		if r.body = one.Src; !one.Ok() {
			return nil, errMalformed
		}
		if b[flagsAt]&logAppendTime != 0 {
			r.Timestamp = b.MaxTimestamp()
		}
	}
	return records, nil
}

func (b Batch) legacyRecords() (records []Record, _ error) {
	decoded := b.consume()
	for _, r := range decoded.Records {
		body := kbin.AppendVarint(kbin.AppendVarintBytes(kbin.AppendVarintBytes(nil, r.Key), r.Value), 0)
		records = append(records, Record{r.Offset, max(r.Timestamp.UnixMilli(), -1), body})
	}
	return records, decoded.Err
}

// consume decodes the batch as franz-go's consumer does, which includes a check of the CRC.
func (b Batch) consume() kgo.FetchPartition {
	decoded, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{},
		&kmsg.FetchResponseTopicPartition{RecordBatches: b}, decompressor(), nil)
	return decoded
}

var compressors = sync.OnceValue(func() (all [codecMask + 1]kgo.Compressor) {
	for codec := range all {
		all[codec] = LZ4{}
	}
	all[kgo.CodecGzip], _ = kgo.DefaultCompressor(kgo.GzipCompression()) // only an unknown codec is an error
	all[kgo.CodecZstd], _ = kgo.DefaultCompressor(kgo.ZstdCompression())
	return all
})

// scratch holds the intermediate results of one call of [Encode].
type scratch struct {
	plain  []byte
	packed bytes.Buffer
}

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// Encode returns a batch with at least one record and consecutive offsets. It still needs [Batch.Stamp]. Every codec
// but gzip and zstd stands for lz4.
func Encode(records []Record, codec kgo.CompressionCodecType) Batch {
	s := scratches.Get().(*scratch)
	defer scratches.Put(s)
	first, latest := records[0].Timestamp, records[0].Timestamp
	plain := s.plain[:0]
	for i, r := range records {
		size := 1 + kbin.VarlongLen(r.Timestamp-first) + kbin.VarintLen(int32(i)) + len(r.body)
		plain = append(kbin.AppendVarint(plain, int32(size)), 0)
		plain = append(kbin.AppendVarint(kbin.AppendVarlong(plain, r.Timestamp-first), int32(i)), r.body...)
		latest = max(latest, r.Timestamp)
	}
	s.plain = plain
	s.packed.Reset()
	packed, codec := compressors()[codec].Compress(&s.packed, plain)
	if packed == nil || len(packed) >= len(plain) {
		packed, codec = plain, kgo.CodecNone
	}
	b := append(make(Batch, headerSize, headerSize+len(packed)), packed...)
	b.setInt32(lengthAt, int32(len(b)-leaderEpochAt))
	b[magicAt], b[flagsAt] = magic, byte(codec)
	b.setInt32(lastDeltaAt, int32(len(records)-1))
	b.setInt64(firstTimeAt, first)
	b.setInt64(maxTimeAt, latest)
	b.setInt32(countAt, int32(len(records)))
	return b
}
