package cluster

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/troupeio/troupe/cluster/auditlog"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
)

// TestRoles uses a cluster with TLS and roles through a node that is not the leader.
func TestRoles(t *testing.T) {
	harness.Parallel(t)
	s := startSecured(t)
	harness.CreateTopic(t, s.Addr, s.Group+"-in", 1)
	for _, role := range roles {
		s.tryEveryRoute(role)
	}
	s.checkLimits()
	s.checkRedaction()
	s.checkAuditLog()
}

var roles = []string{"viewer", "operator", "editor", "admin"}

// routeStep is a request, the lowest role that may send it, and the status that this role gets.
type routeStep struct {
	role, route string
	status      int
	body        any
}

// routeSteps leads a connector through its life with every route of the OpenAPI document.
func (s *securedCluster) routeSteps(name string) []routeStep {
	const c = "/connectors/{connector}"
	config := harness.FileSink(name, s.path(name), s.Group+"-in", "errors.tolerance", "all",
		"errors.deadletterqueue.topic.name", name+s.Group, "errors.deadletterqueue.topic.replication.factor", "1")
	offsets := json.RawMessage(fmt.Sprintf(
		`{"offsets":[{"partition":{"kafka_topic":%q,"kafka_partition":0},"offset":{"kafka_offset":0}}]}`,
		config["topics"]))
	steps := []routeStep{
		{"editor", "PUT /connector-plugins/{plugin}/config/validate", 200, config},
		{"editor", "POST /config/tables", 400, config},
		{"editor", "POST /config/check", 200, config},
		{"editor", "POST /copies/plan", 400, map[string]string{"name": name}}, // without URLs
		{"editor", "POST /copies", 400, map[string]string{"name": name}},
		{"viewer", "GET /copies/{copy}/progress", 404, nil},
		{"editor", "POST /connectors", 201, map[string]any{"name": name, "config": config}},
		{"editor", "PUT " + c + "/config", 200, config},
		{"viewer", "GET " + c + "/mirror", 400, nil}, // not a mirror
		{"editor", "POST " + c + "/mirror/cutover", 400, map[string]bool{"dry_run": true}},
		{"viewer", "GET /mirror/flows", 200, nil},
		{"editor", "PATCH " + c + "/config", 200, map[string]string{"tasks.max": "1"}},
		{"viewer", "GET " + c + "/tasks/{task}/status", 200, nil},
		{"editor", "GET /topics", 200, nil},
		{"operator", "GET /topics/{topic}/records", 200, nil},
		{"operator", "GET " + c + "/tap", 200, nil},
		{"operator", "GET " + c + "/dlq", 200, nil},
		{"operator", "POST " + c + "/dlq/replay", 200, map[string]bool{"all": true}},
		{"operator", "POST " + c + "/dlq/discard", 400, map[string]bool{"all": true}}, // without the end of a listing
		{"operator", "POST " + c + "/findings/dismiss", 404, map[string][]string{"ids": {"none"}}},
		{"operator", "POST " + c + "/signals", 400, map[string]string{"type": "pause-snapshot"}}, // it is a sink
		{"operator", "POST " + c + "/verify", 400, map[string]bool{}},
		{"operator", "DELETE " + c + "/verify", 204, nil},
		{"operator", "POST " + c + "/tasks/{task}/restart", 204, nil},
		{"operator", "POST " + c + "/restart", 204, nil},
		{"operator", "PUT " + c + "/pause", 202, nil},
		{"operator", "PUT " + c + "/resume", 202, nil},
		{"operator", "PUT " + c + "/stop", 204, nil},
		{"editor", "PATCH " + c + "/offsets", 200, offsets},
		{"editor", "DELETE " + c + "/offsets", 200, nil},
		{"editor", "GET " + c + "/remainders", 200, nil},
		{"editor", "DELETE " + c + "/remainders", 200, nil},
		{"editor", "POST " + c + "/findings", 200, map[string][]string{"findings": {}}},
		{"editor", "PUT " + c + "/topics/reset", 202, nil},
		{"viewer", "GET /ui", 302, nil},
		{"viewer", "GET /password-login", 302, nil},
		// These routes need no login, and this cluster has no single sign-on.
		{"", "GET /login", 404, nil},
		{"", "GET /login/callback", 404, nil},
		{"", "POST /logout", 404, nil},
		{"admin", "GET /admin/loggers", 200, nil},
		{"admin", "GET /admin/loggers/{logger}", 200, nil},
		{"admin", "PUT /admin/loggers/{logger}", 200, map[string]string{"level": "INFO"}},
		{"admin", "POST /cluster/nodes/{node}/drain", 202, nil},
		{"admin", "POST /cluster/nodes/{node}/undrain", 202, nil},
		// Only nodes can sign these requests.
		{"admin", "POST " + c + "/tasks", 400, []string{}},
		{"admin", "PUT " + c + "/fence", 400, nil},
		{"admin", "GET /cluster/series", 400, nil},
		{"admin", "GET /cluster/instances", 400, nil},
		{"admin", "POST /cluster/acks", 400, []string{}},
		{"admin", "POST /cluster/signals", 400, map[string]bool{}},
	}
	last := routeStep{"editor", "DELETE " + c, 204, nil}
	for _, route := range s.documentedRoutes() {
		if route == last.route || slices.ContainsFunc(steps, func(step routeStep) bool { return step.route == route }) {
			continue
		}
		if !strings.HasPrefix(route, "GET ") {
			s.T.Fatalf("%s needs a step", route)
		}
		steps = append(steps, routeStep{"viewer", route, 200, nil})
	}
	return append(steps, last)
}

