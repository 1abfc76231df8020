package cdc

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/connectortest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fakeDatabase replays a log. An entry is "begin", "commit", or "<table> <op> <old id> <new id>".
type fakeDatabase struct {
	log      []string
	outages  map[int]bool // the first connection that reaches such an entry fails before it
	refusals int          // connections to refuse
	snapshot func(r *Run, p Plan) error
	stream   func(ctx context.Context, r *Run) error // runs after the log
	gap      func(offset *data.MapValue) error

	plans    []Plan
	executed []string
}

type fakePosition int // the number of entries that are done

func (p fakePosition) PutOffset(b *data.MapBuilder) { b.PutString("done", data.OfInt64(int64(p))) }

func doneOf(offset *data.MapValue) int {
	v, _ := offset.Get("done")
	return int(v.Int())
}

var errOutage = connectors.Retriable(errors.New("the server is down"))

type fakeSession struct {
	*fakeDatabase
	run *Run
}

func (db *fakeDatabase) Connect(_ context.Context, r *Run) (Session, error) {
	if db.refusals > 0 {
		db.refusals--
		return nil, errOutage
	}
	return fakeSession{db, r}, nil
}

func (s fakeSession) Inspect(context.Context) (state State, _ error) {
	if s.gap != nil {
		state.Gap = s.gap(s.run.Offset)
	}
	return state, nil
}

func (s fakeSession) Tables(context.Context) ([]TableID, error) { return []TableID{{"s", "a"}}, nil }

func (s fakeSession) Prepare(_ context.Context, p Plan) error {
	if s.plans = append(s.plans, p); p.Fresh {
		s.run.Emitter.Advance(fakePosition(0))
	}
	return nil
}

func (s fakeSession) Snapshot(_ context.Context, p Plan) error {
	if s.snapshot == nil {
		return nil
	}
	return s.snapshot(s.run, p)
}

func (s fakeSession) Execute(_ context.Context, sql string) error {
	s.executed = append(s.executed, sql)
	return nil
}

func (s fakeSession) Close() {}

func (s fakeSession) Stream(ctx context.Context) error {
	e, done := s.run.Emitter, doneOf(s.run.Emitter.Offset())
	var tx Transaction
	for i, entry := range s.log {
		if entry == "begin" {
			tx = Transaction{ID: strconv.Itoa(i)}
		}
		var err error
		switch {
		case i == done-1 && entry != "commit":
			err = e.Begin(tx, nil)
		case i < done:
		case s.outages[i]:
			delete(s.outages, i)
			err = errOutage
		case entry == "begin":
			err = e.Begin(tx, fakePosition(i+1))
		case entry == "commit":
			err = e.Commit(tx, fakePosition(i+1))
		default:
			err = e.Emit(s.change(entry, fakePosition(i+1)))
		}
		if err != nil {
			return err
		}
	}
	if s.stream != nil {
		return s.stream(ctx, s.run)
	}
	e.CaughtUp(true)
	return block(ctx, e)
}

// block waits as a stream without changes does.
func block(ctx context.Context, e *Emitter) error {
	return e.Wait(func() error {
		<-ctx.Done()
		return ctx.Err()
	})
}

func (s fakeSession) change(entry string, at Position) *Change {
	words := strings.Fields(entry)
	table, err := s.run.Table(Definition{ID: TableID{"s", words[0]}, Key: []int{0},
		Columns: []Column{{Name: "id", Schema: data.StringSchema}}})
	if err != nil {
		panic(err)
	}
	row := func(id string) []data.Value {
		if id == "-" {
			return nil
		}
		return []data.Value{data.OfString(id)}
	}
	schema := s.run.Settings.SourceSchema("source").MustBuild()
	return &Change{Op: Op(words[1][0]), Table: table, Before: row(words[2]), After: row(words[3]), At: at,
		Source: structOf(schema, s.run.Settings.SourceValues(schema, "db")...)}
}

func fakeDialect(db Database) *Dialect {
	d := &Dialect{Class: "Fake", Name: "fake", Metric: "fake", Port: 1, SourceMaker: "Maker",
		New: func(*Settings) (Database, error) { return db, nil }}
	d.Def = sync.OnceValue(func() *configdef.Def { return Define(d) })
	return d
}

// configOf returns a valid configuration with additional settings of the form name=value.
func configOf(settings ...string) map[string]string {
	config := map[string]string{"topic.prefix": "t", "database.hostname": "h", "database.user": "u"}
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		config[name] = value
	}
	return config
}

func settingsOf(t *testing.T, settings ...string) *Settings {
	t.Helper()
	s, err := Parse(fakeDialect(nil), configOf(settings...))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

var partition = data.NewStringMap("server", data.OfString("t"))

// taskContext adds transaction boundaries to the usual context.
type taskContext struct {
	*connectortest.Context
	connectors.Transactional
}

type noBoundaries struct{}

func (noBoundaries) TransactionContext() connectors.TransactionContext { return nil }

func newContext(t *testing.T, stored *data.MapValue) taskContext {
	tc := taskContext{connectortest.NewContext(t), noBoundaries{}}
	if stored != nil {
		tc.Store(partition, stored)
	}
	return tc
}

func start(t *testing.T, db *fakeDatabase, tc taskContext, settings ...string) *task {
	t.Helper()
	tk := &task{dialect: fakeDialect(db)}
	if err := tk.Start(t.Context(), tc, configOf(settings...)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := tk.Stop(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return tk
}

// pollFor polls for a duration of virtual time, or until the task fails.
func pollFor(t *testing.T, tk *task, d time.Duration) (all []data.Record, _ error) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		records, err := tk.Poll(t.Context())
		if err != nil {
			return all, err
		}
		all = append(all, records...)
	}
	return all, nil
}

func mustPoll(t *testing.T, tk *task, d time.Duration) []data.Record {
	t.Helper()
	records, err := pollFor(t, tk, d)
	if err != nil {
		t.Fatal(err)
	}
	return records
}

// describe returns a line for each record, without the offsets that have no record.
func describe(records []data.Record) (lines []string) {
	for _, r := range records {
		if r.OffsetOnly {
			continue
		}
		line := r.Topic + " " + r.Key.Struct().At(0).Str()
		switch value := r.Value.Struct(); {
		case value == nil:
			line += " tombstone"
		case r.Topic == "t.transaction":
			line += fmt.Sprint(" ", value.At(0), " ", value.At(2))
		case strings.HasPrefix(r.Topic, "t."):
			if line += " " + value.At(4).Str(); !value.At(3).IsNull() {
				line += fmt.Sprint(" ", value.At(3).Struct().Values())
			}
		}
		lines = append(lines, line)
	}
	return lines
}
