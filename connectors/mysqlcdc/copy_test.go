package mysqlcdc_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/internal/testrig/cdctest"
	"github.com/troupeio/troupe/internal/testrig/copytest"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
)

func TestExactCopyOfEachType(t *testing.T) {
	onBoth(t, func(t *testing.T, kind dbtest.Kind) {
		r := sharedRig(t, kind)
		r.exec("SET sql_mode = '', explicit_defaults_for_timestamp = ON")
		types := append(columnTypes(kind), typeOf("DATE", nil, "0", "'2024-00-00'"), typeOf("TIMESTAMP(2)", nil, "0"),
			typeOf("DATETIME(3)", nil, "0", "'2024-02-00 01:02:03.4'"), typeOf("VARCHAR(5)", nil, `'a\0b'`),
			noKey(typeOf("DOUBLE", nil, "-0e0")), noKey(typeOf("FLOAT", nil, "-0e0")))
		copytest.Matrix{Kind: kind, Source: r.server, Forms: cdctest.Forms{Types: types, Exec: r.exec, Start: r.start},
			Twin: func(t *testing.T) *dbtest.Server { return dbtest.Database(t, kind) }}.Run(t)
	})
}

func TestTypedValuesInsideJSON(t *testing.T) {
	t.Parallel()
	r := sharedRig(t, dbtest.KindMySQL)
	const row = " VALUES (1, JSON_ARRAY('x', NOW()), JSON_OBJECT('k', REPEAT(0xff, 99)), " +
		"JSON_ARRAY('2020-01-01', 1.10, 924.3999999999999e0, 1.2345678901234567e-200), NULL)"
	r.exec("CREATE TABLE b (id INT PRIMARY KEY, dated JSON, bytes JSON, plain JSON, absent JSON)",
		"CREATE TABLE c LIKE b", "INSERT INTO b"+row)
	task := r.start("snapshot.mode", "initial", "troupe.exact.values", "true").Expect("r1")
	r.exec("INSERT INTO c" + row)
	var got []string
	for _, risk := range task.Expect("c1").Context.Risks() {
		if risk.Code == "column_inexact" {
			got = append(got, strings.TrimPrefix(risk.Subject, r.server.Name))
		}
	}
	if slices.Sort(got); !slices.Equal(got, []string{".b.bytes", ".b.dated", ".c.bytes", ".c.dated"}) {
		t.Errorf("got risks for %q", got)
	}
}
