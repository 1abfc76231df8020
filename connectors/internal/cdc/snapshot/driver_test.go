package snapshot

import (
	"context"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/connectortest"
	"github.com/troupeio/troupe/internal/capture"
)

// driver plays the worker for the tasks of a model, in a synctest bubble.
type driver struct {
	t           *testing.T
	model       *model
	config      map[string]string
	exactlyOnce bool
	storesSoon  bool // the context has the worker's method StoreOffsets

	topic  []data.Record // of all tables
	offset *data.MapValue
	losses []connectors.Finding // of an earlier task; see [rememberingContext]

	task    connectors.SourceTask // nil while none runs
	context *connectortest.Context
	polled  []data.Record // not yet in the topic
}

type exactlyOnceContext struct{ *connectortest.Context }

func (exactlyOnceContext) ExactlyOnce() bool { return true }

func newDriver(t *testing.T, m *model, settings ...string) *driver {
	d := &driver{t: t, model: m, config: map[string]string{"name": "c", "topic.prefix": "t", "database.hostname": "h",
		"database.user": "u", "skipped.operations": "none", "incremental.snapshot.chunk.size": "3"}}
	for i := 0; i < len(settings); i += 2 {
		d.config[settings[i]] = settings[i+1]
	}
	t.Cleanup(d.stop)
	return d
}

func (d *driver) start() {
	d.stop()
	d.task, d.context = d.model.plugin().NewSourceTask(), connectortest.NewContext(nil)
	if d.offset != nil {
		d.context.Store(data.NewStringMap("server", data.OfString("t")), d.offset)
	}
	var tc connectors.SourceTaskContext = d.context
	if d.exactlyOnce {
		tc = exactlyOnceContext{d.context}
	} else if d.storesSoon {
		tc = d.context.Storing(func() {})
	}
	if d.losses != nil {
		tc = rememberingContext{d.context, d}
	}
	if err := d.task.Start(d.t.Context(), tc, d.config); err != nil {
		d.t.Fatal(err)
	}
}

func (d *driver) stop() {
	if d.task != nil {
		if err := d.task.Stop(context.Background()); err != nil {
			d.t.Error(err)
		}
		d.context.Close()
		d.task, d.polled = nil, nil
	}
}

// next delivers one record or offset. It reports false if the task has been idle for longer than any back-off.
func (d *driver) next(store bool) bool {
	for idle := time.Now().Add(12 * time.Second); len(d.polled) == 0; {
		var err error
		if d.polled, err = d.task.Poll(d.t.Context()); err != nil {
			d.t.Fatalf("Poll: %v\n%s", err, d.context.LogText())
		}
		if len(d.polled) == 0 && time.Now().After(idle) {
			return false
		}
	}
	r := d.polled[0]
	if !r.OffsetOnly {
		d.topic = append(d.topic, r)
	}
	if store {
		d.offset = r.SourceOffset.Map()
		d.context.Commit(d.polled[:1])
	}
	d.polled = d.polled[1:]
	return true
}

// deliver delivers up to n entries, and reports whether there were that many.
func (d *driver) deliver(n int, store bool) bool {
	for range n {
		if !d.next(store) {
			return false
		}
	}
	return true
}

func (d *driver) drain() {
	for d.next(true) {
	}
}

// signal sends a REST signal, and delivers entries until it is acknowledged.
func (d *driver) signal(id, kind, body string) (response capture.Response, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		handle := d.context.Capture().Handler()
		response, err = handle(d.t.Context(), capture.Signal{ID: id, Type: kind, Data: []byte(body)})
	}()
	for {
		synctest.Wait()
		select {
		case <-done:
			return response, err
		default:
		}
		if !d.next(true) {
			d.t.Fatalf("the signal got no response\n%s", d.context.LogText())
		}
	}
}

func (d *driver) mustSignal(id, kind, body string) {
	d.t.Helper()
	if _, err := d.signal(id, kind, body); err != nil {
		d.t.Fatal(err)
	}
}

// event is a change record in short.
type event struct {
	table, op, marker string
	id                int64
	row               modelRow
}

func (d *driver) events() (events []event) {
	for _, r := range d.topic {
		table, ok := strings.CutPrefix(r.Topic, "t.s.")
		if !ok || r.Value.IsNull() {
			continue
		}
		envelope := r.Value.Struct().Values()
		e := event{table: table, op: envelope[4].Str(), marker: envelope[2].Struct().Values()[4].Str()}
		for _, image := range envelope[:2] {
			if !image.IsNull() {
				v := image.Struct().Values()
				e.id, e.row = v[0].Int(), modelRow{v[1].Int(), v[2].Int()}
			}
		}
		events = append(events, e)
	}
	return events
}

// replay applies the topic by key, and compares the result with the tables. check sees each event with the row that
// it replaces.
func (d *driver) replay(check func(e event, old modelRow, exists bool) bool) {
	d.t.Helper()
	copies := map[string]modelTable{}
	for _, name := range d.model.names {
		copies[name] = modelTable{}
	}
	for i, e := range d.events() {
		table := copies[e.table]
		old, exists := table[e.id]
		if check != nil && !check(e, old, exists) {
			d.t.Fatalf("event %d %+v follows %+v (exists: %v)\n%v", i, e, old, exists, d.events())
		}
		switch e.op {
		case "t":
			clear(table)
		case "d":
			delete(table, e.id)
		default:
			if e.row.blob == placeholder.Int() && exists {
				e.row.blob = old.blob
			}
			table[e.id] = e.row
		}
	}
	for name, want := range d.model.now() {
		if !maps.Equal(copies[name], want) {
			d.t.Fatalf("table %s:\n got %v\nwant %v\n%v\n%s", name, copies[name], want, d.events(), d.context.LogText())
		}
	}
}

// noRepeats accepts an event only if it is the next step in its row's life.
func noRepeats(e event, old modelRow, exists bool) bool {
	switch e.op {
	case "r", "c":
		return !exists
	case "u":
		return exists && e.row.version > old.version
	}
	return exists || e.op == "t"
}
