package cdctest

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

var requests atomic.Int64 // a task ignores a signal whose ID its offset has

// RequestSnapshot starts an incremental snapshot of the tables that match the patterns. The task must be streaming.
func (k *Task) RequestSnapshot(patterns ...string) *Task {
	k.t.Helper()
	body, err := json.Marshal(map[string][]string{"data-collections": patterns})
	if err != nil {
		k.t.Fatal(err)
	}
	return k.Signal(capture.ExecuteSnapshot, body)
}

// Signal sends a signal, and polls and stores offsets until the task has confirmed it.
func (k *Task) Signal(kind string, body []byte) *Task {
	k.t.Helper()
	var err error
	var request sync.WaitGroup
	defer request.Wait()
	ctx, cancel := context.WithCancel(k.t.Context())
	defer cancel()
	signal := capture.Signal{ID: fmt.Sprint("request-", requests.Add(1)), Type: kind, Data: body}
	request.Go(func() {
		defer cancel()
		for response := (capture.Response{Pending: true}); response.Pending && err == nil; {
			response, err = k.Context.Capture().Handler()(ctx, signal)
		}
	})
	k.Until("the response to the signal", func() bool {
		k.Store()
		return ctx.Err() != nil
	})
	if request.Wait(); err != nil {
		k.t.Fatalf("the signal %s %s: %v", kind, body, err)
	}
	return k
}

// ColumnType is a type of a server, with values as SQL expressions.
type ColumnType struct {
	SQL     string
	Values  []string                // edge cases
	Random  func(*rand.Rand) string // may be nil
	NoKey   bool                    // the type cannot be in a primary key
	KeyPart string                  // replaces "k" in the primary key, as in "k(20)"
	// Unordered reports whether incremental snapshots cannot read a table with such a key.
	Unordered bool
}

// Forms checks that each value has one form and one schema, as a field and as a key: in the first snapshot, an
// incremental snapshot and the stream, and in tables that were created before and during the stream.
type Forms struct {
	Types []ColumnType
	Exec  func(statements ...string)
	// Start starts a task that takes a first snapshot and captures all tables, with the given names and values of
	// further settings.
	Start func(settings ...string) *Task
}

// randomValues is the number of values that are drawn for each type.
const randomValues = 5

// formTable is a table with the columns id, n, v and, unless the type cannot be a key, k.
type formTable struct {
	ColumnType
	name string
}

func (t formTable) create() []string {
	key := fmt.Sprintf("k %s NOT NULL, PRIMARY KEY (%s, id)", t.SQL, cmp.Or(t.KeyPart, "k"))
	if t.NoKey {
		key = "PRIMARY KEY (id)"
	}
	rows := make([]string, len(t.Values))
	for id, value := range t.Values {
		if !t.NoKey {
			value += ", " + value
		}
		rows[id] = fmt.Sprintf("(%d, 0, %s)", id, value)
	}
	return []string{fmt.Sprintf("CREATE TABLE %s (id INT NOT NULL, n INT, v %s NULL, %s)", t.name, t.SQL, key),
		"INSERT INTO " + t.name + " VALUES " + strings.Join(rows, ", ")}
}

// Run runs the check.
func (f Forms) Run(t *testing.T) {
	random := rand.New(rand.NewPCG(tier.Seed(t), 0))
	var early, late []formTable
	for i, c := range f.Types {
		for n := 0; c.Random != nil && n < randomValues; n++ {
			c.Values = append(slices.Clip(c.Values), c.Random(random))
		}
		early = append(early, formTable{c, fmt.Sprint("early_", i)})
		late = append(late, formTable{c, fmt.Sprint("late_", i)})
		f.Exec(early[i].create()...)
	}
	c := formCheck{T: t, first: map[formID]form{},
		task: f.Start("incremental.snapshot.chunk.size", "3", "tombstones.on.delete", "false")}
	c.expect("the first snapshot", "r", early)
	for _, table := range late {
		f.Exec(table.create()...)
	}
	c.expect("an insert", "c", late)

	all := slices.Concat(early, late)
	ordered := slices.DeleteFunc(slices.Clone(all), func(t formTable) bool { return t.Unordered })
	patterns := make([]string, len(ordered))
	for i, table := range ordered {
		patterns[i] = `.*\.` + table.name
	}
	c.task.RequestSnapshot(patterns...)
	c.expect("an incremental snapshot", "r", ordered)
	for _, table := range all {
		f.Exec("UPDATE " + table.name + " SET n = 1")
	}
	c.expect("an update", "u", all)
	for _, table := range all {
		f.Exec("DELETE FROM " + table.name)
	}
	c.expect("a delete", "d", all)
}

// formID identifies a value by its type, its SQL expression and its column.
type formID struct{ typ, expression, column string }

type form struct {
	schema *data.Schema
	value  data.Value
}

type formCheck struct {
	*testing.T
	task  *Task
	first map[formID]form // as the first snapshot has them
}

// expect takes one record for each row of the tables, and compares it with the first snapshot's.
func (c formCheck) expect(phase, op string, tables []formTable) {
	c.Helper()
	due := map[string]formTable{} // by table and id
	for _, t := range tables {
		for id := range t.Values {
			due[fmt.Sprint(t.name, " ", id)] = t
		}
	}
	for len(due) > 0 {
		c.task.Until(phase, func() bool {
			if losses := c.task.Context.Losses(); len(losses) > 0 {
				c.Fatalf("%s has losses: %+v", phase, losses)
			}
			return len(c.task.Records) > 0
		})
		r := c.task.Take(1)[0]
		if Field(r.Value, "op").IsNull() {
			continue // a schema change
		}
		id := Field(r.Key, "id").Int()
		row := fmt.Sprint(Field(r.Value, "source", "table").Str(), " ", id)
		t, ok := due[row]
		if delete(due, row); !ok || Field(r.Value, "op").Str() != op {
			c.Fatalf("%s has the unexpected record %v", phase, r.Value)
		}
		where := phase + " of " + t.name
		if !t.NoKey {
			c.compare(where, formID{t.SQL, t.Values[id], "k"}, r.Key)
		}
		if op != "d" {
			c.compare(where, formID{t.SQL, t.Values[id], "v"}, Field(r.Value, "after"))
		}
	}
}

func (c formCheck) compare(where string, id formID, row data.Value) {
	c.Helper()
	got := form{value: Field(row, id.column)}
	if got.value.IsNull() {
		c.Errorf("%v is null or absent in %s", id, where)
		return
	}
	got.schema = row.Struct().Schema().Field(id.column).Schema
	switch want, ok := c.first[id]; {
	case !ok:
		c.first[id] = got
	case !got.value.Equal(want.value):
		c.Errorf("%v is %v in %s, and %v in the first snapshot", id, got.value, where, want.value)
	case !got.schema.Equal(want.schema):
		c.Errorf("%v has the schema %v %v in %s, and %v %v in the first snapshot", id, got.schema,
			got.schema.Params(), where, want.schema, want.schema.Params())
	}
}
