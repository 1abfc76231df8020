package pipeline

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/finding"
)

func TestSkippedRecordsAreLosses(t *testing.T) {
	bad := errors.New("the value s3cret is no number")
	consumed := func(offset int64) Report {
		return Report{Stage: ValueConverter, Raw: &Raw{Topic: "t", Partition: 1, Offset: offset}, Err: bad}
	}
	cast := Report{Stage: Transformation, Class: "a.b.Cast$Value", Record: &data.Record{}, Err: bad}
	late := Report{Stage: ValueConverter, Record: &data.Record{}, Err: connectors.Retriable(bad)}
	for name, c := range map[string]struct {
		errors     Errors
		reports    []Report
		want, cure string
	}{
		"a sink reads a record twice": {Errors{TolerateAll: true}, []Report{consumed(3), consumed(9), consumed(9)},
			"t-1 2 &{3 9}", "settings of value.converter"},
		"a source": {Errors{TolerateAll: true}, []Report{cast, cast}, "transform Cast$Value 2 <nil>",
			"errors.deadletterqueue.topic.name"},
		"an unusable queue": {Errors{TolerateAll: true, UnusableQueue: "dead"}, []Report{cast},
			"transform Cast$Value 1 <nil>", "write to dead"},
		"retries end":   {Errors{}, []Report{late}, "value.converter 1 <nil>", "errors.retry.timeout"},
		"a queue":       {Errors{TolerateAll: true, Keeps: func(*Report) bool { return true }}, []Report{cast}, "", ""},
		"the task ends": {Errors{}, []Report{consumed(3)}, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			var keeper *finding.Keeper
			e := c.errors
			e.Counters, e.Losses = &Counters{}, keeper.Recorder(connectors.TaskID{}, slog.New(slog.DiscardHandler))
			for _, r := range c.reports {
				_, _ = e.Handle(t.Context(), r, nil) // the losses show the outcome
			}
			got := ""
			for _, f := range e.Losses.Losses() {
				got += fmt.Sprint(f.Subject, " ", f.Count, " ", f.Offsets)
				if !strings.Contains(f.Cure.Text, c.cure) || strings.Contains(finding.Line(f), "s3cret") {
					t.Errorf("the finding is %s", finding.Line(f))
				}
			}
			if got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
