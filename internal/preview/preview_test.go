package preview

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/linkedin/goavro/v2"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/codec/registry"
)

func TestExcerpt(t *testing.T) {
	const envelope = `{"schema":{"type":"struct","fields":[{"type":"int32","field":"2024"},` +
		`{"type":"array","field":"l","items":{"type":"map","values":{"type":"int8"}}}]},"payload":`
	for name, row := range map[string]struct{ in, masked, text string }{
		"text":            {"id=8 Zoë", "xx=9 xxx", ""},
		"marks and signs": {"e\u0301 ① € 😀 का ½", "xx x x x xx x", ""},
		"empty":           {"", "", ""},
		"JSON": {`{"id": 42, "name":"Zoë","tags":["a",null]}`,
			`{"id": 99, "name":"xxx","tags":["x",null]}`, ""},
		"booleans":         {`[true,false]`, `["<boolean>","<boolean>"]`, ""},
		"numbers, escapes": {`{"n":-1.5e3,"s":"a\"\u00e9\\"}`, `{"n":-9.9e9,"s":"xxxx"}`, ""},
		"keys that are data": {`{"ada@example.com":{"4111":1,"line2":2}}`,
			`{"xxx@xxxxxxx.xxx":{"9999":9,"line2":9}}`, ""},
		"broken JSON":   {`{"id":"a":"b",name:c,"d","e":"cut`, `{"id":"x":"x",xxxx:x,"x","e":"xxx`, ""},
		"not an object": {`["a":"b"]}}"c":`, `["x":"x"]}}"x":`, ""},
		"envelope": {envelope + `{"2024":7,"l":[{"ada":1}]}}`, `{"2024":9,"l":[{"xxx":9}]}`,
			`{"2024":7,"l":[{"ada":1}]}`},
		"scalar envelope": {`{"schema":null,"payload":true}`, `"<boolean>"`, `true`},
		"no envelope":     {`{"schema":null,"payload":1,"id":2}`, `{"schema":null,"payload":9,"id":9}`, ""},
		"Avro": {"\x00\x00\x00\x00\x01" + strings.Repeat("a", 19), "24 bytes, schema id 1",
			"24 bytes, schema id 1"},
		"JSON Schema": {"\x00\x00\x00\x00\x01" + `{"id":1}`, `{"id":9}`, `{"id":1}`},
		"a long":      {"\x00\x00\x01\x8c\x10\x20\x30\x40", "8 bytes", "8 bytes"},
		"binary":      {"\x89\xff\x02\x03", "4 bytes", "4 bytes"},
	} {
		t.Run(name, func(t *testing.T) {
			e := Take([]byte(row.in))
			if got := (Printer{}).Excerpt(e); got != row.masked {
				t.Errorf("masked: got %s, want %s", got, row.masked)
			}
			if row.text == "" {
				row.text = row.in
			}
			if got := (Printer{Text: true}).Excerpt(e); got != row.text {
				t.Errorf("text: got %s, want %s", got, row.text)
			}
		})
	}
}

func TestSecretIsHiddenBeforeTheCut(t *testing.T) {
	p := Printer{Text: true, Limit: 8, Hide: strings.NewReplacer("sesame", "${s}").Replace}
	if got := p.Excerpt(Take([]byte("open sesame, open"))); got != "open ${s…" {
		t.Errorf("got %s", got)
	}
}

func TestValue(t *testing.T) {
	v := data.OfMap(data.NewStringMap("name", data.OfString("Ada"), "ok", data.OfBool(true)))
	if got, want := (Printer{}).Value(nil, v), `{"name": "xxx", "ok": "<boolean>"}`; got != want {
		t.Errorf("without a schema: got %s, want %s", got, want)
	}
	if got, want := (Printer{}).Value(&data.Schema{}, v), `{"xxxx": "xxx", "xx": "<boolean>"}`; got != want {
		t.Errorf("with a schema: got %s, want %s", got, want)
	}
}

func TestMessage(t *testing.T) {
	for _, format := range []string{
		"Value (@) was out of range for requested data type",
		"Could not parse timestamp: value (@) does not match pattern (yyyy)",
		"Could not parse timestamp: the field f2 (@) does not match pattern (yyyy)",
		`java.lang.NumberFormatException: For input string: "@"`,
		`column "id": "@" is no int32`,
		`"@" is not a symbol of the enum Color`,
		`the table "t": invalid input syntax for type integer: "@" (SQLSTATE 22P02)`,
		"Error 1062 (23000): Duplicate entry '@' for key 'PRIMARY'",
		"Error 1366 (22007): Incorrect integer value: '@' for column 'n' at row 1",
		"The duplicate key value is (@).",
	} {
		message := strings.Replace(format, "@", "Ada (36)", 1)
		if got, want := (Printer{}).Message(message), strings.Replace(format, "@", "xxx (99)", 1); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
		if got := (Printer{Text: true}).Message(message); got != message {
			t.Errorf("with values: got %s", got)
		}
	}
}

