package copytype

import (
	"os"
	"strings"
	"testing"

	"github.com/troupeio/troupe/internal/tablecopy"
)

func TestDocumentedTypes(t *testing.T) {
	page, err := os.ReadFile("../../../docs/copy-types.md")
	if err != nil {
		t.Fatal(err)
	}
	server, other, checked := tablecopy.PostgreSQL, ForMySQL, 0
	for line := range strings.Lines(string(page)) {
		if strings.HasPrefix(line, "## From MySQL") {
			server, other = "mysql", ForPostgreSQL
		}
		if !strings.HasPrefix(line, "| `") {
			continue
		}
		cells := strings.Split(line, "|")
		for parts := strings.Split(cells[1], "`"); len(parts) > 2; parts = parts[2:] {
			d := &tablecopy.Definition{Server: server, Columns: []tablecopy.Column{{Type: parts[1]}}}
			got := " `" + other(d, Server{})[0].Type + "`  `" + ForSQLite(d, Server{})[0].Type + "` "
			if checked++; got != cells[2]+cells[3] || Check(d) != nil {
				t.Errorf("%s of %s becomes%s, but the page has %s", parts[1], server, got, line)
			}
		}
	}
	if checked < 50 {
		t.Errorf("the page has only %d types", checked)
	}
}

func TestHolds(t *testing.T) {
	for _, c := range []struct {
		a, relation, b string
		postgres       bool
	}{
		{"bigint", ">", "integer", true},
		{"numeric(19,0)", ">", "bigint", true},
		{"numeric(18,0)", "|", "bigint", true},
		{"numeric(10,3)", "|", "numeric(10,2)", true},
		{"text", ">", "character varying(5)", true},
		{"text[]", "|", "text", true},
		{"timestamp with time zone", "|", "timestamp without time zone", true},
		{"timestamp with time zone", "=", "timestamp(6) with time zone", true},
		{"public.mood", "=", "mood", true},
		{"public.year", "=", "year", true},
		{"public.tinyint", "=", "tinyint", true},
		{"int(11)", "=", "int", false},
		{"bigint unsigned", "|", "int", false},
		{"bigint", ">", "int unsigned", false},
		{"mediumtext", ">", "text", false},
		{"datetime(3)", ">", "datetime", false},
		{"binary(4)", "|", "binary(3)", false},
	} {
		ab, ba := Holds(c.a, c.b, c.postgres), Holds(c.b, c.a, c.postgres)
		if ab != (c.relation != "|") || ba != (c.relation == "=") {
			t.Errorf("%s %s %s: got %v and %v", c.a, c.relation, c.b, ab, ba)
		}
	}
}

func TestMalformedTypes(t *testing.T) {
	for _, typ := range []string{"", "int, b int", "int; SELECT 1", "int default 1", `"a`, "int(1))", "int\n"} {
		if Check(&tablecopy.Definition{Server: tablecopy.PostgreSQL, Columns: []tablecopy.Column{{Type: typ}}}) == nil {
			t.Errorf("%q was accepted", typ)
		}
	}
}
