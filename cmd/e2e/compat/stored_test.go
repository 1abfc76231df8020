package compat

import (
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	_ "modernc.org/sqlite" // reads the table of the stored JDBC sink

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/codec/properties"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/watch"
	"github.com/troupeio/troupe/restapi"
)

// storedNodeID is the id of the distributed worker in every archive. It was derived from the worker's
// REST address, but it is only a name: the test listens on free ports.
const storedNodeID = "127.0.0.1:20084"

// storedFormat describes how to continue the connectors of one directory of testdata/stored.
type storedFormat struct {
	source string // a connector of troupe dev
	// extend adds a record to the source's file and checks that every sink receives it once.
	extend func(s *storedSystem)
	// sinkFiles holds the lines of each sink's file after extend.
	sinkFiles map[string][]string
	login     string // the user information in the distributed worker's URL, if it has a users file
}

const stringEnvelope = `{"schema":{"type":"string","optional":false},"payload":`

var storedFormats = map[string]storedFormat{
	"format-1": {"lines", (*storedSystem).extendFormat1, map[string][]string{
		"out.txt":       {"alpha", "beta", "gamma", "delta"},
		"group-out.txt": {"alpha", "beta", "gamma", "delta"},
	}, ""},
	"format-2": {"rows", (*storedSystem).extendFormat2, map[string][]string{
		"out.csv":     {"id,name", "1,10", "2,twenty", "3,30", "4,40"},
		"picky.jsonl": {`{"id":1,"name":10}`, `{"id":3,"name":30}`, `{"id":4,"name":40}`},
		"out.jsonl": {`{"id":1,"name":"10"}`, `{"id":2,"name":"twenty"}`, `{"id":3,"name":"30"}`,
			`{"id":4,"name":"40"}`},
	}, ""},
	"format-3": {"lines", (*storedSystem).extendFormat3, map[string][]string{
		"out.txt": {stringEnvelope + `"alpha"}`, stringEnvelope + `"beta"}`, stringEnvelope + `"gamma"}`},
	}, "admin:fixture-password@"},
}

// TestStoredDataOpens starts this build on the data of released builds, after a graceful stop and after
// a kill: the data directory of troupe dev, and the internal topics and node state of a distributed
// worker that used its broker. Everything must be there, and one more record must reach every sink once.
func TestStoredDataOpens(t *testing.T) {
	t.Parallel()
	dirs, err := filepath.Glob("testdata/stored/format-*")
	if err != nil || len(dirs) != len(storedFormats) {
		t.Fatalf("testdata/stored has the formats %q (%v), want %q", dirs, err, sortedKeys(storedFormats))
	}
	for name, format := range storedFormats {
		for _, end := range []string{"stopped", "killed"} {
			t.Run(name+"/"+end, func(t *testing.T) {
				t.Parallel()
				s := openStored(t, filepath.Join("testdata/stored", name, end+".tar.gz"), format)
				s.waitExpected()
				format.extend(s)
				s.waitSinkFiles()
				s.worker.Shutdown()
				s.dev.Signal(syscall.SIGINT)
				if code := s.dev.WaitExit(harness.Timeout); code != 0 {
					t.Errorf("troupe dev ends with code %d", code)
				}
				s.waitSinkFiles() // no duplicate arrived late
			})
		}
	}
}

// storedSystem is troupe dev and a distributed worker, running on an unpacked archive.
type storedSystem struct {
	t                     *testing.T
	format                storedFormat
	dir, kafka            string
	dev, worker, registry *harness.Worker

	// The content of expected.json.
	connectors map[string]map[string]any
	subjects   []string
	histories  map[string]storedHistory
}

