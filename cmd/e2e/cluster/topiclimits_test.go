package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/topiclimit"
)

// teamCluster has two nodes, each with its own users file. Only the first node's file has the limited editor.
type teamCluster struct {
	*harness.Cluster
	dir           string
	admin, editor string // logins
	own           string // the prefix of the editor's connectors and topics
	foreign       string // another team's topic, with one record
}

func newTeamCluster(t *testing.T) *teamCluster {
	c := &teamCluster{Cluster: harness.NewCluster(t, 2, patient()...), dir: t.TempDir()}
	c.own, c.foreign = c.Group+".orders.", c.Group+".payroll"
	c.admin = harness.AddUser(t, c.path("n1"), "ada", "--role", "admin")
	c.copyUsers()
	c.editor = harness.AddUser(t, c.path("n1"), "ben", "--role", "editor:"+c.own+"*", "--topics", c.own+"*")
	for topic, line := range map[string]string{c.own + "in": "order", c.foreign: "salary"} {
		harness.CreateTopic(t, c.Addr, topic, 1)
		harness.ProduceLines(t, c.Addr, topic, line)
	}
	return c
}

func (c *teamCluster) path(name string) string { return filepath.Join(c.dir, name) }

func (c *teamCluster) copyUsers() {
	text, err := os.ReadFile(c.path("n1"))
	if err == nil {
		err = os.WriteFile(c.path("copy"), append(text, "# a copy\n"...), 0o600)
	}
	if err == nil {
		err = os.Rename(c.path("copy"), c.path("n2"))
	}
	if err != nil {
		c.T.Fatal(err)
	}
}

func (c *teamCluster) start(nodes ...*harness.Node) {
	for _, n := range nodes {
		n.Props["rest.users.file"] = c.path(n.ID)
		n.Launch()
		n.Worker = n.As(c.admin)
		n.WaitReady()
		c.WaitFormed()
	}
}

// ben returns the first node for the editor's requests.
func (c *teamCluster) ben() *harness.Worker { return c.Nodes[0].As(c.editor) }

func (c *teamCluster) sink(name string, extra ...string) map[string]string {
	return harness.FileSink(name, c.path(name), c.own+"in", extra...)
}

// escaping returns a source whose transform sends a record to the foreign topic.
func (c *teamCluster) escaping(name string, extra ...string) map[string]string {
	harness.AppendLines(c.T, c.path(name), "forged")
	return harness.With(harness.FileSource(name, c.path(name), name, "errors.tolerance", "all", "transforms", "r",
		"transforms.r.type", "org.apache.kafka.connect.transforms.RegexRouter", "transforms.r.regex", ".+",
		"transforms.r.replacement", c.foreign), extra...)
}

func (c *teamCluster) refusal(topic string) string {
	return topic + " is outside the topic patterns of the role editor:" + c.own + "*"
}

func (c *teamCluster) expect(status int, text, method, path string, body any) {
	c.T.Helper()
	if got := c.ben().Request(status, method, path, body); !strings.Contains(got, text) {
		c.T.Errorf("%s %s: %.1000s; want %q", method, path, got, text)
	}
}

func (c *teamCluster) await(w *harness.Worker, path, text string) {
	c.T.Helper()
	harness.Eventually(c.T, func() string {
		if _, got, err := w.Try("GET", path, nil); !strings.Contains(got, text) {
			return fmt.Sprintf("GET %s: %.1000s %v; want %q", path, got, err, text)
		}
		return ""
	})
}

func (c *teamCluster) checkForeignTopic() {
	c.T.Helper()
	if got := harness.TopicNow(c.T, c.Addr, c.foreign); !slices.Equal(got, []string{"salary"}) {
		c.T.Errorf("the other team's topic has %q", got)
	}
}

// TestTopicPatterns works as a limited editor through a follower.
func TestTopicPatterns(t *testing.T) {
	harness.Parallel(t)
	c := newTeamCluster(t)
	c.start(c.Nodes[1], c.Nodes[0])
	n := c.Nodes[0]
	c.await(n.Worker, "/metrics", "\ntroupe_cluster_users_differ 1")
	n.Manage(0, "roles of n2 differ", "status", "--strict")
	n.Manage(0, "roles of n2 differ", "nodes")
	n.Request(200, "GET", "/health", nil)
	if view := n.Request(200, "GET", "/cluster", nil); strings.Contains(view, "digest") {
		t.Errorf("a client sees the digest: %s", view)
	}
	c.copyUsers()

	c.checkValidation()
	c.checkLaterMatch()
	c.checkReplay()
	c.checkLimitStays()
	c.checkForeignTopic()
	c.await(n.Worker, "/metrics", "\ntroupe_cluster_users_differ 0")
}

func (c *teamCluster) checkValidation() {
	name := c.own + "refused"
	path := harness.ConnectorPath(name)
	for _, settings := range [][]string{
		{"topics", c.foreign},
		{"topics", c.foreign, topiclimit.Setting, "*"},
		{"topics", "", "topics.regex", c.Group + `\..*`},
		{"errors.deadletterqueue.topic.name", c.foreign},
		{"consumer.override.group.id", c.foreign},
	} {
		config, refusal := c.sink(name, settings...), c.refusal(c.foreign)
		c.expect(200, refusal, "PUT", "/connector-plugins/FileStreamSink/config/validate", config)
		c.expect(200, refusal, "POST", "/config/check", config)
		c.expect(400, refusal, "POST", "/connectors", map[string]any{"name": name, "config": config})
		c.expect(400, refusal, "PUT", path+"/config", config)
	}
	c.Nodes[0].Put(name, c.sink(name, "topics", c.foreign, "tap.preview", "text"))
	for _, route := range []string{"/tap", "/dlq"} {
		c.expect(403, "may use topics outside", "GET", path+route, nil)
	}
}

