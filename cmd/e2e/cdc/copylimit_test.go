package cdc

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
)

// TestCopyWithinTopicPatterns starts a copy through a follower, so the leader stores it without knowing the user.
func TestCopyWithinTopicPatterns(t *testing.T) {
	harness.Parallel(t)
	source, target := startDatabase(t, dbtest.KindPostgreSQL), sharedDatabase(t, dbtest.KindMariaDB)
	source.execute("CREATE TABLE orders (id int PRIMARY KEY)", "INSERT INTO orders VALUES (1), (2)",
		"CREATE TABLE payroll (id int PRIMARY KEY)")
	name, users := harness.Unique("shop"), filepath.Join(t.TempDir(), "users.yaml")
	pattern := name + ".public.orders*"
	login := harness.AddUser(t, users, "ben", "--role", "editor:"+name+"-*", "--topics", pattern)
	audit := filepath.Join(t.TempDir(), "audit.log")
	c := harness.NewCluster(t, 2, "rest.users.file", users, "audit.log.file", audit)
	for _, n := range c.Nodes {
		n.Launch()
		n.Worker = n.As(login)
		n.WaitReady()
	}
	n := c.Follower()
	n.Manage(2, name+".public.payroll is outside", "copy", source.url(), target.url(), "--name", name, "payroll")
	n.Manage(0, "copied", "copy", source.url(), target.url(), "--name", name, "orders",
		"--source-set", "column.mask.hash.SHA-256.with.salt.sesame1=a.b.c", "--sink-set", "undeclared=sesame2")
	if log := strings.Join(harness.FileLines(audit), "\n"); strings.Contains(log, "sesame") ||
		!strings.Contains(log, "with.salt.[hidden]") {
		t.Errorf("the audit log does not have the masked settings: %s", log)
	}
	source.execute("INSERT INTO payroll VALUES (1)", "INSERT INTO orders VALUES (3)")
	harness.Eventually(t, func() string { return source.differenceTo(target, "orders") })
	for _, connector := range []string{name + "-source", name + "-sink"} {
		if got := n.Request(200, "GET", harness.ConnectorPath(connector), nil); !strings.Contains(got, pattern) {
			t.Errorf("%s has no limit: %s", connector, got)
		}
		n.WaitState(connector, "RUNNING RUNNING")
	}
}
