// Package manifest reads and writes Iceberg's manifests, manifest lists and deletion vectors. It reads format versions
// 1 to 3, and writes 2 and 3.
package manifest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/connectors/internal/format/avrofile"
)

// The contents of files. A manifest of either kind of deletes has the content PositionDeletes.
const (
	Data = iota
	PositionDeletes
	EqualityDeletes
)

// The statuses of entries.
const (
	Existing = iota
	Added
	Deleted
)

// The formats of the files that the sink writes.
const Parquet, Puffin = "PARQUET", "PUFFIN"

// The ids of the columns of a position delete file.
const PathColumn, PositionColumn = 2147483546, 2147483545

// Metric is a count or a bound of one column.
type Metric[T any] struct {
	Column int
	Value  T
}

// Bound returns a column's bound, or nil.
func Bound(bounds []Metric[[]byte], column int) []byte {
	for _, b := range bounds {
		if b.Column == column {
			return b.Value
		}
	}
	return nil
}

// File describes a data file, a delete file or a deletion vector.
type File struct {
	Content      int
	Path, Format string
	SpecID       int // stored in the manifest list
	Partition    []meta.Value
	Rows, Size   int64

	Sizes, Values, Nulls, NaNs []Metric[int64]
	Lower, Upper               []Metric[[]byte]

	KeyMetadata  []byte
	SplitOffsets []int64
	EqualityIDs  []int
	SortOrder    *int
	FirstRowID   *int64
	Referenced   *string
	// Offset and Length locate a deletion vector in its Puffin file.
	Offset, Length *int64
}

// Target returns the only data file to which position deletes apply, or "".
func (f *File) Target() string {
	if f.Content != PositionDeletes {
		return ""
	}
	if f.Referenced != nil {
		return *f.Referenced
	}
	if lower := Bound(f.Lower, PathColumn); bytes.Equal(lower, Bound(f.Upper, PathColumn)) {
		return string(lower)
	}
	return ""
}

// ID identifies a file in a snapshot. Several deletion vectors can share a path.
type ID struct{ path, target string }

// ID returns the file's identity.
func (f *File) ID() ID { return ID{f.Path, f.Target()} }

// Entry is a row of a manifest. An added entry inherits the numbers that are nil from the manifest list.
type Entry struct {
	Status                           int
	Snapshot, Sequence, FileSequence *int64
	File
}

func fileCodec(version int, p *meta.Partitioning) codec[File] {
	small, long, text := integer[int]("int"), integer[int64]("long"), sequence[string]("string")
	raw := sequence[[]byte]("bytes")
	fields := []codec[File]{
		field(134, "content", small, func(f *File) *int { return &f.Content }),
		field(100, "file_path", text, func(f *File) *string { return &f.Path }),
		field(101, "file_format", text, func(f *File) *string { return &f.Format }),
		field(102, "partition", tuple(p), func(f *File) *[]meta.Value { return &f.Partition }),
		field(103, "record_count", long, func(f *File) *int64 { return &f.Rows }),
		field(104, "file_size_in_bytes", long, func(f *File) *int64 { return &f.Size }),
		field(108, "column_sizes", metrics(117, long), func(f *File) *[]Metric[int64] { return &f.Sizes }),
		field(109, "value_counts", metrics(119, long), func(f *File) *[]Metric[int64] { return &f.Values }),
		field(110, "null_value_counts", metrics(121, long), func(f *File) *[]Metric[int64] { return &f.Nulls }),
		field(137, "nan_value_counts", metrics(138, long), func(f *File) *[]Metric[int64] { return &f.NaNs }),
		field(125, "lower_bounds", metrics(126, raw), func(f *File) *[]Metric[[]byte] { return &f.Lower }),
		field(128, "upper_bounds", metrics(129, raw), func(f *File) *[]Metric[[]byte] { return &f.Upper }),
		field(131, "key_metadata", optionalBytes(), func(f *File) *[]byte { return &f.KeyMetadata }),
		field(132, "split_offsets", array(`"element-id":133`, long), func(f *File) *[]int64 { return &f.SplitOffsets }),
		field(135, "equality_ids", array(`"element-id":136`, small), func(f *File) *[]int { return &f.EqualityIDs }),
		field(140, "sort_order_id", pointer(small), func(f *File) **int { return &f.SortOrder }),
		field(143, "referenced_data_file", pointer(text), func(f *File) **string { return &f.Referenced }),
	}
	if version >= 3 {
		fields = append(fields,
			field(142, "first_row_id", pointer(long), func(f *File) **int64 { return &f.FirstRowID }),
			field(144, "content_offset", pointer(long), func(f *File) **int64 { return &f.Offset }),
			field(145, "content_size_in_bytes", pointer(long), func(f *File) **int64 { return &f.Length }))
	}
	return record("r2", fields...)
}

