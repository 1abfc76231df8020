package source

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// settleTime is how long a transaction may take from its timestamp to its first write. It also covers
	// columns that keep whole seconds.
	settleTime = time.Second
	// longHold is how long a transaction holds rows back before the status names it.
	longHold = time.Second
	// Limits of the pause between two checks whether the writers have ended.
	firstRecheck = 20 * time.Millisecond
	lastRecheck  = 5 * time.Second
)

// hold keeps the position in a PostgreSQL table from passing rows that are not committed yet. A key is the
// incrementing column's value, or the timestamp in the other two modes. Three steps run in this order, each in a
// transaction of its own, and so with its own snapshot at any isolation level:
//
//  1. Take a bound: the highest committed key.
//  2. List the writers: the transactions that have locked the table or its sequence for writing.
//  3. When those writers have ended, read up to the bound.
//
// Keys grow with time, so each key up to the bound was assigned before step 1. An INSERT or UPDATE locks the table,
// and nextval locks the sequence, before a key is assigned, and PostgreSQL releases the locks only after the commit
// is visible. So at step 2 a row up to the bound is either visible or belongs to a listed writer, and step 3 sees it.
// now() is older than the lock, as it is the start of the transaction; step 2 therefore waits until a timestamp
// is settleTime old.
//
// Writers that start later do not delay a bound. Each poll takes a new bound while older ones wait, so overlapping
// writers never starve the reader. Nothing is stored: after a restart the steps start again from the offset.
type hold struct {
	bounds  []bound  // waiting, oldest first
	writers []writer // of the last listing
	listing int      // counts the listings
	taken   time.Time
	passed  bool // a bound was released since bounds was last empty
	// locked is since when an exclusive lock has kept the reader out, or zero. Other tables are read meanwhile.
	locked time.Time
	locks  lockView
	// The starts of the attempts that took the newest bound, and the bound that the last call of release passed.
	began, released time.Time
}

// bound is a key up to which rows can be read once its writers have ended.
type bound struct {
	key     string    // in the server's text, so that it returns unchanged
	settled time.Time // when its writers can be listed
	listing int       // the first one after that, or 0
	began   time.Time // the start of the attempt that took it
}

// writer is an open transaction that writes to the table.
type writer struct {
	id      string // virtualtransaction
	pid     string // "" for a prepared transaction
	listing int    // the first one that had it
	seen    time.Time
	name    string // for the status, once it has held rows for longHold
}

// release returns the key up to which r can read now, or "" if there is nothing to read.
func (h *hold) release(ctx context.Context, p *postgres, r *reader, now, end instant) (string, error) {
	h.released = time.Time{}
	fresh := len(h.bounds) == 0 || !h.locked.IsZero() || time.Since(h.taken) >= r.c.PollInterval
	if fresh {
		switch err := h.take(ctx, p, r, now, end); {
		case err == nil:
			h.locked = time.Time{}
		case !lockedOut(err):
			return "", err
		case h.locked.IsZero():
			h.locked, h.bounds = time.Now(), nil
		}
	}
	if h.locks.via == nil || h.locks.via != p && h.waiting() {
		if err := h.locks.inspect(ctx, p, r); err != nil {
			return "", err
		}
	}
	if !h.waiting() {
		return "", nil
	}
	begun := time.Now()
	open, err := h.locks.writers(ctx, r)
	if err != nil {
		return "", err
	}
	key := h.advance(open, begun)
	if len(h.bounds) > 0 && fresh && r.selection.mode == Incrementing {
		if key, err = h.beforeGap(ctx, p, r, key); err != nil {
			return "", err
		}
	}
	for i := range h.writers {
		if w := &h.writers[i]; w.name == "" && h.heldBy(*w) && time.Since(w.seen) >= longHold {
			w.name = p.describeWriter(ctx, *w)
		}
	}
	return key, nil
}

// take adds a bound if the table has rows after the position.
func (h *hold) take(ctx context.Context, p *postgres, r *reader, now, end instant) error {
	id, stamp := r.keys(r.c)
	q := postgresRequest{clock: r.maker.clock, impatient: true}
	if r.selection.mode == Incrementing {
		q.sql = fmt.Sprintf("SELECT max(%[1]s), false FROM %[2]s WHERE %[1]s > $1", id, r.table)
		q.args = []any{r.position.id}
	} else {
		q.sql = fmt.Sprintf("SELECT max(%[1]s), max(%[1]s) >= $3 FROM %[2]s WHERE %[1]s < $2 AND ", stamp, r.table)
		q.args = []any{r.position.stamp, end, now.minus(settleTime)}
		if r.selection.mode == Timestamp {
			q.sql += stamp + " > $1"
		} else { // the first comparison gives an index its range
			q.sql += fmt.Sprintf("%[1]s >= $1 AND (%[1]s > $1 OR %[2]s > $4)", stamp, id)
			q.args = append(q.args, r.position.id)
		}
	}
	found, err := p.collect(ctx, q)
	if err != nil {
		return err
	}
	h.taken, h.began = time.Now(), r.began
	b := bound{key: found[0][0], settled: h.taken, began: r.began}
	if found[0][1] == "t" {
		b.settled = b.settled.Add(settleTime)
	}
	switch n := len(h.bounds); {
	case b.key == "":
		h.bounds = nil
	case n == 0:
		h.bounds, h.passed = append(h.bounds, b), false
	case h.bounds[n-1].key != b.key:
		h.bounds = append(h.bounds, b)
	}
	return nil
}