func (s *securedCluster) documentedRoutes() (routes []string) {
	var document struct{ Paths map[string]map[string]any }
	if err := yaml.Unmarshal([]byte(s.expect(200, "", "viewer", "GET", "/openapi.yaml", nil)), &document); err != nil {
		s.T.Fatal(err)
	}
	for _, path := range slices.Sorted(maps.Keys(document.Paths)) {
		for _, method := range slices.Sorted(maps.Keys(document.Paths[path])) {
			if method != "parameters" {
				routes = append(routes, strings.ToUpper(method)+" "+path)
			}
		}
	}
	return routes
}

// pathOf fills in the variables of a route.
func (s *securedCluster) pathOf(route, connector string) (method, path string) {
	method, path, _ = strings.Cut(route, " ")
	return method, strings.NewReplacer("{connector}", connector, "{task}", "0", "{plugin}", "FileStreamSink",
		"{copy}", connector, "{topic}", s.Group+"-in",
		"{logger}", "root", "{node}", s.follower.ID, "{folder}/{file}", "common/html.js", "{file}", "index.html").Replace(path)
}

// tryEveryRoute sends each request as the user of a role. The admin repeats the refused requests that later steps need.
func (s *securedCluster) tryEveryRoute(role string) {
	name := "team-" + role + "-" + s.Group
	for _, step := range s.routeSteps(name) {
		method, path := s.pathOf(step.route, name)
		if step.role != "" {
			s.expect(401, "", "", method, path, step.body)
		}
		if step.route == "GET /topics" {
			// The stranger is an editor without topic patterns, whose connectors may use all but the internal topics.
			topics := s.expect(200, s.Group+"-in", "stranger", method, path, nil)
			if strings.Contains(topics, s.follower.Props["config.storage.topic"]) {
				s.T.Errorf("an editor is offered the config topic: %s", topics)
			}
		} else if strings.Contains(step.route, "{connector}") || strings.Contains(step.route, "{topic}") ||
			step.role == "editor" {
			s.expect(403, "needs the role", "stranger", method, path, step.body)
		}
		if slices.Index(roles, role) >= slices.Index(roles, step.role) {
			s.await(step.status, "", role, method, path, step.body)
			continue
		}
		s.expect(403, "needs the role "+step.role, role, method, path, step.body)
		if step.route == "POST /connectors" || step.route == "DELETE /connectors/{connector}" {
			s.expect(step.status, "", "admin", method, path, step.body)
		}
	}
}