func entryCodec(version int, p *meta.Partitioning) codec[Entry] {
	number := pointer(integer[int64]("long"))
	return record("manifest_entry",
		field(0, "status", integer[int]("int"), func(e *Entry) *int { return &e.Status }),
		field(1, "snapshot_id", number, func(e *Entry) **int64 { return &e.Snapshot }),
		field(3, "sequence_number", number, func(e *Entry) **int64 { return &e.Sequence }),
		field(4, "file_sequence_number", number, func(e *Entry) **int64 { return &e.FileSequence }),
		field(2, "data_file", fileCodec(version, p), func(e *Entry) *File { return &e.File }))
}

// Read returns the live entries of a manifest, as existing entries with their inherited numbers.
func Read(file []byte, m Manifest, p *meta.Partitioning) (entries []Entry, err error) {
	c, nextRow := entryCodec(3, p), m.FirstRowID
	err = eachRow(file, func(d datum) error {
		e := Entry{File: File{SpecID: m.SpecID}}
		if err := c.decode(d, &e); err != nil || e.Status == Deleted {
			return err
		}
		if e.Path == "" || e.Rows < 0 || e.Size < 0 || e.Content < Data || e.Content > EqualityDeletes {
			return errors.New("an entry has no path, a negative size or unknown contents")
		}
		if e.Status == Added || m.Sequence == 0 {
			e.FileSequence = cmp.Or(e.FileSequence, &m.Sequence)
		}
		e.Status, e.Snapshot, e.Sequence = Existing, cmp.Or(e.Snapshot, &m.Snapshot), cmp.Or(e.Sequence, &m.Sequence)
		if nextRow != nil && e.FirstRowID == nil {
			e.FirstRowID, nextRow = nextRow, new(*nextRow+e.Rows)
		}
		entries = append(entries, e)
		return nil
	})
	if want := m.Live(); err == nil && len(entries) < want {
		err = fmt.Errorf("it has %d live entries instead of %d", len(entries), want)
	}
	return entries, err
}

// Write returns a manifest of a new snapshot, and its row for the manifest list without the path. There is at least one
// entry, and either all or none are data files.
func Write(version int, p *meta.Partitioning, s *meta.Snapshot, entries []Entry) ([]byte, Manifest, error) {
	m := Manifest{SpecID: p.ID, Content: min(entries[0].Content, PositionDeletes), Sequence: s.Sequence,
		MinSequence: s.Sequence, Snapshot: s.ID, Partitions: summarize(p, entries)}
	for _, e := range entries {
		m.Files[e.Status]++
		if m.Rows[e.Status] += e.Rows; e.Status == Existing {
			m.MinSequence = min(m.MinSequence, *e.Sequence)
		}
	}
	schemaText, err := json.Marshal(p.Schema)
	if err != nil {
		return nil, m, err
	}
	specText, _ := json.Marshal(append([]meta.PartitionField{}, p.Fields...)) // only strings and numbers
	file, err := encode(entryCodec(version, p), entries, "format-version", strconv.Itoa(version),
		"schema", string(schemaText), "schema-id", strconv.Itoa(p.Schema.ID),
		"partition-spec", string(specText), "partition-spec-id", strconv.Itoa(p.ID),
		"content", []string{"data", "deletes"}[m.Content])
	m.Size = int64(len(file))
	return file, m, err
}

func encode[T any](c codec[T], rows []T, metadata ...string) ([]byte, error) {
	var file bytes.Buffer
	container := avrofile.NewContainer(c.avro, avrofile.Deflate, metadata...)
	err := container.Write(&file, func(each func([]byte, int) error) error {
		var row []byte
		for i := range rows {
			row = c.encode(row[:0], &rows[i])
			if err := each(row, 1); err != nil {
				return err
			}
		}
		return nil
	})
	return file.Bytes(), err
}
