package cdcgolden

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/connectortest"
)

// transform applies a transform to records of the scenario.
func (r *replay) transform(s *step) (out []string) {
	plugin, ok := r.registry.Find(s.Transform, connectors.TransformationKind)
	if !ok {
		return []string{"no transform has the class " + s.Transform}
	}
	for _, key := range s.Definition {
		out = append(out, compareKey(plugin.Def(), key)...)
	}
	transform, err := plugin.NewTransformation(s.Config)
	if (err != nil) != s.fails() {
		return append(out, fmt.Sprintf("configuring the transform: got the error %v, want an error: %t", err, s.fails()))
	}
	if err != nil {
		return out
	}
	tc := connectortest.NewContext(r.t)
	if l, ok := transform.(connectors.Logging); ok {
		l.SetLog(tc.Log())
	}
	if l, ok := transform.(connectors.LossReporting); ok {
		l.SetLossReporter(tc.ReportLoss) // a loss is logged as a warning
	}
	for i, n := range s.Of {
		if r.numbered[n] == nil {
			continue // a heartbeat or a window mark
		}
		for _, d := range r.apply(transform, n, s.Out[i]) {
			out = append(out, fmt.Sprintf("transformed record %d: %s", n, d))
		}
	}
	logsError := slices.ContainsFunc(s.Logged, func(m string) bool { return strings.HasPrefix(m, "ERROR") })
	if (hasWarning(s.Logged) || logsError) && len(warnings(tc)) == 0 {
		out = append(out, "the transform logged no warning")
	}
	return out
}

// apply applies a transform to record number n, and compares the result with the recorded one.
func (r *replay) apply(transform connectors.Transformation, n int, result any) []string {
	record, render := r.numbered[n].record, newRenderer()
	before := render.view(&record)
	keep, err := transform.Apply(&record)
	switch fails := at(result, "error") != nil; {
	case (err != nil) != fails:
		return []string{fmt.Sprintf("got the error %v, want an error: %t", err, fails)}
	case fails:
		return nil
	case keep != (result != nil):
		return []string{fmt.Sprintf("the transform keeps it: %t, want %t", keep, !keep)}
	case !keep:
		return nil
	case result == "unchanged":
		return diff("", render.view(&record), before)
	}
	want := r.expand(members(result))
	// A timestamp that Debezium took from the envelope must come from the same field.
	for _, path := range [][]string{{"value", "ts_ms"}, {"value", "source", "ts_ms"}} {
		if want["timestamp"] != nil && want["timestamp"] == at(r.recorded[n].view, path...) {
			want["timestamp"] = at(before, path...)
			break
		}
	}
	return diff("", normalize(render.view(&record)), normalize(want))
}
