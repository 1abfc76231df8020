package cdc

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/actors/verify"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// accident damages the copy of one table, which has the columns id and v.
type accident struct {
	key, value string // the types in PostgreSQL
	rows       string
	damage     string // statements for the copy, in which @ is the table
	want       string // the start of each damaged row's key, and its result
}

// rekeyed is the accident of a key that was edited in the copy.
func rekeyed(key, before, after string) accident {
	return accident{key, "int", "('" + before + "', 0)", "UPDATE @ SET id = '" + after + "'",
		before + "=missing," + after + "=extra"}
}

var accidents = map[string]accident{
	"swapped": {"int", "int", "(1, 1), (2, 2), (3, 3)", "UPDATE @ SET v = 3 - v WHERE id < 3", "1=changed,2=changed"},
	"zeroed": {"int", "float8", "(1, NULL), (2, 0), (3, 0), (4, NULL)",
		"UPDATE @ SET v = CASE id WHEN 1 THEN 0 WHEN 3 THEN 1e-300 END", "1=changed,2=changed,3=changed"},
	"recoded":   {"int", "text", "(1, 'é'), (2, 'e')", "UPDATE @ SET v = replace(v, 'é', 'Ã©')", "1=changed"},
	"rounded":   {"int", "numeric(9,2)", "(1, 1.25), (2, 2)", "UPDATE @ SET v = round(v)", "1=changed"},
	"cut":       {"int", "text", "(1, repeat('x', 1000000)), (2, 'x')", "UPDATE @ SET v = left(v, 999999)", "1=changed"},
	"reparsed":  {"int", "json", "(1, '[9007199254740993]')", "UPDATE @ SET v = '[9007199254740992]'", "1=changed"},
	"readded":   {"int", "int", "(1, 1), (2, NULL)", "ALTER TABLE @ DROP v; ALTER TABLE @ ADD v int", "1=changed"},
	"short_key": {"bytea", "int", "('ab', 0)", "UPDATE @ SET id = 'a'", "=missing,=extra"},
	"flag_key":  {"boolean", "int", "(true, 0)", "UPDATE @ SET id = '0'", "=missing,=extra"},

	"upper_key":   rekeyed("varchar(9)", "k", "K"),
	"padded_key":  rekeyed("varchar(9)", "k", "k "),
	"zoned_key":   rekeyed("timestamptz", "2020-01-01 00:00:00", "2020-01-01 01:00:00"),
	"time_key":    rekeyed("time(0)", "00:00:00", "01:00:00"),
	"decimal_key": rekeyed("numeric(9,2)", "1.00", "1.50"),
	"address_key": rekeyed("inet", "2001:db8::1", "2001:db8::2"),
	"label_key":   {"mood", "int", "('sad', 0)", "UPDATE @ SET id = 'glad'", "=missing,=extra"},
	"uuid_key":    rekeyed("uuid", "00000000-0000-0000-0000-000000000001", "00000000-0000-0000-0000-000000000002"),
}

var mariaDBTypes = strings.NewReplacer("timestamptz", "timestamp(6) DEFAULT '2000-01-01'", "bytea", "varbinary(9)",
	"text", "longtext", "inet", "inet6", "mood", "enum('sad', 'glad')")

// TestVerifyAccidents damages copies across kinds of servers, where the texts of keys differ between the sides.
func TestVerifyAccidents(t *testing.T) {
	tier.Proof(t)
	other := map[dbtest.Kind]dbtest.Kind{dbtest.KindPostgreSQL: dbtest.KindMariaDB,
		dbtest.KindMariaDB: dbtest.KindPostgreSQL}
	onEach(t, slices.Collect(maps.Keys(other)), func(t *testing.T, kind dbtest.Kind) {
		p := newPair(t, startNode(t, false), startDatabase(t, kind), sharedDatabase(t, other[kind]))
		p.createAccidentTables()
		tables := slices.Sorted(maps.Keys(accidents))
		p.copy(tables...)
		for table, a := range accidents {
			p.to.execute(strings.Split(strings.ReplaceAll(a.damage, "@", table), ";")...)
		}
		p.troupe(2, "", "verify", p.sink)
		rows := p.last().Rows
		for table, a := range accidents {
			want := strings.Split(a.want, ",")
			got := slices.DeleteFunc(slices.Clone(rows), func(row verify.Row) bool { return row.Target != table })
			if !slices.EqualFunc(got, want, func(row verify.Row, want string) bool {
				key, result, _ := strings.Cut(want, "=")
				return strings.HasPrefix(row.Key, "id="+key) && string(row.Result) == result
			}) {
				t.Errorf("%s has the differences %+v, want %q", table, got, want)
			}
		}
		p.troupe(0, "repaired", "verify", p.sink, "--repair", "--force")
		for _, table := range tables {
			if difference := p.from.differenceTo(p.to, table); difference != "" {
				t.Error(difference)
			}
		}
	})
}

func (p *pair) createAccidentTables() {
	if p.from.isPostgres() {
		p.from.execute("CREATE TYPE mood AS ENUM ('sad', 'glad')")
	}
	for table, a := range accidents {
		columns := fmt.Sprintf("(id %s PRIMARY KEY, v %s)", a.key, a.value)
		if !p.from.isPostgres() {
			columns = mariaDBTypes.Replace(columns)
		}
		p.from.execute("CREATE TABLE "+table+columns, "INSERT INTO "+table+" VALUES "+a.rows)
	}
}
