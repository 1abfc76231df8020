package copytest

import (
	"cmp"
	"database/sql"
	"encoding/json"
	"fmt"
	"math/big"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
)

type database struct {
	kind dbtest.Kind
	db   *sql.DB
}

// read returns the column v of a table by id, as text with all digits.
func (d database) read(t *testing.T, table string) map[int64]sql.NullString {
	conn, err := d.db.Conn(t.Context())
	must(t, err)
	defer func() { must(t, conn.Close()) }()
	typeOf := func(setZone, schema string) (typ string) {
		_, err := conn.ExecContext(t.Context(), setZone)
		must(t, err)
		must(t, conn.QueryRowContext(t.Context(), "SELECT data_type FROM information_schema.columns WHERE "+
			"column_name = 'v' AND table_name = '"+table+"' AND table_schema = "+schema).Scan(&typ))
		return typ
	}
	expression := "+v"
	switch d.kind {
	case dbtest.KindPostgreSQL:
		expression = cmp.Or(map[string]string{"bytea": "v", "boolean": "v::int", "money": "v::numeric::text",
			"real": "v::float8::text", "timestamp with time zone": "v::timestamp::text",
		}[typeOf("SET TIME ZONE 'UTC'", "'public'")], "CASE WHEN num_nulls(v) = 0 THEN concat(v) END")
	case dbtest.KindMySQL, dbtest.KindMariaDB:
		forms := map[string]string{"bit": "BIN(v)", "float": "v * 1e0", "double": "v * 1e0"}
		expression = cmp.Or(forms[typeOf("SET time_zone = '+00:00'", "DATABASE()")], "CONCAT(v)")
	}
	rows, err := conn.QueryContext(t.Context(), "SELECT id, "+expression+" FROM "+table)
	must(t, err)
	defer func() { must(t, rows.Close()) }()
	values := map[int64]sql.NullString{}
	for rows.Next() {
		var id int64
		var v sql.NullString
		must(t, rows.Scan(&id, &v))
		values[id] = v
	}
	must(t, rows.Err())
	return values
}

// foreign matches the values that a server of another kind may refuse.
var foreign = regexp.MustCompile(`^NaN$|^-?[Ii]nfinity$| BC$|^\d{5,}-\d\d-|^\d{4}-(00|\d\d-00)|\x00`)

func (m Matrix) compare(t *testing.T, typ string, target dbtest.Kind, want, got map[int64]sql.NullString,
	refused map[int64]error) {
	typ = strings.ToLower(typ)
	for id, g := range got {
		if _, exists := want[id]; !exists {
			t.Errorf("the row with %q was not deleted: %v", g.String, refused[id])
		}
	}
	for id, w := range want {
		g, arrived := got[id]
		switch err := refused[id]; {
		case err != nil:
			// No statement in strict mode writes an ENUM's error value. MySQL parses JSON's decimals as floats.
			excused := strings.HasPrefix(typ, "enum") && w.Valid && w.String == "" ||
				typ == "json" && target == dbtest.KindMySQL && strings.Contains(err.Error(), "round") ||
				target != m.Kind && foreign.MatchString(w.String)
			if !excused || arrived || !strings.Contains(err.Error(), "column v") {
				t.Errorf("%q was refused: %v", w.String, err)
			}
		case !arrived || g.Valid != w.Valid || g != w && !equivalent(typ, w.String, g.String, target == m.Kind):
			t.Errorf("row %d: got %q (present: %t, not NULL: %t), want %q", id, g.String, arrived, g.Valid, w.String)
		}
	}
}

// checkSigns requires that -0 keeps its sign, or that the target cannot store it and the sink reports that.
func checkSigns(t *testing.T, table string, target dbtest.Kind, want, got map[int64]sql.NullString,
	losses []connectors.Finding) {
	lost := false
	for id, w := range want {
		lost = lost || w.String == "-0" && got[id] != w
	}
	reported := slices.ContainsFunc(losses, func(f connectors.Finding) bool { return f.Subject == table+".v" })
	if lost != reported || lost && target != sqlite && target != dbtest.KindMariaDB {
		t.Errorf("a zero lost its sign: %t; a loss was reported: %t", lost, reported)
	}
}

var trailingZeros = regexp.MustCompile(`\.0*$|(\.\d*[1-9])0*$`)

// equivalent reports whether two different texts are the same value of a source's type.
func equivalent(typ, want, got string, sameKind bool) bool {
	is := func(pattern string) bool { return regexp.MustCompile(pattern).MatchString(typ) }
	switch {
	case is(`\[|range`):
	case is(`^(float|double|real)`):
		w, _ := strconv.ParseFloat(want, 64)
		g, err := strconv.ParseFloat(got, 64)
		return err == nil && w == g
	case typ == "json":
		var w, g any // MySQL does not escape the line breaks in its base64
		return json.Unmarshal([]byte(strings.ReplaceAll(want, "\n", `\n`)), &w) == nil &&
			json.Unmarshal([]byte(got), &g) == nil && reflect.DeepEqual(w, g)
	case typ == "year(2)": // the source prints only two digits
		return len(got) == 4 && got[2:] == want
	case sameKind:
	case is(`^bit`):
		n, ok := new(big.Int).SetString(want, 2)
		return ok && (n.String() == got || strings.TrimLeft(want, "0") == strings.TrimLeft(got, "0"))
	case is(`^(date|time)`):
		if rest, bc := strings.CutSuffix(want, " BC"); bc {
			year, _ := strconv.Atoi(rest[:4])
			want = fmt.Sprintf("-%04d%s", year-1, rest[4:])
		}
		return trailingZeros.ReplaceAllString(want, "$1") == trailingZeros.ReplaceAllString(got, "$1")
	case is(`point|linestring|polygon|geometry`): // MySQL's stored form against EWKB
		return len(want) > 9 && (want == "\x00\x00\x00\x00"+got || got == want[4:8]+"\x20"+want[:4]+want[9:])
	case is(`int|^(decimal|numeric|money|year)`):
		w, isNumber := new(big.Rat).SetString(want)
		g, ok := new(big.Rat).SetString(got)
		return isNumber && ok && w.Cmp(g) == 0
	}
	return false
}