// checkLimits has an editor point connectors at internal topics and at files outside the permitted prefix.
func (s *securedCluster) checkLimits() {
	const path = "/connectors/team-limits/config"
	configs, audit, in := s.follower.Props["config.storage.topic"], s.Group+"-audit", s.path("limits.txt")
	sink := harness.FileSink("team-limits", s.path("limits.out"), s.Group+"-in")
	for _, setting := range [][2]string{
		{"topics", configs}, {"errors.deadletterqueue.topic.name", audit}, {"topics", s.Group + "-assignments"},
		{"file", "${file:" + s.path("users.yaml") + ":admin}"},
	} {
		s.expect(403, setting[0], "editor", "PUT", path, harness.With(sink, setting[:]...))
	}
	for _, route := range []string{"/copies", "/copies/plan"} {
		s.expect(403, "database.password", "editor", "POST", route, map[string]string{"name": "team-copy",
			"source": "postgres://app:${file:" + s.path("users.yaml") + ":admin}@" + s.Addr + "/shop",
			"target": "sqlite:" + s.path("copy.db")})
	}
	// No setting names the audit topic, so only the task can refuse it.
	harness.AppendLines(s.T, in, "forged")
	s.expect(201, "", "editor", "PUT", path, harness.FileSource("team-limits", in, "audit", "transforms", "route",
		"transforms.route.type", "org.apache.kafka.connect.transforms.RegexRouter",
		"transforms.route.regex", "(.+)", "transforms.route.replacement", s.Group+"-$1"))
	s.await(200, "addressed to the internal topic "+audit, "editor", "GET", "/connectors/team-limits/status", nil)

	// The editor controls the value of a permitted reference, and changes it after the check.
	if err := os.Mkdir(s.path("secrets"), 0o700); err != nil {
		s.T.Fatal(err)
	}
	harness.AppendLines(s.T, s.path("secrets/topic"), "name="+s.Group+"-in")
	s.expect(201, "", "editor", "PUT", "/connectors/team-later/config",
		harness.FileSink("team-later", s.path("later.out"), "${file:"+s.path("secrets/topic")+":name}"))
	s.await(200, "RUNNING", "editor", "GET", "/connectors/team-later/tasks/0/status", nil)
	harness.AppendLines(s.T, s.path("secrets/topic"), "name="+configs)
	s.await(204, "", "editor", "POST", "/connectors/team-later/tasks/0/restart", nil)
	s.await(200, "topics selects the internal topic", "editor", "GET", "/connectors/team-later/status", nil)

	copied := s.path("configs.out")
	s.expect(201, "", "admin", "PUT", "/connectors/private/config", harness.FileSink("private", copied, configs,
		"key.converter", "StringConverter", "value.converter", "StringConverter",
		"consumer.override.group.id", s.Group+"-private"))
	harness.Eventually(s.T, func() string {
		if len(harness.FileLines(copied)) == 0 {
			return "the admin's sink has not read the config topic"
		}
		return ""
	})
}

