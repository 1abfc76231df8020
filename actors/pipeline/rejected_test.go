package pipeline

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/dev/devregistry"
	"github.com/troupeio/troupe/codec"
	"github.com/troupeio/troupe/codec/avro"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/codec/jsonschema"
	"github.com/troupeio/troupe/codec/protobuf"
	"github.com/troupeio/troupe/internal/advice"
)

func TestRejectedSchema(t *testing.T) {
	required, optional := data.Int32Schema, data.OptionalInt32Schema
	for name, row := range map[string]struct {
		level             string
		old, next         *data.Schema // of the column; nil if the table lacks it
		problem           string
		captures, setting bool
	}{
		"added":          {"BACKWARD", nil, required, "is new, required and has no default", true, true},
		"another source": {"BACKWARD", nil, required, "is new, required and has no default", false, false},
		"set not null":   {"BACKWARD_TRANSITIVE", optional, required, "is no longer optional", true, true},
		"retyped": {"BACKWARD", required, data.StringSchema, "has changed its type from int to string",
			true, false},
		"dropped":       {"FORWARD", required, nil, "was required and is removed", true, false},
		"drop not null": {"FULL", required, optional, "has become optional", true, false},
	} {
		t.Run(name, func(t *testing.T) {
			write := envelopeWriter(t, row.level)
			if err := write(row.old); err != nil {
				t.Fatal(err)
			}
			e := &Errors{Counters: &Counters{}, Captures: row.captures}
			_, err := e.Handle(t.Context(), Report{Stage: ValueConverter, Err: write(row.next)}, nil)
			poison, _ := errors.AsType[*PoisonError](err)
			want := row.level + " compatibility of the subject t-value: the field fee " + row.problem
			if got := poison.Report.Cause(); !strings.HasSuffix(got, want) {
				t.Errorf("the cause is %s", got)
			}
			a := poison.Advice()
			if a.Cause != advice.SchemaMismatch || (a.Cures[0].Action == advice.ActionSet) != row.setting ||
				strings.Contains(poison.Explain(), "errors.tolerance") {
				t.Errorf("the advice is %+v: %s", a, poison.Explain())
			}
			if err := write(optional); row.setting && err != nil {
				t.Errorf("the cure does not work: %v", err)
			}
		})
	}
}

func TestRejectedSchemaNamesAFieldInAnArray(t *testing.T) {
	t.Run("avro", func(t *testing.T) { retypeInArray(t, avro.New) })
	t.Run("protobuf", func(t *testing.T) { retypeInArray(t, protobuf.New) })
	t.Run("json", func(t *testing.T) { retypeInArray(t, jsonschema.New) })
}

func retypeInArray[C codec.Converter](t *testing.T, create func(map[string]string, bool) (C, error)) {
	converter, err := create(map[string]string{"schema.registry.url": startRegistry(t, "BACKWARD")}, false)
	for _, fee := range []*data.Schema{data.OptionalStringSchema, data.OptionalInt32Schema} {
		if err != nil {
			t.Fatal(err)
		}
		line := data.NewStructSchema().Name("Line").Field("n", data.Int8Schema).Field("fee", fee).MustBuild()
		order := data.NewStructSchema().Name("Order").Field("lines", data.NewArraySchema(line).MustBuild()).MustBuild()
		value := data.NewStruct(order, []data.Value{data.OfArray([]data.Value{})})
		_, err = converter.FromConnect("t", order, data.OfStruct(value), nil)
	}
	if m := (&Report{Err: err}).rejectedSchema(); m == nil || !strings.Contains(m.Text, "the field fee has") {
		t.Errorf("got %+v for %v", m, err)
	}
}

// envelopeWriter returns a function that converts a change of a table with the column fee, against a new registry.
func envelopeWriter(t *testing.T, level string) func(fee *data.Schema) error {
	converter, err := avro.New(map[string]string{"schema.registry.url": startRegistry(t, level)}, false)
	if err != nil {
		t.Fatal(err)
	}
	converter.Bind(t.Context())
	return func(fee *data.Schema) error {
		row := data.NewStructSchema().Name("Value").Optional().Field("id", data.Int32Schema)
		if fee != nil {
			row.Field("fee", fee)
		}
		value := row.MustBuild()
		envelope := data.NewStructSchema().Name("Envelope").Field("before", value).Field("after", value).MustBuild()
		change, _ := data.AllocStruct(envelope)
		_, err := converter.FromConnect("t", envelope, data.OfStruct(change), nil)
		return err
	}
}

func startRegistry(t *testing.T, level string) (url string) {
	handler, err := devregistry.New("")
	if err != nil {
		t.Fatal(err)
	}
	request := httptest.NewRequest(http.MethodPut, "/config", strings.NewReader(`{"compatibility":"`+level+`"}`))
	request.Header.Set("Content-Type", "application/json")
	handler.ServeHTTP(httptest.NewRecorder(), request)
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}
