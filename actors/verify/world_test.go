package verify

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/codec/json"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/rowcheck"
)

// change sets a row, or deletes it if value is "".
type change struct{ key, value string }

func (c change) applyTo(rows map[string]string) {
	if rows[c.key] = c.value; c.value == "" {
		delete(rows, c.key)
	}
}

func (c change) record() data.Record {
	r := data.Record{Topic: partition.Topic, Key: data.OfString(c.key)}
	if c.value != "" {
		r.Value = data.OfString(c.value)
	}
	return r
}

var partition = connectors.TopicPartition{Topic: "topic"}

// world models a table, its log, a source task, a topic, a sink task and the copy. It is the run's reader, checker and
// log, and takes random steps around each of their calls. Both tasks deliver at least once.
type world struct {
	rowcheck.Locator // nil: the model has one topic and one sink

	random     *rand.Rand
	table, dst map[string]string
	wal, topic []change
	hot        []string // the keys that the writer flips, deletes and inserts
	chunk      int

	sent, stored       int // positions of the source in wal
	applied, committed int // positions of the sink in topic
	retained           int // the start of topic
	goals              map[string]int

	stuck      bool                // the sink makes no progress
	noSettle   bool                // signals and commits appear finished at once
	noTouched  bool                // the topic appears to have no records
	idOf       func(string) string // the destination's key
	beforeScan func()
}

// newWorld returns a world whose copy is equal, with the keys 0 to rows-1.
func newWorld(seed uint64, rows int, hot ...string) *world {
	w := &world{random: rand.New(rand.NewPCG(seed, 0)), table: map[string]string{}, dst: map[string]string{}, hot: hot,
		chunk: max(rows/3, 1), goals: map[string]int{}, idOf: func(key string) string { return key },
		beforeScan: func() {}}
	for i := range rows {
		w.write(change{strconv.Itoa(i), "a"})
	}
	w.drain()
	return w
}

func (w *world) write(c change) {
	c.applyTo(w.table)
	w.wal = append(w.wal, c)
}

func (w *world) send(n int) {
	w.topic, w.sent = append(w.topic, w.wal[w.sent:w.sent+n]...), w.sent+n
}

func (w *world) apply(n int) {
	for ; n > 0 && !w.stuck; n, w.applied = n-1, w.applied+1 {
		w.topic[w.applied].applyTo(w.dst)
	}
}

func (w *world) drain() {
	w.send(len(w.wal) - w.sent)
	w.apply(len(w.topic) - w.applied)
	w.stored, w.committed = w.sent, w.applied
}

func (w *world) step() {
	for range w.random.IntN(5) {
		switch w.random.IntN(11) {
		case 0, 1, 2:
			if len(w.hot) > 0 {
				w.write(change{w.hot[w.random.IntN(len(w.hot))], []string{"a", "b", ""}[w.random.IntN(3)]})
			}
		case 3, 4:
			w.send(w.random.IntN(len(w.wal) - w.sent + 1))
		case 5, 6:
			w.apply(w.random.IntN(len(w.topic) - w.applied + 1))
		case 7:
			w.stored = w.sent
		case 8:
			w.committed = w.applied
		case 9: // the source restarts
			w.sent = w.stored
		case 10: // the sink restarts
			w.applied = w.committed
		}
	}
}

func (w *world) plan(t *testing.T, r Request) Plan {
	converter, err := json.New(map[string]string{"schemas.enable": "false"}, false)
	if err != nil {
		t.Fatal(err)
	}
	errs, side := &pipeline.Errors{Counters: new(pipeline.Counters)}, pipeline.Side{Converter: converter}
	stages := Stages{&pipeline.Chain{Errors: errs}, &pipeline.Converters{Key: side, Value: side, Errors: errs}}
	return Plan{Request: r, Progress: func(Report) {}, Completed: func(Target) {},
		Shared: func(context.Context, []string) map[string]Sharing { return nil },
		Sources: []*Source{{Name: "source", Reader: w, Stages: stages, Tasks: func() int { return 1 },
			Signal: w.signal}},
		Sink: &Sink{Checker: w, Stages: stages, Log: w, Reads: func(string) bool { return true }}}
}

func (w *world) signal(_ context.Context, _ int, s capture.Signal) (capture.Response, error) {
	if _, known := w.goals[s.ID]; !known {
		request, _ := capture.ParseResending(s) // a settle has no keys
		for _, key := range request.Keys {
			w.wal = append(w.wal, change{string(key), w.table[string(key)]})
		}
		w.goals[s.ID] = len(w.wal)
	}
	w.step()
	return capture.Response{Pending: w.stored < w.goals[s.ID] && !w.noSettle}, nil
}

