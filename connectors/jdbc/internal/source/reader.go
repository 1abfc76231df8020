package source

import (
	"context"
	"errors"
	"log/slog"
	"math/big"
	"regexp"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/database"
	"github.com/troupeio/troupe/internal/scalar"
)

var (
	errNoTimestamp = errors.New("it is not a date or a timestamp; name such a column in timestamp.column.name")
	// errChanged ends the connection, and with it what is known of the tables.
	errChanged = connectors.Retriable(errors.New("the table was changed"))

	legalTopic = regexp.MustCompile(`^[a-zA-Z0-9._-]{1,249}$`)
)

// reader reads one table, or the query, again and again.
type reader struct {
	maker
	offsets
	fieldHistory
	selection
	c    *Config
	tc   connectors.SourceTaskContext // takes the findings; nil in a validation
	log  *slog.Logger
	name database.Name // of the table
	what string        // for messages

	template data.Record
	position position // what the next statement goes on from
	stored   bool     // position is set, by a stored offset or by the database's clock
	ready    bool     // the selection's columns are known
	// startsNow reports whether position was just read from the clock, before the timestamp's type was known.
	startsNow bool
	// exact reports whether the server compares keys just as they are read, so that its results need no check.
	exact     bool
	unlimited bool // the row limit is not applied, since it could lose rows
	equalKeys bool // rows with equal keys were seen
	unordered bool // rows out of order were seen
	oldRows   bool // rows that are not after the position were seen
	hold      hold
	times     timeCheck
	ends      endCheck

	last  time.Time     // when the last attempt ended
	pause time.Duration // until the next one
	whole bool          // the last attempt left no rows to read

	began   time.Time   // when the last attempt started
	covered time.Time   // the start of the latest poll whose rows have all been returned
	primary []keyColumn // set in a [rowReader], whose results end with these columns' texts

	locked  bool  // the last attempt gave up waiting for a lock
	problem error // why the last attempt failed
	retries int   // failed attempts since the problem began
	// trial reports whether rows are read without being sent, until the problem is gone. Otherwise each attempt
	// would repeat the rows before the bad one.
	trial    bool
	reported string // the reader's line in the status

	// Of the open result:
	progress
	sent   bool // some of its rows were returned
	size   int  // of the last row, in bytes
	rows   rows
	schema *data.Schema // of the last one, too
	id     int          // fields
	stamps []int
	// In timestamp mode the last row waits for the next one, which says whether there are
	// more of its timestamp.
	held      data.Record
	heldStamp instant
	holds     bool
}

func newReader(c *Config, log *slog.Logger, clock *clock, name database.Name) *reader {
	r := &reader{c: c, log: log, name: name}
	r.maker.clock, r.maker.stamp, r.maker.mapping = clock, logicalStamp, c.Numeric
	if g, ok := stamps[c.Granularity]; ok {
		r.maker.stamp = g.value
	}
	r.selection = selection{mode: c.Mode}
	r.offsets.mode = c.Mode
	r.position = position{c.IncrementingInitial, instant{c.TimestampInitial.Unix(), int64(c.TimestampInitial.Nanosecond())}}
	r.ends.origin = r.position
	topic := c.TopicPrefix + name.Table
	var partition *data.MapValue
	if name.Table == "" {
		r.what = "the query"
		partition = data.NewStringMap(queryKey, data.OfString(queryKey))
	} else {
		r.table = c.quoted(name)
		r.what, r.query = "table "+r.table, "SELECT * FROM "+r.table
		partition = c.partitions(name)[0]
		r.exact = c.Server.Kind == database.PostgreSQL || c.Server.Kind == database.MySQL
	}
	r.template = data.NewSourceRecord(partition, data.SourceOffset{}, topic, nil, data.Null)
	return r
}

// due returns when the next attempt starts.
func (r *reader) due() time.Time {
	if r.last.IsZero() {
		return r.last
	}
	return r.last.Add(r.pause)
}

// open sends the statement for what is new. It leaves rows nil if nothing can be read now.
func (r *reader) open(ctx context.Context, l link) error {
	if r.rows != nil && r.rewind {
		r.position = r.from
	}
	if r.rows != nil && r.problem == nil && r.restartRepeats() {
		r.reportRepeats()
	}
	r.rows, r.sent, r.holds, r.held = nil, false, false, data.Record{}
	r.progress, r.began = progress{}, time.Now()
	if !r.ready {
		if err := r.prepare(ctx, l); err != nil {
			return err
		}
		r.ready = true
	}
	w, some, err := r.nextWindow(ctx, l)
	if err != nil {
		return statementError{err}
	}
	r.progress = progress{from: r.position, highest: r.position, earlier: r.position, rewind: r.trial}
	if !some {
		return nil
	}
	if w, err = r.page(ctx, l, w); err != nil {
		return err
	}
	return r.run(ctx, l, w, r.position)
}

