package source

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/connectors/internal/database"
)

func TestFindLimit(t *testing.T) {
	const own = "SELECT * FROM o WHERE ts > ? AND ts < ? "
	for _, test := range []struct {
		kind                database.Kind
		query, suffix, want string // want: the text with the limit 9, or a part of the refusal
	}{
		{suffix: "LIMIT 5", want: "LIMIT 9"},
		{suffix: ", id limit /* some */ (5) offset 0 FOR SHARE", want: ", id limit /* some */ (9) offset 0 FOR SHARE"},
		{suffix: "FETCH NEXT 5 ROWS ONLY", want: "FETCH NEXT 9 ROWS ONLY"},
		{suffix: "{limit 5}", want: "{limit 9}"},
		{suffix: "LIMIT ALL"},
		{suffix: "/* LIMIT 5 */ FOR SHARE"},
		{suffix: "LIMIT 2 * 5", want: "plain number"},
		{suffix: "LIMIT (SELECT n FROM sizes)", want: "plain number"},
		{suffix: "FETCH FIRST ROW ONLY", want: "plain number"},
		{suffix: "LIMIT 5 OFFSET 5", want: "Remove the offset"},
		{kind: database.MySQL, suffix: "LIMIT 0, 5", want: "LIMIT 0, 9"},
		{kind: database.MySQL, suffix: "LIMIT 5, 5", want: "Remove the offset"},
		{kind: database.SQLServer, query: "SELECT TOP (5) * FROM o", want: "SELECT TOP (9) * FROM o"},
		{kind: database.SQLServer, query: "SELECT TOP 5 * FROM o", want: "SELECT TOP 9 * FROM o"},
		{kind: database.SQLServer, query: "SELECT TOP 5 PERCENT * FROM o", want: "plain number"},
		{kind: database.SQLServer, query: "SELECT TOP 100 PERCENT * FROM o"},
		{query: "SELECT o.*, 'LIMIT 5', (SELECT n FROM p LIMIT 1) FROM o"},
		{query: own + "ORDER BY ts LIMIT 5 --", want: own + "ORDER BY ts LIMIT 9"},
		{query: "SELECT * FROM (" + own + "ORDER BY ts LIMIT 5) x --",
			want: "SELECT * FROM (" + own + "ORDER BY ts LIMIT 9) x"},
		{query: own + "LIMIT 5 --", want: "no ORDER BY"},
	} {
		if test.kind != database.MySQL && test.kind != database.SQLServer {
			test.kind = database.PostgreSQL
		}
		c := &Config{Server: &database.Server{Kind: test.kind}, Query: test.query, QuerySuffix: test.suffix}
		s := selection{mode: Timestamp}
		if test.query == "" {
			s.table = "o"
		}
		if err := s.parse(c); err != nil {
			t.Fatal(err)
		}
		got := ""
		if err := s.findLimit(c); err != nil {
			if got = err.Error(); test.want != "" && strings.Contains(got, test.want) {
				continue
			}
		} else if s.limit.rows == 5 {
			limited := s.limitedTo(9)
			got = limited.query + limited.suffix
		} else if s.limit.rows != 0 {
			got = fmt.Sprint(s.limit.rows)
		}
		if got != test.want {
			t.Errorf("%s%s: got %q, want %q", test.query, test.suffix, got, test.want)
		}
	}
}

// tiedRows creates the table o with 20 rows. Their timestamps are shared by 3, 4, 9, 1 and 3 rows.
func tiedRows(t *testing.T, kind string, mode Mode) (Config, *client) {
	url, user := urlOf(t, kind)
	if kind == "sqlite" {
		url += "?date_class=TEXT"
	}
	c, db := polling(t, url, user, mode, "o")
	var rows []string
	for day, n := range []int{3, 4, 9, 1, 3} {
		for range n {
			rows = append(rows, fmt.Sprintf("(%d, %d, '2024-01-0%[2]d 10:00:00.000')", len(rows)+1, day+1))
		}
	}
	db.run("CREATE TABLE o (id INT NOT NULL, day INT NOT NULL, ts TIMESTAMP NOT NULL)",
		"INSERT INTO o VALUES "+strings.Join(rows, ", "))
	return c, db
}

func TestLimitLosesNoRow(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"sqlite", "postgresql", "mariadb"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			table, _ := tiedRows(t, kind, Bulk)
			for name, mode := range incrementalModes {
				t.Run(name, func(t *testing.T) {
					c := table
					c.Mode, c.QuerySuffix = mode, "LIMIT 5"
					r := startTask(t, c)
					r.until("the first page", func() bool { return len(r.records) > 0 })
					if want := map[bool]int{true: 7, false: 5}[mode == Timestamp]; len(r.records) != want {
						t.Errorf("the first page has %d rows, want %d", len(r.records), want)
					}
					r.until("the end", func() bool { done, _ := r.task.Finished(); return done })
					if got := r.ids("o"); !slices.Equal(got, upTo(20)) {
						t.Errorf("finished after the rows %v", got)
					}
					r.expect("o", upTo(20)...)
				})
			}
			t.Run("in a query with its own condition", func(t *testing.T) {
				c := table
				c.Mode, c.Tables = Timestamp, nil
				c.Query = "SELECT * FROM o WHERE ts >= ? AND ts < ? ORDER BY ts LIMIT 5 -- "
				startTask(t, c).expect("", upTo(20)...)
			})
			t.Run("an incrementing column with duplicates", func(t *testing.T) {
				c := table
				c.Mode, c.QuerySuffix, c.Incrementing = Incrementing, "LIMIT 5", map[string]string{"": "day"}
				r := startTask(t, c)
				if r.expect("o", upTo(20)...); r.Logged("Use a unique column") != 1 ||
					!strings.Contains(fmt.Sprint(r.Risks()), "day of o") {
					t.Error("the log does not name the duplicates once")
				}
			})
		})
	}
}

// Rows show whether the mode's condition and order took effect.
func TestRowsNeverRepeat(t *testing.T) {
	for name, test := range map[string]struct{ query, warning, refusal string }{
		"a condition that includes the position": {query: "SELECT * FROM o WHERE id >= ? ORDER BY id --",
			warning: "not after the stored position"},
		"another order": {query: "SELECT * FROM o WHERE id > ? ORDER BY id DESC --", warning: "ORDER BY"},
		"a branch without the condition": {refusal: "before the stored position",
			query: "SELECT * FROM o WHERE id < 3 UNION ALL SELECT * FROM o WHERE id >= 3 AND id > ? ORDER BY id --"},
	} {
		t.Run(name, func(t *testing.T) {
			c, _ := tiedRows(t, "sqlite", Incrementing)
			c.Tables, c.Query = nil, test.query
			r := startTask(t, c)
			if test.refusal == "" {
				if r.expect("", upTo(20)...); r.Logged(test.warning) != 1 {
					t.Errorf("the log does not say %q once", test.warning)
				}
				return
			}
			err := r.pollUntil("a refusal", func() bool { return len(r.records) > 20 })
			if err == nil || !strings.Contains(err.Error(), test.refusal) || !slices.Equal(r.ids(""), upTo(20)) {
				t.Errorf("got the rows %v and the error %v", r.ids(""), err)
			}
		})
	}
	t.Run("a column with more digits than the parameter", func(t *testing.T) {
		c, db := tiedRows(t, "sqlite", Timestamp)
		db.run("INSERT INTO o VALUES (21, 6, '2024-01-06 10:00:00.123400'), (22, 6, '2024-01-06 10:00:00.123456')")
		startTask(t, c).expect("o", upTo(22)...)
	})
}
