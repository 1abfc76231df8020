package verify

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/errtext"
	"github.com/troupeio/troupe/internal/retry"
	"github.com/troupeio/troupe/internal/rowcheck"
)

// stallTimeout is how long a run waits for a connector that makes no progress.
const stallTimeout = 10 * time.Minute

// patience paces a wait, and ends it when its offsets stop moving. The zero value is ready.
type patience struct {
	offsets Offsets
	moved   time.Time
	waits   int
}

// wait pauses before the next attempt. It returns false after stallTimeout without progress, or when ctx is done.
func (p *patience) wait(ctx context.Context, offsets Offsets) bool {
	if p.waits++; p.moved.IsZero() || !maps.Equal(offsets, p.offsets) {
		p.offsets, p.moved = maps.Clone(offsets), time.Now()
	}
	pause := min(time.Duration(p.waits)*20*time.Millisecond, time.Second)
	return time.Since(p.moved) < stallTimeout && retry.Sleep(ctx, pause)
}

func stalled(what string) error {
	return rowcheck.Refuse("%s has made no progress for %s", what, errtext.Duration(stallTimeout))
}

// settle returns when the copy has every change that the sources' databases had committed at the call.
func (r *run) settle(ctx context.Context) (err error) {
	for _, s := range r.Sources {
		if slices.ContainsFunc(r.tables, func(t *table) bool { return t.source == s }) {
			r.doing("waiting for " + s.Name + " to send the latest changes")
			if err := r.signal(ctx, s, capture.Signal{Type: capture.Settle}); err != nil {
				return err
			}
		}
	}
	r.doing("waiting for the sink to commit its records")
	if r.settled, err = r.Sink.Log.Ends(ctx); err != nil {
		return err
	}
	for p := new(patience); ; {
		if r.committed, err = r.Sink.Log.Committed(ctx); err != nil {
			return err
		}
		behind := r.Sink.Log.Behind(ctx, r.committed, r.settled)
		if len(behind) == 0 {
			return nil
		}
		if !p.wait(ctx, behind) {
			return stalled("the sink")
		}
	}
}

// signal returns when every task of a source has finished a signal. It outlasts restarts and moves of the tasks.
func (r *run) signal(ctx context.Context, s *Source, signal capture.Signal) error {
	signal.ID = rand.Text()
	for task, p := 0, new(patience); task < max(1, s.Tasks()); {
		response, failure := s.Signal(ctx, task, signal)
		if failure == nil && !response.Pending {
			task++
			continue
		}
		if rowcheck.Refused(failure) || capture.StatusOf(failure) == http.StatusBadRequest {
			return failure
		}
		var ends Offsets
		if failure == nil || capture.StatusOf(failure) != 0 { // the task is working, perhaps on its first snapshot
			ends, _ = r.Sink.Log.Ends(ctx)
		}
		switch {
		case p.wait(ctx, ends):
		case failure != nil:
			return fmt.Errorf("connector %s: %w", s.Name, failure)
		default:
			return stalled("connector " + s.Name)
		}
	}
	return nil
}

// rewound reports whether the sink's offsets have gone back since the last settle, so that it writes old records.
func (r *run) rewound(ctx context.Context) (bool, error) {
	now, err := r.Sink.Log.Committed(ctx)
	for tp, offset := range r.committed {
		if now[tp] < min(offset, r.settled[tp]) {
			return true, err
		}
	}
	return false, err
}
