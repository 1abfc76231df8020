package cdc

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// TestVerifyDamages edits a PostgreSQL copy in ways that are easy to overlook or hard to repair.
func TestVerifyDamages(t *testing.T) {
	tier.Proof(t)
	p := newPair(t, startNode(t, false), startDatabase(t, dbtest.KindPostgreSQL),
		sharedDatabase(t, dbtest.KindPostgreSQL))
	p.from.execute("CREATE TABLE cells (id int PRIMARY KEY, s text DEFAULT 'é', e text DEFAULT '', "+
		`d numeric DEFAULT 1.5, f float8 DEFAULT 0.1, at timestamptz DEFAULT now(), j jsonb DEFAULT '{"a": null}', `+
		`a int[] DEFAULT '{1,2}', b bytea DEFAULT '\x00')`, "INSERT INTO cells SELECT i FROM "+p.from.series(20),
		"CREATE TABLE days (day date, id uuid, PRIMARY KEY (id, day))",
		"INSERT INTO days SELECT date '2026-01-01' + i::int, repeat('0', 32)::uuid FROM "+p.from.series(20))
	tables := []string{"cells", "days", "truncated", "dropped", "narrowed", "doubled"}
	for _, table := range tables[2:] {
		p.fill(table, 1)
	}
	p.copy(tables...)

	var want []string
	for id, edit := range [][2]string{{"s", "'é '"}, {"s", `U&'e\0301'`}, {"e", "NULL"}, {"d", "d + 1e-30"},
		{"f", "f + 2e-17"}, {"at", "at + interval '1 microsecond'"}, {"j", "'{}'"}, {"a", "'{2,1}'"}, {"b", "''"}} {
		p.to.execute(fmt.Sprintf("UPDATE cells SET %s = %s WHERE id = %d", edit[0], edit[1], id))
		want = append(want, fmt.Sprintf("id=%d changed sink %s", id, edit[0]))
	}
	const key = "(id,day)=(00000000-0000-0000-0000-000000000000,"
	p.to.execute("UPDATE days SET day = '2025-01-01' WHERE day = '2026-01-01'", "TRUNCATE truncated")
	p.expect(slices.Concat(want, []string{key + "2025-01-01) extra sink", key + "2026-01-01) missing sink",
		"id=0 missing sink"})...)
	p.repair(tables...)

	p.to.execute("DROP TABLE dropped", "ALTER TABLE narrowed DROP note")
	p.expect("id=0 missing sink", "id=0 changed sink note")
	p.repair(tables...)
	p.expect() // the sink has noticed the dropped table during the repair
	p.expectLosses(p.sink)

	p.to.execute("ALTER TABLE doubled DROP CONSTRAINT doubled_pkey", "INSERT INTO doubled SELECT * FROM doubled")
	p.expect("id=0 extra sink")

	p.troupe(0, "The copy is equal", "copy", p.from.url(), "sqlite:"+filepath.Join(t.TempDir(), "copy.db"),
		"--name", p.name+"2", "--verify")
}
