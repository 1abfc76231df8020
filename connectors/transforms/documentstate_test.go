package transforms

import (
	"errors"
	"strings"
	"testing"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/codec/json"
	"github.com/troupeio/troupe/internal/testrig/mongogolden"
)

// correctedDocuments has a part of Troupe's result, by a part of an event that Debezium 3.4 rejects or falsifies.
var correctedDocuments = map[string][]string{
	`"after":null,"updateDescription":{"removedFields":["gone"]`: {`"gone":null`},
	`{a:[1,null]}`:  {`"a":[1,null]`, `"a":{"_0":1,"_1":null}`},
	`{a:[[],[1]]}`:  {`"a":[[],[1]]`, `"a":[null,[1]]`, `"a":{"_0":{},"_1":{"_0":1}}`},
	`{a:[[{x:1}]]}`: {`"a":{"_0":{"_0":{"x":1}}}`},
	`$symbol`:       {`"s":"s"`},
}

func isCorrected(event, got string) bool {
	for part, results := range correctedDocuments {
		for _, want := range results {
			if strings.Contains(event, part) && strings.Contains(got, want) {
				return true
			}
		}
	}
	return false
}

func TestRecordedDocumentStates(t *testing.T) {
	c, err := json.New(map[string]string{replaceNull: "false"}, false)
	if err != nil {
		t.Fatal(err)
	}
	s, events := documentStateSpec(), mongogolden.Read[mongogolden.Record](t, "unwrap-events.jsonl")
	for _, run := range mongogolden.Read[mongogolden.Run](t, "unwrap.jsonl") {
		transform, err := s.newTransformation(valueSide, configdef.Nullable(run.Config))
		for i, event := range events {
			r := data.Record{Topic: event.Topic}
			var keyErr, valueErr error
			if r.KeySchema, r.Key, keyErr = c.ToConnect("", event.Key); string(event.Value) != "null" {
				r.ValueSchema, r.Value, valueErr = c.ToConnect("", event.Value)
			}
			if err := errors.Join(err, keyErr, valueErr); err != nil {
				t.Fatal(err)
			}
			var got *mongogolden.Record
			if keep, err := transform.Apply(&r); err != nil {
				got = &mongogolden.Record{Error: true}
			} else if keep {
				got = mongogolden.RecordOf(t, c, &r)
			}
			if want := run.Records[i].Text(); got.Text() != want && !isCorrected(string(event.Value), got.Text()) {
				t.Errorf("%v, event %d:\n got %s\nwant %s", run.Config, i, got.Text(), want)
			}
		}
	}
}
