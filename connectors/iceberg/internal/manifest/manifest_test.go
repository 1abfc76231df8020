package manifest

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"math/big"
	"reflect"
	"slices"
	"testing"

	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/connectors/internal/format"
	"github.com/troupeio/troupe/connectors/internal/format/avrofile"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func sample(t testing.TB) (*meta.Table, *meta.Partitioning, []Entry) {
	table := &meta.Table{Version: 3, NextRowID: 100,
		Schemas: []meta.Schema{{Fields: []meta.Field{{ID: 1, Type: meta.Type{Kind: meta.Decimal, Precision: 9}}}}},
		Specs:   []meta.Spec{{Fields: []meta.PartitionField{{Source: 1, ID: 1000, Name: "1.é", Transform: "identity"}}}}}
	p, err := table.Partitioning(0)
	must(t, err)
	f := File{Path: "s3://b/f", Format: Parquet, Rows: 10, Partition: []meta.Value{meta.Unscaled(big.NewInt(-2))},
		Nulls: []Metric[int64]{{1, 0}}, Lower: []Metric[[]byte]{{1, []byte{}}}, SplitOffsets: []int64{4}}
	old := Entry{Snapshot: new(int64(1)), Sequence: new(int64(2)), FileSequence: new(int64(3)), File: f}
	old.FirstRowID = new(int64(4))
	return table, p, []Entry{{Status: Added, File: f}, {Status: Deleted, File: f}, old, {Status: Added, File: f}}
}

func TestEntriesInheritTheirNumbers(t *testing.T) {
	table, p, entries := sample(t)
	s := &meta.Snapshot{ID: 7, Sequence: 8}
	file, m, err := Write(3, p, s, entries)
	must(t, err)
	listFile, err := WriteList(table, s, []Manifest{m})
	must(t, err)
	list, err := ReadList(listFile)
	must(t, err)
	got, err := Read(file, list[0], p)
	must(t, err)
	added := func(firstRow int64) Entry {
		e := Entry{Snapshot: &s.ID, Sequence: &s.Sequence, FileSequence: &s.Sequence, File: entries[0].File}
		e.FirstRowID = &firstRow
		return e
	}
	if !reflect.DeepEqual(got, []Entry{added(100), entries[2], added(110)}) || list[0].MinSequence != 2 {
		t.Errorf("got %+v in %+v", got, list)
	}
	header := bytes.Index(file, file[len(file)-16:]) + 16 // it ends with the sync marker
	for _, size := range []int{0, header - 1, header, header + 1, len(file) - 1} {
		if _, err := Read(file[:size], m, p); err == nil {
			t.Fatalf("the first %d of %d bytes are accepted", size, len(file))
		}
	}
}

// FuzzManifest checks that any file is either refused or can be merged into a new manifest.
func FuzzManifest(f *testing.F) {
	table, p, entries := sample(f)
	seed := func(schema string, row []byte) {
		var file bytes.Buffer
		must(f, avrofile.NewContainer(schema, avrofile.Null).Write(&file, format.RowsOf(row, 1)))
		f.Add(file.Bytes())
	}
	seed(entryCodec(3, p).avro, entryCodec(3, p).encode(nil, &entries[2]))
	seed(listCodec(3).avro, listCodec(3).encode(nil, &Manifest{Files: [3]int{1}, Partitions: summarize(p, entries)}))
	seed(`{"type":"record","name":"r","fields":[{"name":"f","type":"r","field-id":1}]}`, []byte{0})
	entries[2].Content = -1
	seed(entryCodec(3, p).avro, entryCodec(3, p).encode(nil, &entries[2]))
	f.Fuzz(func(t *testing.T, file []byte) {
		if list, err := ReadList(file); err == nil {
			_, err = WriteList(table, new(meta.Snapshot), list)
			must(t, err)
		}
		if read, err := Read(file, Manifest{}, p); err == nil && len(read) > 0 {
			file, m, err := Write(3, p, new(meta.Snapshot), read)
			must(t, err)
			_, err = Read(file, m, p)
			must(t, err)
		}
	})
}

// withRuns is a bitmap of the positions 65541 to 65543, in the form that only other writers use.
const withRuns = "\x3b\x30\x00\x00" + "\x01" + "\x01\x00\x02\x00" + "\x01\x00\x05\x00\x02\x00"

func blobOf(bitmap []byte) []byte {
	blob := append([]byte("size"+vectorMagic+"\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"), bitmap...)
	return binary.BigEndian.AppendUint32(blob, crc32.ChecksumIEEE(blob[4:]))
}

func TestVectors(t *testing.T) {
	if got, err := ReadVector(blobOf([]byte(withRuns)), 3); !slices.Equal(got, []uint32{65541, 65542, 65543}) {
		t.Errorf("got %v, %v", got, err)
	}
	for _, count := range []uint32{1, maxArray, maxArray + 1, 100_000} {
		var want []uint32
		for i := range count {
			want = append(want, 3*i)
		}
		file, f := WriteVector("s3://b/f", want)
		blob := file[*f.Offset:][:*f.Length]
		if got, err := ReadVector(blob, f.Rows); !slices.Equal(got, want) {
			t.Errorf("%d of %d positions: %v", len(got), count, err)
		}
		blob[len(blob)-5]++
		if _, err := ReadVector(blob, f.Rows); err == nil {
			t.Error("a changed vector is accepted")
		}
	}
}

func FuzzVector(f *testing.F) {
	f.Add([]byte(withRuns), uint16(3))
	f.Add(appendBitmap(nil, []uint32{1, 1 << 20}), uint16(2))
	f.Fuzz(func(t *testing.T, bitmap []byte, count uint16) {
		if got, err := ReadVector(blobOf(bitmap), int64(count)); err == nil && len(got) != int(count) {
			t.Errorf("%d positions, want %d", len(got), count)
		}
	})
}
