package manage

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/redact"
)

func TestAllOutputIsFiltered(t *testing.T) {
	const text = `"bad \u001b[2J \u009b \u202e login hunter22 at db://u:sesame@h\nFORGED"`
	const config = `{"db.password":"hunter22","url":"db://u:sesame@h","note":"\u009b"}`
	const health = `{"name":"a","health":"FAILED","state":"FAILED","summary":` + text + `,"reasons":[{"what":` + text +
		`,"failure":{"sample":` + text + `}}],"warnings":[{"message":` + text + `}]}`
	n := &fakeNode{responses: map[string]string{
		"GET /connectors": `["a"]`,
		"GET /connectors?expand": `{"a":{"info":{"config":` + config + `},"health":` + health +
			`,"status":{"connector":{"state":"FAILED","trace":` + text + `}}}}`,
		"GET /connectors/a/config":  config,
		"GET /connectors/a/explain": health,
		"GET /connectors/a/events":  `[{"what":"FAILED","text":` + text + `}]`,
		"GET /connectors/a/dlq":     `{"letters":[{"message":` + text + `}]}`,
		"GET /connectors/a/tap":     `{"samples":[{"stages":[{"value":` + text + `}]}]}`,
		"GET /connectors/a/offsets": `{"offsets":[{"partition":{"u":"bad db://u:sesame@h"},"offset":{"password":"sesame"}}]}`,
		"GET /logs":                 `[{"message":` + text + `}]`,
	}}
	for _, line := range []string{"status", "ls", "why a", "events a", "dlq a", "tap a --count 1", "offsets a", "logs"} {
		for _, format := range []string{"table", "json", "yaml"} {
			out, _ := n.run(t, strings.Fields(line+" -o "+format)...)
			flat := strings.ReplaceAll(out, "\n", " ")
			if !strings.Contains(out, "bad") || strings.Contains(out, "hunter22") || strings.Contains(out, "sesame") ||
				strings.Contains(out, "\nFORGED") || flat != redact.Printable(flat) {
				t.Errorf("%s -o %s prints %q", line, format, out)
			}
			if format == "json" && !json.Valid([]byte(out)) {
				t.Errorf("%s prints invalid JSON: %s", line, out)
			}
		}
	}
	n.expect(t, "get a", 0, `"db.password": "hunter22"`, "sesame", `"\u009b"`)
}

func TestFilterKeepsPublicWords(t *testing.T) {
	f := &filter{}
	f.learn(nil, map[string]string{"name": "postgres-sink", "db.password": "postgres", "api.key": "hunter22"})
	if got := f.text("postgres-sink: hunter22"); got != "postgres-sink: [hidden]" {
		t.Errorf("got %s", got)
	}
}

func TestYAMLKeepsNumbersAndOffsets(t *testing.T) {
	n := &fakeNode{responses: map[string]string{"GET /connectors/a/offsets": `{"offsets":[
		{"partition":{},"offset":{"position":9007199254740993,"resume_token":"abc"}}]}`}}
	n.expect(t, "offsets a -o yaml", 0, "position: 9007199254740993\n", "resume_token: abc\n")
}

func TestStatusNamesUnhealthyConnectors(t *testing.T) {
	const fine = `{"status":{"connector":{"state":"RUNNING"}},"health":{"health":"RUNNING","healthy":true}}`
	n := &fakeNode{responses: map[string]string{"GET /connectors": `["a"]`, "GET /connectors?expand": `{"a":` + fine + `}`}}
	n.expect(t, "status --strict", 0)

	n.responses["GET /cluster"] = `{"unreachable_nodes":[{"from":"n1","to":"n2","url":"https://n2","error":"bad CA"}]}`
	n.expect(t, "status", 0, "node n1 cannot reach node n2 at https://n2: bad CA")
	n.expect(t, "status --strict", 2)

	delete(n.responses, "GET /cluster")
	n.responses["GET /connectors?expand"] = `{"a":{"health":{"health":"SKIPPING","summary":"5 records skipped"}}}`
	n.expect(t, "status", 0, "\n  a  SKIPPING  5 records skipped\n")
	n.expect(t, "status --strict -o name", 2, "a\n")
	n.expect(t, "ls", 0, "SKIPPING", "5 records skipped")

	// Kafka Connect sends no diagnosis.
	for want, units := range map[string][]string{
		"WAITING  The connector has no task.": {"RUNNING"},
		"WAITING  no topic":                   {"RUNNING", "RUNNING:no topic"},
		"RESTARTING  no registry":             {"RUNNING", "RESTARTING:no registry"},
	} {
		status := statusText("", 0, units...)
		n.responses["GET /connectors?expand"], n.responses["GET /connectors/a/status"] = `{"a":{"status":`+status+`}}`, status
		n.expect(t, "status --strict", 2, want)
		n.expect(t, "why a --strict", 2, strings.Split(want, "  ")...)
	}
}

func TestCureCommand(t *testing.T) {
	for want, cure := range map[string]advice.Cure{
		`troupe set 'a b' x=1 'y=it'\''s $HOME' --unset z`: {Action: advice.ActionSet, Unset: []string{"z"},
			Settings: map[string]string{"x": "1", "y": "it's $HOME"}},
		"troupe set 'a b' db.password=VALUE":   advice.Edit("", "db.password"),
		"troupe restart 'a b'":                 advice.Restart(""),
		"troupe dlq 'a b' t-0@1 --discard":     {Action: advice.ActionDiscard, Letters: []string{"t-0@1"}},
		"troupe dlq --discard -- 'a b' -t-0@1": {Action: advice.ActionDiscard, Letters: []string{"-t-0@1"}},
		"troupe dlq 'a b' --replay":            {Action: advice.ActionReplay},
		"":                                     {Action: "unknown"},
	} {
		if got := cureCommand("a b", cure); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestMaskedLettersAreExplained(t *testing.T) {
	for config, want := range map[string]bool{`{}`: true, `{"errors.deadletterqueue.preview":"text"}`: false} {
		n := &fakeNode{responses: map[string]string{"GET /connectors/a/config": config,
			"GET /connectors/a/dlq": `{"letters":[{"value":"99"}]}`}}
		if out := n.expect(t, "dlq a", 0, "99"); strings.Contains(out, "masked") != want {
			t.Errorf("with %s, troupe dlq prints:\n%s", config, out)
		}
	}
}
