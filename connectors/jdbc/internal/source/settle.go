package source

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/rowcheck"
)

const (
	// maxRequests is how many signals can wait to be repeated.
	maxRequests = 64
	// stampMargin is how long a committed row can stay ahead of a poll: a column may round its timestamp up to a whole
	// second, and MySQL's clock is read in whole seconds.
	stampMargin = 2 * time.Second
)

// request is a settle or resend signal. Poll owns it until done is closed.
type request struct {
	id     string
	after  time.Time          // of a settle: each table needs a poll that starts later
	resend *capture.Resending // nil once the rows have been returned
	done   chan struct{}
	err    error
}

// signals passes the signals of troupe verify to Poll.
type signals struct {
	arrived chan *request
	known   []*request // owned by VerifySignal
	waiting []*request // owned by Poll
}

var _ contract.VerifiedTask = (*Task)(nil)

// VerifySignal implements [contract.VerifiedTask].
func (t *Task) VerifySignal(ctx context.Context, s capture.Signal) (capture.Response, error) {
	q, err := t.request(s)
	if err != nil {
		return capture.Response{}, err
	}
	select {
	case <-q.done:
		t.known = slices.DeleteFunc(t.known, func(other *request) bool { return other == q })
		return capture.Response{Message: "Kafka has the rows."}, q.err
	case <-time.After(capture.PendingAfter):
		return capture.Response{Pending: true, Message: "The source has not yet polled all of its tables."}, nil
	case <-ctx.Done():
		return capture.Response{}, ctx.Err()
	}
}

// request returns the request of a signal, and passes it to Poll if it is new.
func (t *Task) request(s capture.Signal) (*request, error) {
	if i := slices.IndexFunc(t.known, func(q *request) bool { return q.id == s.ID }); i >= 0 {
		return t.known[i], nil
	}
	q := &request{id: s.ID, done: make(chan struct{})}
	switch {
	case s.Type == capture.Resend:
		r, err := capture.ParseResending(s)
		if err != nil {
			return nil, err
		}
		q.resend = &r
	case t.c.Mode == Timestamp, t.c.Mode == TimestampIncrementing:
		q.after = time.Now().Add(t.c.Delay + stampMargin)
	default:
		q.after = time.Now()
	}
	select {
	case t.arrived <- q:
		t.known = append(t.known[max(0, len(t.known)+1-maxRequests):], q)
		return q, nil
	default:
		return nil, capture.Conflict("the task has too many signals to handle")
	}
}

// sleep waits until the next poll is due or a signal arrives.
func (s *signals) sleep(ctx context.Context, d time.Duration) {
	if d <= 0 {
		return
	}
	select {
	case q := <-s.arrived:
		s.waiting = append(s.waiting, q)
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// serve advances the requests while no result is open. It returns the rows of a resend.
func (t *Task) serve(ctx context.Context) []data.Record {
	for len(t.arrived) > 0 {
		t.waiting = append(t.waiting, <-t.arrived)
	}
	for i := 0; i < len(t.waiting); {
		q := t.waiting[i]
		if r := q.resend; r != nil {
			var out []data.Record
			q.resend = nil
			if out, q.err = t.resend(ctx, r); len(out) > 0 {
				return out
			}
		}
		if !t.polledSince(q) && q.err == nil {
			i++
			continue
		}
		if q.err == nil {
			q.err = t.tc.(contract.Flusher).FlushPolled(ctx)
		}
		t.waiting = slices.Delete(t.waiting, i, i+1)
		close(q.done)
	}
	return nil
}

// polledSince reports whether a settle has its polls. It brings them forward, unless they would repeat whole tables.
func (t *Task) polledSince(q *request) bool {
	all := true
	for _, r := range t.readers {
		if !r.covered.Before(q.after) {
			continue
		}
		switch all = false; {
		case r.problem != nil:
			q.err = capture.Conflict("the source cannot read %s", r.what)
		case t.c.Mode != Bulk && !r.locked && !r.hold.waiting():
			r.pause = min(r.pause, max(0, q.after.Sub(r.last)))
		}
	}
	return all
}

// resend reads rows by key, and gives them the table's present offset. Another task may have the table.
func (t *Task) resend(ctx context.Context, wanted *capture.Resending) (out []data.Record, _ error) {
	i := slices.IndexFunc(t.readers, func(r *reader) bool { return r.name.String() == wanted.Table })
	if i < 0 {
		return nil, nil
	}
	r := t.readers[i]
	if r.rows != nil || r.trial || r.problem != nil { // its position may have passed rows that were not sent
		return nil, capture.Conflict("the source cannot read %s", r.what)
	}
	k := &rowReader{session: session{c: &t.c}}
	defer k.Close()
	k.add(r.name).changes = maps.Clone(r.changes)
	keys := make([]rowcheck.Key, len(wanted.Keys))
	for i, key := range wanted.Keys {
		keys[i] = rowcheck.Key(key)
	}
	var found []rowcheck.SourceRow
	_, err := k.KeyColumns(ctx, wanted.Table)
	if err == nil {
		found, err = k.Lookup(ctx, wanted.Table, keys)
	}
	if err != nil && outage(err) {
		return nil, capture.Conflict("%v", err)
	} else if err != nil {
		return nil, capture.Refuse("%v", err)
	}
	for _, row := range found {
		row.Snapshot.SourceOffset = r.offset(r.position)
		out = append(out, row.Snapshot)
	}
	return out, nil
}

// noteCovered updates r.covered after an attempt that had no error.
func (r *reader) noteCovered() {
	switch h := &r.hold; {
	case r.more || r.trial:
	case h.waiting():
		if h.released.After(r.covered) {
			r.covered = h.released
		}
	case h.began.IsZero():
		r.covered = r.began
	default:
		r.covered = h.began
	}
}
