package recordbatch

import (
	"bytes"
	"errors"
	"hash/crc32"
	"strings"
	"testing"

	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/codec/data"
)

var value = strings.Repeat("value", 50)

func legacyMessage() Batch {
	b := Batch((&kmsg.MessageV1{Offset: 7, Magic: 1, Timestamp: 1234, Value: []byte(value)}).AppendTo(nil))
	b.setInt32(lengthAt, int32(len(b)-leaderEpochAt))
	b.setInt32(leaderEpochAt, int32(crc32.ChecksumIEEE(b[magicAt:])))
	return b
}

func stamped(t testing.TB, codec kgo.CompressionCodecType) Batch {
	records, err := legacyMessage().Records()
	if err != nil {
		t.Fatal(err)
	}
	b := Encode(append(records, Record{Timestamp: -1, body: records[0].body}), codec)
	b.Stamp(5, 6, 7)
	return b
}

func TestEncode(t *testing.T) {
	for _, codec := range []kgo.CompressionCodecType{kgo.CodecGzip, kgo.CodecLz4, kgo.CodecZstd} {
		b, _, err := Next(stamped(t, codec))
		if err != nil || !b.CanPass() || b.Codec() != codec || b.MaxTimestamp() != 1234 {
			t.Fatalf("%v: %x, %v", codec, b, err)
		}
		got := b.consume().Records
		if len(got) != 2 || got[0].Timestamp.UnixMilli() != 1234 || got[1].Timestamp.UnixMilli() != -1 ||
			got[1].Offset != 1 ||
			got[1].Key != nil || string(got[1].Value) != value || got[1].ProducerID != 5 || got[1].ProducerEpoch != 6 {
			t.Errorf("%v: %+v", codec, got)
		}
	}
}

func TestNext(t *testing.T) {
	b := stamped(t, kgo.CodecLz4)
	if got, _, err := Next(b[:len(b)-1]); got != nil || err != nil {
		t.Errorf("a partial batch gives %x, %v", got, err)
	}
	b[len(b)-1]++
	if _, _, err := Next(b); err == nil {
		t.Error("a damaged batch is accepted")
	}
}

func FuzzBatch(f *testing.F) {
	f.Add([]byte(legacyMessage()))
	f.Add([]byte(stamped(f, kgo.CodecLz4)))
	f.Fuzz(func(t *testing.T, fetched []byte) {
		if fetched = bytes.Clone(fetched); len(fetched) >= headerSize && !Batch(fetched).IsLegacy() {
			Batch(fetched).Stamp(1, 1, 1) // so that the checksum is right
		}
		b, _, _ := Next(fetched)
		if b == nil {
			return
		}
		records, _ := b.Records()
		for _, r := range records {
			_ = r.Decode(new(data.Record), new(data.HeaderMaker)) // it must not panic
		}
		if len(records) > 0 && !Encode(records, b.Codec()).CanPass() {
			t.Error("an encoded batch cannot pass")
		}
	})
}

func TestLZ4(t *testing.T) {
	for name, row := range map[string]struct {
		repeats int
		option  lz4.Option
		usual   bool
	}{
		"one block":       {1000, lz4.ChecksumOption(true), true},
		"Java's blocks":   {1000, lz4.BlockSizeOption(lz4.Block64Kb), true},
		"no checksum":     {1, lz4.ChecksumOption(false), true},
		"block checksums": {1, lz4.BlockChecksumOption(true), false},
		"large":           {5000, lz4.BlockSizeOption(lz4.Block64Kb), false},
	} {
		var frame bytes.Buffer
		w, want := lz4.NewWriter(&frame), strings.Repeat(value, row.repeats)
		applied := w.Apply(row.option)
		if _, err := w.Write([]byte(want)); errors.Join(applied, err, w.Close()) != nil {
			t.Fatalf("%s: the frame cannot be written", name)
		}
		got, err := decompress(frame.Bytes(), kgo.CodecLz4)
		if usual := decompressUsualLZ4(frame.Bytes()) != nil; string(got) != want || usual != row.usual {
			t.Errorf("%s: %d of %d bytes, usual %t, %v", name, len(got), len(want), usual, err)
		}
	}
}