func openStored(t *testing.T, archive string, format storedFormat) *storedSystem {
	freeAddr := func() string { return tcptest.FreeAddr(t) }
	s := &storedSystem{t: t, format: format, dir: t.TempDir(), kafka: freeAddr()}
	dir, name := filepath.Split(archive)
	s.readExpected(filepath.Join(dir, "expected.json"), strings.TrimSuffix(name, ".tar.gz"))
	harness.Unpack(t, archive, s.dir)

	// Without a connector file, troupe dev would add its demonstration. This connector is already stored.
	source, err := json.Marshal(map[string]any{"name": format.source, "config": s.connectors[format.source]["config"]})
	if err != nil {
		t.Fatal(err)
	}
	harness.AppendLines(t, filepath.Join(s.dir, "source.json"), string(source))
	// The Avro source of format 1 names the registry's original port. It gets no new row, so it never
	// connects, and the registry can listen on a free port.
	rest, registry := freeAddr(), freeAddr()
	dev := harness.StartTroupe(t, kafkatest.ProcessSpec{Dir: s.dir, Args: []string{
		"dev", "--data", "data", "--kafka", s.kafka, "--rest", rest, "--registry", registry, "source.json"}})
	s.dev = &harness.Worker{Command: dev, URL: "http://" + rest}
	s.registry = &harness.Worker{Command: dev, URL: "http://" + registry}
	s.dev.WaitReady()

	file, err := properties.Load(filepath.Join(s.dir, "worker.properties"))
	if err != nil {
		t.Fatal(err)
	}
	props := harness.With(file.Map(), "bootstrap.servers", s.kafka, "listeners", "http://"+freeAddr(),
		"gossip.bind", "127.0.0.1:0", "node.id", storedNodeID)
	s.worker = harness.LaunchAs(t, kafkatest.ProcessSpec{Dir: s.dir}, "distributed", props)
	s.worker.URL = strings.Replace(s.worker.URL, "://", "://"+format.login, 1)
	s.worker.WaitReady()
	if !strings.Contains(s.worker.Log(), "this node has lived before") {
		t.Error("the worker has not read its node state")
	}
	return s
}

// readExpected reads expected.json for the archive "stopped" or "killed".
func (s *storedSystem) readExpected(path, archive string) {
	b, err := os.ReadFile(path)
	if err != nil {
		s.t.Fatal(err)
	}
	var all map[string]json.RawMessage
	if err := json.Unmarshal(b, &all); err != nil {
		s.t.Fatal(err)
	}
	if all["killed"] != nil { // in format 1, "stopped" is a connector
		if err := json.Unmarshal(all[archive], &s.histories); err != nil {
			s.t.Fatalf("%s in %s: %v", archive, path, err)
		}
		delete(all, "stopped")
		delete(all, "killed")
	}
	s.connectors = make(map[string]map[string]any)
	for name, raw := range all {
		if name == "_subjects" {
			err = json.Unmarshal(raw, &s.subjects)
		} else {
			var connector map[string]any
			err = json.Unmarshal(raw, &connector)
			s.connectors[name] = connector
		}
		if err != nil {
			s.t.Fatalf("%s in %s: %v", name, path, err)
		}
	}
}

// owner returns the worker that runs a connector.
func (s *storedSystem) owner(connector string) *harness.Worker {
	if strings.HasPrefix(connector, "group-") {
		return s.worker
	}
	return s.dev
}

func (s *storedSystem) file(name string) string { return filepath.Join(s.dir, "files", name) }

// waitExpected waits until the workers and the registry report everything in expected.json.
func (s *storedSystem) waitExpected() {
	s.t.Helper()
	for name, want := range s.connectors {
		harness.Eventually(s.t, func() string {
			got, err := describeConnector(s.owner(name), name)
			if err != nil {
				return fmt.Sprintf("%s: %v", name, err)
			}
			for key := range want {
				if !reflect.DeepEqual(got[key], want[key]) {
					return fmt.Sprintf("%s has the %s %s, want %s", name, key, short(got[key]), short(want[key]))
				}
			}
			return ""
		})
	}
	var got []string
	err := json.Unmarshal([]byte(s.registry.Request(200, "GET", "/subjects", nil)), &got)
	if err != nil || !slices.Equal(got, s.subjects) {
		s.t.Errorf("the registry has the subjects %q (%v), want %q", got, err, s.subjects)
	}
}

