package manage

import (
	"strings"
	"testing"
)

const (
	lossJSON = `{"id":"1a2b3c4d","kind":"loss","code":"rows_missing","subject":"public.o$","count":7,` +
		`"message":"Rows are missing.\u001b[2J","offsets":{"first":3,"last":9},"first":"2026-01-02T03:04:05Z",` +
		`"last":"2026-01-02T03:04:05Z","cure":{"text":"Take a snapshot.","action":"snapshot","tables":["public.o$"]}}`
	riskJSON = `{"id":"5e6f7a8b","kind":"risk","code":"no_key","subject":"t","count":1,"message":"Table t has no key.",` +
		`"cure":{"text":"Start over.","action":"reset_offsets"}}`
)

func TestWhyPrintsFindings(t *testing.T) {
	n := &fakeNode{responses: map[string]string{"GET /connectors": `["a"]`,
		"GET /connectors/a/explain": `{"name":"a","state":"RUNNING","health":"INCOMPLETE","findings":[` + lossJSON + `,` +
			riskJSON + `],"reasons":[{"health":"INCOMPLETE","what":"Rows are missing."}],` +
			`"dismissals":[{"id":"null_replaced","code":"null_replaced","user":"ann"}],` +
			`"warnings":[{"message":"Rows are missing.","finding":"1a2b3c4d"},{"message":"x has no effect"}]}`}}
	out := n.expect(t, "why a", 0, "a is INCOMPLETE.\n  Warning: public.o$: Rows are missing.",
		" Take a snapshot.\n    loss     rows_missing, count 7, offsets 3 to 9, at ",
		"    do       troupe snapshot start a 'public\\.o\\$'\n    dismiss  troupe dismiss a 1a2b3c4d\n",
		"  Warning: Table t has no key. Start over.\n    risk     no_key, since ",
		"    do       troupe stop a && troupe offsets reset a && troupe resume a\n",
		"Dismissed: every finding with the code null_replaced, by ann", "  Warning: x has no effect\n")
	if strings.Count(out, "Rows are missing") != 1 || strings.Contains(out, "\x1b") {
		t.Errorf("the loss is repeated, or steers the terminal:\n%s", out)
	}
	n.expect(t, "why a --strict", 2)
}

func TestListsShowFindings(t *testing.T) {
	n := &fakeNode{responses: map[string]string{"GET /connectors": `["a","b"]`, "GET /cluster": `{}`,
		"GET /connectors?expand": `{"a":{"health":{"health":"INCOMPLETE","summary":"Rows are missing.","findings":[` +
			lossJSON + `]}},"b":{"health":{"health":"RUNNING","healthy":true,"findings":[` + riskJSON + `]}}}`}}
	n.expect(t, "status", 0, "  a  INCOMPLETE  Rows are missing.\n  b  RUNNING     1 risk: Table t has no key.\n")
	n.expect(t, "status --strict -o name", 2, "a\n")
	n.expect(t, "ls", 0, "INCOMPLETE", "Rows are missing.", "1 risk: Table t has no key.")
	n.expect(t, "ls -o json", 0, `"losses": 1`, `"risks": 1`)
}