// now reads the server's clock as the timestamp column would record it.
func (r *reader) now(ctx context.Context, l link) (instant, error) {
	if l, ok := l.(*sqlLink); ok {
		if d, ok := l.dialect.(*sqlserver); ok {
			return d.nowFor(ctx, l, r)
		}
	}
	return l.now(ctx, r.maker.clock)
}

// nextWindow finds how far the next statement can read, and reports whether it can find rows.
func (r *reader) nextWindow(ctx context.Context, l link) (w window, some bool, err error) {
	var now instant
	if r.selection.mode == Timestamp || r.selection.mode == TimestampIncrementing {
		if now, err = r.now(ctx, l); err != nil {
			return w, false, err
		}
		r.times.run(ctx, l, r, now)
	}
	r.ends.run(ctx, l, r, now)
	end := now.minus(r.c.Delay)
	w = window{r.selection, end}
	p, ok := l.(*postgres)
	if ok && r.selection.mode == Bulk && len(r.c.Tables) > 1 { // a locked table must not delay the others
		_, err = p.collect(ctx, postgresRequest{sql: r.query + " LIMIT 0", impatient: true})
		return w, true, err
	}
	if !ok || r.table == "" || r.selection.mode == Bulk {
		return w, true, nil
	}
	key, err := r.hold.release(ctx, p, r, now, end)
	w.bounded, w.end = true, key
	return w, key != "", err
}

// run opens the result of a statement.
func (r *reader) run(ctx context.Context, l link, w window, from position) error {
	rows, err := l.query(ctx, r, w.statement(r.c), w.arguments(from))
	if err != nil {
		return statementError{err}
	}
	r.rows, r.stamps = rows, nil
	return nil
}

// finish ends an attempt that had no error. read reports whether it had a result.
func (r *reader) finish(read bool) {
	r.last, r.pause = time.Now(), r.hold.pause(r.c.PollInterval)
	r.noteCovered()
	r.whole = !r.more && r.hold.caughtUp()
	r.Arena = data.Arena{} // it refers to the last rows
	switch {
	case !read && r.hold.waiting(): // a problem can still be ahead
	case r.trial:
		r.position, r.trial, r.whole, r.pause = r.from, false, false, 0
	default:
		r.problem = nil
	}
	r.ends.endRisk(r)
}

// nextRow moves to the next row. It closes the result at its end.
func (r *reader) nextRow() (bool, error) {
	if r.peeked {
		r.peeked = false
		return true, nil
	}
	more, err := r.rows.next()
	switch {
	case err != nil:
		return false, statementError{err}
	case !more:
		r.rows = nil
	case r.stamps == nil:
		err = r.begin()
	}
	return more, err
}

// begin finds the fields that the offsets come from, at the first row of a result.
func (r *reader) begin() error {
	if r.c.FixedTopics && r.table != "" && !legalTopic.MatchString(r.template.Topic) {
		return connectors.ConfigError("%q, the topic of %s, is not a legal topic name: Kafka allows at most 249 "+
			"letters, digits, dots, underscores and hyphens. Rename the topic with a RegexRouter transform, or "+
			"exclude the table", r.template.Topic, r.what)
	}
	r.schema = r.rows.schema()
	r.template.ValueSchema = r.schema
	r.stamps = make([]int, len(r.timestamps))
	for i, name := range r.timestamps {
		if r.stamps[i] = fieldOf(r.schema, name); r.stamps[i] < 0 {
			return connectors.ConfigError("%s: %s has no column %s of a date or time type; select or name one",
				r.c.timestampSetting(), r.what, name)
		}
	}
	if r.selection.mode.hasID() {
		if r.id = fieldOf(r.schema, r.selection.id); r.id < 0 {
			return connectors.ConfigError("%s: %s has no column %s of a numeric type; select or name one",
				r.c.incrementingSetting(), r.what, r.selection.id)
		}
	}
	return nil
}

// fill appends records of the open result to out, until there are as many as asked for.
// It closes the result at its end.
func (r *reader) fill(out []data.Record, most int) ([]data.Record, error) {
	size, late := 0, stopwatch{begun: time.Now()}
	for len(out) < most && size < batchBytes && !late.after(slowRows) {
		more, err := r.nextRow()
		if err != nil {
			return r.interrupted(out), err
		}
		if !more {
			if r.holds { // it is the last of its timestamp
				out = r.release(out, r.heldStamp)
			}
			return out, nil
		}
		if out, err = r.take(out); err != nil {
			return out, err
		}
		size += r.size
	}
	if r.selection.mode.hasID() {
		return r.peek(out)
	}
	return out, nil
}