// checkRedaction breaks a connector with a record, and searches all responses for the record and for secrets.
func (s *securedCluster) checkRedaction() {
	const name, record, secret = "team-broken", "Jane_Roe", "tiger-lily"
	stream := s.open("viewer", "GET", "/events", nil)
	defer stream.Body.Close()
	harness.AppendLines(s.T, s.path("broken.txt"), record)
	harness.AppendLines(s.T, s.path("secrets/team"), "batch=10")
	config := harness.FileSource(name, s.path("broken.txt"), s.Group+"-out", "api.password", secret,
		"batch.size", "${file:"+s.path("secrets/team")+":batch}", "errors.log.enable", "true",
		"errors.log.include.messages", "true", "transforms", "cast",
		"transforms.cast.type", "org.apache.kafka.connect.transforms.Cast$Value", "transforms.cast.spec", "int32")
	s.expect(201, secret, "editor", "PUT", "/connectors/"+name+"/config", config)
	s.expect(200, "", "admin", "PUT", "/connectors/private/config",
		harness.FileSink("private", s.path("x"), s.Group+"-in"))
	s.await(200, record, "operator", "GET", "/connectors/"+name+"/status", nil)
	s.await(200, "out of range", "operator", "GET", "/errors", nil)

	paths := []string{"/connectors?expand=status&expand=info&expand=metrics&expand=health",
		"/cluster/logs?level=ALL"}
	for _, route := range s.documentedRoutes() {
		if method, path := s.pathOf(route, name); method == "GET" && !strings.HasPrefix(path, "/ui") &&
			!strings.HasPrefix(path, "/connector-plugins") && path != "/openapi.yaml" {
			paths = append(paths, path)
		}
	}
	hidden := map[string][]string{"viewer": {record, "out of range", secret, `"private"`},
		"operator": {secret, `"private"`}, "editor": {`"private"`}}
	search := func(user, path, response string) {
		for _, text := range hidden[user] {
			if strings.Contains(response, text) {
				s.T.Errorf("%s finds %s in %s: %.2000s", user, text, path, response)
			}
		}
	}
	for _, path := range paths {
		for user := range hidden {
			_, response := s.try(user, "GET", path, nil)
			search(user, path, response)
		}
	}
	s.expect(200, `"private"`, "admin", "GET", "/cluster", nil)
	s.expect(200, `"`+name+`"`, "viewer", "GET", "/cluster", nil)
	var masked map[string]string
	if err := json.Unmarshal([]byte(s.expect(200, "[hidden]", "viewer", "GET", "/connectors/"+name+"/config", nil)),
		&masked); err != nil {
		s.T.Fatal(err)
	}
	s.expect(400, "api.password", "editor", "PUT", "/connectors/"+name+"/config", masked)

	s.expect(200, record, "operator", "GET", "/cluster/logs", nil)
	s.expect(200, "needs the operator role", "viewer", "GET", "/cluster/logs", nil)

	// Removing a user ends that user's stream, without a restart.
	s.users("remove", "viewer")
	events, err := io.ReadAll(stream.Body)
	if err != nil || !strings.Contains(string(events), "FAILED") {
		s.T.Errorf("the viewer's event stream: %v\n%s", err, events)
	}
	search("viewer", "/events", string(events))
	s.expect(401, "", "viewer", "GET", "/connectors", nil)
}

// checkAuditLog compares the follower's file with the topic, and looks for a write and a refusal.
func (s *securedCluster) checkAuditLog() {
	lines := harness.FileLines(s.path(s.follower.ID + ".audit"))
	harness.Eventually(s.T, func() string {
		inTopic := slices.DeleteFunc(harness.TopicNow(s.T, s.Addr, s.Group+"-audit"), func(value string) bool {
			return strings.Contains(value, `"node":"`) && !strings.Contains(value, `"node":"`+s.follower.ID+`"`)
		})
		if !slices.Equal(inTopic, lines) {
			return fmt.Sprintf("the topic has %d records of the follower, and its file has %d", len(inTopic), len(lines))
		}
		return ""
	})
	found := make(map[string]int)
	for _, line := range lines {
		var r auditlog.Record
		if err := json.Unmarshal([]byte(line), &r); err != nil || r.Address != "127.0.0.1" ||
			strings.Contains(line, "tiger-lily") {
			s.T.Errorf("%v: %s", err, line)
		}
		found[fmt.Sprint(r.Outcome, " ", r.User, " ", r.Method, " ", r.Connector, " ", r.After["api.password"])]++
	}
	for _, want := range []string{"done editor PUT team-broken [hidden]", "failed editor PUT team-broken ",
		"refused viewer POST team-viewer-" + s.Group + " "} {
		if found[want] == 0 {
			s.T.Errorf("the audit log lacks %q", want)
		}
	}
}
