package worker

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
)

// markedWorker is a worker with roles, spans and an audit log, whose connectors have markers. Each role has a user of
// its name. All but the admin and onCall are limited to the connectors and topics team-*.
type markedWorker struct {
	*harness.Worker // sends its requests as the admin

	db                     *dbtest.Server
	dir, kafka             string
	echo                   string // the address of a server that refuses every request, and quotes it
	props, logins          map[string]string
	ownTopic, foreignTopic string
	connectors, planted    []string
}

func startMarked(t *testing.T) *markedWorker {
	echo := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		http.Error(w, fmt.Sprint("refused ", r.RequestURI, " ", r.Header["Cookie"], " ", r.Header["Authorization"], " ",
			string(body)), http.StatusBadRequest)
	}))
	t.Cleanup(echo.Close)
	m := &markedWorker{db: dbtest.StartCapture(t, dbtest.KindPostgreSQL), dir: t.TempDir(),
		kafka: kafkatest.Shared(t).Addr(), echo: echo.Listener.Addr().String(), logins: make(map[string]string),
		ownTopic: harness.Unique("team-in"), foreignTopic: harness.Unique("other")}
	users := filepath.Join(m.dir, "users.yaml")
	for role := range forbiddenMarkers {
		args := []string{"--role", role}
		if role == onCall {
			args = []string{"--role", "operator", "--topics", "team-*"}
		} else if role != "admin" {
			args = append(args, "--connectors", "team-*", "--topics", "team-*")
		}
		m.logins[role] = harness.AddUser(t, users, role, args...)
	}
	m.props = harness.DistributedProps(t, m.kafka, "rest.users.file", users,
		"audit.log.file", filepath.Join(m.dir, "audit.log"),
		"key.converter", "StringConverter", "value.converter", "StringConverter")
	m.launch(t)
	return m
}

func (m *markedWorker) launch(t testing.TB) {
	m.Worker = harness.LaunchAs(t, kafkatest.ProcessSpec{Env: []string{"OTEL_TRACES_EXPORTER=console",
		"OTEL_TRACES_SAMPLER=always_on", "OTEL_BSP_SCHEDULE_DELAY=100", "AWS_EC2_METADATA_DISABLED=true",
		"AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test", "AWS_ENDPOINT_URL=http://" + m.echo}},
		"distributed", m.props).As(m.logins["admin"])
	m.WaitReady()
}

// mark returns a new marker, which the permitted roles must be able to read.
func (m *markedWorker) mark(kind string) string {
	m.planted = append(m.planted, fmt.Sprintf("%s%04d", kind, len(m.planted)))
	return m.planted[len(m.planted)-1]
}

func (m *markedWorker) secret() string { return m.mark(secretMarker) }

func (m *markedWorker) markedURL() string {
	return "http://" + m.echo + "/" + m.secret() + "?code=" + m.secret()
}

