package cdctest

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/rowcheck"
)

func (k *Task) must(err error) {
	k.t.Helper()
	if err != nil {
		k.t.Fatal(err)
	}
}

// RowReader returns a reader with the task's configuration, and its tables.
func (k *Task) RowReader() (rowcheck.Reader, []rowcheck.Table) {
	k.t.Helper()
	env := rowcheck.Environment{Kafka: k.Context.Kafka}
	reader, err := k.plugin.NewConnector().(contract.RowSource).RowReader(env, k.config)
	k.must(err)
	k.t.Cleanup(reader.Close)
	tables, err := reader.Tables(k.t.Context())
	k.must(err)
	return reader, tables
}

// Resend has the task send rows again.
func (k *Task) Resend(table string, keys ...rowcheck.Key) *Task {
	k.t.Helper()
	r := capture.Resending{Table: table}
	for _, key := range keys {
		r.Keys = append(r.Keys, []byte(key))
	}
	body, err := json.Marshal(r)
	k.must(err)
	return k.Signal(capture.Resend, body)
}

// CheckRows checks the row reader and the signals of troupe verify. The task streams only the empty table a, which has
// the integer key id and the text column v. exec must not call Fatal, because another goroutine also uses it.
func (k *Task) CheckRows(t *testing.T, exec func(statement string) error) {
	k.must(exec("INSERT INTO a VALUES (1, 'a'), (2, 'b'), (3, 'c'), (4, 'd'), (5, 'e')"))
	if got := Describe(k.Signal(capture.Settle, nil).Records); got != "c1 c2 c3 c4 c5" {
		t.Fatalf("after settle, the records are %q", got)
	}
	streamed := k.Take(5)
	reader, tables := k.RowReader()
	table, keys := tables[0].Name, []rowcheck.Key{}
	for after, more := rowcheck.Key(""), true; more; more = after != "" {
		rows, next, err := reader.Scan(t.Context(), table, after, 2)
		k.must(err)
		for _, row := range rows {
			want := streamed[len(keys)]
			if got := row.AsUpdate; got.Topic != want.Topic || tables[0].Topic != want.Topic ||
				!got.ValueSchema.Equal(want.ValueSchema) || !Field(got.Value, "after").Equal(Field(want.Value, "after")) {
				t.Errorf("read %v, and streamed %v", got.Value, want.Value)
			}
			keys = append(keys, row.Key)
		}
		after = next
	}
	absent, ok := reader.KeyOf(table, []string{"9"})
	if _, bad := reader.KeyOf(table, []string{"1 OR true"}); !ok || bad || len(keys) != 5 {
		t.Fatalf("scanned %d rows; a number is a key: %t; a condition is a key: %t", len(keys), ok, bad)
	}
	if got := Describe(k.Resend(table, keys[1], absent, absent).Records); got != "d9 -9 r2" {
		t.Fatalf("after resend, the records are %q", got)
	}
	k.Records = streamed
	k.resendUnderWrites(t, table, keys, exec)
}

// resendUnderWrites checks that no resent record contradicts the changes before it.
func (k *Task) resendUnderWrites(t *testing.T, table string, keys []rowcheck.Key, exec func(string) error) {
	done := make(chan error, 1)
	go func() {
		var err error
		for i := 0; i < 300 && err == nil; i++ {
			statement := []string{"DELETE FROM a WHERE id = $id", "INSERT INTO a VALUES ($id, '$v')",
				"UPDATE a SET v = '$v' WHERE id = $id"}[i/5%3]
			err = exec(strings.NewReplacer("$id", fmt.Sprint(i%5+1), "$v", fmt.Sprint(i)).Replace(statement))
		}
		done <- err
	}()
	for len(done) == 0 {
		k.Resend(table, keys...)
	}
	k.must(<-done)
	state := map[int64]string{}
	for _, r := range k.Resend(table, keys...).Records {
		if r.Value.IsNull() {
			continue
		}
		id, row := Field(r.Key, "id").Int(), Field(r.Value, "after").String()
		if Field(r.Value, "source", "snapshot").String() == "incremental" && state[id] != row {
			t.Errorf("resent row %d as %s after the change to %s", id, row, state[id])
		}
		state[id] = row
	}
}
