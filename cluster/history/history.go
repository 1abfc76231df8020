// Package history keeps the last configurations of each connector, which compaction removes from the config topic.
//
// The history is derived from the config topic and never delays a write to it. Every node sees each connector record,
// also one from an older node or from Kafka Connect, and adds it to a [Storage] unless it is there already. Nodes see
// the same records in the same order, so they assign the same numbers and concurrent writes are equal. A record that
// was not stored before a crash is seen again when the next start reads the config topic.
//
// A node holds only the records that it has not stored yet, and opens the storage only to change or to read it.
package history

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/internal/retry"
)

const (
	// Kept is the number of configurations that are kept for each connector. Deletions do not count.
	Kept = 20
	// maxPending bounds the unstored records of one connector while the storage is unavailable.
	maxPending = 5 * Kept

	updateTimeout = 20 * time.Second
	// stopTimeout bounds the last update when the node stops.
	stopTimeout = time.Second
)

// Revisions are those of some connectors, oldest first.
type Revisions map[string][]store.Revision

// Storage holds the revisions of all connectors.
type Storage interface {
	// Update reads the revisions of the named connectors, calls change once, and stores its result for them.
	Update(ctx context.Context, names []string, change func(stored Revisions) Revisions) error
	// Interval is the minimum time between two updates in the background.
	Interval() time.Duration
}

// History records the configurations of a node's config store. It is safe for concurrent use.
type History struct {
	storage Storage
	log     *slog.Logger
	wake    chan struct{}
	turn    chan struct{} // holds a token during an update

	mu      sync.Mutex
	pending Revisions // observed and not stored
}

// New returns a history that stores nothing until [History.Run] is called.
func New(storage Storage, log *slog.Logger) *History {
	return &History{storage: storage, log: log, wake: make(chan struct{}, 1), turn: make(chan struct{}, 1),
		pending: make(Revisions)}
}

// Observe is a [store.ConfigObserver].
func (h *History) Observe(connector string, r store.Revision) {
	h.mu.Lock()
	defer h.mu.Unlock()
	list := h.pending[connector]
	if len(list) > 0 && sameConfig(list[len(list)-1], r) {
		return
	}
	h.pending[connector] = append(list[max(0, len(list)+1-maxPending):], r)
	select {
	case h.wake <- struct{}{}:
	default:
	}
}

func sameConfig(a, b store.Revision) bool {
	return (a.Config == nil) == (b.Config == nil) && maps.Equal(a.Config, b.Config)
}

// Run stores the observed records until ctx is done. It first checks the storage, and logs when that is unavailable.
func (h *History) Run(ctx context.Context) {
	backoff, failures := retry.Backoff{Initial: 5 * time.Second, Max: 10 * time.Minute}, 0
	for wait := h.storage.Interval(); retry.Sleep(ctx, wait); {
		_, err := h.update(ctx)
		switch {
		case ctx.Err() != nil:
			continue
		case err != nil:
			if failures == 0 {
				h.log.Warn("The worker runs without configuration history, so troupe history and troupe rollback "+
					"are unavailable. Connectors are not affected. config.history.enable=false turns the history off",
					"error", err)
			}
			wait, failures = backoff.Delay(failures), failures+1
		default:
			if failures > 0 {
				h.log.Info("The configuration history is available again")
			}
			wait, failures = h.storage.Interval(), 0
		}
		if !h.hasPending() {
			h.awaitRecord(ctx)
		}
	}
	if failures == 0 && h.hasPending() {
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
		defer cancel()
		if _, err := h.update(last); err != nil {
			h.log.Debug("The last changes were not added to the configuration history", "error", err)
		}
	}
}

func (h *History) hasPending() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.pending) > 0
}

func (h *History) awaitRecord(ctx context.Context) {
	for !h.hasPending() && ctx.Err() == nil {
		select {
		case <-h.wake:
		case <-ctx.Done():
		}
	}
}

// Of returns the revisions of a connector, oldest first, including the records that were observed before the call.
func (h *History) Of(ctx context.Context, connector string) ([]store.Revision, error) {
	all, err := h.update(ctx, connector)
	if all == nil {
		return nil, err
	}
	return all[connector], nil // Run reports and retries a failed write
}

// update stores the pending records. It returns the revisions of their connectors and of the named ones, or nil if
// the storage could not be read.
func (h *History) update(ctx context.Context, names ...string) (merged Revisions, err error) {
	ctx, cancel := context.WithTimeout(ctx, updateTimeout)
	defer cancel()
	select {
	case h.turn <- struct{}{}:
		defer func() { <-h.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	h.mu.Lock()
	taken := maps.Clone(h.pending)
	h.mu.Unlock()
	names = slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(names, maps.Keys(taken)))))
	err = h.storage.Update(ctx, names, func(stored Revisions) Revisions {
		merged = make(Revisions, len(names))
		for _, name := range names {
			merged[name] = merge(stored[name], taken[name])
		}
		return merged
	})
	if err != nil {
		return merged, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for name, list := range taken {
		done := list[len(list)-1].Offset
		rest := slices.DeleteFunc(h.pending[name], func(r store.Revision) bool { return r.Offset <= done })
		if h.pending[name] = rest; len(rest) == 0 {
			delete(h.pending, name)
		}
	}
	return merged, nil
}

// merge numbers and appends the observed records that are new, and drops the oldest revisions.
func merge(stored, observed []store.Revision) []store.Revision {
	out := slices.Clone(stored)
	var latest int64
	for _, r := range stored {
		latest = max(latest, r.At)
	}
	for _, r := range observed {
		var last store.Revision // like a deletion, if there is none
		if len(out) > 0 {
			last = out[len(out)-1]
		}
		// Offsets alone do not order records: they begin at 0 again in a standalone worker and in a recreated
		// topic. Times alone do not either: the clocks of leaders differ.
		if sameConfig(last, r) || r.Offset <= last.Offset && r.At <= latest {
			continue
		}
		r.Number, latest = last.Number+1, max(latest, r.At)
		out = append(out, r)
	}
	configs := 0
	for i, r := range slices.Backward(out) {
		if r.Config != nil {
			if configs++; configs == Kept {
				return out[i:]
			}
		}
	}
	return out
}
