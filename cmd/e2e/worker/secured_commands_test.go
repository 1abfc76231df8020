package worker

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/cmd/manage"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// securedRun is a command line, and a pattern for its output. TOPIC stands for a unique name.
type securedRun struct {
	line string
	code int
	want string
	poll bool // repeat the command until its output matches
}

// securedRuns has at least one row for each managing command.
var securedRuns = []securedRun{
	{line: "nodes", want: `n1\* +running.* \d+% +\d+MB`, poll: true},
	{line: "plugins", want: `FileStreamSink`},
	{line: "new CsvSink", want: `(?m)^topics:`},
	{line: "new JdbcSource", want: `(?ms)^connection.url:.*^mode:`},
	{line: "new CSVSink", code: 1, want: `did you mean CsvSink\?`},
	{line: "validate sink.yaml", want: `sink: fine`},
	{line: "diff sink.yaml", code: 2, want: `\+ sink`},
	{line: "apply sink.yaml", want: `sink  created; RUNNING`},
	{line: "status", want: `1 connector, 1 task: 1 running`},
	{line: "ls", want: `sink +sink +[A-Z]+ +1/1`},
	{line: "top --count 1", want: `sink +sink`},
	{line: "why sink", want: `sink is [A-Z]+`},
	{line: "get sink", want: `"file": "out"`},
	{line: "lag sink", want: `TOPIC +0 +2 +2 +0`, poll: true},
	{line: "peek TOPIC", want: `TOPIC-0@1 .*\n  value `},
	{line: "audit sink", want: `PARTITION`},
	{line: "events sink", want: `created +by alice`},
	{line: "dlq sink", want: `VALUE_CONVERTER`, poll: true},
	{line: "dlq sink --replay", code: 2, want: `1 replayed: 0 written, 1 failed again`},
	{line: "dismiss sink 1a2b3c4d", code: 1, want: `no finding with the ID or code "1a2b3c4d"`},
	{line: "logs", want: `n1 INFO`},
	{line: "set sink file=out2", want: `file  out -> out2\nsink  changed; RUNNING`},
	{line: "history sink", want: `2 +.* alice +changed file\n +1 +.* alice +created`},
	{line: "rollback sink --no-wait", want: `file  out2 -> out\nsink  rolled back to revision 1`},
	{line: "rollback sink 2", want: `rolled back to revision 2; RUNNING`},
	{line: "export --file saved.json", want: `Exported 1 connector`},
	{line: "import saved.json", want: `sink  exists and is RUNNING; unchanged`},
	{line: "restart sink", want: `restarted; RUNNING`},
	{line: "pause sink", want: `paused; PAUSED`},
	{line: "stop sink", want: `stopped; STOPPED`},
	{line: "offsets set sink TOPIC=earliest", want: `altered successfully`},
	{line: "resume sink", want: `resumed; RUNNING`},
	{line: "apply source.yaml", want: `source  created; RUNNING`},
	{line: "tap source --count 1", want: `STAGE`},
	{line: "snapshot start source public.t", code: 1, want: `does not accept signals: .*ProbeSource`},
	{line: "copy sqlite:a sqlite:b --name c", code: 1, want: `SQLite has no log of changes`},
	{line: "verify sink", code: 1, want: `is not a JDBC or search sink`},
	{line: "mirror status source", code: 1, want: `is not a MirrorSourceConnector`},
	{line: "loggers set root INFO", want: `root  INFO`},
	{line: "delete *", want: `sink  deleted\nsource  deleted`},
	{line: "drain n1 --no-wait", want: `being drained`},
	{line: "completion zsh", want: `compdef`},
	{line: "context add here URL --user alice", want: `It is the context now`},
}

func TestSecuredRunsCoverAllCommands(t *testing.T) {
	covered := make(map[string]bool)
	for _, r := range securedRuns {
		covered[strings.Fields(r.line)[0]] = true
	}
	for _, c := range manage.Commands(manage.IO{}) {
		if !covered[c.Name()] {
			t.Errorf("securedRuns has no row for troupe %s", c.Name())
		}
	}
}

// selfSigned returns a certificate for 127.0.0.1 and its key, in PEM format.
func selfSigned(t *testing.T) (cert, key string) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, NotAfter: time.Now().Add(time.Hour),
		NotBefore: time.Now().Add(-time.Hour)}
	certDER, err := x509.CreateCertificate(rand.Reader, template, template, &private.PublicKey, private)
	if err != nil {
		t.Fatal(err)
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certDER})),
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}))
}

// session runs commands in a folder.
type session struct {
	t       *testing.T
	dir     string
	env     []string
	replace *strings.Replacer // applies to command lines, patterns and files
}

