package finding

import (
	"context"
	"log/slog"
	"time"

	"github.com/troupeio/troupe/internal/retry"
	"github.com/troupeio/troupe/internal/seldom"
)

const (
	writeTimeout = 10 * time.Second
	// stopTimeout bounds the last write when the node stops. No stored offset depends on that write.
	stopTimeout = time.Second
)

// Run stores the changes of this node's tasks until ctx is done, and then makes a last attempt. It is the only caller
// of [Keeper.write].
func (k *Keeper) Run(ctx context.Context) {
	backoff, failures := retry.Backoff{Initial: 100 * time.Millisecond, Max: 2 * time.Second}, 0
	for k.awaitDue(ctx) {
		err := k.write(ctx, time.Now())
		if err == nil || ctx.Err() != nil {
			failures = 0
			continue
		}
		seldom.Log(k.log, slog.LevelError, "Storing findings failed and is retried. A connector with a new loss "+
			"commits no offsets until then", "error", err)
		retry.Sleep(ctx, backoff.Delay(failures))
		failures++
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	if err := k.write(last, time.Now().Add(repeatInterval)); err != nil {
		k.log.Warn("The last changes of findings were not stored", "error", err)
	}
}

// awaitDue blocks until a change must be written. It returns false when ctx is done.
func (k *Keeper) awaitDue(ctx context.Context) bool {
	for ctx.Err() == nil {
		var due <-chan time.Time
		if next := k.nextDue(); !next.IsZero() {
			due = time.After(time.Until(next))
		}
		select {
		case <-due:
			return true
		case <-k.wake:
		case <-ctx.Done():
		}
	}
	return false
}

// nextDue returns the time of the next write, or zero if all changes are stored.
func (k *Keeper) nextDue() (next time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, l := range k.connectors {
		if !l.due.IsZero() && (next.IsZero() || l.due.Before(next)) {
			next = l.due
		}
	}
	return next
}

// write stores the changes of the connectors that are due at the given time.
func (k *Keeper) write(ctx context.Context, at time.Time) error {
	type taken struct {
		ledger  *ledger
		version int64
	}
	var records []Record
	all := make(map[string]taken)
	k.mu.Lock()
	for name, l := range k.connectors {
		if !l.due.IsZero() && !l.due.After(at) {
			records, all[name], l.due = append(records, l.changes(name)...), taken{l, l.version}, time.Time{}
		}
	}
	k.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	err := k.put(ctx, records)

	k.mu.Lock()
	defer k.mu.Unlock()
	for name, t := range all {
		if err != nil {
			t.ledger.due = time.Now()
			continue
		}
		if l := t.ledger; l.urgent > l.durable && l.urgent <= t.version {
			k.blocked.Add(-1)
		}
		t.ledger.confirm(t.version)
		k.forgetIfEmpty(name)
	}
	k.lastErr = err
	close(k.written)
	k.written = make(chan struct{})
	return err
}
