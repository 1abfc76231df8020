package restapi

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/actors/telemetry"
	"github.com/troupeio/troupe/cluster"
)

// redactAs returns the response of a handler that writes value, as a user with the given grants receives it. The
// connector "a" has the secret "s3cret".
func redactAs[T any](t *testing.T, grants string, value any, apply func(*redactor, *T)) string {
	t.Helper()
	r := httptest.NewRequest("GET", "/", nil)
	r.Header.Set("Authorization", "Grants "+grants)
	p, err := grantsInHeader{}.Authenticate(r)
	if err != nil {
		t.Fatal(err)
	}
	herder := &storingHerder{configs: map[string]map[string]string{"a": {"pin": "s3cret"}}}
	h := redacted(&redaction{herder: herderOf(herder), plugins: fakePlugins{}},
		func(w http.ResponseWriter, _ *request) { writeJSON(w, http.StatusOK, value) }, apply)
	w := httptest.NewRecorder()
	h(w, &request{Request: r.WithContext(context.WithValue(r.Context(), callerKey{}, caller{principal: p}))})
	return w.Body.String()
}

// fill sets each string in v to «Type.Field», and gives each list one element.
func fill(v reflect.Value, label string) {
	switch v.Kind() {
	case reflect.String:
		v.SetString("«" + label + "»")
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), label)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), label)
	case reflect.Struct:
		for i := range v.NumField() {
			if field := v.Type().Field(i); field.IsExported() {
				fill(v.Field(i), v.Type().Name()+"."+field.Name)
			}
		}
	}
}

// TestViewersSeeOnlyKnownTexts fails when a report or a diagnosis gets a new text field. If the field can quote an
// error of a task, redact it in redactor.go; otherwise add it here.
func TestViewersSeeOnlyKnownTexts(t *testing.T) {
	withoutRecords := strings.Fields(`
		ConnectorInfo.Name ConnectorInfo.Type TaskID.Connector ConnectorStatus.Name ConnectorStatus.Type
		Rollout.Target UnitRollout.Run Warning.Suggestion
		InstanceStatus.State InstanceStatus.WorkerID InstanceStatus.Version ConnectorMetrics.Silent
		TaskReport.Connector TaskReport.Node TaskReport.Worker TaskReport.State TaskReport.FilteredBy Advice.Cause
		FailureReport.Then FailureReport.Exception FailureReport.Setting FailureReport.Stage FailureReport.Class
		FailureReport.Record
		Explanation.Name Explanation.Type Explanation.State Explanation.Health Explanation.Cause Explanation.Silent
		Reason.State Reason.Health Reason.Cause Reason.Worker Reason.Stage Reason.Next Reason.Do
		TaskReport.ClassNote Explanation.Notes Snapshot.Kind Snapshot.State Snapshot.Current Log.Slot Log.File
		Cure.Text Cure.Action Cure.Unset Cure.Edit Warning.Setting Warning.Message
		Cure.Letters Cure.Tables Cure.Finding Warning.Finding Entry.ID Entry.Kind Finding.Code Finding.Subject Finding.Message
		Dismissal.ID Dismissal.Code Dismissal.Subject Dismissal.User`)
	var c ExpandedConnector
	fill(reflect.ValueOf(&c).Elem(), "")
	c.Status.Connector.Trace = "" // an instance handles no records
	all := map[string]ExpandedConnector{"a": c}
	for _, label := range regexp.MustCompile(`«(.*?)»`).FindAllStringSubmatch(
		redactAs(t, "viewer", all, (*redactor).expanded), -1) {
		if !slices.Contains(withoutRecords, label[1]) {
			t.Errorf("viewers see %s", label[1])
		}
	}
	if got, want := redactAs(t, "operator", all, (*redactor).expanded), string(encode(all)); got != want {
		t.Errorf("an operator gets\n%s\nwant\n%s", got, want)
	}
}

