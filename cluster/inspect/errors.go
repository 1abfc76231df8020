package inspect

import (
	"context"
	"time"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/internal/preview"
)

// Errors implements [cluster.Watcher]. Failures of connectors and tasks are among the events; what
// happened to single records only their tasks know.
func (in *Inspector) Errors(ctx context.Context) ([]*cluster.RecentError, error) {
	reports, _, err := in.Reports(ctx, "")
	if err != nil {
		return nil, err
	}
	out, index, since := []*cluster.RecentError{}, make(map[string]int), time.Now().Add(-24*time.Hour)
	add := func(e *cluster.RecentError) {
		if e.Last.Before(since) {
			return
		}
		key := e.Connector + "\x00" + e.Then + "\x00" + e.Cause
		i, ok := index[key]
		if !ok {
			index[key], out = len(out), append(out, e)
			return
		}
		sum := out[i]
		sum.Count += e.Count
		if e.First.Before(sum.First) {
			sum.First = e.First
		}
		if e.Last.After(sum.Last) {
			sum.Last = e.Last
		}
	}
	for _, name := range in.o.Configs.Snapshot().Connectors() {
		for _, e := range in.o.History.Of(name) {
			then := pipeline.EndsTask
			if e.What == "RESTARTING" && e.Text != "" { // without a cause somebody has asked for it
				then = stats.RestartsTask
			} else if e.What != "FAILED" {
				continue
			}
			cause := preview.Printer{}.Message(cluster.CauseIn(e.Text))
			add(&cluster.RecentError{Connector: name, Cause: cause, Then: string(then), Count: 1,
				First: e.At.UTC(), Last: e.At.UTC()})
		}
	}
	for i := range reports {
		for _, f := range reports[i].Failures {
			if then := pipeline.Then(f.Then); then == pipeline.LeftOut || then == pipeline.TriedAgain {
				add(&cluster.RecentError{Connector: reports[i].Connector, Cause: f.Message, Then: f.Then,
					Count: f.Count, First: f.First, Last: f.At})
			}
		}
	}
	return out, nil
}
