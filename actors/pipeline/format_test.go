package pipeline

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/troupeio/troupe/codec"
	"github.com/troupeio/troupe/codec/avro"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/codec/json"
	"github.com/troupeio/troupe/internal/advice"
)

// firstFailure converts batches of values, which begin at an offset, until a record fails.
func firstFailure(t *testing.T, value Side, offset int64, batches [][]string) *PoisonError {
	t.Helper()
	text, err := codec.NewStringConverter(nil, true)
	if err != nil {
		t.Fatal(err)
	}
	c := &Converters{Key: Side{Converter: text}, Value: value, Errors: &Errors{Counters: &Counters{}}}
	for _, values := range batches {
		b := &Batch{Records: make([]data.Record, len(values))}
		b.Reset(len(values))
		for _, v := range values {
			b.Raw = append(b.Raw, Raw{Topic: "t", Offset: offset, Value: []byte(v)})
			offset++
		}
		if poison, ok := errors.AsType[*PoisonError](c.FromRaw(t.Context(), b)); ok {
			return poison
		}
	}
	t.Fatal("no record failed")
	return nil
}

// TestMismatch: the cause names the format that a converter cannot read. Another converter is advised only if it
// cannot garble the other records, and can be applied unchanged only if the topic is known to be in its format.
func TestMismatch(t *testing.T) {
	const (
		object, envelope = `{"id":1}`, `{"schema":{"type":"int32"},"payload":1}`
		wire             = "\x00\x00\x00\x00\x07\x02\x04"
		toJSON           = "Set value.converter=org.apache.kafka.connect.json.JsonConverter and value.converter.schemas.enable="
	)
	type batches = [][]string
	for name, row := range map[string]struct {
		converter string
		offset    int64
		in        batches
		cause     string // its start, after "value.converter is "
		action    advice.Action
		cure      string // its start
	}{
		"JSON for Avro": {"Avro", 0, batches{{object}},
			"AvroConverter, but the record's value is JSON text without a schema: Unknown magic byte! (Failed to",
			"set", toJSON + "false"},
		"an envelope for Avro": {"Avro", 0, batches{{envelope}}, "AvroConverter, but", "set", toJSON + "true"},
		"JSON without its schema": {"envelopes", 0, batches{{object, object}},
			"JsonConverter with schemas.enable=true, but the record's value is JSON text without a schema", "set",
			toJSON + "false"},
		"one record without its schema": {"envelopes", 0, batches{{envelope, object}}, "JsonConverter with", "", ""},
		"Avro for JSON": {"Json", 0, batches{{wire}},
			"JsonConverter, but the record's value is in the wire format of a schema registry", "edit",
			"If all records"},
		"text for JSON": {"Json", 0, batches{{"a", "b", "c"}}, "JsonConverter, but the record's value is plain text: ",
			"set", "Set value.converter=org.apache.kafka.connect.storage.StringConverter."},
		"after good records": {"Json", 0, batches{{object, "id=8"}},
			"JsonConverter, but the record's value is plain text, unlike other records", "", ""},
		"after a good batch":  {"Json", 0, batches{{object}, {"a", "b", "c"}}, "JsonConverter, but", "", ""},
		"before good records": {"Json", 0, batches{{"a", "b", "c", object}}, "JsonConverter, but", "", ""},
		"after a restart": {"Json", 7, batches{{"a", "b", "c"}}, "JsonConverter, but", "edit",
			"Only if all records"},
		"a single record":      {"Json", 0, batches{{"a"}}, "JsonConverter, but", "edit", "Only if all records"},
		"broken JSON":          {"Json", 0, batches{{`{id: 1}`}}, "", "", ""},
		"nothing":              {"Avro", 0, batches{{""}}, "", "", ""},
		"text for a long":      {"Long", 0, batches{{"12"}}, "", "", ""},
		"JSON of another form": {"envelopes", 0, batches{{`{"schema":{"type":"x"},"payload":1}`}}, "", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			poison := firstFailure(t, sideOf(t, row.converter), row.offset, row.in)
			cause, a := poison.Report.Cause(), poison.Advice()
			if rest, ok := strings.CutPrefix(cause, "value.converter is "); ok != (row.cause != "") ||
				!strings.HasPrefix(rest, row.cause) {
				t.Errorf("the cause is %s", cause)
			}
			if value := string(poison.Report.Raw.Value); len(value) > 3 && strings.Contains(poison.Explain(), value) {
				t.Errorf("the advice, which viewers see, quotes the record: %s", poison.Explain())
			}
			if row.cure == "" {
				if a.Cause != advice.BadRecord || len(a.Cures) > 0 || strings.Contains(poison.Explain(),
					"converter=") ||
					strings.Contains(cause, "set schemas.enable=false") {
					t.Errorf("the advice is %+v: %s", a, poison.Explain())
				}
			} else if a.Cause != advice.WrongFormat || a.Cures[0].Action != row.action ||
				!strings.HasPrefix(poison.Explain(), row.cure) {
				t.Errorf("the advice is %+v", a)
			}
		})
	}
}

func sideOf(t *testing.T, name string) Side {
	t.Helper()
	s := Side{Class: "a.JsonConverter"}
	var err error
	switch name {
	case "Avro":
		s.Class = "a.AvroConverter"
		s.Converter, err = avro.New(map[string]string{"schema.registry.url": "http://127.0.0.1:1"},
			false) // never asked
	case "Long":
		s.Class, s.Converter = "a.LongConverter", codec.LongConverter
	case "Json":
		s.Converter, err = json.New(map[string]string{"schemas.enable": "false"}, false)
	default:
		s.Converter, err = json.New(nil, false)
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// TestRegistryOutage: the cause names the converter's registry first, and the cure its setting.
func TestRegistryOutage(t *testing.T) {
	for status, want := range map[int]struct {
		cause advice.Cause
		text  string
		cure  string
	}{
		http.StatusUnauthorized: {advice.Authentication, "refuses the login", "value.converter.basic.auth.user.info"},
		http.StatusForbidden:    {advice.Permission, "refuses the request", "Allow"},
		http.StatusNotFound:     {advice.Unreachable, "is unavailable", "value.converter.schema.registry.url"},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter,
			_ *http.Request) {
			w.WriteHeader(status)
		}))
		c, err := avro.New(map[string]string{"schema.registry.url": server.URL}, false)
		if err != nil {
			t.Fatal(err)
		}
		c.Bind(t.Context())
		_, _, err = c.ToConnect("t", []byte("\x00\x00\x00\x00\x07\x02"))
		server.Close()
		_, err = (&Errors{Counters: &Counters{}, TolerateAll: true}).Handle(t.Context(), Report{Stage: ValueConverter,
			Err: err}, nil)
		if a := advice.Of(err); a.Cause != want.cause || !strings.Contains(a.Text(), want.cure) ||
			!strings.HasPrefix(err.Error(), "the schema registry of value.converter "+want.text) {
			t.Errorf("status %d: %v, %+v", status, err, a)
		}
	}
}