// stopwatch looks at the clock, which costs as much as two values, more and more seldom
// while it is asked often.
type stopwatch struct {
	begun, seen time.Time
	skip, pause int
}

func (s *stopwatch) after(d time.Duration) bool {
	if s.skip > 0 {
		s.skip--
		return false
	}
	now := time.Now()
	if s.pause = min(2*s.pause+1, 63); now.Sub(s.seen) > time.Millisecond*time.Duration(s.pause) {
		s.pause = 0 // rows are slow
	}
	s.seen, s.skip = now, s.pause
	return now.Sub(s.begun) > d
}

// take makes a record of the current row.
func (r *reader) take(out []data.Record) ([]data.Record, error) {
	// A row's size is known only after it was read. With the size of the row before, a large row ends its group.
	r.Begin(r.size)
	value, slots := r.Struct(r.schema)
	var err error
	if r.size, err = r.rows.read(&r.maker, slots); err != nil {
		if errors.Is(err, errReshaped) {
			if err = r.begin(); err == nil {
				return r.take(out)
			}
		}
		return r.checkTie(out), err
	}
	p := r.position
	if r.selection.mode != Bulk {
		id := data.Null
		if r.selection.mode.hasID() {
			id = slots[r.id]
		}
		if p, err = r.key(id); err != nil {
			return out, err
		}
		if p == r.highest && r.tied > 0 && r.selection.mode.hasID() {
			out = r.tie(out)
		}
		var admitted bool
		if p, admitted, err = r.admit(p); !admitted {
			return out, err
		}
	}
	if r.selection.mode == Timestamp {
		if r.holds {
			done := r.position.stamp
			if p.stamp != r.heldStamp {
				done = r.heldStamp
			}
			out = r.release(out, done)
		}
		r.held, r.heldStamp, r.holds = r.template, p.stamp, true
		r.held.Value = data.OfStruct(value)
		return out, nil
	}
	r.position = p
	out = append(out, r.template)
	rec := &out[len(out)-1]
	rec.Value, rec.SourceOffset = data.OfStruct(value), r.offset(p)
	return out, nil
}

// key returns the position of the current row. The mode timestamp does not use id.
func (r *reader) key(id data.Value) (p position, err error) {
	p = r.position
	if r.selection.mode != Timestamp {
		p.id, err = r.identity(id)
	}
	if r.selection.mode != Incrementing && err == nil {
		p.stamp, err = r.timestamp()
	}
	return p, err
}

// release appends the row that waited. Its offset is the last timestamp of which all rows
// are out with it, so that a restart repeats rows of one timestamp but loses none.
func (r *reader) release(out []data.Record, done instant) []data.Record {
	r.position.stamp, r.holds = done, false
	r.held.SourceOffset = r.offset(r.position)
	out = append(out, r.held)
	r.held = data.Record{}
	return out
}

// identity returns the value of the incrementing column.
func (r *reader) identity(v data.Value) (int64, error) {
	var problem string
	switch v.Kind() {
	case data.KindInt8, data.KindInt16, data.KindInt32, data.KindInt64:
		return v.Int(), nil
	case data.KindDecimal:
		d := v.Decimal()
		whole, exact := d.Unscaled, true
		if d.Scale != 0 { // a bare numeric has a scale, although its values can be whole numbers
			whole = new(big.Int)
			exact = scalar.ShiftBig(whole, d.Unscaled, -int(d.Scale))
		}
		if exact && whole.IsInt64() {
			return whole.Int64(), nil
		}
		problem = "has decimal places, or a value beyond 64 bits"
	case data.KindNull:
		problem = "is null in a row"
	default:
		problem = "has the type " + r.schema.Fields()[r.id].Schema.Type().String()
	}
	return 0, connectors.Errorf("%s: the column %s of %s %s. Name a column of integers that are never null, "+
		"or use mode=timestamp", r.c.incrementingSetting(), r.selection.id, r.what, problem)
}

// timestamp returns the value of the first timestamp column that has one.
func (r *reader) timestamp() (instant, error) {
	for i, field := range r.stamps {
		at, ok, err := r.rows.instant(&r.maker, field)
		if err != nil {
			return at, connectors.Errorf("reading the timestamp column %s of %s: %w", r.timestamps[i], r.what, err)
		}
		if ok {
			return at, nil
		}
	}
	return instant{}, connectors.Errorf("all timestamp columns %v are null in a row of %s", r.timestamps, r.what)
}