// describeConnector returns what the REST API reports about a connector, in the form of expected.json.
func describeConnector(w *harness.Worker, name string) (map[string]any, error) {
	var config any
	var status watch.Status
	var offsets struct{ Offsets any }
	var topics map[string]struct{ Topics any }
	responses := map[string]any{"/config": &config, "/status": &status, "/offsets": &offsets, "/topics": &topics}
	for path, into := range responses {
		code, text, err := w.Try("GET", harness.ConnectorPath(name)+path, nil)
		if err == nil && code != 200 {
			err = errors.New(text)
		}
		if err == nil {
			err = json.Unmarshal([]byte(text), into)
		}
		if err != nil {
			return nil, fmt.Errorf("GET %s: %w", path, err)
		}
	}
	tasks := []any{}
	for _, t := range status.Tasks {
		tasks = append(tasks, t.State)
	}
	return map[string]any{"config": config, "state": status.Connector.State, "tasks": tasks,
		"offsets": offsets.Offsets, "topics": topics[name].Topics}, nil
}

func (s *storedSystem) waitSinkFiles() {
	s.t.Helper()
	for name, lines := range s.format.sinkFiles {
		harness.WaitFile(s.t, s.file(name), lines)
	}
}

func (s *storedSystem) extendFormat1() { harness.AppendLines(s.t, s.file("in.txt"), "delta") }

// extendFormat2 checks what format 2 added: file checksums, offsets that SQL and file sinks keep with
// their data, exactly-once sources, accounts and dead-letter records.
func (s *storedSystem) extendFormat2() {
	t := s.t
	for name := range s.connectors {
		s.owner(name).WaitState(name, "RUNNING RUNNING")
	}
	for sink, topic := range map[string]string{"rows-db": "rows", "rows-csv": "rows", "group-lines": "db-rows"} {
		s.rewind(sink, topic)
	}
	harness.AppendLines(t, s.file("rows.csv"), "4,40")
	s.waitSinkFiles() // out.jsonl is a copy of the table, so the table has the new row too
	if got := s.copiedIDs(); got != "1,2,3,4" {
		t.Errorf("the table has the ids %s, want 1,2,3,4", got)
	}
	s.dev.WaitAccount("picky", 1, restapi.Account{In: 4, Failed: 1, Acknowledged: 3})
	var dlq struct{ Letters []struct{ ID string } }
	text := s.dev.Request(200, "GET", harness.ConnectorPath("picky")+"/dlq", nil)
	err := json.Unmarshal([]byte(text), &dlq)
	if err != nil || len(dlq.Letters) != 1 || dlq.Letters[0].ID != "rows-0@1" {
		t.Errorf("the dead-letter records are %s (%v), want only rows-0@1", text, err)
	}
}

// rewind sets a sink's offset in Kafka to 0. Only the offsets that the sink stored with its data can
// then prevent duplicates.
func (s *storedSystem) rewind(sink, topic string) {
	w := s.owner(sink)
	w.Request(204, "PUT", harness.ConnectorPath(sink)+"/stop", nil)
	w.WaitState(sink, "STOPPED")
	admin := kadm.NewClient(harness.KafkaClient(s.t, s.kafka))
	var start kadm.Offsets
	start.AddOffset(topic, 0, 0, -1)
	harness.Eventually(s.t, func() string { // the broker refuses the commit until the task has left its group
		if err := admin.CommitAllOffsets(harness.Context(s.t), "connect-"+sink, start); err != nil {
			return fmt.Sprintf("rewinding %s: %v", sink, err)
		}
		return ""
	})
	w.Request(202, "PUT", harness.ConnectorPath(sink)+"/resume", nil)
}

// copiedIDs returns the ids in the JDBC sink's table, separated by commas.
func (s *storedSystem) copiedIDs() (ids string) {
	dsn := fmt.Sprintf("%s?_pragma=busy_timeout(%d)", s.file("copy.db"), harness.Timeout.Milliseconds())
	db, err := sql.Open("sqlite", dsn)
	if err != nil {
		s.t.Fatal(err)
	}
	defer db.Close()
	row := db.QueryRowContext(s.t.Context(), `SELECT group_concat(id ORDER BY id) FROM "rows"`)
	if err := row.Scan(&ids); err != nil {
		s.t.Fatal(err)
	}
	return ids
}
