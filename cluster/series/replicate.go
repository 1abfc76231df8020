package series

import (
	"context"
	"slices"
	"time"

	"github.com/troupeio/troupe/internal/retry"
)

// Peers requests the logs of other nodes.
type Peers interface {
	// Series returns [Store.Since] of the node at url.
	Series(ctx context.Context, url string, have Versions) ([]Delta, error)
}

// pullTime bounds one request. The first one transfers the whole hour.
const pullTime = 5 * time.Second

// Replicate copies the logs of one other node at once, and then after each step, until ctx is done. others returns
// the URLs of the other nodes by node id, and self is this node's id.
//
// A node asks its successor in the ring of ids. So each log has a copy one second after each step, at the cost of
// one request per node. If the successor is unreachable or of an older version, the node asks the next one.
func (s *Store) Replicate(ctx context.Context, peers Peers, self string, others func() map[string]string) {
	for {
		urls := others()
		ids := make([]string, 0, len(urls))
		for id := range urls {
			ids = append(ids, id)
		}
		slices.Sort(ids)
		successor, _ := slices.BinarySearch(ids, self)
		for _, id := range slices.Concat(ids[successor:], ids[:successor]) {
			if s.pull(ctx, peers, urls[id]) == nil {
				break
			}
		}
		if !retry.Sleep(ctx, untilNextStep(samplingTime)) {
			return
		}
	}
}

func (s *Store) pull(ctx context.Context, peers Peers, url string) error {
	ctx, cancel := context.WithTimeout(ctx, pullTime)
	defer cancel()
	deltas, err := peers.Series(ctx, url, s.Versions())
	if err == nil {
		s.Merge(deltas)
	}
	return err
}
