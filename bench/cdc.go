package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/troupeio/troupe/internal/testrig/dbtest"
)

// debeziumRelease is the release of the jars beside which the native connectors are measured.
const debeziumRelease = "3.7.1.Final"

const cdcNote = "Each repetition runs Debezium " + debeziumRelease + " from its jar in Troupe, and then the native " +
	"connector, both with default settings and JsonConverter. A record has about 5 KB with schemas. A connector takes " +
	"a snapshot of a tenth as many rows as the method has lines, then follows a steady stream, and then reads a " +
	"backlog as large as the snapshot, with 100 inserts in a transaction. The rows have 10 columns. CPU and memory " +
	"include the plugin's JVM. Latency runs from the start of the writing statement to the broker's append time. " +
	"With schemas, most of the native CPU is spent outside the connector. In a profile on PostgreSQL, the Kafka " +
	"client takes 36 % to copy, checksum and write the records, conversion to JSON 24 %, and reading and decoding " +
	"the database's rows about 20 %; the rest is mostly the garbage collector and the scheduler."

const (
	// backlogTransaction is the number of rows in a transaction of the backlog.
	backlogTransaction = 100
	// The large transaction has 5 million rows where other rows move 3 million lines.
	largeRows, largeLines = 5, 3
)

// cdcServer is a database server whose changes Troupe captures natively.
type cdcServer struct {
	*dialect
	kind   dbtest.Kind
	class  string // of the connector
	plugin string // the Maven coordinates of Debezium's plugin
}

var cdcServers = []*cdcServer{
	newCDCServer(*postgres, "postgres", "PostgreSQL", dbtest.KindPostgreSQL, "postgresql.PostgresConnector"),
	newCDCServer(*mariaDB, "mysql", "MySQL", dbtest.KindMySQL, "mysql.MySqlConnector"),
	newCDCServer(*mariaDB, "mariadb", "MariaDB", dbtest.KindMariaDB, "mariadb.MariaDbConnector"),
}

func newCDCServer(d dialect, key, name string, kind dbtest.Kind, class string) *cdcServer {
	d.key, d.name = "cdc-"+key, name
	d.start = func(ctx context.Context, _ ...string) (*dbtest.Server, error) { return dbtest.RunShared(ctx, kind) }
	form := "needs" // the jar with its dependencies
	if kind == dbtest.KindPostgreSQL {
		form = "tar.gz:plugin"
	}
	return &cdcServer{dialect: &d, kind: kind, class: "io.debezium.connector." + class,
		plugin: "io.debezium:debezium-connector-" + key + ":" + debeziumRelease + ":" + form}
}

// cdcRows returns the rows that compare the native change data capture connectors with Debezium's jars.
func cdcRows() (all []row) {
	const rate = "thousand records/s"
	for _, s := range cdcServers {
		figures := []metric{
			{"jarsnapshot", "snapshot with schemas: the jar's CPU per million", "s", false, nil},
			{"snapshot", "native", "s", false, nil},
			{"snapshotgain", "the jar's CPU to native", "×", true, []target{{atLeast, 8}}},
			{"jarcpu", "stream with schemas: the jar's CPU per million", "s", false, nil},
			{"cpu", "native", "s", false, nil},
			{"cpugain", "the jar's CPU to native", "×", true, []target{{atLeast, 8}}},
			{"jarrate", "stream with schemas: the jar's throughput", rate, true, nil},
			{"rate", "native", rate, true, nil},
			{"jarp50", fmt.Sprintf("%d changes a second: the jar's median latency", steadyChanges), "ms", false, nil},
			{"p50", "native, median", "ms", false, []target{{atMost, 10}}},
			{"p99", "native, p99", "ms", false, []target{{atMost, 50}}},
			{"jarpeak", "peak memory with the jar", "MB", false, nil},
			{"peak", "native", "MB", false, []target{{atMost, 100}}},
			{"plaincpu", "stream without schemas, native: CPU per million", "s", false, nil},
		}
		if s.kind == dbtest.KindPostgreSQL {
			figures = append(figures, metric{"plainrate", "throughput", rate, true, nil},
				metric{"recvlogical", "pg_recvlogical's throughput, to /dev/null", rate, true, nil},
				metric{"share", "native throughput to pg_recvlogical's", "×", true, []target{{atLeast, 0.7}}})
		} else {
			figures = append(figures, metric{"plainrate", "throughput", rate, true, []target{{atLeast, 100}}})
		}
		all = append(all,
			row{key: s.key, title: s.name + " → topic", metrics: figures, run: s.compare, note: cdcNote, ours: true,
				timeout: 15 * time.Minute},
			row{key: s.key + "-large", title: s.name + ": one transaction of 5 million rows, without schemas",
				metrics: []metric{{"peak", "peak memory", "MB", false, []target{{atMost, 100}}}},
				run:     s.largeTransaction, note: cdcNote, ours: true, once: true, timeout: 20 * time.Minute})
	}
	return all
}