func (w *world) Tables(context.Context) ([]rowcheck.Table, error) {
	return []rowcheck.Table{{Name: "db.table", Topic: partition.Topic}}, nil
}

func (w *world) KeyColumns(context.Context, string) ([]string, error) { return []string{"id"}, nil }
func (w *world) KeyOf(_ string, v []string) (rowcheck.Key, bool)      { return rowcheck.Key(v[0]), true }
func (w *world) Describe(_ string, key rowcheck.Key) string           { return string(key) }
func (w *world) Target(string) rowcheck.Target                        { return rowcheck.Target{} }
func (w *world) Values(_ string, id rowcheck.RowID) []string          { return []string{string(id)} }
func (w *world) Close()                                               {}

func (w *world) Scan(ctx context.Context, table string, after rowcheck.Key, n int) (
	rows []rowcheck.SourceRow, next rowcheck.Key, err error) {
	w.beforeScan()
	var keys []rowcheck.Key
	for _, key := range slices.Sorted(maps.Keys(w.table)) {
		if key > string(after) {
			keys = append(keys, rowcheck.Key(key))
		}
	}
	if n = min(n, w.chunk); len(keys) > n {
		keys, next = keys[:n], keys[n-1]
	}
	rows, err = w.Lookup(ctx, table, keys)
	return rows, next, err
}

func (w *world) Lookup(_ context.Context, _ string, keys []rowcheck.Key) (rows []rowcheck.SourceRow, _ error) {
	defer w.step()
	for _, key := range keys {
		if value, ok := w.table[string(key)]; ok {
			r := change{string(key), value}.record()
			rows = append(rows, rowcheck.SourceRow{Key: key, Snapshot: r, AsUpdate: r})
		}
	}
	return rows, nil
}

func (w *world) Deletion(_ string, key rowcheck.Key) []data.Record {
	return []data.Record{change{key: string(key)}.record()}
}

func (w *world) Check(_ context.Context, records []data.Record, _ []string) (checks []rowcheck.Check, _ error) {
	defer w.step()
	for _, r := range records {
		id := w.idOf(r.Key.Str())
		value, exists := w.dst[id]
		c := rowcheck.Check{Target: "copy", ID: rowcheck.RowID(id), Exists: exists}
		switch {
		case r.Value.IsNull():
			c.Result = rowcheck.Removal
		case !exists:
			c.Result = rowcheck.Missing
		case value != r.Value.Str():
			c.Result, c.Columns = rowcheck.Changed, []string{"value"}
		}
		checks = append(checks, c)
	}
	return checks, nil
}

func (w *world) Shape(_ context.Context, r data.Record) (rowcheck.Shape, error) {
	return rowcheck.Shape{Target: "copy", Key: r.Key.Str()}, nil
}

func (w *world) Rows(_ context.Context, _ string, each func(rowcheck.RowID) error) error {
	defer w.step()
	for _, key := range slices.Sorted(maps.Keys(w.dst)) {
		if err := each(rowcheck.RowID(key)); err != nil {
			return err
		}
	}
	return nil
}

func (w *world) offsets(n int) (Offsets, error) {
	w.step()
	return Offsets{partition: int64(n)}, nil
}

func (w *world) Starts(context.Context) (Offsets, error)    { return w.offsets(w.retained) }
func (w *world) Ends(context.Context) (Offsets, error)      { return w.offsets(len(w.topic)) }
func (w *world) Committed(context.Context) (Offsets, error) { return w.offsets(w.committed) }

func (w *world) Behind(_ context.Context, from, to Offsets) Offsets {
	if from[partition] < to[partition] && !w.noSettle {
		return from
	}
	return nil
}

func (w *world) Read(_ context.Context, from, to Offsets, each func([]pipeline.Raw) error) error {
	var raws []pipeline.Raw
	for at := max(from[partition], int64(w.retained)); at < to[partition] && !w.noTouched; at++ {
		raw := pipeline.Raw{Topic: partition.Topic, Offset: at, Key: strconv.AppendQuote(nil, w.topic[at].key)}
		if value := w.topic[at].value; value != "" {
			raw.Value = strconv.AppendQuote(nil, value)
		}
		raws = append(raws, raw)
	}
	return each(raws)
}
