package copied

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/internal/tablecopy"
)

// definition parses columns such as "id integer; note text". The first is the key.
func definition(columns string) *tablecopy.Definition {
	d := &tablecopy.Definition{Server: tablecopy.PostgreSQL, Key: []int{0}}
	for column := range strings.SplitSeq(columns, "; ") {
		name, sql, _ := strings.Cut(column, " ")
		d.Columns = append(d.Columns, tablecopy.Column{Name: name, Type: sql})
	}
	return d
}

func TestMigrate(t *testing.T) {
	base := Migrate(meta.Schema{}, 0, definition("id integer; n numeric(5,2)"))
	for columns, want := range map[string]string{
		"id smallint; n numeric(4,2)":   "1 int 2 decimal(5, 2) kept",
		"id bigint; n numeric(38,2)":    "1 long 2 decimal(38, 2) changed",
		"id integer; n numeric(39,2)":   "1 int 3 string changed",
		"id integer; n numeric(2,4)":    "1 int 3 decimal(4, 4) changed",
		"id integer; m numeric(5,2)":    "1 int 3 decimal(5, 2) changed",
		"id integer; n numeric(5,2)[]":  "1 int 3 string changed",
		"id integer":                    "1 int changed",
		"id uuid; n numeric(5,2)":       "3 string 2 decimal(5, 2) rekeyed",
		"n numeric(5,2); id integer":    "2 decimal(5, 2) 1 int rekeyed",
		"other integer; n numeric(5,2)": "3 int 2 decimal(5, 2) rekeyed",
	} {
		m, got := Migrate(base.Schema, base.LastColumnID, definition(columns)), ""
		for _, f := range m.Schema.Fields {
			got += fmt.Sprintf("%d %s ", f.ID, f.Type)
		}
		got += map[[2]bool]string{{}: "kept", {true}: "changed", {true, true}: "rekeyed"}[[2]bool{m.Changed, m.Rekeyed}]
		if got != want || Migrate(m.Schema, m.LastColumnID, definition(columns)).Changed {
			t.Errorf("%s: got %s, want %s and no second change", columns, got, want)
		}
	}
}
