package worker

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/troupeio/troupe/cluster/auditlog"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
)

// Each marker is one of these prefixes and a number.
const (
	secretMarker  = "secretmark"  // in the settings of the team's connectors
	recordMarker  = "recordmark"  // in the keys, values and headers of the team's records
	foreignMarker = "foreignmark" // in another team's settings and records
)

var allMarkers = []string{secretMarker, recordMarker, foreignMarker}

// forbiddenMarkers lists the markers that each role must never see.
var forbiddenMarkers = map[string][]string{
	"viewer": allMarkers, "operator": {secretMarker, foreignMarker}, "editor": {foreignMarker}, "admin": nil,
	onCall: {secretMarker, foreignMarker},
}

// onCall is an operator of all connectors, whom only topic patterns limit.
const onCall = "oncall"

// TestMarkers plants markers in settings and records, reads every route as each role, and searches the responses, the
// logs and the spans. It takes the plugins from the worker and the routes from its OpenAPI document.
func TestMarkers(t *testing.T) {
	harness.Parallel(t)
	m := startMarked(t)
	m.storeEveryPlugin()
	streams := make(map[string]func() string)
	for role := range forbiddenMarkers {
		streams[role] = m.follow(role, "/events")
	}
	m.runSinks()
	m.runSources()

	paths := m.everyPath()
	var readers sync.WaitGroup
	for role := range forbiddenMarkers {
		readers.Go(func() { m.readAs(role, paths) })
	}
	readers.Wait()
	m.search("the editor's topics", m.get("editor", "/topics"), m.ownTopic, []string{m.foreignTopic})
	m.checkExport()
	m.Shutdown()
	for role, rest := range streams {
		m.search(role+"'s event stream", rest(), "FAILED", forbiddenMarkers[role])
	}
	var spans strings.Builder
	for line := range strings.Lines(m.Log()) {
		if strings.Contains(line, `"SpanContext"`) {
			spans.WriteString(line)
		}
	}
	m.search("the spans", spans.String(), "exception.message", allMarkers)
	// The node's own log is for admins, and quotes the errors of records.
	m.search("the node's log", m.Log(), "ERROR", []string{secretMarker})
	m.checkAuditLog()
}

// findMarker returns the position of a marker in text, in hexadecimal or at any alignment in base64, or -1.
func findMarker(text, marker string) int {
	forms := []string{marker, hex.EncodeToString([]byte(marker))}
	for skip := range 3 {
		whole := marker[skip:][:(len(marker)-skip)/3*3]
		forms = append(forms, base64.StdEncoding.EncodeToString([]byte(whole)))
	}
	for _, form := range forms {
		if at := strings.Index(text, form); at >= 0 {
			return at
		}
	}
	return -1
}

// search fails the test if text has one of the markers, or lacks proof that it is the intended text.
func (m *markedWorker) search(where, text, proof string, markers []string) {
	if !strings.Contains(text, proof) {
		m.T.Errorf("%s: %q is missing", where, proof)
	}
	for _, marker := range markers {
		if at := findMarker(text, marker); at >= 0 {
			m.T.Errorf("%s: found %s in …%s…", where, marker, text[max(0, at-200):min(len(text), at+60)])
		}
	}
}

// readAs checks that a role finds none of its forbidden markers, and each of the others.
func (m *markedWorker) readAs(role string, paths []string) {
	var all strings.Builder
	for _, path := range paths {
		response := m.get(role, path)
		m.search(role+": GET "+path, response, "", forbiddenMarkers[role])
		all.WriteString(response)
	}
	for _, marker := range m.planted {
		kind := strings.TrimRight(marker, "0123456789")
		if !slices.Contains(forbiddenMarkers[role], kind) && !strings.Contains(all.String(), marker) {
			m.T.Errorf("%s cannot read %s anywhere", role, marker)
		}
	}
}

// apiParameter is a parameter in the OpenAPI document.
type apiParameter struct {
	Name, In string
	Schema   struct {
		Type any
		Enum []string
	}
}

