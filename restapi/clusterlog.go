package restapi

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/troupeio/troupe/actors/telemetry"
	"github.com/troupeio/troupe/cluster"
)

const (
	clusterLogLines   = 1000            // the newest lines that GET /cluster/logs returns
	clusterLogTimeout = 2 * time.Second // after which another node counts as silent
)

// ClusterLog is the response of GET /cluster/logs.
type ClusterLog struct {
	Lines  []telemetry.LogLine `json:"lines"`        // oldest first
	Silent []string            `json:"silent_nodes"` // nodes that did not respond
}

// clusterLog serves GET /cluster/logs, which merges GET /logs of all nodes. A browser can reach only one node.
func (a *logAPI) clusterLog(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		own, err := a.ownLines(r)
		if err != nil {
			return err
		}
		log := ClusterLog{Lines: []telemetry.LogLine{}, Silent: []string{}}
		if a.nodes == nil {
			log.add("", own)
		} else {
			nodes, err := a.nodes(ctx)
			if err != nil {
				return err
			}
			view, err := nodes.View(ctx)
			if err != nil {
				return err
			}
			log.add(view.Node, own)
			log.addOthers(ctx, &Client{peer: a.runner.forward.peer}, view, r.query.Encode())
		}
		slices.SortStableFunc(log.Lines, func(a, b telemetry.LogLine) int { return a.At.Compare(b.At) })
		log.Lines = log.Lines[max(0, len(log.Lines)-clusterLogLines):]
		writeJSON(w, http.StatusOK, log)
		return nil
	})
}

// add appends the lines of one node.
func (l *ClusterLog) add(node string, lines []telemetry.LogLine) {
	for _, line := range lines {
		if line.Node == "" {
			line.Node = node
		}
		l.Lines = append(l.Lines, line)
	}
}

// addOthers requests the lines of the other nodes concurrently.
func (l *ClusterLog) addOthers(ctx context.Context, peers *Client, view cluster.View, query string) {
	ctx, cancel := context.WithTimeout(ctx, clusterLogTimeout)
	defer cancel()
	var mu sync.Mutex // guards l
	var wg sync.WaitGroup
	for _, node := range view.Nodes {
		if node.ID == view.Node || node.State == "gone" {
			continue
		}
		wg.Go(func() {
			var lines []telemetry.LogLine
			err := peers.get(ctx, node.URL, "/logs", query, &lines)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				l.Silent = append(l.Silent, node.ID)
				return
			}
			l.add(node.ID, lines)
		})
	}
	wg.Wait()
	slices.Sort(l.Silent)
}
