package binlog

import (
	"encoding/json"
	"math"
	"testing"
)

// {"a":1,"bb":[true,"x"]}
const sampleJSON = "\x00\x02\x00\x21\x00" + "\x12\x00\x01\x00\x13\x00\x02\x00" + "\x05\x01\x00\x02\x15\x00" + "abb" +
	"\x02\x00\x0c\x00" + "\x04\x01\x00\x0c\x0a\x00" + "\x01x"

func TestJSON(t *testing.T) {
	double := func(f float64) string { return string(le.AppendUint64([]byte{jsonDouble}, math.Float64bits(f))) }
	negativeTime := -int64((100<<12|2<<6|3)<<24 | 40000)
	for document, want := range map[string]string{
		"":                             "null",
		sampleJSON:                     `{"a":1,"bb":[true,"x"]}`,
		"\x05\xff\xff":                 "-1",
		"\x08\xff\xff\xff\xff":         "4294967295",
		"\x0c\x05\"\\\n\x1f/":          `"\"\\\n\u001f/"`,
		"\x0f\xfc\x03abc":              `"base64:type252:YWJj"`,
		"\x0f\xf6\x04\x04\x02\x7e\xfd": "-1.02",
		string(le.AppendUint64([]byte{jsonOpaque, 11, 8}, uint64(negativeTime))): `"-100:02:03.040000"`,
		double(3):        "3.0",
		double(-1e7):     "-10000000.0",
		double(0x1p-12):  "0.000244140625",
		double(0x1p-24):  "0.00000005960464477539063",
		double(1e30):     "1e30",
		double(-1.5e-16): "-1.5e-16",
	} {
		if got, _, err := appendJSON(nil, []byte(document), false); string(got) != want || err != nil {
			t.Errorf("%q: got %s and %v, want %s", document, got, err, want)
		}
	}
}

// Both elements of each array point to the same value, which would double the text at every level.
func TestJSONThatSharesValuesIsRefused(t *testing.T) {
	value := []byte{0, 0, 4, 0}
	for range 60 {
		value = append(append(le.AppendUint16([]byte{2, 0}, uint16(10+len(value))), 2, 10, 0, 2, 10, 0), value...)
	}
	if got, _, err := appendJSON(nil, append([]byte{jsonSmallArray}, value...), false); err == nil {
		t.Errorf("got %d bytes, want an error", len(got))
	}
}

func TestJSONChanges(t *testing.T) {
	for changes, want := range map[string]string{
		"": `{"a":1,"bb":[true,"x"]}`,
		"\x00\x03$.a\x02\x04\x00" + "\x02\x04$.bb": `{"a":null}`,
		"\x01\x03$.z\x02\x04\x02":                  `{"a":1,"z":false,"bb":[true,"x"]}`,
		"\x01\x07$.bb[1]\x02\x04\x00":              `{"a":1,"bb":[true,null,"x"]}`,
		"\x00\x03$.z\x02\x04\x00":                  "",
		"\x02\x07$.bb[2]":                          "",
		"\x02\x03$[*":                              "",
	} {
		got, _, err := appendChangedJSON(nil, []byte(sampleJSON), []byte(changes))
		if string(got) != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %s and %v, want %s", changes, got, err, want)
		}
	}
}

func FuzzJSON(f *testing.F) {
	f.Add([]byte(sampleJSON), []byte("\x01\x0c$.\"bb\"[last]\x02\x04\x00"))
	f.Add([]byte("\x0f\xf6\x04\x04\x02\x7e\xfd"), []byte{})
	f.Fuzz(func(t *testing.T, document, changes []byte) {
		got, _, err := appendChangedJSON(nil, document, changes)
		if err == nil && (!json.Valid(got) || len(got) > 400*(3+len(document)+len(changes))) {
			t.Errorf("got %.300s, of %d bytes", got, len(got))
		}
	})
}