const orderSchema = `{"type":"record","name":"Order","namespace":"shop","fields":[
	{"name":"id","type":"long"},
	{"name":"note","type":["null","string"],"default":"refused by goavro"},
	{"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":6,"scale":2}},
	{"name":"day","type":{"type":"int","logicalType":"date"}},
	{"name":"tags","type":{"type":"map","values":"boolean"}},
	{"name":"items","type":{"type":"array","items":"null"}},
	{"name":"next","type":["null","Order"]}]}`

func order(t testing.TB, d *avroDecoder) []byte {
	inner := map[string]any{"id": 1, "note": nil, "price": []byte{0}, "day": 0, "tags": map[string]any{},
		"items": []any{}, "next": nil}
	b, err := d.codec.BinaryFromNative(registry.AppendHeader(nil, 7), map[string]any{"id": 42,
		"note": goavro.Union("string", "Zoë"), "price": []byte{0xfb, 0x2e}, "day": 19782,
		"tags": map[string]any{"new": true}, "items": []any{nil}, "next": goavro.Union("shop.Order", inner)})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestAvro(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		if r.URL.Path != "/schemas/ids/7" {
			http.Error(w, `{"error_code":40403,"message":"Schema not found"}`, http.StatusNotFound)
			return
		}
		_ = json.NewEncoder(w).Encode(map[string]string{"schema": orderSchema})
	}))
	defer server.Close()
	d, err := newAvroDecoder(orderSchema)
	if err != nil {
		t.Fatal(err)
	}
	record, from := order(t, d), Origin{Converter: map[string]string{"schema.registry.url": server.URL}}
	const header = "\x00\x00\x00\x00\x07"
	var schemas Schemas
	for name, row := range map[string]struct {
		text     bool
		in, want string
	}{
		"text": {true, string(record), `{"id":42,"note":"Zoë","price":-12.34,"day":"2024-02-29","tags":{"new":true},` +
			`"items":[null],"next":{"id":1,"note":null,"price":0.00,"day":"1970-01-01","tags":{},"items":[],"next":null}}`},
		"masked": {false, string(record), `{"id":99,"note":"xxx","price":-99.99,"day":"9999-99-99",` +
			`"tags":{"xxx":"<boolean>"},"items":[null],` +
			`"next":{"id":9,"note":null,"price":9.99,"day":"9999-99-99","tags":{},"items":[],"next":null}}`},
		"cut":          {true, string(record[:9]), "9 bytes, schema id 7"},
		"a huge array": {true, header + "\x02\x00\x02\x00\x00\x00\xfe\xff\xff\xff\x0f", "16 bytes, schema id 7"},
		"unknown id":   {true, "\x00\x00\x00\x00\x08a", "6 bytes, schema id 8"},
	} {
		for range 2 {
			got := schemas.Show(t.Context(), Printer{Text: row.text, Limit: 1000}, Take([]byte(row.in)), from)
			if got != row.want {
				t.Errorf("%s:\n got %s\nwant %s", name, got, row.want)
			}
		}
	}
	if n := requests.Load(); n != 2 {
		t.Errorf("%d requests to the registry, want one for each id", n)
	}
	late, cancel := context.WithCancel(t.Context())
	cancel()
	if got := new(Schemas).Show(late, Printer{}, Take(record), from); !strings.HasSuffix(got, " bytes, schema id 7") {
		t.Errorf("without time for the registry: %s", got)
	}
}

// FuzzPreview checks that no data makes a preview panic or exceed its limit.
func FuzzPreview(f *testing.F) {
	d, err := newAvroDecoder(orderSchema)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(order(f, d))
	f.Add([]byte(`{"schema":{"type":"struct","fields":[null]},"payload":{"a":[{"b":"\u00`))
	f.Fuzz(func(t *testing.T, b []byte) {
		e := Take(b)
		decoded, _ := d.json(Printer{}, e.body)
		for _, text := range []string{Printer{}.Excerpt(e), decoded} {
			if len(text) > Short+len("…") {
				t.Errorf("the preview has %d bytes", len(text))
			}
		}
	})
}
