package parquetfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	pq "github.com/parquet-go/parquet-go/format"

	"github.com/troupeio/troupe/connectors/internal/format"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// everyField returns each type as a required and as an optional field.
func everyField() (fields []Field) {
	id := 0
	field := func(t Type, optional bool, children ...Field) Field {
		id++
		return Field{ID: id, Name: fmt.Sprint(id, ".é"), Type: t, Optional: optional, Children: children,
			Precision: 9, Scale: 2, Size: 3}
	}
	for _, optional := range []bool{false, true} {
		for t := range Struct {
			fields = append(fields, field(t, optional))
		}
		for _, precision := range []int{10, 18, 19, 38} {
			f := field(Decimal, optional)
			f.Precision = precision
			fields = append(fields, f)
		}
		item := field(Struct, optional, field(List, optional, field(String, optional)), field(Long, optional))
		fields = append(fields, field(Map, optional, field(Int, false), item))
	}
	return fields
}

func drawFields(r *rand.Rand, dst []byte, fields []Field) []byte {
	for _, f := range fields {
		if f.Optional {
			if dst = append(dst, byte(2*min(r.IntN(4), 1))); dst[len(dst)-1] == 0 {
				continue
			}
		}
		random := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, r.Uint64()), r.Uint64())
		switch f.Type {
		case Boolean:
			dst = append(dst, random[0]&1)
		case Int, Date:
			dst = binary.AppendVarint(dst, int64(int32(r.Uint32())))
		case Long:
			dst = binary.AppendVarint(dst, int64(r.Uint64())>>(f.ID%2*3))
		case Time:
			dst = binary.AppendVarint(dst, r.Int64N(86_400e6))
		case Timestamp, TimestampTZ, TimestampNanos, TimestampTZNanos:
			dst = binary.AppendVarint(dst, int64(int32(r.Uint32()))*1e6)
		case Float:
			dst = binary.LittleEndian.AppendUint32(dst, math.Float32bits(r.Float32()))
		case Double:
			dst = append(dst, double(r.NormFloat64())...)
		case Decimal:
			dst = appendBytes(dst, trimDecimal(random[:1+r.IntN(f.Precision*2/5)]))
		case String, Binary:
			dst = appendString(dst, fmt.Sprint("prefix", r.Uint64())[:r.IntN(12)])
		case UUID, Fixed:
			dst = append(dst, random[:primitiveSchema(f).Size]...)
		case Struct:
			dst = drawFields(r, dst, f.Children)
		case List, Map:
			if count := r.IntN(3); count > 0 {
				dst = drawFields(r, append(dst, byte(2*count)), slices.Repeat(f.Children, count))
			}
			dst = append(dst, 0)
		}
	}
	return dst
}

func drawRows(fields []Field, count int) (rows []string) {
	r := rand.New(rand.NewPCG(1, 1))
	for range count {
		rows = append(rows, string(drawFields(r, nil, fields)))
	}
	return rows
}

func writeFields(t testing.TB, fields []Field, rows ...string) ([]byte, Metrics) {
	t.Helper()
	p, err := CompileFields(fields)
	for i := 0; err == nil && i < len(rows); i++ {
		err = p.Check([]byte(rows[i]))
	}
	if err != nil {
		t.Fatal(err)
	}
	var file bytes.Buffer
	m, err := p.Write(&file, None, format.RowsOf([]byte(strings.Join(rows, "")), len(rows)))
	if err != nil || m.Size != int64(file.Len()) || m.Rows != int64(len(rows)) {
		t.Fatalf("wrote %d rows in %d bytes: %v", m.Rows, m.Size, err)
	}
	return file.Bytes(), m
}

