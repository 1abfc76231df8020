package meta

import (
	"encoding/hex"
	"fmt"
	"math"
	"math/big"
	"reflect"
	"testing"
)

// TestHashes uses the values in appendix B of Apache Iceberg's specification.
func TestHashes(t *testing.T) {
	id, _ := hex.DecodeString("f79c3e09677c4bbda4793f349cb785e7")
	for _, c := range []struct {
		kind  Kind
		value Value
		want  int32
	}{
		{Int, Integer(34), 2017239379},
		{Long, Integer(34), 2017239379},
		{Decimal, Unscaled(big.NewInt(1420)), -500754589},
		{Date, Integer(17486), -653330422},
		{Time, Integer(81068e6), -662762989},
		{Timestamp, Integer(1510871468e6), -2047944441},
		{TimestampTZ, Integer(1510871468e6 + 1), -1207196810},
		{TimestampNanos, Integer(1510871468e9 + 1001), -1207196810},
		{String, Bytes([]byte("iceberg")), 1210000089},
		{UUID, Bytes(id), 1488055340},
		{Binary, Bytes([]byte{0, 1, 2, 3}), -188683207},
	} {
		if got := hash(c.kind, c.value); got != c.want {
			t.Errorf("%s: got %d, want %d", c.kind, got, c.want)
		}
	}
}

func TestTransforms(t *testing.T) {
	for _, c := range []struct {
		name        string
		kind        Kind
		value, want Value // want is null if the result does not fit
	}{
		{"year", Date, Integer(-1), Integer(-1)},
		{"month", Date, Integer(-32), Integer(-2)},
		{"month", Timestamp, Integer(1510871468e6), Integer(47*12 + 10)},
		{"day", TimestampNanos, Integer(-1), Integer(-1)},
		{"hour", Timestamp, Integer(-3600e6), Integer(-1)},
		{"hour", Timestamp, Integer(math.MaxInt64), Value{}},
		{"truncate[10]", Int, Integer(-1), Integer(-10)},
		{"truncate[10]", Int, Integer(math.MinInt32), Value{}},
		{"truncate[10]", Long, Integer(math.MinInt64), Value{}},
		{"truncate[50]", Decimal, Unscaled(big.NewInt(-1)), Unscaled(big.NewInt(-50))},
		{"truncate[50]", Decimal, Unscaled(big.NewInt(-99)), Value{}},
		{"truncate[2]", String, Bytes([]byte("é😀x")), Bytes([]byte("é😀"))},
	} {
		transform := NewTransform(c.name, Type{Kind: c.kind, Precision: 2})
		if got, fits := transform.Apply(c.value); fits != c.want.Valid || fits && !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s of the %s %v: got %v, %t", c.name, c.kind, c.value, got, fits)
		}
	}
}

func TestParseTerms(t *testing.T) {
	terms, err := ParseTerms(" a.b , days(t),bucket(id, 16) , truncate(s,2)")
	const want = "[{a.b identity a.b} {t day t_day} {id bucket[16] id_bucket} {s truncate[2] s_trunc}]"
	if fmt.Sprint(terms) != want {
		t.Errorf("got %v, %v", terms, err)
	}
	for _, text := range []string{"week(t)", "day(t", "day()", "a)", ",a", "bucket(16, id)", "bucket(id,0)", "a,a"} {
		if _, err := ParseTerms(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
