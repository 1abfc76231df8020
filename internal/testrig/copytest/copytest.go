// Package copytest checks that the values of every column type reach each target of an exact copy.
package copytest

import (
	"context"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/dev/devregistry"
	"github.com/troupeio/troupe/codec/avro"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/codec/json"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/connectortest"
	"github.com/troupeio/troupe/connectors/jdbc"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/rowcheck"
	"github.com/troupeio/troupe/internal/tablecopy"
	"github.com/troupeio/troupe/internal/testrig/cdctest"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

const sqlite dbtest.Kind = "sqlite"

// Matrix copies a table for each type from a capture through a converter to the sink, which creates the tables. The
// gate copies between servers of one kind with JSON. The proofs add Avro and the other targets.
type Matrix struct {
	cdctest.Forms
	Kind   dbtest.Kind
	Source *dbtest.Server
	// Twin returns an empty database of the source's kind, with the extensions that the types need.
	Twin func(*testing.T) *dbtest.Server
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Run checks that each value arrives equal, or that the target cannot hold it and the error names its column.
func (m Matrix) Run(t *testing.T) {
	m.Types = variants(m.Types)
	records, capture := m.capture(t)
	reader, tables := capture.RowReader()
	source := database{m.Kind, m.Source.Open(t)}
	want := make([]map[int64]sql.NullString, len(m.Types))
	for i := range m.Types {
		want[i] = source.read(t, table(i))
	}
	for _, kind := range []dbtest.Kind{dbtest.KindPostgreSQL, dbtest.KindMySQL, dbtest.KindMariaDB, sqlite} {
		for _, format := range []string{"json", "avro"} {
			t.Run(string(kind)+" "+format, func(t *testing.T) {
				if kind != m.Kind || format != "json" {
					tier.Proof(t)
				}
				tc := connectortest.NewContext(nil)
				target, task, checker := m.startSink(t, kind, tc)
				convert := roundTrip(t, format)
				for i, c := range m.Types {
					t.Run(c.SQL+map[bool]string{false: " key"}[c.NoKey], func(t *testing.T) {
						refused := put(t, task, convert(t, records[table(i)]))
						got := target.read(t, table(i))
						m.compare(t, c.SQL, kind, want[i], got, refused)
						checkSigns(t, table(i), kind, want[i], got, tc.Losses())
						verifier{reader, tables, checker, target, convert}.run(t, c, table(i), refused)
					})
				}
			})
		}
	}
}

// variants returns each type as a plain column, and in the proofs also as a part of the key.
func variants(types []cdctest.ColumnType) (all []cdctest.ColumnType) {
	for _, c := range types {
		if tier.Proofs() && !c.NoKey && c.KeyPart == "" {
			all = append(all, c)
		}
		c.NoKey = true
		all = append(all, c)
	}
	return all
}

func table(i int) string { return fmt.Sprint("typed", i) }

// capture returns the records of each table, which has each value once in the snapshot and once in the stream.
func (m Matrix) capture(t *testing.T) (map[string][]data.Record, *cdctest.Task) {
	random, count := rand.New(rand.NewPCG(tier.Seed(t), 0)), 0
	for i, c := range m.Types {
		rows, key := slices.Clone(c.Values), "NOT NULL, PRIMARY KEY (v, id)"
		if c.NoKey {
			rows, key = append(rows, "NULL"), "NULL, PRIMARY KEY (id)"
		}
		if c.Random != nil {
			rows = append(rows, c.Random(random), c.Random(random))
		}
		for id, value := range rows {
			rows[id] = fmt.Sprintf("(%d, %s)", id, value)
		}
		count += len(rows)
		m.Exec(fmt.Sprintf("CREATE TABLE %s (id INT, v %s %s)", table(i), c.SQL, key),
			"INSERT INTO "+table(i)+" VALUES "+strings.Join(rows, ", "))
	}
	task := m.Start("snapshot.mode", "initial", "troupe.exact.values", "true", "troupe.fields.optional", "true",
		"event.converting.failure.handling.mode", "fail", "schema.name.adjustment.mode", "avro",
		"tombstones.on.delete", "false", tablecopy.SourceSetting, "true")
	records := task.Take(count)
	for i := range m.Types {
		m.Exec(fmt.Sprintf("INSERT INTO %s SELECT id + 100, v FROM %[1]s", table(i)),
			"UPDATE "+table(i)+" SET id = id + 100 WHERE id >= 100") // a delete and an insert
	}
	tables := map[string][]data.Record{}
	for _, r := range append(records, task.Take(3*count)...) {
		name := cdctest.Field(r.Value, "source", "table").Str()
		r.Partition, r.Offset = 0, int64(len(tables[name]))
		tables[name] = append(tables[name], r)
	}
	return tables, task
}

func (m Matrix) startSink(t *testing.T, kind dbtest.Kind, tc *connectortest.Context,
) (database, connectors.SinkTask, rowcheck.Checker) {
	config := map[string]string{"name": "copy", "topics.regex": ".*", "insert.mode": "upsert", "delete.enabled": "true",
		"primary.key.mode": "record_key", "quote.identifiers": "true", "schema.evolution": "basic",
		"collection.name.format": "${source.table}", "flush.max.retries": "0", tablecopy.TargetSetting: "true"}
	target := database{kind: kind}
	connect := func(s *dbtest.Server) {
		config["connection.url"], config["connection.username"] = s.URL, s.User
		config["connection.password"], target.db = s.Password, s.Open(t)
	}
	switch kind {
	case sqlite:
		path := filepath.Join(t.TempDir(), "copy.db")
		db, err := sql.Open("sqlite", path)
		must(t, err)
		t.Cleanup(func() { must(t, db.Close()) })
		config["connection.url"], target.db = "jdbc:sqlite:"+path, db
	case m.Kind:
		connect(m.Twin(t))
	default:
		connect(dbtest.Database(t, kind))
	}
	plugins := jdbc.Plugins()
	plugin := plugins[slices.IndexFunc(plugins, func(p connectors.Plugin) bool {
		return p.Class == "io.debezium.connector.jdbc.JdbcSinkConnector"
	})]
	checker, err := plugin.NewConnector().(contract.RowSink).RowChecker(config)
	must(t, err)
	t.Cleanup(checker.Close)
	task := plugin.NewSinkTask()
	must(t, task.Start(t.Context(), tc.Sink(), config))
	t.Cleanup(func() {
		defer tc.Close()
		must(t, task.Stop(context.Background()))
	})
	return target, task, checker
}

// put writes records, and returns the errors of the refused ones by the IDs of their rows.
func put(t *testing.T, task connectors.SinkTask, records []data.Record) map[int64]error {
	if task.Put(t.Context(), slices.Clone(records)) == nil {
		return nil
	}
	refused := map[int64]error{}
	for _, r := range records {
		if err := task.Put(t.Context(), []data.Record{r}); err != nil {
			refused[cdctest.Field(r.Key, "id").Int()] = err
			t.Log(err)
		}
	}
	return refused
}

// roundTrip returns a function that serializes records and reads them again.
func roundTrip(t *testing.T, format string) func(*testing.T, []data.Record) []data.Record {
	var c interface {
		FromConnect(string, *data.Schema, data.Value, []byte) ([]byte, error)
		ToConnect(string, []byte) (*data.Schema, data.Value, error)
	}
	var err error
	if format == "avro" {
		handler, openErr := devregistry.New("")
		must(t, openErr)
		registry := httptest.NewServer(handler)
		t.Cleanup(registry.Close)
		c, err = avro.New(map[string]string{"schema.registry.url": registry.URL}, false)
	} else {
		c, err = json.New(map[string]string{"troupe.signed.zero": "true"}, false)
	}
	must(t, err)
	return func(t *testing.T, records []data.Record) (out []data.Record) {
		for _, r := range records {
			b, err := c.FromConnect(r.Topic, r.ValueSchema, r.Value, nil)
			must(t, err)
			r.ValueSchema, r.Value, err = c.ToConnect(r.Topic, b)
			must(t, err)
			b, err = c.FromConnect(r.Topic+".key", r.KeySchema, r.Key, nil)
			must(t, err)
			r.KeySchema, r.Key, err = c.ToConnect(r.Topic+".key", b)
			must(t, err)
			out = append(out, r)
		}
		return out
	}
}
