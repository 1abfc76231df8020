package jdbc

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
)

type validator interface {
	Validate(context.Context, map[string]string) (map[string][]string, error)
}

// TestValidationAsksTheDatabase: what is wrong is told under the name of its setting.
func TestValidationAsksTheDatabase(t *testing.T) {
	t.Parallel()
	eachScheme(t, func(t *testing.T, scheme string, empty func(*testing.T) string) {
		url := empty(t)
		run(t, url, "CREATE TABLE accounts (id int NOT NULL PRIMARY KEY, name varchar(20), changed timestamp NOT NULL)")
		run(t, url, "CREATE VIEW names AS SELECT name FROM accounts")
		run(t, url, "CREATE TABLE notes (body varchar(20))")
		for _, row := range []struct {
			name, kind string
			config     string // name=value, separated by blanks; ~ stands for one
			want       string // setting: part of the message; empty for none
		}{
			{"good", "source", "mode=timestamp+incrementing timestamp.column.name=changed incrementing.column.name=id table.whitelist=accounts", ""},
			{"missing table", "source", "mode=bulk table.whitelist=accounts,orders", "table.whitelist: the database has no table orders"},
			{"other case", "source", "mode=bulk table.whitelist=Accounts", "table.whitelist: the database has no table Accounts; there is "},
			{"missing timestamp", "source", "mode=timestamp timestamp.column.name=nope table.whitelist=accounts", "timestamp.column.name: table "},
			{"missing number", "source", "mode=incrementing incrementing.column.name=nope table.whitelist=accounts", "incrementing.column.name: table "},
			{"view", "source", "mode=bulk table.whitelist=names", "table.whitelist: names is a view, which table.types excludes; set table.types=TABLE,VIEW"},
			{"column in other case", "source", "mode=timestamp+incrementing timestamp.column.name=Changed incrementing.column.name=ID table.whitelist=accounts", ""},
			{"one of two tables is readable", "source", "mode=incrementing incrementing.column.name=id table.whitelist=notes,accounts", ""},
			{"nullable column", "source", "mode=incrementing incrementing.column.name=body table.whitelist=notes", "incrementing.column.name: body of table "},
			{"semicolon", "source", "mode=incrementing incrementing.column.name=id query=SELECT~*~FROM~accounts;", ""},
			{"good query", "source", "mode=incrementing incrementing.column.name=id query=SELECT~*~FROM~accounts", ""},
			{"bad query", "source", "mode=bulk query=SELECT~*~FROM~nope", "query: the database refuses it: "},
			{"query with WHERE", "source", "mode=incrementing incrementing.column.name=id query=SELECT~*~FROM~accounts~WHERE~id>0", ""},
			{"good sink", "sink", "topics=accounts pk.mode=record_key insert.mode=upsert", ""},
			{"missing table of a sink", "sink", "topics=accounts,orders", "auto.create: auto.create is false, and the database has no table orders for the topic orders"},
			{"a table to create", "sink", "topics=orders auto.create=true", ""},
			{"delete without a key", "sink", "topics=accounts delete.enabled=true", "delete.enabled: delete.enabled needs pk.mode=record_key"},
		} {
			t.Run(scheme+row.name, func(t *testing.T) {
				config := map[string]string{urlKey: url}
				for _, pair := range strings.Fields(row.config) {
					name, value, _ := strings.Cut(pair, "=")
					config[name] = strings.ReplaceAll(value, "~", " ")
				}
				check := validator(&SinkConnector{vendor: confluent})
				if row.kind == "source" {
					config[prefixKey], check = "p", &SourceConnector{vendor: confluent}
				}
				expectOnly(t, check, config, row.want)
			})
		}
	})
}

