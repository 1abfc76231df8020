package inspect

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/series"
	"github.com/troupeio/troupe/cluster/store"
)

func orUnknown[T any](v *T) string {
	if v == nil {
		return "?"
	}
	return fmt.Sprint(*v)
}

func TestFlow(t *testing.T) {
	type config = map[string]string
	rate := func(r float64) []cluster.TaskReport { return []cluster.TaskReport{{Rate: r}} }
	flow := flowOf([]flowMember{
		{name: "routed", kind: "source", config: config{"topic": "raw"}, active: []string{"a"}, reports: rate(2),
			complete: true},
		{name: "second", kind: "source", active: []string{"a"}, reports: rate(3), complete: true},
		{name: "tables", kind: "source", active: []string{"c", "b"}, reports: rate(4), complete: true},
		{name: "silent", kind: "source", config: config{"topic": "d"}},
		{name: "regex", kind: "sink",
			config: config{"topics.regex": "[ab]", "errors.deadletterqueue.topic.name": "dlq"},
			lag:    new(int64(7)), active: []string{"a", "earlier"}, complete: true,
			reports: []cluster.TaskReport{{Rate: 5, Skipped: 1,
				Partitions: 2, LagRecords: new(int64(7)), TopicLags: map[string]int64{"a": 7, "b": 0}}}},
		{name: "older", kind: "sink", config: config{"topics": "a, b"}, complete: true, lag: new(int64(7)),
			reports: []cluster.TaskReport{{Partitions: 2, LagRecords: new(int64(7))}}},
		{name: "reference", kind: "sink", config: config{"topics": "${env:T}"}, active: []string{"c"},
			lag: new(int64(9))},
	})
	var got []string
	for _, e := range flow.Edges {
		got = append(got, fmt.Sprintf("%s %s %s %t %s %s", e.Connector, e.Kind, e.Topic, e.Active, orUnknown(e.Rate),
			orUnknown(e.Lag)))
	}
	for _, topic := range flow.Topics {
		got = append(got, topic.Name+" "+orUnknown(topic.Rate))
	}
	want := []string{
		"routed writes a true 2 ?", "second writes a true 3 ?", "tables writes b true ? ?", "tables writes c true ? ?",
		"silent writes d false ? ?", "regex reads a true 5 7", "regex reads b false ? 0",
		"regex dead_letters dlq true ? ?", "older reads a false 0 ?", "older reads b false 0 ?",
		"reference reads c true ? 9", "a 5", "b ?", "c ?", "d ?", "dlq ?",
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestRatesAverageKnownValues(t *testing.T) {
	known := func(records int64) series.Value { return series.Value{Known: true, Records: records} }
	got, err := json.Marshal(rates([]series.Value{{}, {}, {}, known(30), known(0), known(0), known(15), known(30)}, 2,
		handedOver))
	if want := "[null,2,0,1.5]"; err != nil || string(got) != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}

func TestMarks(t *testing.T) {
	events := store.NewEvents()
	for i, e := range []store.Event{
		{Task: -1, What: store.Created}, {What: store.Moved, Where: "a"}, {What: "RUNNING"},
		{Task: -1, What: store.Changed, Text: "topics", Cause: store.Cause{User: "ann"}},
		{What: store.Moved, Where: "a"}, {What: "RESTARTING", Text: "secret"}, {What: store.Moved, Where: "b"},
	} {
		e.At = time.Unix(int64(i), 0)
		events.Add("c", e)
	}
	got, err := json.Marshal(withRestart(withRestart(marksOf(events.Of("c"), time.Unix(1, 0)), 0, 15), 15, 15))
	want := `[{"at":3,"what":"changed","user":"ann","settings":"topics"},{"at":5,"what":"restarted","task":0},` +
		`{"at":6,"what":"moved","task":0,"node":"b"},{"at":22,"what":"restarted"}]`
	if err != nil || string(got) != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
	for i := range 500 {
		events.Add("c", store.Event{At: time.Unix(10, 0), What: "RESTARTING", Text: fmt.Sprint(i)})
	}
	if first := marksOf(events.Of("c"), time.Unix(1, 0))[0]; first.What != store.Changed {
		t.Errorf("a restart loop has pushed out the change: %+v", first)
	}
}