func (c *teamCluster) checkLaterMatch() {
	name, later := c.own+"regex", c.foreign+".in"
	c.ben().Put(name, c.sink(name, "topics", "", "topics.regex", c.Group+`\..*\.in`,
		"consumer.override.metadata.max.age.ms", "500"))
	harness.WaitFile(c.T, c.path(name), []string{"order"})
	c.expect(200, "", "GET", harness.ConnectorPath(name)+"/tap", nil)
	harness.CreateTopic(c.T, c.Addr, later, 1)
	harness.ProduceLines(c.T, c.Addr, later, "salary")
	c.ben().WaitTrace(name, "RUNNING FAILED", c.refusal(later))
	c.ben().Manage(2, "extend the role's topic patterns", "why", name)
	harness.WaitFile(c.T, c.path(name), []string{"order"})
}

// checkReplay replays a dead-letter record through a transform that selects the foreign topic.
func (c *teamCluster) checkReplay() {
	name := c.own + "replay"
	path := harness.ConnectorPath(name)
	c.ben().Put(name, c.escaping(name, "errors.deadletterqueue.topic.name", name+".dead", "transforms", "f",
		"transforms.f.type", "org.apache.kafka.connect.transforms.ExtractField$Value", "transforms.f.field", "f"))
	c.await(c.ben(), path+"/offsets", "position")
	c.ben().Manage(0, "", "set", name, "transforms=r")
	_, got, err := c.ben().Try("POST", path+"/dlq/replay", `{"all":true}`)
	if !strings.Contains(got, c.refusal(c.foreign)) {
		c.T.Errorf("the replay responds with %s %v", got, err)
	}
}

// checkLimitStays limits an older connector, and then changes it as the editor and as an admin.
func (c *teamCluster) checkLimitStays() {
	name, admin := c.own+"kept", c.Nodes[0]
	path := harness.ConnectorPath(name) + "/config"
	limited := func() {
		c.T.Helper()
		c.expect(200, `"troupe.allowed.topics":"`+c.own+`*"`, "GET", path, nil)
	}
	admin.Put(name, c.sink(name, topiclimit.Setting, "*"))
	c.expect(200, "", "PATCH", path, map[string]any{topiclimit.Setting: nil, "tap.preview": "text"})
	limited()
	admin.Manage(0, "rolled back", "rollback", name, "1", "--yes")
	limited()
	admin.Put(name, c.sink(name))
	limited()
	c.ben().Manage(0, "", "diff", harness.WriteProps(c.T, c.sink(name)))
	admin.Manage(0, "", "export", name, "--file", c.path("backup.json"))
	admin.Manage(0, "", "delete", name)
	admin.Manage(0, "", "import", c.path("backup.json"))
	limited()
	admin.Manage(0, "", "set", name, topiclimit.Setting+"=*", "topics="+c.foreign, "file="+c.path("lifted"))
	harness.WaitFile(c.T, c.path("lifted"), []string{"salary"})
}

// TestTopicPatternsBesideReleasedNode shows that a node which ignores limits gets no limited connector, under either
// leader, and not even as the only node.
func TestTopicPatternsBesideReleasedNode(t *testing.T) {
	harness.Parallel(t)
	c := newTeamCluster(t)
	current, old := c.Nodes[0], c.Nodes[1]
	old.Build = harness.ProgramOf(t, harness.Released)
	var sources []string
	under := func(leader *harness.Node) {
		if c.Leader() != leader {
			t.Fatalf("%s does not lead", leader)
		}
		sink, source := c.own+"sink-"+leader.ID, c.own+"source-"+leader.ID
		c.ben().Put(sink, c.sink(sink))
		c.ben().Put(source, c.escaping(source))
		harness.WaitFile(t, c.path(sink), []string{"order"})
		c.expect(400, c.refusal(c.foreign), "PATCH", harness.ConnectorPath(sink)+"/config",
			map[string]any{"topics": c.foreign, "placement.require": nil})
		sources = append(sources, source)
		for _, name := range sources {
			current.WaitTrace(name, "RUNNING FAILED", c.refusal(c.foreign))
		}
	}
	c.start(current, old)
	under(current)
	c.await(current.Worker, "/cluster", `"users_differ":["n2"]`)

	current.Shutdown()
	unlimited := c.own + "unlimited"
	old.Put(unlimited, c.sink(unlimited))
	harness.WaitFile(t, c.path(unlimited), []string{"order"})
	c.await(old.Worker, "/cluster", `"unplaced"`)

	c.start(current)
	under(old)
	c.expect(409, "Upgrade the node n2", "PUT", harness.ConnectorPath(unlimited)+"/config", c.sink(unlimited))
	for _, move := range old.View().Moves {
		if move.To == old.ID && move.Connector != unlimited {
			t.Errorf("the released node got %s", move.Connector)
		}
	}
	c.checkForeignTopic()
}
