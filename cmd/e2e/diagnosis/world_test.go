package diagnosis

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cmd/dev/devregistry"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// password is the password of the database users. No tool may print it.
const password = "s3cret-of-the-user"

// world holds the servers that all rows share.
type world struct {
	root     *testing.T
	node     *harness.Node
	broker   string
	registry string
	closed   string // an address at which no server listens
	postgres *dbtest.Server
	db       *sql.DB
	dir      string
	prefix   string
	lock     *sql.Tx           // holds the lock of the row that stalls
	listings map[string]string // the latest outputs that cover all connectors, by tool
}

func newWorld(t *testing.T) *world {
	w := &world{root: t, dir: t.TempDir(), prefix: harness.Unique("d"), listings: make(map[string]string),
		closed: tcptest.FreeAddr(t), postgres: startPostgres(t)}
	w.db = w.postgres.Open(t)
	registry, err := devregistry.Start(t.Context(), devregistry.Options{Addr: "127.0.0.1:0"})
	must(t, err)
	t.Cleanup(func() { _ = registry.Close(context.Background()) })
	c := harness.StartCluster(t, 1, "rest.ui.enable", "true", "task.stall.timeout.ms", "20000",
		"config.providers", "file",
		"config.providers.file.class", "org.apache.kafka.common.config.provider.FileConfigProvider")
	w.node, w.broker, w.registry = c.Nodes[0], c.Addr, registry.URL()
	must(t, os.Symlink(harness.Program(t), filepath.Join(w.dir, "troupe")))
	w.subject(t, "").sql("create role logins")
	return w
}

// startPostgres starts a server that checks the passwords of the members of the role logins. The shared server trusts
// every user.
func startPostgres(t *testing.T) *dbtest.Server {
	rules, err := os.CreateTemp("", "troupe-hba") // the server's user cannot enter the test's directory
	must(t, err)
	t.Cleanup(func() { _ = os.Remove(rules.Name()) })
	_, err = rules.WriteString("host all +logins 127.0.0.1/32 scram-sha-256\nhost all all 127.0.0.1/32 trust\n")
	must(t, err)
	must(t, rules.Chmod(0o644))
	must(t, rules.Close())
	return dbtest.Start(t, dbtest.KindPostgreSQL, "hba_file="+rules.Name(), "max_connections=100")
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// subject is the connector of one row within one subtest. Its topic has the same name.
type subject struct {
	*world
	t      *testing.T
	worker *harness.Worker
	name   string
	table  string // also the name of its database user
}

func (w *world) subject(t *testing.T, row string) *subject {
	return &subject{world: w, t: t, worker: w.node.For(t), name: w.prefix + "-" + row,
		table: "t_" + strings.ReplaceAll(row, "-", "_")}
}

// path returns the path of one of the connector's files.
func (c *subject) path(name string) string { return filepath.Join(c.dir, c.name+"."+name) }

func (c *subject) write(name, text string) string {
	path := c.path(name)
	must(c.t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(c.t, os.WriteFile(path, []byte(text), 0o644))
	return path
}

// topic creates the connector's topic with some records.
func (c *subject) topic(values ...string) {
	harness.CreateTopic(c.t, c.broker, c.name, 1)
	c.produce(values...)
}

func (c *subject) produce(values ...string) {
	if len(values) > 0 {
		harness.ProduceLines(c.t, c.broker, c.name, values...)
	}
}

// sql runs statements in which $t stands for the connector's table.
func (c *subject) sql(statements string) {
	c.t.Helper()
	_, err := c.db.ExecContext(c.t.Context(), strings.ReplaceAll(statements, "$t", c.table))
	must(c.t, err)
}

func (c *subject) explain() (e cluster.Explanation) {
	c.t.Helper()
	text := c.worker.Request(200, "GET", harness.ConnectorPath(c.name)+"/explain", nil)
	must(c.t, json.Unmarshal([]byte(text), &e))
	return e
}

func (c *subject) run(program string, args ...string) (output string, code int) {
	c.t.Helper()
	command := exec.CommandContext(harness.Context(c.t), program, args...)
	command.Env = append(os.Environ(), "TROUPE_URL="+c.worker.URL, "XDG_CONFIG_HOME="+c.dir,
		"PATH="+c.dir+string(os.PathListSeparator)+os.Getenv("PATH"))
	out, err := command.CombinedOutput()
	if command.ProcessState == nil {
		c.t.Fatal(err)
	}
	return string(out), command.ProcessState.ExitCode()
}

func (c *subject) troupe(args ...string) (output string, code int) {
	c.t.Helper()
	return c.run(harness.Program(c.t), args...)
}

// listing returns an output that covers all connectors. Rows share it until one of them finds it outdated.
func (w *world) listing(tool string, fetch func() string) string {
	if _, ok := w.listings[tool]; !ok {
		w.listings[tool] = fetch()
	}
	return w.listings[tool]
}

// shell runs a command line as a user would paste it.
func (c *subject) shell(line string) {
	c.t.Helper()
	if out, code := c.run("sh", "-c", line); code != 0 {
		c.t.Fatalf("%s exits with %d:\n%s", line, code, out)
	}
}

// advisedCommand returns the command line that troupe why prints for a subcommand, and that contains part.
func (c *subject) advisedCommand(subcommand, part string) string {
	c.t.Helper()
	out, _ := c.troupe("why", c.name)
	for line := range strings.Lines(out) {
		if i := strings.Index(line, "troupe "+subcommand+" "); i >= 0 && strings.Contains(line[i:], part) {
			return strings.TrimSpace(line[i:])
		}
	}
	c.t.Fatalf("troupe why advises no troupe %s with %q:\n%s", subcommand, part, out)
	return ""
}

// fileHas returns a check that the sink's file has exactly these lines.
func fileHas(lines ...string) func(*subject) {
	return func(c *subject) { harness.WaitFile(c.t, c.path("out"), lines) }
}

// topicHas returns a check that the topic with a suffix has exactly these values.
func topicHas(suffix string, values ...string) func(*subject) {
	return func(c *subject) {
		harness.TopicValues(c.t, c.broker, c.name+suffix, len(values))
		if got := harness.TopicNow(c.t, c.broker, c.name+suffix); !slices.Equal(got, values) {
			c.t.Errorf("topic %s has %q, want %q", c.name+suffix, got, values)
		}
	}
}

// tableHas returns a check that the connector's table has exactly these rows, as in "(1,a) (2,b)".
func tableHas(want string) func(*subject) {
	return func(c *subject) {
		harness.Eventually(c.t, func() string {
			var got sql.NullString
			query := "select string_agg(r::text, ' ' order by id) from " + c.table + " r"
			if err := c.db.QueryRowContext(c.t.Context(), query).Scan(&got); err != nil || got.String != want {
				return fmt.Sprintf("the table has %q (%v), want %q", got.String, err, want)
			}
			return ""
		})
	}
}

func all(steps ...func(*subject)) func(*subject) {
	return func(c *subject) {
		for _, step := range steps {
			step(c)
		}
	}
}

// restarted waits until the connector is healthy with its latest configuration.
func restarted(c *subject) {
	harness.Eventually(c.t, func() string {
		if e := c.explain(); e.Health != cluster.HealthRunning {
			return "it is " + e.Health + ": " + e.Summary
		}
		return ""
	})
}

// dismiss dismisses the findings with a code, which the connector must have.
func dismiss(code string) func(*subject) {
	return func(c *subject) {
		if out, exit := c.troupe("dismiss", c.name, code); exit != 0 {
			c.t.Fatalf("troupe dismiss exits with %d: %s", exit, out)
		}
	}
}
