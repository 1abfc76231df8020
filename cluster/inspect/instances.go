package inspect

import (
	"context"
	"slices"
	"sync"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/diagnose"
)

// OwnInstances implements [cluster.Watcher].
func (in *Inspector) OwnInstances() []cluster.InstanceReport {
	out := in.o.Local.Instances()
	for i := range out {
		out[i].Worker = in.o.WorkerID
	}
	return out
}

// addInstances adds the advice of each connector instance whose status has a trace. It asks other nodes only if such
// an instance runs elsewhere. A node that is silent, or of an earlier release, gives no advice.
func (in *Inspector) addInstances(ctx context.Context, facts []diagnose.Facts, silent []string) {
	troubled := make(map[string]*diagnose.Facts)
	elsewhere := false
	for i := range facts {
		if s := facts[i].Status; s != nil && s.Connector.Trace != "" {
			troubled[facts[i].Name] = &facts[i]
			elsewhere = elsewhere || s.Connector.WorkerID != in.o.WorkerID
		}
	}
	if len(troubled) == 0 {
		return
	}
	var mu sync.Mutex
	add := func(reports []cluster.InstanceReport) {
		mu.Lock()
		defer mu.Unlock()
		for _, r := range reports {
			if f := troubled[r.Connector]; f != nil && f.Status.Connector.WorkerID == r.Worker {
				f.Instance = &r
			}
		}
	}
	add(in.OwnInstances())
	if !elsewhere || in.o.Cluster == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	var wg sync.WaitGroup
	for _, node := range in.o.Cluster.OtherNodes() {
		if !slices.Contains(silent, node.ID) {
			wg.Go(func() {
				if reports, err := in.o.Peers.Instances(ctx, node.URL); err == nil {
					add(reports)
				}
			})
		}
	}
	wg.Wait()
}