func (s *session) write(name, text string) {
	s.t.Helper()
	if err := os.WriteFile(filepath.Join(s.dir, name), []byte(s.replace.Replace(text)), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

func (s *session) run(r securedRun) {
	s.t.Helper()
	problem := func() string {
		args := strings.Fields(s.replace.Replace(r.line))
		p := harness.StartTroupe(s.t, kafkatest.ProcessSpec{Dir: s.dir, Env: s.env, Args: args})
		code := p.WaitExit(2 * harness.Timeout)
		if code != r.code || !regexp.MustCompile(s.replace.Replace(r.want)).MatchString(p.Log()) {
			return fmt.Sprintf("troupe %s exits with %d, want %d and %s:\n%s", r.line, code, r.code, r.want, p.Log())
		}
		return ""
	}
	if r.poll {
		harness.Eventually(s.t, problem)
	} else if text := problem(); text != "" {
		s.t.Fatal(text)
	}
}

// TestCommandsOnSecuredWorker runs every command against a worker with TLS, client certificates and a password.
func TestCommandsOnSecuredWorker(t *testing.T) {
	harness.Parallel(t)
	broker, topic, dir := harness.EmbeddedBroker(t), harness.Unique("secured"), t.TempDir()
	url := fmt.Sprintf("https://127.0.0.1:%d", tcptest.FreePort(t))
	s := &session{t: t, dir: dir, replace: strings.NewReplacer("TOPIC", topic, "URL", url)}
	serverCert, serverKey := selfSigned(t)
	clientCert, clientKey := selfSigned(t)
	strangerCert, strangerKey := selfSigned(t)
	for name, text := range map[string]string{"server.pem": serverKey + serverCert, "ca.pem": serverCert,
		"trusted.pem": serverCert + clientCert, "cert.pem": clientCert, "key.pem": clientKey,
		"stranger.pem": strangerCert + strangerKey} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s.write("users", "alice=wonder\n")
	s.write("source.yaml", "name: source\nconnector.class: ProbeSource\ntopic: TOPIC-probe\nrate: 20\n")
	s.write("sink.yaml", `name: sink
connector.class: FileStreamSink
topics: TOPIC
file: out
value.converter: JsonConverter
value.converter.schemas.enable: false
errors.tolerance: all
errors.deadletterqueue.topic.name: TOPIC-dlq
errors.deadletterqueue.topic.replication.factor: 1
errors.deadletterqueue.context.headers.enable: true
`)
	harness.CreateTopic(t, broker, topic, 1)
	harness.ProduceLines(t, broker, topic, "1", "not JSON")
	const ssl = "listeners.https.ssl."
	harness.LaunchAs(t, kafkatest.ProcessSpec{Dir: dir}, "distributed", harness.DistributedProps(t, broker,
		"listeners", url, "node.id", "n1", "offset.flush.interval.ms", "200", ssl+"client.auth", "required",
		ssl+"keystore.type", "PEM", ssl+"keystore.location", "server.pem",
		ssl+"truststore.type", "PEM", ssl+"truststore.location", "trusted.pem",
		"rest.extension.classes", "org.apache.kafka.connect.rest.basic.auth.extension.BasicAuthSecurityRestExtension",
		"rest.basic.auth.credentials.file", "users"))

	home := []string{"XDG_CONFIG_HOME=" + dir, "HOME=" + dir, "TROUPE_URL="}
	s.env = append([]string{"TROUPE_CACERT=ca.pem", "TROUPE_CERT=cert.pem", "TROUPE_KEY=key.pem", "TROUPE_USER=alice",
		"TROUPE_PASSWORD=wonder", "TROUPE_URL=" + url}, home[:2]...)
	for _, r := range securedRuns {
		s.run(r)
	}
	harness.WaitFile(t, filepath.Join(dir, "out"), []string{"1"})
	harness.WaitFile(t, filepath.Join(dir, "out2"), []string{"1"})

	s.env, s.dir = home, t.TempDir() // the context has everything, with absolute paths
	s.run(securedRun{line: "status", want: `1 node`})
	s.dir = dir
	const trusting = "status --to URL --cacert ca.pem"
	for line, want := range map[string]string{
		"status --to URL":                           `--cacert`,
		trusting:                                    `--cert and --key`,
		trusting + " --cert stranger.pem":           `--cert and --key`,
		trusting + " --cert cert.pem":               `its unencrypted key`,
		trusting + " --cert cert.pem --key key.pem": `requires a login`,
	} {
		s.run(securedRun{line: line, code: 1, want: want})
	}
}