func TestRedaction(t *testing.T) {
	const text = "org.example.DataException: login s3cret refused row bob"
	const viewers, operators = "org.example.DataException: " + withheld, "login [hidden] refused row bob"
	task := 0
	for _, tc := range []struct {
		name     string
		response func(grants string) string
		viewer   string // "": as for operators
		operator string
	}{
		{"configuration", func(grants string) string {
			return redactAs(t, grants, map[string]ExpandedConnector{"other": {},
				"a": {Info: ConnectorInfo{Config: map[string]string{"pin": "s3cret", "token": "${env:A}"}}}},
				(*redactor).expanded)
		}, "", `{"pin":"[hidden]","token":"${env:A}"}`},
		{"status", func(grants string) string {
			status := ConnectorStatus{Name: "a", Tasks: []TaskStatus{{0, InstanceStatus{Trace: text}}}}
			return redactAs(t, grants, status, (*redactor).status)
		}, viewers, operators},
		{"events", func(grants string) string {
			return redactAs(t, grants, []Event{{Connector: "other"},
				{Connector: "a", Task: &task, What: "FAILED", Text: text}},
				(*redactor).events)
		}, viewers, operators},
		{"errors", func(grants string) string {
			return redactAs(t, grants, []cluster.RecentError{{Connector: "other"}, {Connector: "a", Cause: text}},
				(*redactor).recentErrors)
		}, viewers, operators},
		{"reports", func(grants string) string {
			return redactAs(t, grants, []cluster.TaskReport{{Connector: "other"}, {Connector: "a", Waiting: text}},
				(*redactor).reports)
		}, viewers, operators},
		{"diagnosis", func(grants string) string {
			reason := cluster.Reason{Task: &task, Cause: "bad_record", What: "2 skipped: " + text + ".", Quoted: text}
			return redactAs(t, grants, cluster.Explanation{Name: "a", Cause: reason.Cause, Summary: reason.What,
				Quoted: text, Reasons: []cluster.Reason{reason}}, (*redactor).explanation)
		}, "2 skipped: bad record " + withheld + ".", operators},
		{"logs", func(grants string) string {
			return redactAs(t, grants, []telemetry.LogLine{{Connector: "other"}, {Message: "other"},
				{Connector: "a", Task: &task, Level: "ERROR", Message: text},
				{Connector: "a", Level: "INFO", Message: text, Attributes: map[string]any{"thread": "main"}},
				{Connector: "a", Task: &task, Level: "INFO", Message: "started",
					Attributes: map[string]any{"err": text}},
			}, (*redactor).logLines)
		}, `"message":"started"}`, operators},
	} {
		for grants, want := range map[string]string{"viewer:a": tc.viewer, "operator:a": tc.operator,
			"editor:a": "s3cret"} {
			if want == "" {
				want = tc.operator
			}
			got := tc.response(grants)
			if !strings.Contains(got, want) || strings.Contains(got, "other") ||
				grants != "editor:a" && strings.Contains(got, "s3cret") ||
				grants == "viewer:a" && strings.Contains(got, "bob") {
				t.Errorf("%s as %s: %s, want %s", tc.name, grants, got, want)
			}
		}
	}
	view := json.RawMessage(`{"moves":[{"connector":"a"},{"connector":"b"}],"units":[{"connector":"b"}]}`)
	if got := redactAs(t, "viewer:a", view, (*redactor).clusterView); got != `{"moves":[{"connector":"a"}],"units":[]}` {
		t.Errorf("the cluster: %s", got)
	}
}

func TestErrorsLoseSecrets(t *testing.T) {
	herder := &failingHerder{storingHerder{configs: map[string]map[string]string{"a": {"pin": `s3"cret`}}}}
	h := handlerOf(withRoles(Options{Herder: herderOf(herder)}))
	for grants, want := range map[string]string{"operator": "bad [hidden]", "editor": `bad s3\"cret`} {
		if w := ask(h, "PUT", "/connectors/a/pause", "", as(grants)...); !strings.Contains(w.Body.String(), want) {
			t.Errorf("as %s: %d %s", grants, w.Code, w.Body)
		}
	}
	got := mapStrings([]byte(`{"a" : "b\"", "n":[12345678901234567890,"c"]}`), strings.ToUpper)
	if string(got) != `{"a" : "B\"", "n":[12345678901234567890,"C"]}` {
		t.Errorf("mapStrings: %s", got)
	}
}

type failingHerder struct{ storingHerder }

func (*failingHerder) Pause(context.Context, string) error { return cluster.Errorf(500, `bad s3"cret`) }

func TestFilterMetrics(t *testing.T) {
	const all = `# HELP troupe_a A.
# TYPE troupe_a gauge
troupe_a{connector="b"} 1
troupe_a{cause="connector=\"b\"",connector="a\"1"} 2
troupe_a{cause=",connector=\"a\\\"1\"",connector="b"} 3
# HELP troupe_b B.
troupe_b{connector="b"} 4
# HELP debezium_lag From a plugin.
debezium_lag{server="b"} 5
# HELP go_threads T.
go_threads 6
`
	const want = `# HELP troupe_a A.
# TYPE troupe_a gauge
troupe_a{cause="connector=\"b\"",connector="a\"1"} 2
# HELP go_threads T.
go_threads 6
`
	if got := filterMetrics(all, func(name string) bool { return name == `a"1` }); string(got) != want {
		t.Errorf("got\n%s", got)
	}
}
