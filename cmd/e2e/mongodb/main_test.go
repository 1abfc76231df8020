// Package mongodb tests the MongoDB connectors with real workers and servers. Each test ends by comparing the
// destination with its source.
package mongodb

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/mongotest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

func TestMain(m *testing.M) {
	harness.Timeout = 3 * time.Minute // also in make proofs: these tests state no bound on wall time
	harness.Main(m)
}

const (
	handler        = "change.data.capture.handler"
	handlerPackage = "com.mongodb.kafka.connect.sink.cdc."
)

// rig is a worker and a database. The names of its connectors and topics start with prefix.
type rig struct {
	*harness.Worker
	t             *testing.T
	db            *mongotest.DB
	kafka, prefix string
	props         map[string]string
	connectors    []string
}

func newRig(t *testing.T, db *mongotest.DB, settings ...string) *rig {
	r := &rig{t: t, db: db, kafka: kafkatest.Shared(t).Addr(), prefix: harness.Unique("mongo")}
	r.props = harness.DistributedProps(t, r.kafka, append(settings, "key.converter", harness.JSONConverter,
		"value.converter", harness.JSONConverter, "key.converter.schemas.enable", "false",
		"value.converter.schemas.enable", "false")...)
	return r
}

func (r *rig) start() { r.Worker = harness.StartWorker(r.t, r.props) }

func (r *rig) crash() {
	r.Kill()
	r.start()
}

func (r *rig) create(name string, config map[string]string) {
	r.Put(r.prefix+name, config)
	r.connectors = append(r.connectors, name)
}

// pipe copies the collection from to the collection to with a source class, and returns the topic.
func (r *rig) pipe(class, from, to string, settings ...string) string {
	topic, applier := r.prefix+to+"."+r.db.Name()+"."+from, "mongodb.ChangeStreamHandler"
	if class == mongotest.Debezium {
		applier = "debezium." + applier
	}
	harness.CreateTopic(r.t, r.kafka, topic, 2)
	r.create(to+"-sink", r.db.Config(mongotest.Sink, to, "topics", topic, handler, handlerPackage+applier))
	r.create(to, r.db.Config(class, from, append(settings, "topic.prefix", r.prefix+to)...))
	return topic
}

// await polls until check returns "". No connector may fail.
func (r *rig) await(check func() string) {
	r.t.Helper()
	tier.Poll(r.t, harness.Timeout, 200*time.Millisecond, func() string {
		for _, name := range r.connectors {
			if s := r.Status(r.prefix + name); strings.Contains(s.String(), "FAILED") {
				r.t.Fatalf("%s has failed: %s", name, s.Traces())
			}
		}
		return check()
	})
}

// equal waits until a copy has the documents of its source. A repeated update can change the order of their fields.
func (r *rig) equal(from, to string) {
	r.t.Helper()
	want := r.db.All(from)
	r.await(func() string {
		got := r.db.All(to)
		if len(got) != len(want) {
			return fmt.Sprintf("%s has %d documents, want %d", to, len(got), len(want))
		}
		for i := range want {
			var a, b map[string]bson.RawValue
			if bson.Unmarshal(got[i], &a) != nil || bson.Unmarshal(want[i], &b) != nil || !reflect.DeepEqual(a, b) {
				return fmt.Sprintf("%s has %s, want %s", to, got[i], want[i])
			}
		}
		return ""
	})
}

// count waits until a collection has n documents.
func (r *rig) count(collection string, n int) {
	r.t.Helper()
	r.await(func() string {
		if got := len(r.db.All(collection)); got != n {
			return fmt.Sprintf("%s has %d documents, want %d", collection, got, n)
		}
		return ""
	})
}

func (r *rig) get(name, route string) string {
	return r.Request(200, "GET", harness.ConnectorPath(r.prefix+name)+route, nil)
}

// shows waits until a route of a connector has a text.
func (r *rig) shows(name, route, text string) {
	r.t.Helper()
	harness.Eventually(r.t, func() string {
		if got := r.get(name, route); !strings.Contains(got, text) {
			return name + " lacks " + text + ": " + got
		}
		return ""
	})
}

func (r *rig) hasNoFindings() {
	r.t.Helper()
	for _, name := range r.connectors {
		var why cluster.Explanation
		if err := json.Unmarshal([]byte(r.get(name, "/explain")), &why); err != nil || len(why.Findings) > 0 {
			r.t.Errorf("%s has the findings %+v, %v", name, why.Findings, err)
		}
	}
}
