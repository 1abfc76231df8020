package manifest

import (
	"errors"
	"fmt"

	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
)

// Manifest is a row of a manifest list.
type Manifest struct {
	Path                  string
	Size                  int64
	SpecID, Content       int
	Sequence, MinSequence int64
	Snapshot              int64
	Files                 [3]int   // by status
	Rows                  [3]int64 // by status
	Partitions            []Summary
	KeyMetadata           []byte
	FirstRowID            *int64
}

// Live returns the number of entries that are not deleted.
func (m *Manifest) Live() int { return m.Files[Added] + m.Files[Existing] }

// Summary is the range of one partition field in a manifest.
type Summary struct {
	HasNull      bool
	HasNaN       *bool
	Lower, Upper []byte
}

func listCodec(version int) codec[Manifest] {
	small, long := integer[int]("int"), integer[int64]("long")
	summaries := array(`"element-id":508`, record("r508",
		field(509, "contains_null", boolean(), func(s *Summary) *bool { return &s.HasNull }),
		field(518, "contains_nan", pointer(boolean()), func(s *Summary) **bool { return &s.HasNaN }),
		field(510, "lower_bound", optionalBytes(), func(s *Summary) *[]byte { return &s.Lower }),
		field(511, "upper_bound", optionalBytes(), func(s *Summary) *[]byte { return &s.Upper })))
	fields := []codec[Manifest]{
		field(500, "manifest_path", sequence[string]("string"), func(m *Manifest) *string { return &m.Path }),
		field(501, "manifest_length", long, func(m *Manifest) *int64 { return &m.Size }),
		field(502, "partition_spec_id", small, func(m *Manifest) *int { return &m.SpecID }),
		field(517, "content", small, func(m *Manifest) *int { return &m.Content }),
		field(515, "sequence_number", long, func(m *Manifest) *int64 { return &m.Sequence }),
		field(516, "min_sequence_number", long, func(m *Manifest) *int64 { return &m.MinSequence }),
		field(503, "added_snapshot_id", long, func(m *Manifest) *int64 { return &m.Snapshot }),
		field(504, "added_files_count", small, func(m *Manifest) *int { return &m.Files[Added] }),
		field(505, "existing_files_count", small, func(m *Manifest) *int { return &m.Files[Existing] }),
		field(506, "deleted_files_count", small, func(m *Manifest) *int { return &m.Files[Deleted] }),
		field(512, "added_rows_count", long, func(m *Manifest) *int64 { return &m.Rows[Added] }),
		field(513, "existing_rows_count", long, func(m *Manifest) *int64 { return &m.Rows[Existing] }),
		field(514, "deleted_rows_count", long, func(m *Manifest) *int64 { return &m.Rows[Deleted] }),
		field(507, "partitions", summaries, func(m *Manifest) *[]Summary { return &m.Partitions }),
		field(519, "key_metadata", optionalBytes(), func(m *Manifest) *[]byte { return &m.KeyMetadata }),
	}
	if version >= 3 {
		fields = append(fields,
			field(520, "first_row_id", pointer(long), func(m *Manifest) **int64 { return &m.FirstRowID }))
	}
	return record("manifest_file", fields...)
}

// ReadList returns the manifests of a list that have live files.
func ReadList(file []byte) (list []Manifest, err error) {
	c := listCodec(3)
	err = eachRow(file, func(d datum) error {
		for _, required := range []int{500, 501, 502, 503, 504, 505, 512, 513} {
			if !d.field(required).Valid {
				return errors.New("a manifest is listed without its path or its counts")
			}
		}
		var m Manifest
		err := c.decode(d, &m)
		if m.Live() > 0 {
			list = append(list, m)
		}
		return err
	})
	return list, err
}

// WriteList returns the manifest list of a table's next snapshot. In format version 3 it assigns row ids, in list and
// in s.
func WriteList(t *meta.Table, s *meta.Snapshot, list []Manifest) ([]byte, error) {
	parent := "null"
	if s.Parent != nil {
		parent = fmt.Sprint(*s.Parent)
	}
	header := []string{"format-version", fmt.Sprint(t.Version), "snapshot-id", fmt.Sprint(s.ID),
		"parent-snapshot-id", parent, "sequence-number", fmt.Sprint(s.Sequence)}
	if t.Version >= 3 {
		next := t.NextRowID
		for i := range list {
			if m := &list[i]; m.Content == Data && m.FirstRowID == nil {
				m.FirstRowID = new(next)
				next += m.Rows[Added] + m.Rows[Existing]
			}
		}
		s.FirstRowID, s.AddedRows = new(t.NextRowID), new(next-t.NextRowID)
		header = append(header, "first-row-id", fmt.Sprint(t.NextRowID))
	}
	return encode(listCodec(t.Version), list, header...)
}
