package rows

import (
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/connectors/internal/logical"
)

func column(t *testing.T, kind string) []meta.Field {
	f := meta.Field{ID: 1, Name: "c", Required: true}
	if err := json.Unmarshal([]byte(strconv.Quote(kind)), &f.Type); err != nil {
		t.Fatal(err)
	}
	return []meta.Field{f}
}

func rowOf(pairs ...any) data.Value { return data.OfMap(data.NewStringMap(pairs...)) }

func TestValuesThatDoNotFit(t *testing.T) {
	long, double, text := data.OfInt64, data.OfFloat64, data.OfString
	for kind, values := range map[string][]data.Value{
		"int":          {data.Null, long(1 << 31), double(1.5), text("secret"), data.OfBool(true), data.OfDate(1)},
		"long":         {double(1e19), double(math.NaN()), text("9223372036854775808"), text("1e99999")},
		"float":        {double(0.123456789), double(1e39), double(1e-50), long(1<<24 + 1)},
		"double":       {long(1<<53 + 1), text("0.12345678901234567890"), text("1e-400")},
		"decimal(4,2)": {text("1.005"), long(100), long(-100), double(math.Inf(1)), data.OfBytes([]byte{1})},
		"boolean":      {long(1), text("yes")},
		"string":       {text("\xff"), data.OfBytes(nil)},
		"uuid":         {text("secret"), data.OfBytes([]byte{1})},
		"fixed[2]":     {data.OfBytes([]byte{1}), text("secret")},
		"date":         {data.OfDate(1), long(1e12), text("2023-02-29"), text("infinity"), text("12:00:00")},
		"time":         {long(-1), long(86_400_000), text("00:00:00.0000001"), text("01:00:00+01:00")},
		"timestamp":    {long(1.7e15), double(1), text("2020-01-01T00:00:00+01:00"), data.OfDate(math.MaxInt64)},
		"timestamp_ns": {text("2300-01-01T00:00:00")},
	} {
		for _, v := range values {
			_, err := NewEncoder(column(t, kind), Options{}).Append(nil, nil, rowOf("c", v))
			if err == nil || connectors.ClassOf(err) != connectors.Poison || strings.Contains(err.Error(), "secret") {
				t.Errorf("%v into %s: %v", v, kind, err)
			}
		}
	}
}

func TestExactConversions(t *testing.T) {
	variable := data.NewStructSchema().Name("io.debezium.data.VariableScaleDecimal").
		Field("scale", data.Int32Schema).Field("value", data.BytesSchema).MustBuild()
	number := data.OfStruct(data.NewStruct(variable, []data.Value{data.OfInt32(9), data.OfBytes([]byte{12})}))
	for _, c := range []struct {
		kind, logical string
		value         data.Value
		want          meta.Value
	}{
		{"int", "", data.OfFloat64(-2), meta.Integer(-2)},
		{"long", "", data.OfFloat64(1 << 60), meta.Integer(1 << 60)},
		{"float", "", data.OfFloat64(0.1), meta.Floating(float64(float32(0.1)))},
		{"double", "", data.OfInt64(1 << 60), meta.Floating(1 << 60)},
		{"double", "", data.OfString("0.10000000000000001"), meta.Floating(0.1)},
		{"decimal(2,2)", "", data.OfString("0.990"), meta.Bytes([]byte{99})},
		{"string", "", number, meta.Bytes([]byte("0.000000012"))},
		{"string", "", rowOf("a", data.Null), meta.Bytes([]byte(`{"a":null}`))},
		{"timestamp", "MicroTimestamp", data.OfInt64(-1), meta.Integer(-1)},
		{"timestamp", "NanoTimestamp", data.OfInt64(-1000), meta.Integer(-1)},
		{"timestamptz_ns", "NanoTimestamp", data.OfInt64(-1), meta.Integer(-1)},
	} {
		var item *data.Schema
		if c.logical != "" {
			item = data.NewSchema(data.Int64).Name(logical.TimePrefix + c.logical).MustBuild()
		}
		e := NewEncoder(column(t, c.kind), Options{}, 1)
		_, err := e.Append(nil, data.NewMapSchema(data.StringSchema, item).MustBuild(), rowOf("c", c.value))
		if err != nil || fmt.Sprint(e.Watched[0]) != fmt.Sprint(c.want) {
			t.Errorf("%v into %s: got %v, %v", c.value, c.kind, e.Watched[0], err)
		}
	}
}

func TestNamesAndDefaults(t *testing.T) {
	columns, one := column(t, "long"), data.OfInt64(1)
	columns[0].WriteDefault, columns[0].InitialDefault = []byte("7"), []byte("3")
	e := NewEncoder(columns, Options{IgnoreCase: true, Aliases: map[int][]string{1: {"former"}}}, 1)
	for name, want := range map[string]int64{"C": 1, "Former": 1, "other": 7} {
		if _, err := e.Append(nil, nil, rowOf(name, one)); err != nil || e.Watched[0].N != want {
			t.Errorf("%s: got %v, %v", name, e.Watched, err)
		}
	}
	if _, err := e.Append(nil, nil, rowOf("c", one, "C", one)); err == nil {
		t.Error("two fields for one column are accepted")
	}
	if fields, err := ParquetFields(columns, nil); err != nil || string(fields[0].Default) != "\x06" {
		t.Errorf("got %+v, %v", fields, err)
	}
}

func TestRecordsThatCreateNoTable(t *testing.T) {
	var wide []data.MapEntry
	for i := range maxColumns + 1 {
		wide = append(wide, data.MapEntry{Key: data.OfString(strconv.Itoa(i)), Value: data.OfBool(true)})
	}
	for i, row := range []data.Value{rowOf("a", data.Null, "b", rowOf()), data.OfMap(data.MapOf(wide))} {
		if _, err := Evolve(meta.Schema{}, 0, Options{}, nil, row); err == nil {
			t.Errorf("record %d is accepted", i)
		}
	}
}