// compare runs the jar and the native connector on the same work.
func (s *cdcServer) compare(ctx context.Context, e *env, _ string) (metrics, error) {
	if e.baseline != "" { // the peer is the other build
		return s.withSchemas(ctx, e, "")
	}
	jar, err := s.withSchemas(ctx, e, s.plugin)
	if err != nil {
		return nil, fmt.Errorf("the jar: %w", err)
	}
	m, err := s.withSchemas(ctx, e, "")
	if err != nil {
		return nil, fmt.Errorf("the native connector: %w", err)
	}
	for name, value := range jar {
		m["jar"+name] = value
	}
	m["snapshotgain"], m["cpugain"] = jar["snapshot"]/m["snapshot"], jar["cpu"]/m["cpu"]
	plain, err := s.withoutSchemas(ctx, e)
	if err != nil {
		return nil, fmt.Errorf("the native connector without schemas: %w", err)
	}
	m["plaincpu"], m["plainrate"] = plain["cpu"], plain["rate"]
	if peer, ok := plain["recvlogical"]; ok {
		m["recvlogical"], m["share"] = peer, plain["rate"]/peer
	}
	return m, nil
}

// withSchemas measures a snapshot, a steady stream and a backlog. An empty plugin selects the native connector.
func (s *cdcServer) withSchemas(ctx context.Context, e *env, plugin string) (metrics, error) {
	n := e.lines / rowsOfLines
	c, err := s.open(ctx, e, plugin, true)
	if err != nil {
		return nil, err
	}
	defer c.close()
	snapshot, err := c.snapshot(ctx, n)
	if err != nil {
		return nil, err
	}
	written, err := c.steady(ctx, c.insert)
	if err != nil {
		return nil, err
	}
	if err := c.pileUp(ctx, n, c.insert); err != nil {
		return nil, err
	}
	stream, err := c.catchUp(ctx)
	if err != nil {
		return nil, err
	}
	m := stream.metrics(n)
	m["snapshot"] = snapshot.metrics(n)["cpu"]
	m["p50"], m["p99"], err = c.check(ctx, written)
	return m, err
}

// withoutSchemas measures the native connector on a backlog, and on PostgreSQL pg_recvlogical on the same one.
func (s *cdcServer) withoutSchemas(ctx context.Context, e *env) (metrics, error) {
	n := e.lines / rowsOfLines
	c, err := s.open(ctx, e, "", false)
	if err != nil {
		return nil, err
	}
	defer c.close()
	if _, err := c.snapshot(ctx, 1); err != nil {
		return nil, err
	}
	var peer time.Duration
	if s.kind == dbtest.KindPostgreSQL {
		peer, err = c.recvlogical(ctx, func() error { return c.pileUp(ctx, n, c.insert) })
	} else {
		err = c.pileUp(ctx, n, c.insert)
	}
	if err != nil {
		return nil, err
	}
	stream, err := c.catchUp(ctx)
	if err != nil {
		return nil, err
	}
	m := stream.metrics(n)
	if peer > 0 {
		m["recvlogical"] = float64(n) / peer.Seconds() / 1000
	}
	_, _, err = c.check(ctx, nil)
	return m, err
}

// largeTransaction measures the memory that the native connector needs for one large transaction.
func (s *cdcServer) largeTransaction(ctx context.Context, e *env, _ string) (metrics, error) {
	c, err := s.open(ctx, e, "", false)
	if err != nil {
		return nil, err
	}
	defer c.close()
	if _, err := c.snapshot(ctx, 1); err != nil {
		return nil, err
	}
	last := c.rows + e.lines*largeRows/largeLines
	if err := c.db.load(ctx, capturedTable, &ordersText{id: int64(c.rows), last: int64(last)}); err != nil {
		return nil, fmt.Errorf("loading the transaction: %w", err)
	}
	c.rows = last
	if err := c.await(ctx); err != nil {
		return nil, err
	}
	m := metrics{"peak": treeMB(c.worker.proc.PID(), peakMB)}
	_, _, err = c.check(ctx, nil)
	return m, err
}

// connector returns the configuration that captures [capturedTable], and the topic of its changes.
func (s *cdcServer) connector(d *database, prefix, broker string) (config map[string]string, topic string) {
	if s.kind == dbtest.KindPostgreSQL {
		return d.capture(prefix, capturedTable, nil), prefix + ".public." + capturedTable
	}
	return map[string]string{
		"connector.class": s.class, "database.hostname": "127.0.0.1", "database.port": strconv.Itoa(d.server.Port),
		"database.user": d.server.User, "database.server.id": "5400",
		"topic.prefix": prefix, "table.include.list": "g." + capturedTable,
		"schema.history.internal.kafka.bootstrap.servers": broker,
		"schema.history.internal.kafka.topic":             strings.ReplaceAll(prefix, "-", "_") + "_history",
	}, prefix + ".g." + capturedTable
}
