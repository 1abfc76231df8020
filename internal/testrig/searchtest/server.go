// Package searchtest starts OpenSearch and Elasticsearch for tests, and has a proxy that records requests and
// injects faults.
package searchtest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/troupeio/troupe/internal/testrig/daemon"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// Kind is a search server.
type Kind string

// The servers. OpenSearch has no security plugin. Elasticsearch has no data streams and does not serve GET /.
const (
	OpenSearch    Kind = "opensearch"
	Elasticsearch Kind = "elasticsearch"
)

var versions = map[Kind]string{OpenSearch: "3.5.0", Elasticsearch: "8.15.3"} // as in scripts/test-deps.sh

// Env returns the environment variable that holds the address of a shared server.
func (k Kind) Env() string { return "TROUPE_TEST_" + strings.ToUpper(string(k)) }

// Server is a cluster of one node on loopback ports.
type Server struct {
	daemon.Daemon
	URL  string
	Kind Kind
}

// Addr returns the host and port of the REST API.
func (s *Server) Addr() string { return strings.TrimPrefix(s.URL, "http://") }

// Run starts a server. The caller closes it.
func Run(ctx context.Context, kind Kind) (*Server, error) {
	installed, err := daemon.Installed(string(kind), versions[kind])
	if err != nil {
		return nil, err
	}
	ports, err := tcptest.FreePorts(2)
	if err != nil {
		return nil, err
	}
	s := &Server{URL: fmt.Sprintf("http://127.0.0.1:%d", ports[0]), Kind: kind}
	if s.Spec.Dir, err = os.MkdirTemp("", "troupe-"+string(kind)); err != nil {
		return nil, err
	}
	s.Spec.Path, s.Ready = "java", s.ready
	settings := fmt.Sprintf(commonSettings, ports[0], ports[1], s.Spec.Dir)
	if kind == OpenSearch {
		err = s.prepareOpenSearch(installed, settings)
	} else {
		err = s.prepareElasticsearch(installed, settings)
	}
	if err = errors.Join(err, s.DropPrivileges()); err == nil {
		err = s.Start(ctx)
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

const commonSettings = `discovery.type: single-node
network.host: 127.0.0.1
http.port: %d
transport.port: %d
path.data: %[3]s/data
path.logs: %[3]s/logs
cluster.routing.allocation.disk.threshold_enabled: false
cluster.max_shards_per_node: 10000
action.destructive_requires_name: false
`

const logSettings = `appender.console.type = Console
appender.console.name = console
rootLogger.level = warn
rootLogger.appenderRef.console.ref = console
`

// jvmOptions favour a short start over peak speed.
var jvmOptions = []string{"-Xms512m", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"}

// writeFiles writes files into the server's directory, by relative path.
func (s *Server) writeFiles(files map[string]string) (err error) {
	for name, text := range files {
		path := filepath.Join(s.Spec.Dir, name)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644))
	}
	return err
}

// prepareOpenSearch creates a home directory with the one module that the tests need, and runs the JVM directly.
// The start script would run three more JVMs first, and load an agent that rewrites classes.
func (s *Server) prepareOpenSearch(installed, settings string) error {
	home, dir := filepath.Join(installed, "libexec", "opensearch"), s.Spec.Dir
	const module = "modules/transport-netty4"
	bootstrap, _ := filepath.Glob(filepath.Join(home, "agent", "*bootstrap*.jar")) // the pattern is valid
	s.Spec.Path = filepath.Join(installed, "lib", "jvm", "bin", "java")
	s.Spec.Args = append([]string{"-Djava.io.tmpdir=" + dir, "-Dopensearch.path.home=" + dir,
		"-Dopensearch.path.conf=" + filepath.Join(dir, "config"), "-Dlog4j2.disable.jmx=true",
		"-Djava.locale.providers=SPI,CLDR", "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote",
		"-Xbootclasspath/a:" + strings.Join(bootstrap, ":"), "-cp", filepath.Join(home, "lib", "*")}, jvmOptions...)
	s.Spec.Args = append(s.Spec.Args, "org.opensearch.bootstrap.OpenSearch")
	return errors.Join(
		s.writeFiles(map[string]string{"config/opensearch.yml": settings, "config/log4j2.properties": logSettings}),
		os.CopyFS(filepath.Join(dir, module), os.DirFS(filepath.Join(home, module))),
		os.Mkdir(filepath.Join(dir, "plugins"), 0o755),
		os.Symlink(filepath.Join(home, "lib"), filepath.Join(dir, "lib")))
}

// prepareElasticsearch uses the start script. Its launcher runs the server as a child, which exits with the launcher.
func (s *Server) prepareElasticsearch(installed, settings string) error {
	java, err := exec.LookPath("java")
	if err == nil {
		java, err = filepath.EvalSymlinks(java)
	}
	dir, javaHome := s.Spec.Dir, filepath.Dir(filepath.Dir(java))
	s.Spec.Path = "bash"
	s.Spec.Args = []string{filepath.Join(installed, "bin", "elasticsearch"), "-p", filepath.Join(dir, "pid")}
	s.Spec.Env = []string{"ES_JAVA_HOME=" + javaHome, "ES_PATH_CONF=" + filepath.Join(dir, "config"), "ES_TMPDIR=" + dir}
	return errors.Join(err, s.writeFiles(map[string]string{
		"config/elasticsearch.yml": settings + "xpack.security.enabled: false\n",
		"config/log4j2.properties": logSettings,
		"config/jvm.options":       strings.Join(jvmOptions, "\n") + "\n",
	}))
}

func (s *Server) ready(ctx context.Context) error {
	status, body, err := s.do(ctx, http.MethodGet, "/_cluster/health?wait_for_status=yellow&timeout=5s", "")
	if err == nil && status != http.StatusOK {
		err = fmt.Errorf("the cluster's health has status %d: %s", status, body)
	}
	return err
}

// Kill ends the server as a crash does, and keeps its data.
func (s *Server) Kill() {
	// Killing only Elasticsearch's launcher would shut the server down cleanly.
	pidFile := filepath.Join(s.Spec.Dir, "pid")
	if s.Kind == Elasticsearch && s.Running() {
		text, _ := os.ReadFile(pidFile) // without the file the server has not started
		if pid, err := strconv.Atoi(strings.TrimSpace(string(text))); err == nil && pid > 1 {
			if child, err := os.FindProcess(pid); err == nil {
				_ = child.Kill() // it may have exited
			}
		}
		_ = os.Remove(pidFile)
	}
	s.Daemon.Kill()
}

// Close kills the server and removes its data.
func (s *Server) Close() {
	s.Kill()
	s.Daemon.Close()
}

// Start starts a server for one test, which may kill and restart it. A start is so expensive that only the proofs
// may do this: other tiers skip the test.
func Start(t testing.TB, kind Kind) *Server {
	t.Helper()
	tier.Proof(t)
	s, err := Run(t.Context(), kind)
	daemon.Check(t, err)
	t.Cleanup(s.Close)
	return s
}

// shared holds the servers that this test binary has started for [Shared].
var shared = map[Kind]*struct {
	once   sync.Once
	server *Server
	err    error
}{OpenSearch: {}, Elasticsearch: {}}

// Shared returns the server that [Kind.Env] names. Without that variable the first call starts a server, and the
// package needs a TestMain that calls [Main] or [CloseShared]. Other tests use the server concurrently: derive all
// names from [Server.Name]. Shared skips the test under -short, and for Elasticsearch outside the proofs.
func Shared(t testing.TB, kind Kind) *Server {
	t.Helper()
	tier.Integration(t)
	if kind == Elasticsearch {
		tier.Proof(t)
	}
	if addr := daemon.SharedAddr(t, kind.Env()); addr != "" {
		return &Server{URL: "http://" + addr, Kind: kind}
	}
	s := shared[kind]
	s.once.Do(func() { s.server, s.err = Run(context.Background(), kind) })
	daemon.Check(t, s.err)
	return &Server{URL: s.server.URL, Kind: kind}
}

// CloseShared closes the servers that [Shared] has started.
func CloseShared() {
	for _, s := range shared {
		if s.server != nil {
			s.server.Close()
		}
	}
}

// Main runs the tests, calls [CloseShared] and returns the exit code.
func Main(m *testing.M) int {
	defer CloseShared()
	return m.Run()
}
