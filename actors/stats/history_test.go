package stats

import (
	"errors"
	"testing"
	"time"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/connectors"
)

// TestHistory: failures of a kind are counted, the latest comes first, and old kinds go.
func TestHistory(t *testing.T) {
	h := &History{}
	bad := &pipeline.Report{Stage: pipeline.ValueConverter, Class: "Json", Raw: &pipeline.Raw{Topic: "t", Offset: 7, Value: []byte(`{"id": 42, "name": "Zoë"}`)}, Err: errors.New("no JSON")}
	h.RecordFailed(bad, pipeline.LeftOut)
	h.RecordFailed(bad, pipeline.LeftOut)
	h.RecordFailed(bad, pipeline.EndsTask) // the task's end tells of it
	next := time.Now().Add(time.Second)
	h.RunEnded(connectors.ConfigError("Invalid value x for configuration tasks.max: Not a number of type INT"), next)
	last, at := h.Last()
	if len(last) != 2 || last[0].Setting != "tasks.max" || last[0].Then != RestartsTask || !at.Equal(next) {
		t.Fatalf("%+v, again at %s", last, at)
	}
	if f := last[1]; f.Count != 2 || f.Record != "record t-0@7" || f.Text != "no JSON" || f.Sample != `{"id": 99, "name": "xxx"}` {
		t.Errorf("of the record: %+v", f)
	}
	h.RunStarted()
	h.RunEnded(&pipeline.PoisonError{Report: *bad}, time.Time{})
	for _, class := range []string{"a", "b", "c", "d"} {
		h.RecordFailed(&pipeline.Report{Class: class, Err: errors.New("no")}, pipeline.TriedAgain)
	}
	last, at = h.Last()
	if len(last) != keptFailures || last[0].Class != "d" || last[4].Then != pipeline.EndsTask || last[4].Class != "Json" || !at.IsZero() {
		t.Errorf("in the end %+v, again at %s", last, at)
	}
}
