package copytest

import (
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/rowcheck"
	"github.com/troupeio/troupe/internal/testrig/cdctest"
)

// verifier checks the row reader of the capture and the row checker of the sink against plain SQL.
type verifier struct {
	reader  rowcheck.Reader
	tables  []rowcheck.Table
	checker rowcheck.Checker
	target  database
	convert func(*testing.T, []data.Record) []data.Record
}

// run checks a table that has been copied, apart from the refused rows. It damages the copy.
func (v verifier) run(t *testing.T, c cdctest.ColumnType, table string, refused map[int64]error) {
	source := v.tables[slices.IndexFunc(v.tables, func(s rowcheck.Table) bool {
		return strings.HasSuffix(s.Name, "."+table)
	})].Name
	rows, _, err := v.reader.Scan(t.Context(), source, "", 1000)
	if c.Unordered && !c.NoKey && rowcheck.Refused(err) {
		return
	}
	if must(t, err); len(rows) < 2*len(c.Values) {
		t.Fatalf("scanned %d rows", len(rows))
	}
	var records []data.Record
	for _, row := range rows {
		records = append(records, row.Snapshot)
	}
	records = v.convert(t, records)
	checks := v.check(t, records)
	for i, check := range checks {
		if id := idOf(records[i]); (check.Result == rowcheck.Equal) != (refused[id] == nil) {
			t.Errorf("row %d, which the sink wrote with the error %v: %+v", id, refused[id], check)
		}
	}
	if c.NoKey {
		v.findChanges(t, table, records)
	} else {
		v.matchKeys(t, source, rows, checks)
	}
}

func idOf(r data.Record) int64 { return cdctest.Field(r.Key, "id").Int() }

func (v verifier) check(t *testing.T, records []data.Record) []rowcheck.Check {
	checks, err := v.checker.Check(t.Context(), records, nil)
	must(t, err)
	return checks
}

// findChanges gives half of the rows the value of their successor.
func (v verifier) findChanges(t *testing.T, table string, records []data.Record) {
	before := v.target.read(t, table)
	_, err := v.target.db.ExecContext(t.Context(), "UPDATE /*! IGNORE */ "+table+" SET v = (SELECT v FROM (SELECT * "+
		"FROM "+table+" LIMIT 1000) other WHERE other.id = "+table+".id + 201) WHERE id < 100")
	must(t, err)
	after := v.target.read(t, table)
	for i, check := range v.check(t, records) {
		old, copied := before[idOf(records[i])]
		now := after[idOf(records[i])]
		found := check.Result == rowcheck.Changed && slices.Equal(check.Columns, []string{"v"})
		if copied && found != (old != now) && (found || !equivalent("numeric", old.String, now.String, false)) {
			t.Errorf("the value %.50q became %.50q: %+v", old.String, now.String, check)
		}
	}
}

// matchKeys checks that lookups, deletions, listed ids and guessed keys all lead to the scanned rows.
func (v verifier) matchKeys(t *testing.T, source string, rows []rowcheck.SourceRow, checks []rowcheck.Check) {
	var keys []rowcheck.Key
	var deletions []data.Record
	for _, row := range rows {
		deletion := v.reader.Deletion(source, row.Key)
		if len(deletion) != 1 || !deletion[0].Key.Equal(row.Snapshot.Key) {
			t.Fatalf("the deletion of %v is %v", row.Snapshot.Key, deletion)
		}
		keys, deletions = append(keys, row.Key), append(deletions, deletion...)
	}
	found, err := v.reader.Lookup(t.Context(), source, keys[1:])
	if must(t, err); len(found) != len(keys)-1 {
		t.Errorf("looked up %d keys, and found %d rows", len(keys)-1, len(found))
	}
	target, listed := checks[0].Target, map[rowcheck.RowID]bool{}
	must(t, v.checker.Rows(t.Context(), target, func(id rowcheck.RowID) error {
		listed[id] = true
		return nil
	}))
	for i, removal := range v.check(t, v.convert(t, deletions)) {
		if removal.Result != rowcheck.Removal || removal.ID != checks[i].ID || removal.Exists != listed[removal.ID] {
			t.Errorf("the row is %+v, and its deletion %+v", checks[i], removal)
		}
		delete(listed, removal.ID)
		if guess, ok := v.reader.KeyOf(source, v.checker.Values(target, removal.ID)); ok {
			keys = append(keys, guess)
		}
	}
	if _, err := v.reader.Lookup(t.Context(), source, keys); err != nil || len(listed) > 0 {
		t.Errorf("extra rows: %v; looking up the guessed keys: %v", listed, err)
	}
}
