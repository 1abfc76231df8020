package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// TestLargeDirectory: the paths of the files exceed a record of the config topic, and a new file leaves the task
// configurations alone. Exactly once makes a task read stored offsets while it has a transaction.
func TestLargeDirectory(t *testing.T) {
	harness.Parallel(t)
	files := 3000
	if tier.Proofs() {
		files = 100_000
	}
	c := harness.StartCluster(t, 2, append(patient(), "exactly.once.source.support", "enabled")...)
	name, w := harness.Unique("files"), c.Nodes[0]
	long := strings.Repeat("d", 250)
	dir := filepath.Join(t.TempDir(), long, long, long)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	add := func(from, to int) {
		for i := from; i < to; i++ {
			path := filepath.Join(dir, fmt.Sprintf("%06d.csv", i))
			if err := os.WriteFile(path, fmt.Appendf(nil, "id\n%d\n", i), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	add(0, files)
	harness.CreateTopic(t, c.Addr, name, 1)
	w.Put(name, map[string]string{"connector.class": "CsvSource", "topic": name, "dir": dir, "tasks.max": "2",
		"scan.interval.ms": "100", "value.converter": harness.JSONConverter, "value.converter.schemas.enable": "false"})
	topic := harness.NewTopicReader(t, c.Addr, name, harness.CommittedOnly())
	topic.Await(files)
	before := w.Request(200, "GET", harness.ConnectorPath(name)+"/tasks", nil)
	add(files, files+10)
	seen := make(map[string]bool)
	for _, row := range harness.Values(topic.Await(files + 10)) {
		if seen[row] {
			t.Fatalf("%s arrived twice", row)
		}
		seen[row] = true
	}
	if after := w.Request(200, "GET", harness.ConnectorPath(name)+"/tasks", nil); after != before {
		t.Errorf("new files changed the task configurations from %s to %s", before, after)
	}
}

// withFileLists is the last released commit whose task configurations list the files of a directory.
const withFileLists = "9c89a16"

// TestDirectoryThroughAnUpgrade replaces the nodes of a released build one by one, and then brings one back.
// Files arrive and grow throughout, and each row arrives once.
func TestDirectoryThroughAnUpgrade(t *testing.T) {
	tier.Proof(t)
	c, old := harness.NewCluster(t, 2, patient()...), harness.ProgramOf(t, withFileLists)
	for _, n := range c.Nodes {
		n.Build = old
		n.Launch()
		n.WaitReady()
	}
	c.WaitFormed()
	d := newCSVDir(t, c, 3)
	const current = ""
	file := 'a'
	replace := func(node int, build, setting string) func() {
		return func() {
			n := c.Nodes[node]
			n.Shutdown()
			n.Build = build
			n.Launch()
			n.WaitReady()
			c.WaitFormed()
			d.add(string(file), 10)
			file++
			harness.Eventually(t, func() string {
				if tasks := n.Request(200, "GET", harness.ConnectorPath(d.name)+"/tasks", nil); !strings.Contains(tasks, setting) {
					return "the task configurations lack " + setting + ": " + tasks
				}
				return ""
			})
		}
	}
	again := d.run(replace(0, current, "task.files"), replace(1, current, "task.share"),
		replace(0, old, "task.files"), replace(0, current, "task.share"))
	if again > 0 {
		t.Errorf("%d of %d rows arrived more than once", again, d.written())
	}
}
