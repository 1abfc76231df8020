package cdc

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/connectortest"
	"github.com/troupeio/troupe/internal/finding"
)

func TestMasks(t *testing.T) {
	placeholder := data.OfString("unavailable")
	column := &Column{Text: true, Schema: data.OptionalStringSchema, Length: 12, HasLength: true,
		Unavailable: placeholder}
	name := data.OfString("Ada Lovelace")
	for _, c := range []struct {
		settings string
		in       data.Value
		want     string
	}{
		{"column.mask.hash.SHA-256.with.salt.pepper", name, "62cbd40a06fa"},
		{"column.mask.hash.v2.SHA-256.with.salt.pepper", name, "613644eba395"},
		{"column.mask.hash.v2.MD5.with.salt.s", placeholder, "unavailable"},
		{"column.mask.hash.v2.MD5.with.salt.s", data.Null, "null"},
		{"column.mask.with.2.chars", data.Null, "**"},
		{"column.truncate.to.3.chars", data.OfString("añ😀b"), "añ"},
		{"column.truncate.to.4.chars", data.OfString("añ😀b"), "añ😀"},
		{"column.truncate.to.3.chars", data.OfString(strings.Clone("unavailable")), "una"},
		{"column.truncate.to.3.chars=s.t.c;column.mask.with.1.chars", name, "*"},
	} {
		mask := settingsOf(t, strings.Split(c.settings+"=s.t.c", ";")...).maskOf("s.t.c")
		if got := mask.apply(&Arena{}, column, c.in).String(); got != c.want {
			t.Errorf("%s of %v: got %s, want %s", c.settings, c.in, got, c.want)
		}
	}
}

func TestSerialize(t *testing.T) {
	if got := serialize("\x00😀"); string(got) != "\xac\xed\x00\x05\x74\x00\x08\xc0\x80\xed\xa0\xbd\xed\xb8\x80" {
		t.Errorf("got %x", got)
	}
	long := serialize(strings.Repeat("a", 1<<16))
	if !bytes.HasPrefix(long, []byte("\xac\xed\x00\x05\x7c\x00\x00\x00\x00\x00\x01\x00\x00a")) {
		t.Errorf("got %x", long[:14])
	}
}

