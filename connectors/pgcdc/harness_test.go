package pgcdc

import (
	"database/sql"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/testrig/cdctest"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

func TestMain(m *testing.M) { os.Exit(dbtest.Main(m)) }

// hangLimit only ends a test that hangs.
const hangLimit = 2 * time.Minute

var partition = data.NewStringMap("server", data.OfString("t"))

// rig is a database with the table a, and the configuration and the stored offset of a connector for it.
type rig struct {
	*testing.T
	server *dbtest.Server
	db     *sql.DB
	slot   string
	config map[string]string
	offset *data.MapValue
}

// newRig uses the shared server.
func newRig(t *testing.T) *rig {
	t.Parallel()
	return rigOn(t, dbtest.Database(t, dbtest.KindPostgreSQL))
}

// ownRig starts a server with further settings.
func ownRig(t *testing.T, settings ...string) *rig {
	t.Parallel()
	return rigOn(t, dbtest.StartCapture(t, dbtest.KindPostgreSQL, settings...))
}

func rigOn(t *testing.T, s *dbtest.Server) *rig {
	r := &rig{T: t, server: s, db: s.Open(t), slot: s.Name, config: map[string]string{
		"name": "c", "topic.prefix": "t", "database.hostname": "127.0.0.1", "database.port": strconv.Itoa(s.Port),
		"database.user": s.User, "database.password": s.Password, "database.dbname": s.Name, "slot.name": s.Name,
		"snapshot.mode": "no_data"}}
	r.db.SetMaxIdleConns(0) // tests restart the server
	r.exec("CREATE TABLE a (id int PRIMARY KEY, v text)")
	return r
}

func (r *rig) exec(statements ...string) {
	r.Helper()
	for _, statement := range statements {
		if _, err := r.db.Exec(strings.ReplaceAll(statement, "$slot", r.slot)); err != nil {
			r.Fatalf("%s: %v", statement, err)
		}
	}
}

func (r *rig) query(query string) (value string) {
	r.Helper()
	if err := r.db.QueryRow("SELECT coalesce((" + strings.ReplaceAll(query, "$slot", r.slot) + ")::text, '')").
		Scan(&value); err != nil {
		r.Fatalf("%s: %v", query, err)
	}
	return value
}

func (r *rig) slotField(expression string) string {
	r.Helper()
	return r.query("SELECT " + expression + " FROM pg_replication_slots WHERE slot_name = '$slot'")
}

// with returns the configuration with the given names and values.
func (r *rig) with(settings ...string) map[string]string {
	config := maps.Clone(r.config)
	for pair := range slices.Chunk(settings, 2) {
		config[pair[0]] = pair[1]
	}
	return config
}

// running is a task of a rig.
type running struct {
	*cdctest.Task
	rig *rig
}

func (r *rig) start(settings ...string) running {
	r.Helper()
	return running{cdctest.Start(r.T, Plugins()[0], r.with(settings...), r.offset), r}
}

func (t running) streaming() running {
	t.rig.Helper()
	t.Logs("Streaming changes")
	return t
}

func (t running) expect(records string) running {
	t.rig.Helper()
	t.Expect(records)
	return t
}

// fails checks that the task ends for good, without a record, and with the given texts in its error.
func (t running) fails(texts ...string) {
	t.rig.Helper()
	t.Fails(connectors.Configuration, texts...)
}

// store stores the offset of the last entry, for the rig's next task too.
func (t running) store() { t.rig.offset = t.Store() }

// stop stores the last offset, stops the task and waits until the server has released the slot.
func (t running) stop() {
	t.rig.Helper()
	t.store()
	t.Close()
	tier.Eventually(t.rig, "the release of the slot", func() bool { return t.rig.slotField("active") != "true" })
}