// readFields returns at most 5,000 rows.
func readFields(file []byte, fields []Field) (rows []string, err error) {
	r, err := OpenFields(bytes.NewReader(file), int64(len(file)), fields)
	for err == nil && len(rows) < 5000 {
		var row []byte
		if row, err = r.Next(nil); err == nil {
			rows = append(rows, string(row))
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return rows, err
}

func TestFieldsRoundTrip(t *testing.T) {
	fields := everyField()
	want := drawRows(fields, 200)
	file, _ := writeFields(t, fields, want...)
	if got, err := readFields(file, fields); err != nil || !slices.Equal(got, want) {
		t.Errorf("the %d rows differ: %v", len(got), err)
	}
}

func TestFieldsRewrittenByPyarrow(t *testing.T) {
	tier.Integration(t)
	fields, dir := everyField(), t.TempDir()
	want := drawRows(fields, 2500)
	file, _ := writeFields(t, fields, want...)
	if err := os.WriteFile(filepath.Join(dir, "ours.parquet"), file, 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command(tier.Python(t), "testdata/foreign.py", dir).CombinedOutput()
	paths, _ := filepath.Glob(filepath.Join(dir, "*-*"))
	if err != nil || len(paths) != 10 {
		t.Fatalf("%d files: %v: %s", len(paths), err, out)
	}
	for _, path := range paths {
		if file, err = os.ReadFile(path); err != nil {
			t.Fatal(err)
		}
		if got, err := readFields(file, fields); err != nil || !slices.Equal(got, want) {
			t.Errorf("the %d rows of %s differ: %v", len(got), filepath.Base(path), err)
		}
	}
}

func TestProjection(t *testing.T) {
	listOf := func(member Field) Field {
		return Field{ID: 5, Type: List,
			Children: []Field{{ID: 6, Type: Struct, Optional: true, Children: []Field{member}}}}
	}
	file, _ := writeFields(t, []Field{
		{ID: 1, Type: Int}, {ID: 2, Type: Float}, {ID: 3, Type: Decimal, Precision: 4, Scale: 1},
		{ID: 4, Type: Date, Optional: true}, listOf(Field{ID: 7, Type: List, Children: []Field{{ID: 8, Type: Int}}}),
	}, "\x01"+"\x00\x00\xc0\x3f"+"\x04\xff\xfe"+"\x00"+"\x04\x02\x04\x02\x02\x00\x00\x00")
	for name, c := range map[string]struct {
		fields    []Field
		want, err string
	}{
		"reordered, wider": {fields: []Field{{ID: 3, Type: Decimal, Precision: 30, Scale: 1}, {ID: 2, Type: Double},
			{ID: 1, Type: Long, Optional: true}}, want: "\x02\xfe" + double(1.5) + "\x02\x01"},
		"added":            {fields: []Field{{ID: 9, Optional: true}, {ID: 10, Default: []byte{1}}}, want: "\x00\x01"},
		"replaced member":  {fields: []Field{listOf(Field{ID: 9, Default: []byte{1}})}, want: "\x04\x02\x01\x00\x00"},
		"absent, required": {fields: []Field{{ID: 9, Name: "id"}}, err: `lacks the required column "id"`},
		"null, required":   {fields: []Field{{ID: 4, Type: Date}}, err: "does not match"},
		"other scale":      {fields: []Field{{ID: 3, Type: Decimal, Precision: 4, Scale: 2}}, err: "the table's type"},
		"decimal as int":   {fields: []Field{{ID: 3, Type: Int}}, err: "the table's type"},
		"list as int":      {fields: []Field{{ID: 5, Type: Int}}, err: "the table's type"},
	} {
		rows, err := readFields(file, c.fields)
		if strings.Join(rows, "") != c.want || (err == nil) != (c.err == "") ||
			!strings.Contains(fmt.Sprint(err), c.err) {
			t.Errorf("%s: got %q, %v; want %q, %s", name, rows, err, c.want, c.err)
		}
	}
}

func TestFileWithoutIDs(t *testing.T) {
	file := write(t, compile(t, recordOf(`{"type":"array","items":"int"}`), TwoLevel), None, []byte{2, 6, 0})
	fields := []Field{{ID: 1, Name: "v", Type: List, Optional: true, Children: []Field{{ID: 2, Type: Long}}}}
	if rows, err := readFields(file, fields); !errors.Is(err, ErrInvalid) {
		t.Errorf("without a name mapping: %q, %v", rows, err)
	}
	fields[0].MappedNames = []string{"w", "v"}
	if rows, err := readFields(file, fields); err != nil || !slices.Equal(rows, []string{"\x02\x02\x06\x00"}) {
		t.Errorf("with a name mapping: %q, %v", rows, err)
	}
}

func TestMetrics(t *testing.T) {
	text := func(s string) string { return string(appendString(nil, s)) }
	large := text(strings.Repeat("m", groupMemory))
	decimals := []string{"\x02\x7f", "\x04\xff\x7f", "\x04\x00\x80"}
	for name, c := range map[string]struct {
		field Field
		rows  []string
		want  string // nulls, NaNs, and the bounds after Truncated(2)
	}{
		"int": {Field{Type: Int, Optional: true}, []string{"\x02\x01", "\x00", "\x02\x04"},
			"1 0 ffffffff 02000000"},
		"only null": {Field{Type: String, Optional: true}, []string{"\x00"}, "1 0 none none"},
		"NaN": {Field{Type: Double}, slices.Repeat([]string{double(1), double(math.NaN())}, 50),
			"0 50 none none"},
		"zero":          {Field{Type: Double}, []string{double(0)}, "0 0 0000000000000080 0000000000000000"},
		"small decimal": {Field{Type: Decimal, Precision: 9}, decimals, "0 0 ff7f 0080"},
		"large decimal": {Field{Type: Decimal, Precision: 38}, decimals, "0 0 ff7f 0080"},
		"text":          {Field{Type: String}, []string{text(""), text("ééé")}, "0 0  c3a9c3aa"},
		"highest bytes": {Field{Type: Binary}, []string{text("\xff\xff\xff")}, "0 0 ffff none"},
		"UUID":          {Field{Type: UUID}, []string{strings.Repeat("u", 16)}, "0 0 none none"},
		"row groups":    {Field{Type: String}, []string{text("z"), large, text("a"), text("b")}, "0 0 61 7a"},
	} {
		bound := func(v []byte) string {
			if v == nil {
				return "none"
			}
			return fmt.Sprintf("%x", v)
		}
		_, m := writeFields(t, []Field{c.field}, c.rows...)
		column := m.Columns[0].Truncated(2)
		got := fmt.Sprintf("%d %d %s %s", column.Nulls, column.NaNs, bound(column.Lower), bound(column.Upper))
		if got != c.want || column.Values != m.Rows || (len(m.SplitOffsets) > 1) != (name == "row groups") {
			t.Errorf("%s: %s of %d values at %d, want %s", name, got, column.Values, m.SplitOffsets, c.want)
		}
	}
}

func FuzzOpenFields(f *testing.F) {
	fields := everyField()
	for i := range fields {
		file, _ := writeFields(f, fields[i:i+1], drawRows(fields[i:i+1], 9)...)
		f.Add(withoutChecksums(f, file), uint8(i))
	}
	f.Fuzz(func(t *testing.T, file []byte, i uint8) {
		if _, err := readFields(file, fields[int(i)%len(fields):][:1]); err != nil && !errors.Is(err, ErrInvalid) {
			t.Fatalf("the error %v is not ErrInvalid", err)
		}
	})
}

func FuzzPageV2(f *testing.F) {
	const lengths = "\x80\x01\x04\x03\x00\x00\x01\x00\x00\x00\x02\x00\x00\x00"
	leaves := []leaf{{physical: pq.Boolean, width: 1}, {physical: pq.Int64, width: 8}, {physical: pq.ByteArray},
		{physical: pq.FixedLenByteArray, width: 3}}
	for encoding := range uint8(10) {
		f.Add([]byte(lengths+lengths+"abcd"), encoding, int32(0), int32(0))
	}
	f.Fuzz(func(t *testing.T, page []byte, encoding uint8, reps, defs int32) {
		for _, l := range leaves {
			c := chunk{leaf: &l, source: new(source), unread: 1000}
			err := c.beginPageV2(&pq.DataPageHeaderV2{NumValues: 1000, Encoding: pq.Encoding(encoding),
				RepetitionLevelsByteLength: reps, DefinitionLevelsByteLength: defs}, page, int32(len(page)))
			for i, ok := 0, err == nil; ok && i < c.left; i++ {
				var v []byte
				if v, ok = c.value(); ok && l.width > 0 && len(v) != l.width {
					t.Fatalf("a %s value has %d bytes", l.physical, len(v))
				}
			}
		}
	})
}
