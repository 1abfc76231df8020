package inspect

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/series"
	"github.com/troupeio/troupe/cluster/store"
)

// sparklineValues is the maximum length of a sparkline.
const sparklineValues = 30

// SeriesSince implements [cluster.Charts].
func (in *Inspector) SeriesSince(have series.Versions) []series.Delta { return in.o.Series.Since(have) }

// pullSeries fetches the latest samples of all other nodes, and returns the nodes that did not send theirs.
func (in *Inspector) pullSeries(ctx context.Context) (silent []string) {
	have := in.o.Series.Versions()
	return in.askOthers(ctx, func(ctx context.Context, url string) (func(), error) {
		deltas, err := in.o.SeriesPeers.Series(ctx, url, have)
		if err != nil && cluster.StatusOf(err) == 404 { // a node of an older version takes no samples
			err = nil
		}
		return func() { in.o.Series.Merge(deltas) }, err
	})
}

// Series implements [cluster.Charts].
func (in *Inspector) Series(ctx context.Context, name string) (cluster.Series, error) {
	in.o.Herder.CatchUpIfUnknown(ctx, name)
	configs := in.o.Configs.Snapshot()
	if !configs.Contains(name) {
		return cluster.Series{}, cluster.Errorf(404, "Connector %s not found", name)
	}
	window := series.Last(series.Steps, time.Now())
	out := cluster.Series{Name: name, Start: window.Start().Unix(), Step: int64(series.Step.Seconds()),
		Marks: marksOf(in.o.History.Of(name), window.Start()), Silent: in.pullSeries(ctx)}
	values := in.o.Series.Read(name, window)
	out.Rates, out.Written = rates(values, 1, handedOver), rates(values, 1, accepted)
	out.Lags, out.Errors = make([]*int64, len(values)), make([]*int64, len(values))
	for i := range values {
		v := &values[i]
		if v.Known {
			out.Errors[i] = &v.Errors
		}
		if v.LagKnown {
			out.Lags[i] = &v.Lag
		}
		if v.Restarted {
			out.Marks = withRestart(out.Marks, out.Start+int64(i)*out.Step, out.Step)
		}
	}
	return out, nil
}

// Sparklines implements [cluster.Charts].
func (in *Inspector) Sparklines(ctx context.Context, minutes int) (cluster.Sparklines, error) {
	steps := minutes * int(time.Minute/series.Step)
	width := (steps + sparklineValues - 1) / sparklineValues
	window := series.Last(steps/width*width, time.Now())
	out := cluster.Sparklines{Start: window.Start().Unix(), Step: int64(width) * int64(series.Step.Seconds()),
		Connectors: make(map[string]cluster.Sparkline), Silent: in.pullSeries(ctx)}
	for _, name := range in.o.Configs.Snapshot().Connectors() {
		values := in.o.Series.Read(name, window)
		line := rates(values, width, handedOver)
		if slices.ContainsFunc(line, func(rate *float64) bool { return rate != nil }) {
			out.Connectors[name] = cluster.Sparkline{Rates: line, Written: rates(values, width, accepted)}
		}
	}
	return out, nil
}

func handedOver(v series.Value) (records int64, known bool) { return v.Records, v.Known }
func accepted(v series.Value) (records int64, known bool)   { return v.Written, v.WrittenKnown }

// rates returns the records per second of each width values, averaged over the known ones.
func rates(values []series.Value, width int, count func(series.Value) (int64, bool)) []*float64 {
	out := make([]*float64, 0, len(values)/width)
	for group := range slices.Chunk(values, width) {
		var records, seconds float64
		for _, v := range group {
			if n, known := count(v); known {
				records, seconds = records+float64(n), seconds+series.Step.Seconds()
			}
		}
		if seconds == 0 {
			out = append(out, nil)
		} else {
			out = append(out, new(math.Round(records/seconds*1000)/1000))
		}
	}
	return out
}

// withRestart adds a restart in the middle of a step, unless an event has marked one in that step.
func withRestart(marks []cluster.Mark, start, step int64) []cluster.Mark {
	if slices.ContainsFunc(marks, func(m cluster.Mark) bool {
		return m.What == "restarted" && m.At >= start && m.At < start+step
	}) {
		return marks
	}
	mark := cluster.Mark{At: start + step/2, What: "restarted"}
	i, _ := slices.BinarySearchFunc(marks, mark, func(a, b cluster.Mark) int { return cmp.Compare(a.At, b.At) })
	return slices.Insert(marks, i, mark)
}

// marksOf selects the events since a time that explain a change in a chart.
func marksOf(events []cluster.Event, since time.Time) []cluster.Mark {
	out := []cluster.Mark{}
	nodes := make(map[int]string) // of each task
	for _, e := range events {
		mark := cluster.Mark{At: e.At.Unix(), What: e.What, User: e.Cause.User}
		if e.Task >= 0 {
			mark.Task = new(e.Task)
		}
		switch e.What {
		case store.Created, store.Deleted, "paused", "resumed", "stopped":
		case store.Changed:
			mark.Settings = e.Text
		case "RESTARTING":
			mark.What = "restarted"
		case "FAILED":
			mark.What = "failed"
		case store.Moved:
			before := nodes[e.Task]
			nodes[e.Task] = cmp.Or(e.Where, before)
			if mark.Node = e.Where; e.Task < 0 || before == "" || e.Where == "" || e.Where == before {
				continue // not a task's move from one node to another
			}
		default:
			continue
		}
		if !e.At.Before(since) {
			out = append(out, mark)
		}
	}
	return out
}