func TestUnusableDefinitions(t *testing.T) {
	s := settingsOf(t, "field.name.adjustment.mode=avro")
	for want, d := range map[string]Definition{
		"unsupported type PAIR": {Columns: []Column{{Name: "id", TypeName: "PAIR"}}, Key: []int{0}},
		"duplication a_b": {Columns: []Column{{Name: "a b", Schema: data.Int8Schema},
			{Name: "a-b", Schema: data.Int8Schema}}},
	} {
		_, err := NewTable(s, d, slog.New(slog.DiscardHandler))
		if connectors.ClassOf(err) != connectors.Configuration || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestConversionFailed(t *testing.T) {
	d := Definition{Columns: []Column{{Name: "optional", Schema: data.OptionalInt8Schema},
		{Name: "required", Schema: data.Int8Schema}}}
	for mode, warnings := range map[string]int{"warn": 1, "skip": 0, "fail": 0} {
		tc := connectortest.NewContext(t)
		s := settingsOf(t, "event.converting.failure.handling.mode="+mode)
		s.taskContext = tc
		table, err := NewTable(s, d, tc.Log())
		if err != nil {
			t.Fatal(err)
		}
		for _, column := range []int{0, 0, 1} {
			_, err := table.ConversionFailed(column, errors.New("too large"))
			if fails := mode == "fail" || column == 1; fails != (connectors.ClassOf(err) == connectors.Poison) {
				t.Errorf("%s, column %d: got %v", mode, column, err)
			}
		}
		if n := tc.Logged("too large"); n != warnings {
			t.Errorf("%s: %d warnings, want %d", mode, n, warnings)
		}
		s.reportLosses()
		lost := tc.Losses()
		if mode == "fail" && len(lost) > 0 || mode != "fail" && (len(lost) != 1 || lost[0].Count != 2 ||
			lost[0].Code != finding.ColumnValueLost || strings.Contains(lost[0].Message, "too large")) {
			t.Errorf("%s: the losses are %+v", mode, lost)
		}
	}
}

func TestAppendKeyIsUnambiguous(t *testing.T) {
	text, seen := data.OfString, map[string]bool{}
	for _, row := range [][]data.Value{
		{text("a"), text("bc")}, {text("ab"), text("c")}, {text(""), data.Null}, {data.Null, text("")},
		{data.OfArray([]data.Value{text("a")}), text("b")},
		{data.OfArray([]data.Value{text("a"), text("b")}), data.Null},
		{data.OfDecimal(data.NewDecimal(1, 0)), data.OfFloat64(1)},
		{data.OfDecimal(data.NewDecimal(1, 1)), data.OfFloat64(1)},
	} {
		key := string((&Table{}).AppendKey(nil, row))
		if seen[key] {
			t.Errorf("%v has the key of another row", row)
		}
		seen[key] = true
	}
}

func TestParseDecimal(t *testing.T) {
	for _, c := range []struct {
		text  string
		scale int32
		want  string // unscaled; "" for an error
	}{
		{"-12.3", 2, "-1230"}, {"0.005", 2, "1"}, {"-0.005", 2, "-1"}, {"0.0049", 2, "0"}, {"12300", -2, "123"},
		{"999999999999999999", 0, "999999999999999999"}, {"9999999999999999999", 0, "9999999999999999999"},
		{"1", 30, "1" + strings.Repeat("0", 30)}, {"5.", 0, "5"}, {"", 0, ""}, {"-.", 0, ""}, {"1.2.3", 0, ""},
		{"1e3", 0, ""},
	} {
		got := ""
		if v, ok := new(Arena).ParseDecimal([]byte(c.text), c.scale); ok {
			got = v.Decimal().Unscaled.String()
		}
		if got != c.want {
			t.Errorf("%s at scale %d: got %q, want %q", c.text, c.scale, got, c.want)
		}
	}
}

func TestTruncationTakesAnyStringOrBytes(t *testing.T) {
	text, raw := data.OfString, func(s string) data.Value { return data.OfBytes([]byte(s)) }
	table, err := NewTable(settingsOf(t, "column.truncate.to.3.chars=.*"), Definition{Columns: []Column{
		{Name: "json", Schema: Named(data.String, "data.Json").MustBuild()},
		{Name: "blob", Schema: data.BytesSchema},
		{Name: "bits", Schema: Named(data.Bytes, "data.Bits").MustBuild()},
		{Name: "enum", Schema: data.StringSchema, Text: true, HasLength: true, Length: 1},
	}}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	got := (&Emitter{}).value(table, []data.Value{text("[1,2]"), raw("abcd"), raw("abcd"), text("small")})
	if !got.Equal(structOf(table.ValueSchema, text("[1,"), raw("abc"), raw("abcd"), text("small"))) {
		t.Errorf("got %v", got)
	}
}

func TestUnmaskedColumnsAreReported(t *testing.T) {
	tc := newContext(t, nil)
	tk := start(t, &fakeDatabase{}, tc, "column.mask.with.3.chars=.*", "column.exclude.list=s.a.hidden")
	_, err := NewTable(tk.settings, Definition{ID: TableID{"s", "a"}, Key: []int{0}, Columns: []Column{
		{Name: "id", Schema: data.StringSchema, Text: true}, {Name: "name", Schema: data.StringSchema, Text: true},
		{Name: "salary", Schema: data.Int32Schema, TypeName: "INT4"}, {Name: "hidden", Schema: data.Int32Schema},
	}}, tc.Log())
	if err != nil {
		t.Fatal(err)
	}
	got := tc.Risks()
	if len(got) != 2 || !strings.Contains(got[0].Message, "s.a.id is not masked in the record key") ||
		!strings.Contains(got[1].Message, "s.a.salary is not masked, because its type INT4") {
		t.Errorf("got %v", got)
	}
}