// follow sends a GET request as a role. The result reads the response to its end. Any goroutine may call both.
func (m *markedWorker) follow(role, path string) func() string {
	client := http.Client{Timeout: 5 * harness.Timeout}
	response, err := client.Get(m.As(m.logins[role]).URL + path)
	return func() string {
		if err != nil {
			m.T.Errorf("%s: %v", role, err)
			return ""
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if err != nil || response.StatusCode == http.StatusUnauthorized {
			m.T.Errorf("%s: GET %s: %s, %v", role, path, response.Status, err)
		}
		return string(body)
	}
}

func (m *markedWorker) get(role, path string) string { return m.follow(role, path)() }

func (m *markedWorker) decode(path string, into any) {
	if err := json.Unmarshal([]byte(m.Request(http.StatusOK, "GET", path, nil)), into); err != nil {
		m.T.Fatal(err)
	}
}

// await waits until the admin finds a text below a connector's path, in any of the forms of a marker.
func (m *markedWorker) await(path, text string) {
	m.T.Helper()
	harness.Eventually(m.T, func() string {
		if response := m.get("admin", "/connectors/"+path); findMarker(response, text) < 0 {
			return fmt.Sprintf("%s lacks %s: %s", path, text, response)
		}
		return ""
	})
}

// markSettings marks a plugin's passwords, URLs and headers, and a setting that it does not declare. All addresses
// lead to the test's server.
func (m *markedWorker) markSettings(config map[string]string, prefix, class string) {
	var keys []configdef.KeyInfo
	m.decode("/connector-plugins/"+class+"/config", &keys)
	host, port, _ := strings.Cut(m.echo, ":")
	config[prefix+"undeclared"] = m.secret()
	for _, key := range keys {
		is := func(pattern string) bool { return regexp.MustCompile(pattern).MatchString(key.Name) }
		switch name := prefix + key.Name; {
		case is(`(url|uri|endpoint|connection\.string)$`):
			config[name] = m.markedURL()
		case key.Type == "PASSWORD", is(`(password|secret|token|credential|jaas\.config|(access|api|customer).key)$`):
			config[name] = m.secret()
		case is(`http.*header`):
			config[name] = "X-Tenant:" + m.secret()
		case is(`\.salt\.`):
			config[prefix+"column.mask.hash.SHA-256.with.salt."+m.secret()] = "a.b.c"
		case is(`host(name)?$`):
			config[name] = host
		case is(`\bport$`):
			config[name] = port
		case is(`bootstrap\.servers$`):
			config[name] = m.kafka
		}
	}
}

// storeEveryPlugin stores a stopped connector for each connector class, and one that has all other plugins. Such
// configurations cannot pass validation, so it writes them to the config topic.
func (m *markedWorker) storeEveryPlugin() {
	var plugins []cluster.PluginInfo
	m.decode("/connector-plugins?connectorsOnly=false", &plugins)
	parts := map[string]string{"connector.class": "FileStreamSink", "topics": m.ownTopic,
		"consumer.override.sasl.jaas.config": m.secret(), "consumer.override.ssl.keystore.key": m.secret()}
	configs := []map[string]string{parts, {"connector.class": "org.example.Missing", "login": m.secret()}}
	for i, p := range plugins {
		switch p.Type {
		case "transformation", "predicate":
			list := map[string]string{"transformation": "transforms", "predicate": "predicates"}[p.Type]
			alias := "p" + strconv.Itoa(i)
			parts[list], parts[list+"."+alias+".type"] = strings.TrimPrefix(parts[list]+","+alias, ","), p.Class
			m.markSettings(parts, list+"."+alias+".", p.Class)
		case "source", "sink":
			configs = append(configs, map[string]string{"connector.class": p.Class, "topics": m.ownTopic})
			m.markSettings(configs[len(configs)-1], "", p.Class)
		}
	}
	used := make(map[string]int) // converters share the connectors, because each connector adds many requests
	for _, p := range plugins {
		setting := map[string]string{"converter": "value.converter", "header_converter": "header.converter"}[p.Type]
		if setting == "" {
			continue
		}
		if used[setting] == len(configs) {
			configs = append(configs, map[string]string{"connector.class": "FileStreamSource"})
		}
		configs[used[setting]][setting] = p.Class
		m.markSettings(configs[used[setting]], setting+".", p.Class)
		used[setting]++
	}
	m.Shutdown()
	var records []*kgo.Record
	for i, config := range configs {
		name, topic := fmt.Sprintf("team-%d", i), m.props["config.storage.topic"]
		config["name"], m.connectors = name, append(m.connectors, name)
		value, _ := json.Marshal(map[string]any{"properties": config}) // strings always encode
		records = append(records, &kgo.Record{Topic: topic, Key: []byte("connector-" + name), Value: value},
			&kgo.Record{Topic: topic, Key: []byte("target-state-" + name),
				Value: []byte(`{"state":"PAUSED","state.v2":"STOPPED"}`)})
	}
	harness.ProduceRecords(m.T, m.kafka, records...)
	m.launch(m.T)
}

func (m *markedWorker) run(name string, config map[string]string, extra ...string) {
	m.connectors = append(m.connectors, name)
	m.Put(name, harness.With(config, extra...))
}

// runSinks starts sinks whose errors quote their requests and records.
func (m *markedWorker) runSinks() {
	for topic, kind := range map[string]string{m.ownTopic: recordMarker, m.foreignTopic: foreignMarker} {
		harness.CreateTopic(m.T, m.kafka, topic, 1)
		harness.ProduceRecords(m.T, m.kafka, &kgo.Record{Topic: topic, Key: []byte(m.mark(kind)),
			Value: []byte(m.mark(kind)), Headers: []kgo.RecordHeader{{Key: "h", Value: []byte(kind)}}})
	}
	m.run("team-hook", map[string]string{"connector.class": "HttpSink", "topics": m.ownTopic, "max.retries": "0",
		"http.url": m.markedURL(), "http.authorization.type": "static", "http.headers.authorization": m.secret(),
		"http.headers.additional": "Cookie:session=" + m.secret()})
	letters := func(name, topic string) map[string]string {
		return harness.FileSink(name, filepath.Join(m.dir, name), topic, "value.converter", "JsonConverter",
			"errors.tolerance", "all", "errors.log.enable", "true", "errors.log.include.messages", "true",
			"errors.deadletterqueue.topic.name", topic+"-dlq", "errors.deadletterqueue.topic.replication.factor", "1",
			"errors.deadletterqueue.context.headers.enable", "true", "errors.deadletterqueue.preview", "text",
			"tap.preview", "text")
	}
	m.run("team-letters", letters("team-letters", m.ownTopic))
	m.run("other", letters("other", m.foreignTopic), "api.password", m.mark(foreignMarker))
	m.await("team-hook/status", recordMarker)
	m.await("team-letters/dlq", recordMarker)
	m.await("other/dlq", foreignMarker)
}

// runSources starts a snapshot that stores a marked primary key in its offset, and then fails at a marked record.
func (m *markedWorker) runSources() {
	for _, statement := range []string{"CREATE TABLE people (email text PRIMARY KEY, phone text)",
		"INSERT INTO people SELECT '" + recordMarker + "' || g, 'x' FROM generate_series(1, 30000) g"} {
		if _, err := m.db.Open(m.T).Exec(statement); err != nil {
			m.T.Fatal(err)
		}
	}
	const hash = "column.mask.hash.SHA-256.with.salt."
	capture := map[string]string{"connector.class": "io.debezium.connector.postgresql.PostgresConnector",
		"database.hostname": "127.0.0.1", "database.port": strconv.Itoa(m.db.Port), "database.dbname": m.db.Name,
		"database.user": m.db.User, "database.password": m.secret(), "plugin.name": "pgoutput",
		"topic.prefix": harness.Unique("team-db"), "throttle.records.per.second": "50", "snapshot.fetch.size": "10",
		"max.batch.size": "10"}
	m.run("team-capture", capture, hash+m.secret(), "public.people.phone")
	m.await("team-capture/offsets", recordMarker)
	m.Put("team-capture", harness.With(capture, hash+m.secret(), "public.people.phone", "transforms", "cast",
		"transforms.cast.type", "org.apache.kafka.connect.transforms.Cast$Key", "transforms.cast.spec", "email:int32"))
	m.await("team-capture/status", recordMarker)
	offsets := m.get("viewer", "/connectors/team-capture/offsets")
	if !regexp.MustCompile(`"lsn":\d`).MatchString(offsets) {
		m.T.Errorf("the viewer does not see the position in the log: %s", offsets)
	}
	refusal := m.Request(http.StatusBadRequest, "PATCH", "/connectors/team-capture/offsets", offsets)
	m.search("storing a masked offset", refusal, "masked value", nil)
}