// expectOnly wants one message and no other, or none.
func expectOnly(t *testing.T, check validator, config map[string]string, want string) {
	t.Helper()
	found, err := check.Validate(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, key := range slices.Sorted(maps.Keys(found)) {
		for _, message := range found[key] {
			got = append(got, fmt.Sprintf("%s: %s", key, strings.TrimPrefix(message, key+": ")))
		}
	}
	if want == "" && len(got) > 0 || want != "" && (len(got) != 1 || !strings.HasPrefix(got[0], want)) {
		t.Errorf("got %q, want %s", got, want)
	}
}

// TestValidationOfTheConnection: an address where nobody listens, which is no fault of a
// sink's, and a refused login.
func TestValidationOfTheConnection(t *testing.T) {
	ofPostgres, ofMariaDB := dbtest.Database(t, dbtest.KindPostgreSQL), dbtest.Database(t, dbtest.KindMariaDB)
	for _, row := range []struct {
		url, user, want string
		away            bool
	}{
		{"jdbc:postgresql://" + dbtest.Deaf(t) + "/g", "u", urlKey, true},
		{"jdbc:mysql://" + dbtest.Deaf(t) + "/g", "u", urlKey, true},
		{"jdbc:sqlserver://" + dbtest.Deaf(t), "u", urlKey, true},
		{ofPostgres.URL, "nobody-here", userKey, false},
		{ofMariaDB.URL, "nobody-here", userKey, false},
		{ofPostgres.URL + "nope", ofPostgres.User, urlKey, false},
		{ofMariaDB.URL + "nope", ofMariaDB.User, urlKey, false},
	} {
		config := map[string]string{urlKey: row.url, userKey: row.user, modeKey: bulk, prefixKey: "p"}
		want := row.want + ": "
		expectOnly(t, &SourceConnector{vendor: confluent}, config, want)
		if row.away {
			want = ""
		}
		expectOnly(t, &SinkConnector{vendor: confluent}, config, want)
	}
}

// TestShortNames: the names without a package mean Confluent's classes.
func TestShortNames(t *testing.T) {
	r, err := connectors.NewRegistry(Plugins())
	if err != nil {
		t.Fatal(err)
	}
	for short, class := range map[string]string{"JdbcSource": "JdbcSourceConnector", "JdbcSourceConnector": "JdbcSourceConnector", "JdbcSink": "JdbcSinkConnector", "JdbcSinkConnector": "JdbcSinkConnector"} {
		if p, ok := r.Connector(short); !ok || p.Class != "io.confluent.connect.jdbc."+class {
			t.Errorf("%s means %+v", short, p)
		}
	}
}

// TestManyTablesLackAColumn: a validation names some of them, and counts the others.
func TestManyTablesLackAColumn(t *testing.T) {
	url := emptySQLite(t)
	for i := range 8 {
		run(t, url, fmt.Sprintf("CREATE TABLE t%d (id int)", i))
	}
	found, err := (&SourceConnector{vendor: confluent}).Validate(t.Context(), map[string]string{urlKey: url, prefixKey: "p", modeKey: incrementing, incrementingKey: "nope"})
	got := found[incrementingKey]
	if err != nil || len(got) != 6 || !strings.HasSuffix(got[5], "with 3 more tables") {
		t.Errorf("got %q, %v", got, err)
	}
}

// TestValidationNamesWhatHidesATable covers tables that exist but that the connector does not list.
func TestValidationNamesWhatHidesATable(t *testing.T) {
	t.Parallel()
	s := dbtest.Database(t, dbtest.KindPostgreSQL)
	url := s.URL + "?user=" + s.User
	run(t, url, "CREATE TABLE events (id int NOT NULL) PARTITION BY RANGE (id)", "CREATE TABLE accounts (id int)")
	for _, row := range []struct{ table, key, value, want string }{
		{"events", typesKey, "TABLE", "table.whitelist: events is a partitioned table, which table.types excludes"},
		{"events", typesKey, "TABLE,PARTITIONED TABLE", ""},
		{"accounts", schemaKey, "other", "table.whitelist: catalog.pattern or schema.pattern excludes the table"},
	} {
		config := map[string]string{urlKey: url, modeKey: bulk, prefixKey: "p", whitelistKey: row.table, row.key: row.value}
		expectOnly(t, &SourceConnector{vendor: confluent}, config, row.want)
	}
}
