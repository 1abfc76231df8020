package parquetfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	pq "github.com/parquet-go/parquet-go/format"
)

// TestReadsParquetJava reads the files that testdata/README.md describes.
func TestReadsParquetJava(t *testing.T) {
	paths, _ := filepath.Glob("testdata/*.parquet")
	if len(paths) == 0 {
		t.Fatal("testdata has no Parquet files")
	}
	want := readFile(t, "testdata/rows.bin")
	for _, path := range paths {
		rows, err := readAll(readFile(t, path))
		if err != nil || !bytes.Equal(bytes.Join(rows, nil), want) {
			t.Errorf("%s: %d rows differ from rows.bin: %v", path, len(rows), err)
		}
	}
}

func readFile(t testing.TB, path string) []byte {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// meteredFile counts reads, and fails them on demand.
type meteredFile struct {
	data         []byte
	reads, bytes int
	err          error
}

func (f *meteredFile) ReadAt(b []byte, offset int64) (int, error) {
	if f.err != nil {
		return 0, f.err
	}
	f.reads++
	f.bytes += len(b)
	return bytes.NewReader(f.data).ReadAt(b, offset)
}

func (f *meteredFile) open(t *testing.T) *Reader {
	t.Helper()
	r, err := Open(f, int64(len(f.data)))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// largeRows returns 20 different rows of 1 MiB, which make 3 row groups.
func largeRows() [][]byte {
	rows := make([][]byte, 20)
	for i := range rows {
		rows[i] = appendString(nil, strings.Repeat(string(rune('a'+i)), 1<<20))
	}
	return rows
}

func TestSkip(t *testing.T) {
	rows := largeRows()
	file := write(t, compile(t, recordOf(`"bytes"`), TwoLevel), None, rows...)
	for _, skip := range []int{0, 7, 8, 9, 19} {
		f := &meteredFile{data: file}
		r := f.open(t)
		if err := r.Skip(int64(skip)); err != nil || r.Rows() != 20 {
			t.Fatalf("skipping %d of %d rows: %v", skip, r.Rows(), err)
		}
		if row, err := r.Next([]byte("kept")); err != nil || string(row) != "kept"+string(rows[skip]) {
			t.Errorf("after %d rows came another row: %v", skip, err)
		}
		if f.reads != 2 {
			t.Errorf("after %d rows: %d reads, want the footer and one row group", skip, f.reads)
		}
	}
	if err := (&meteredFile{data: file}).open(t).Skip(21); !errors.Is(err, io.EOF) {
		t.Errorf("skipping beyond the end: %v", err)
	}

	f := &meteredFile{data: file}
	r := f.open(t)
	f.err = io.ErrUnexpectedEOF
	if _, err := r.Next(nil); !errors.Is(err, f.err) || errors.Is(err, ErrInvalid) {
		t.Errorf("a failed read gave %v", err)
	}
}

func TestSmallFileIsReadOnce(t *testing.T) {
	f := &meteredFile{data: write(t, compile(t, orderSchema, TwoLevel), Snappy, orders(100)...)}
	if err := f.open(t).Skip(99); err != nil || f.reads != 1 {
		t.Errorf("%d reads: %v", f.reads, err)
	}
}

// withFooter returns a file with a changed footer.
func withFooter(t *testing.T, file []byte, change func(*pq.FileMetaData)) []byte {
	t.Helper()
	meta := footerOf(t, file)
	change(meta)
	footer, err := thrift.Marshal(new(thrift.CompactProtocol), meta)
	if err != nil {
		t.Fatal(err)
	}
	return appendFooter(slices.Clone(file[:footerOffset(file)]), footer)
}

func appendFooter(file, footer []byte) []byte {
	return append(binary.LittleEndian.AppendUint32(append(file, footer...), uint32(len(footer))), magic...)
}

// parquet-java's row groups have 128 MiB and more.
func TestLargeRowGroupIsReadInParts(t *testing.T) {
	rows := largeRows()
	file := withFooter(t, write(t, compile(t, recordOf(`"bytes"`), TwoLevel), None, rows...), func(m *pq.FileMetaData) {
		merged := &m.RowGroups[0].Columns[0].MetaData
		for _, group := range m.RowGroups[1:] {
			merged.TotalCompressedSize += group.TotalCompressedSize
		}
		m.RowGroups = m.RowGroups[:1]
		m.RowGroups[0].NumRows, merged.NumValues = 20, 20
	})
	expectRows(t, file, rows)
	f := &meteredFile{data: file}
	if _, err := f.open(t).Next(nil); err != nil || f.bytes > tailBytes+readBytes {
		t.Errorf("the first row took %d bytes: %v", f.bytes, err)
	}
}

func TestInvalidFiles(t *testing.T) {
	file := write(t, compile(t, orderSchema, TwoLevel), Snappy, orders(10)...)
	changed := func(change func(*pq.FileMetaData)) []byte { return withFooter(t, file, change) }
	column := func(change func(*pq.ColumnMetaData)) []byte {
		return changed(func(m *pq.FileMetaData) { change(&m.RowGroups[0].Columns[1].MetaData) })
	}
	flipped := slices.Clone(file)
	flipped[footerOffset(file)-1] ^= 1
	for _, c := range []struct {
		file []byte
		want string
	}{
		{nil, "only 0 bytes"},
		{file[:len(file)-1], "truncated"},
		{flipped, "wrong checksum"},
		{appendFooter([]byte(magic), bytes.Repeat([]byte{0xfc}, 1<<20)), "nested too deeply"},
		{changed(func(m *pq.FileMetaData) { m.KeyValueMetadata = nil }), "has no parquet.avro.schema"},
		{changed(func(m *pq.FileMetaData) { m.KeyValueMetadata[0].Value = "{" }), "parquet.avro.schema is invalid"},
		{changed(func(m *pq.FileMetaData) { m.Schema[2].Name = "other" }), "columns do not match"},
		{changed(func(m *pq.FileMetaData) { m.NumRows++ }), "10 of its 11 rows"},
		{changed(func(m *pq.FileMetaData) { m.NumRows, m.RowGroups[0].NumRows = 9, 9 }), "more rows than"},
		{changed(func(m *pq.FileMetaData) { m.NumRows, m.RowGroups[0].NumRows = 11, 11 }), "does not match the other"},
		{changed(func(m *pq.FileMetaData) { m.NumRows, m.RowGroups[0].NumRows = 0, 0 }), "more rows than"},
		{column(func(m *pq.ColumnMetaData) { m.Codec = pq.Brotli }), "BROTLI is not supported"},
		{column(func(m *pq.ColumnMetaData) { m.TotalCompressedSize = 1 << 40 }), "corrupt"},
	} {
		if _, err := readAll(c.file); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want an invalid file with %q", err, c.want)
		}
	}
}

// A file with one changed byte is refused, or it gives the same rows.
func TestCorruptionNeverChangesRows(t *testing.T) {
	rows := orders(30)
	file := write(t, compile(t, orderSchema, TwoLevel), Snappy, rows...)
	for i := 0; i < len(file); i += 3 {
		file[i] ^= 1 << (i % 8)
		got, err := readAll(file)
		if err != nil && !errors.Is(err, ErrInvalid) || err == nil && !slices.EqualFunc(got, rows, bytes.Equal) {
			t.Errorf("with byte %d changed: %d rows, %v", i, len(got), err)
		}
		file[i] ^= 1 << (i % 8)
	}
}

// withoutChecksums sets the checksums of all pages to zero in place, so that the fuzzer's changes reach the decoders.
func withoutChecksums(t testing.TB, file []byte) []byte {
	for at := len(magic); at < footerOffset(file); {
		var header pq.PageHeader
		n, err := decodeThrift(file[at:], &header)
		if err != nil {
			t.Fatal(err)
		}
		crc := binary.AppendVarint(nil, int64(header.CRC))
		zero := append(bytes.Repeat([]byte{0x80}, len(crc)-1), 0)
		copy(file[at:], bytes.Replace(file[at:at+n], crc, zero, 1))
		at += n + int(header.CompressedPageSize)
	}
	return file
}

func FuzzReader(f *testing.F) {
	for seed := range uint64(12) {
		s := drawSample(seed, 12)
		file := withoutChecksums(f, write(f, compile(f, s.schema, s.lists), codecs[max(int(seed)-8, 0)], s.rows...))
		expectRows(f, file, s.rows)
		f.Add(file)
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		r, err := Open(bytes.NewReader(file), int64(len(file)))
		var row []byte
		for i := 0; i < 1000 && err == nil; i++ {
			if row, err = r.Next(row[:0]); err != nil {
				break
			}
			c := checker{cursor: cursor{data: row}}
			if c.value(r.plan.root); errors.Is(c.err, errNotAvro) {
				t.Fatalf("row %d is not Avro data: %x", i, row)
			}
		}
		if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, ErrInvalid) {
			t.Fatalf("the error %v is not ErrInvalid", err)
		}
	})
}