// everyPath returns each GET route with every value of its variables, alone and with each value of a query parameter.
func (m *markedWorker) everyPath() []string {
	var document struct {
		Paths map[string]struct {
			Get *struct{ Parameters []apiParameter }
		}
	}
	if err := yaml.Unmarshal([]byte(m.get("admin", "/openapi.yaml")), &document); err != nil {
		m.T.Fatal(err)
	}
	values := map[string][]string{"connector": m.connectors, "copy": {"team-capture", "other"}, "task": {"0"},
		"plugin": {"HttpSink"}, "level": {"ALL"}, "expand": {"status", "info", "metrics", "health"},
		"topic": {m.ownTopic, m.foreignTopic, m.props["config.storage.topic"], m.props["offset.storage.topic"]}}
	var paths []string
	for _, route := range slices.Sorted(maps.Keys(document.Paths)) {
		get := document.Paths[route].Get
		if get == nil || route == "/events" {
			continue
		}
		for _, path := range fillVariables(route, values) {
			paths = append(paths, path)
			for _, p := range get.Parameters {
				options := values[p.Name]
				switch {
				case p.In != "query":
					continue
				case p.Schema.Type == "boolean":
					options = []string{"true", "false"}
				case p.Schema.Enum != nil:
					options = p.Schema.Enum
				}
				for _, value := range options {
					paths = append(paths, path+"?"+p.Name+"="+url.QueryEscape(value))
				}
			}
		}
	}
	return paths
}

// fillVariables returns the paths of a route. An unknown variable gets 0 and the names of connectors and topics.
func fillVariables(route string, values map[string][]string) (paths []string) {
	variable := regexp.MustCompile(`\{\w+\}`).FindString(route)
	if variable == "" {
		return []string{route}
	}
	options := values[strings.Trim(variable, "{}")]
	if options == nil {
		options = slices.Concat([]string{"0"}, values["copy"], values["topic"])
	}
	for _, value := range options {
		paths = append(paths, fillVariables(strings.Replace(route, variable, value, 1), values)...)
	}
	return paths
}

// checkExport has an editor export a connector. A viewer's masked copy must not pass for a backup.
func (m *markedWorker) checkExport() {
	m.As(m.logins["editor"]).Manage(0, secretMarker, "export", "team-capture")
	m.As(m.logins["viewer"]).Manage(1, "needs the editor role", "export", "team-capture")
}

func (m *markedWorker) checkAuditLog() {
	lines := harness.FileLines(m.props["audit.log.file"])
	m.search("the audit log", strings.Join(lines, "\n"), `"changed"`, allMarkers)
	reads := make(map[string]bool)
	for _, line := range lines {
		var r auditlog.Record
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			m.T.Fatal(err)
		}
		if len(r.Read) > 0 && r.User == "viewer" && r.Query != "export=true" {
			m.T.Errorf("a masked read was recorded: %s", line)
		}
		if len(r.Read) > 0 {
			reads[fmt.Sprint(r.User, " ", r.Path, "?", r.Query, " ", r.Read)] = r.Connector != "" ||
				slices.Contains(r.Connectors, "team-hook") || strings.HasPrefix(r.Path, "/topics/")
		}
	}
	for read, want := range map[string]bool{
		"editor /connectors?expand=info [secrets]":                     true,
		"admin /connectors?expand=info [secrets]":                      true,
		"editor /connectors/team-hook/config? [secrets]":               true,
		"editor /connectors/team-hook/tasks? [secrets]":                true,
		"editor /connectors/team-hook/history? [secrets]":              true,
		"editor /connectors/team-capture?export=true [export secrets]": true,
		"operator /connectors/team-letters/tap? [records]":             true,
		"operator /connectors/team-letters/dlq? [records]":             true,
		"operator /connectors/team-hook/tap?unmask=true [records]":     true,
		"operator /topics/" + m.ownTopic + "/records? [records]":       true,
		"operator /connectors/team-hook/tap? [records]":                false,
		"editor /connectors/team-letters/config? [secrets]":            false,
	} {
		if reads[read] != want {
			m.T.Errorf("the audit log has %q: %t, want %t", read, reads[read], want)
		}
	}
}