// advance takes a listing that started at begun. It removes the bounds whose writers have ended, and returns the
// key of the newest of them.
func (h *hold) advance(open []writer, begun time.Time) (key string) {
	h.listing++
	known := make(map[string]writer, len(h.writers))
	for _, w := range h.writers {
		known[w.id] = w
	}
	for i := range open {
		w := &open[i]
		w.listing, w.seen = h.listing, begun
		if old, ok := known[w.id]; ok {
			w.listing, w.seen = old.listing, old.seen
			if w.pid == old.pid {
				w.name = old.name
			}
		} else if strings.HasPrefix(w.id, "-1/") {
			w.listing = 0 // a prepared transaction gets a new id when the server restarts, so it can be of any age
		}
	}
	h.writers = open
	// A writer of one bound that is still open is a writer of all later ones, so equal counts mean equal sets.
	kept, last := h.bounds[:0], -1
	for _, b := range h.bounds {
		if b.listing == 0 && !begun.Before(b.settled) {
			b.listing = h.listing
		}
		n := -1
		if b.listing > 0 {
			n = h.countWriters(b)
		}
		switch {
		case n == 0:
			key, h.passed, h.released, kept = b.key, true, b.began, kept[:0]
		case n > 0 && n == last:
			kept[len(kept)-1].key = b.key
		default:
			kept = append(kept, b)
		}
		last = n
	}
	h.bounds = kept
	return key
}

func (h *hold) countWriters(b bound) (n int) {
	for _, w := range h.writers {
		if w.listing <= b.listing {
			n++
		}
	}
	return n
}

// beforeGap extends the released key over consecutive ids, between which no row can appear. A long transaction
// then holds back only the rows after the first missing id.
func (h *hold) beforeGap(ctx context.Context, p *postgres, r *reader, released string) (string, error) {
	id, _ := r.keys(r.c)
	from, newest := any(r.position.id), h.bounds[len(h.bounds)-1].key
	if h.locks.startsAtOne && r.position.id == -1 {
		from = int64(0)
	}
	if released != "" {
		from = released
	}
	found, err := p.collect(ctx, postgresRequest{args: []any{from, newest}, sql: fmt.Sprintf(`
		SELECT CASE WHEN id - 1 > previous THEN previous ELSE id END FROM (
			SELECT %[1]s::int8 AS id, lag(%[1]s::int8, 1, $1::int8) OVER w AS previous, lead(%[1]s) OVER w AS following
			FROM %[2]s WHERE %[1]s > $1::int8 AND %[1]s <= $2 WINDOW w AS (ORDER BY %[1]s)) x
		WHERE id - 1 > previous OR following IS NULL LIMIT 1`, id, r.table)})
	if err != nil || len(found) == 0 || found[0][0] == fmt.Sprint(from) {
		return released, err
	}
	if found[0][0] == newest {
		h.bounds, h.passed = nil, true
	}
	return found[0][0], nil
}

// waiting reports whether the table has rows, or can have some, that were not released.
func (h *hold) waiting() bool { return len(h.bounds) > 0 || !h.locked.IsZero() }

// heldBy reports whether the oldest waiting rows wait for w.
func (h *hold) heldBy(w writer) bool {
	return !h.locked.IsZero() || len(h.bounds) > 0 && h.bounds[0].listing > 0 && w.listing <= h.bounds[0].listing
}

// holders names the transactions that have held rows back for long, or returns "".
func (h *hold) holders() string {
	var names []string
	for _, w := range h.writers {
		if w.name != "" && h.heldBy(w) {
			names = append(names, w.name)
		}
	}
	slices.Sort(names)
	return strings.Join(abridged(names), ", ")
}

// caughtUp reports whether the rows that a poll found were released, and no later ones wait for long.
func (h *hold) caughtUp() bool {
	return !h.waiting() || h.locked.IsZero() && h.passed && h.holders() == ""
}

// pause returns how long to wait before the next release, at most interval.
func (h *hold) pause(interval time.Duration) time.Duration {
	if !h.waiting() {
		return interval
	}
	waited := time.Since(h.locked)
	if len(h.bounds) > 0 {
		waited = time.Since(h.bounds[0].settled)
	}
	if waited < 0 {
		return min(-waited, interval)
	}
	return min(max(waited/4, firstRecheck), lastRecheck, interval)
}
