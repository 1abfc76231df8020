//go:build linux

package proofs

import (
	"database/sql"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/connectors/connectconfig"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/httpfault"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/s3test"
	"github.com/troupeio/troupe/internal/testrig/searchtest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// capturePhase is what a capture is doing when the released build is killed.
type capturePhase string

const (
	inSnapshot    capturePhase = "snapshot" // it has finished one table and is reading another
	inIncremental capturePhase = "incremental"
	inStream      capturePhase = "stream" // it has seen a column added after its snapshot
)

const (
	// At slowRate records a second, the snapshot of a large table lasts until the kill.
	smallTable, largeTable = 20, 3000
	slowRate               = "5"
)

// TestUpgrade kills the released build while its captures are in each phase and its sinks are in the middle of a write.
// This build then continues the connectors with unchanged configurations. It must not read a row again that the stored
// offsets cover, and each destination must end equal to its source.
func TestUpgrade(t *testing.T) {
	tier.Proof(t)
	harness.Patient(t, chaosPatience)
	released := harness.ProgramOf(t, harness.Released)
	for _, mode := range []string{"at-least-once", "exactly-once"} {
		t.Run(mode, func(t *testing.T) {
			u := startUpgrade(t, released, mode == "exactly-once")
			u.reachPhases()
			u.killInWrites()
			u.changeRows()

			u.node.Build = ""
			u.node.Launch()
			u.node.WaitReady()
			u.awaitResumption()
			u.changeRows()
			for _, c := range u.captures {
				if c.phase != inStream {
					u.node.Put(c.name, harness.With(c.config, connectconfig.ThrottleRecords, "1000000"))
				}
			}
			u.awaitTopics()
			u.changeRows() // after the last snapshot
			u.awaitTopics()
			u.check()
		})
	}
}

// upgrade is the servers, the node and the connectors of TestUpgrade.
type upgrade struct {
	t           *testing.T
	exactlyOnce bool
	prefix      string // of the names of connectors, topics and indices
	kafka       string
	admin       *kadm.Client
	search      *searchtest.Server
	node        *harness.Node

	captures []*upgradeCapture
	tables   []*upgradeTable
	sinks    []*upgradeSink
	changes  int // the number of calls of changeRows
}

type upgradeCapture struct {
	name   string
	phase  capturePhase
	config map[string]string
	tables []*upgradeTable // the last one is the table that the kill interrupts
}

// upgradeTable is a captured table. Its topic has one partition.
type upgradeTable struct {
	db          *sql.DB
	name, topic string // the name includes the schema
	reader      *harness.TopicReader
	events      []rowEvent // the reader's records, decoded

	covered  int   // the number of first events that precede the stored offset
	killedAt int64 // the topic's end offset after the kill
}

// upgradeSink is an S3 sink or a search sink.
type upgradeSink struct {
	name   string
	config map[string]string
	tables []*upgradeTable
	store  *s3test.Responder // nil for a search sink
	// hold makes the destination withhold its responses to writes.
	hold func() *httpfault.Injection
}

func startUpgrade(t *testing.T, build string, exactlyOnce bool) *upgrade {
	u := &upgrade{t: t, exactlyOnce: exactlyOnce, kafka: kafkatest.Shared(t).Addr(),
		search: searchtest.Shared(t, searchtest.OpenSearch)}
	u.prefix, u.admin = u.search.Name(t), kadm.NewClient(harness.KafkaClient(t, u.kafka))
	postgres, mariadb := u.addCaptures(dbtest.KindPostgreSQL), u.addCaptures(dbtest.KindMariaDB)
	u.addArchives()
	u.addIndex("confluent", "io.confluent.connect.elasticsearch.ElasticsearchSinkConnector", postgres)
	u.addIndex("aiven", "io.aiven.kafka.connect.opensearch.OpenSearchSinkConnector", mariadb)

	cluster := &harness.Cluster{T: t, Addr: u.kafka, Group: u.prefix}
	u.node = cluster.Add("node.state.dir", t.TempDir(), "offset.flush.interval.ms", "1000",
		"key.converter", harness.JSONConverter, "value.converter", harness.JSONConverter,
		"consumer.isolation.level", "read_committed")
	if exactlyOnce {
		u.node.Props["exactly.once.source.support"] = "enabled"
	}
	u.node.Build = build
	u.node.Launch()
	u.node.WaitReady()
	for _, s := range u.sinks {
		u.node.Put(s.name, s.config)
	}
	for _, c := range u.captures {
		u.node.Put(c.name, c.config)
	}
	return u
}

// addCaptures starts a database server, and adds a capture for each phase. It returns their tables.
func (u *upgrade) addCaptures(kind dbtest.Kind) (tables []*upgradeTable) {
	server := dbtest.StartCapture(u.t, kind)
	db, schema := server.Open(u.t), "public"
	if kind == dbtest.KindMariaDB {
		schema = server.Name
		u.execute(db, "CREATE USER cdc IDENTIFIED BY 'secret'")
		u.execute(db, "GRANT SELECT, RELOAD, SHOW DATABASES, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc")
	}
	for i, phase := range []capturePhase{inSnapshot, inIncremental, inStream} {
		c := &upgradeCapture{name: fmt.Sprintf("%s_%s_%s", u.prefix, kind, phase), phase: phase}
		c.config = map[string]string{"topic.prefix": c.name, "tombstones.on.delete": "false",
			"database.hostname": "127.0.0.1", "database.port": strconv.Itoa(server.Port), "database.password": "secret",
			"decimal.handling.mode": "string", "max.batch.size": "5", "incremental.snapshot.chunk.size": "100"}
		if kind == dbtest.KindPostgreSQL {
			c.config = harness.With(c.config, "connector.class", "io.debezium.connector.postgresql.PostgresConnector",
				"database.user", server.User, "database.dbname", server.Name, "plugin.name", "pgoutput",
				"slot.name", c.name, "publication.name", c.name, "publication.autocreate.mode", "filtered")
		} else {
			c.config = harness.With(c.config, "connector.class", "io.debezium.connector.mariadb.MariaDbConnector",
				"database.user", "cdc", "database.server.id", strconv.Itoa(1000+i), "include.schema.changes", "false",
				"schema.history.internal.kafka.bootstrap.servers", u.kafka,
				"schema.history.internal.kafka.topic", c.name+".history")
		}
		switch phase {
		case inSnapshot:
			u.addTable(c, db, schema+".finished", smallTable)
			u.addTable(c, db, schema+".interrupted", largeTable)
			c.config[connectconfig.ThrottleRecords] = slowRate
		case inIncremental:
			u.addTable(c, db, schema+".requested", largeTable)
			c.config = harness.With(c.config, "snapshot.mode", "no_data", connectconfig.ThrottleRecords, slowRate)
		case inStream:
			u.addTable(c, db, schema+".streamed", smallTable)
			u.execute(db, "ALTER TABLE streamed DROP COLUMN note") // reachPhases adds it
		}
		u.captures, tables = append(u.captures, c), append(tables, c.tables...)
	}
	u.tables = append(u.tables, tables...)
	return tables
}

func (u *upgrade) addTable(c *upgradeCapture, db *sql.DB, name string, rows int) {
	table := &upgradeTable{db: db, name: name, topic: c.name + "." + name}
	u.execute(db, "CREATE TABLE "+name+" (id BIGINT PRIMARY KEY, note VARCHAR(40), version INT NOT NULL, "+
		"name VARCHAR(40) NOT NULL, price DECIMAL(10, 2) NOT NULL)")
	u.insert(table, 1, rows)
	harness.CreateTopic(u.t, u.kafka, table.topic, 1)
	table.reader = harness.NewTopicReader(u.t, u.kafka, table.topic, harness.CommittedOnly())
	c.tables = append(c.tables, table)
	c.config["table.include.list"] = strings.TrimPrefix(c.config["table.include.list"]+","+name, ",")
}

func (u *upgrade) insert(table *upgradeTable, firstID, rows int) {
	values := make([]string, rows)
	for i := range values {
		id := firstID + i
		values[i] = fmt.Sprintf(`(%d, 0, 'größe "%[1]d"', %d.%02d)`, id, 3*id, id%100)
	}
	u.execute(table.db, "INSERT INTO "+table.name+" (id, version, name, price) VALUES "+strings.Join(values, ", "))
}

func (u *upgrade) execute(db *sql.DB, statement string) {
	u.t.Helper()
	if _, err := db.ExecContext(u.t.Context(), statement); err != nil {
		u.t.Fatalf("%.200s: %v", statement, err)
	}
}

// changeRows updates, deletes and inserts rows of each table, on both sides of a snapshot's position. Each call
// changes other rows, so that it cannot repair a lost change.
func (u *upgrade) changeRows() {
	u.changes++
	for _, table := range u.tables {
		n := u.changes
		u.execute(table.db, fmt.Sprintf("UPDATE %s SET version = %d, price = price + 0.5, note = 'change %[2]d' "+
			"WHERE id IN (%[2]d, %d)", table.name, n, largeTable-n))
		u.execute(table.db, fmt.Sprintf("DELETE FROM %s WHERE id IN (%d, %d)", table.name, 10+n, largeTable-10-n))
		u.insert(table, -n, 1)
		u.insert(table, largeTable+n, 1)
	}
}

func (u *upgrade) addSink(name string, tables []*upgradeTable, settings ...string) *upgradeSink {
	var topics []string
	for _, table := range tables {
		topics = append(topics, table.topic)
	}
	s := &upgradeSink{name: u.prefix + "_" + name, tables: tables,
		config: harness.With(harness.Pairs(settings), "topics", strings.Join(topics, ","))}
	u.sinks = append(u.sinks, s)
	return s
}

// addArchives adds two S3 sinks whose objects end at a time, so that only the stored plan can rebuild them. The store
// keeps the interrupted upload of the first, and loses that of the second.
func (u *upgrade) addArchives() {
	add := func(name, endpointSetting string, stored bool, settings ...string) {
		store := s3test.NewResponder(u.t)
		s := u.addSink(name, u.tables, append(settings, endpointSetting, store.URL,
			"aws.access.key.id", s3test.AccessKey, "aws.secret.access.key", s3test.SecretKey)...)
		s.store, s.hold = store, func() *httpfault.Injection {
			return store.Inject(s3test.Fault{Ops: []s3test.Op{s3test.PutObject}, Apply: stored, Hold: true, Drop: true})
		}
	}
	add("s3_confluent", "store.url", true, "connector.class", "io.confluent.connect.s3.S3SinkConnector",
		"storage.class", "io.confluent.connect.s3.storage.S3Storage", "s3.bucket.name", upgradeBucket,
		"s3.region", s3test.Region, "format.class", "io.confluent.connect.s3.format.json.JsonFormat",
		"flush.size", "1000000", "rotate.schedule.interval.ms", "2000", "timezone", "UTC")
	add("s3_aiven", "aws.s3.endpoint", false,
		"connector.class", "io.aiven.kafka.connect.s3.AivenKafkaConnectS3SinkConnector",
		"aws.s3.bucket.name", upgradeBucket, "aws.s3.region", s3test.Region, "format.output.type", "jsonl",
		"format.output.envelope", "false", "file.compression.type", "gzip",
		"file.name.template", "{{topic}}+{{partition}}+{{start_offset:padding=true}}.gz")
}

// addIndex adds a search sink. The server applies its interrupted request, so the replay meets version conflicts.
func (u *upgrade) addIndex(name, class string, tables []*upgradeTable) {
	proxy := searchtest.NewProxy(u.t, u.search.URL)
	s := u.addSink("search_"+name, tables, "connector.class", class, "connection.url", proxy.URL,
		"behavior.on.null.values", "delete", "schema.ignore", "true", "transforms", "unwrap,key",
		"transforms.unwrap.type", "io.debezium.transforms.ExtractNewRecordState",
		"transforms.unwrap.delete.tombstone.handling.mode", "tombstone",
		"transforms.key.type", "org.apache.kafka.connect.transforms.ExtractField$Key", "transforms.key.field", "id")
	for _, table := range tables { // only the documents' sources are compared
		if status, body := u.search.Do(u.t, "PUT", "/"+table.topic, `{"mappings":{"dynamic":false}}`); status != 200 {
			u.t.Fatalf("creating the index %s: %s", table.topic, body)
		}
	}
	s.hold = func() *httpfault.Injection {
		return proxy.Inject(searchtest.Fault{Apply: true, Hold: true, Drop: true})
	}
}

// reachPhases brings each capture into its phase, with a stored offset, and waits until each sink has committed.
func (u *upgrade) reachPhases() {
	for _, c := range u.captures {
		u.await(func() string { return unless(u.offset(c) != nil, c.name+" has no offset") })
		switch table := c.tables[0]; c.phase {
		case inIncremental:
			u.node.Request(200, "POST", harness.ConnectorPath(c.name)+"/signals", map[string]any{
				"type": "execute-snapshot", "data": map[string]any{"data-collections": []string{table.name}}})
		case inStream:
			u.awaitReads(table, 0, smallTable)
			u.execute(table.db, "ALTER TABLE streamed ADD COLUMN note VARCHAR(40)")
		case inSnapshot:
		}
	}
	for _, c := range u.captures {
		u.awaitReads(c.tables[len(c.tables)-1], 0, smallTable)
	}
	u.changeRows()
	for _, table := range u.tables {
		table.covered = len(u.read(table))
	}
	// The first new offset may have been taken before these records were acknowledged. The third is after them.
	for range 3 {
		before := make(map[string]string)
		for _, c := range u.captures {
			before[c.name] = fmt.Sprint(u.offset(c))
		}
		for _, c := range u.captures {
			u.await(func() string {
				offset := u.offset(c)
				advanced := c.phase == inStream || fmt.Sprint(offset) != before[c.name]
				return unless(advanced && phaseOf(offset) == c.phase, fmt.Sprint(c.name, " stays at ", offset))
			})
		}
	}
	for _, s := range u.sinks {
		for _, table := range s.tables {
			u.await(func() string {
				return unless(u.committed(s, table).At > 0, s.name+" has no offset in "+table.topic)
			})
		}
	}
}

// killInWrites kills the node while each sink waits for the response to a write.
func (u *upgrade) killInWrites() {
	var holds []*httpfault.Injection
	for _, s := range u.sinks {
		holds = append(holds, s.hold())
	}
	u.changeRows()
	for i, s := range u.sinks {
		u.await(func() string { return unless(holds[i].Hits() > 0 && u.inWrite(s), s.name+" is not writing") })
	}
	for _, c := range u.captures {
		if offset := u.offset(c); phaseOf(offset) != c.phase {
			u.t.Fatalf("%s has left its phase before the kill: %v", c.name, offset)
		}
	}
	u.node.Crash()
	for i, s := range u.sinks {
		holds[i].Release()
		if !u.inWrite(s) {
			u.t.Fatalf("the kill has not interrupted a write of %s", s.name)
		}
	}
	for _, table := range u.tables {
		ends, err := u.admin.ListEndOffsets(harness.Context(u.t), table.topic)
		kafkatest.Check(u.t, err)
		kafkatest.Check(u.t, ends.Error())
		table.killedAt = ends[table.topic][0].Offset
	}
}

// awaitResumption waits until each interrupted snapshot has continued.
func (u *upgrade) awaitResumption() {
	for _, c := range u.captures {
		if table := c.tables[len(c.tables)-1]; c.phase != inStream {
			u.awaitReads(table, table.killedAt, smallTable)
		}
	}
}
