package mysqlcdc_test

import (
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

func TestFailoverWithinATransaction(t *testing.T) {
	onMariaDB(t, func(t *testing.T, kind dbtest.Kind) {
		r := ownRig(t, kind)
		replica := r.server.Replica(t, "--binlog-row-event-max-size=256")
		task := r.stream()
		r.exec("INSERT INTO a SELECT n, REPEAT('x', 100) FROM "+numbers(100)+" ORDER BY n", "ALTER TABLE a ADD n INT",
			"INSERT INTO a VALUES (101, '', 1)")
		records := takeInOrder(t, task, 1, 101)
		task.Close()
		replica.CatchUp(t, r.server)
		port := strconv.Itoa(replica.Port)

		r.offset = records[49].SourceOffset.Map()
		task = r.start("database.port", port)
		file := entry(takeInOrder(t, task, 51, 101)[0].SourceOffset.Map(), "file")
		if !strings.HasPrefix(file.Str(), "replica.") {
			t.Errorf("the offset has the file %v", file)
		}
		task.Close()
		// Debezium's counts mean other rows there, so the transaction comes again.
		r.offset = changed(r.offset, "troupe_", nil)
		task = r.start("database.port", port)
		takeInOrder(t, task, 1, 101)
		task.Close()
		r.offset = changed(records[49].SourceOffset.Map(), "gtids", nil)
		r.start("database.port", port).Fails(connectors.Configuration, "only GTIDs")

		// The replica is behind the offset: the connector waits for it, but not once it is promoted.
		behind := *r
		behind.server = replica
		behind.connect()
		behind.exec("STOP REPLICA")
		r.offset = records[100].SourceOffset.Map()
		task = r.stream()
		r.exec("INSERT INTO a VALUES (102, '', 1)")
		r.offset = task.Take(1)[0].SourceOffset.Map()
		task.Close()
		task = r.start("database.port", port)
		task.Waits("may still catch up")
		replica.Promote(t)
		task.Fails(connectors.Configuration, "already in Kafka")
	})
}

// After the restore the server reuses the GTIDs of the offset for other transactions.
func TestRestoredServer(t *testing.T) {
	onMariaDB(t, func(t *testing.T, kind dbtest.Kind) {
		r := ownRig(t, kind)
		restore := r.server.Backup(t)
		r.connect()
		task := r.stream()
		r.exec("INSERT INTO a VALUES (1, '')")
		r.stop(task.Expect("c1"))
		time.Sleep(time.Second) // files are told apart by the second of their creation
		restore()
		r.connect()
		r.start().Fails(connectors.Configuration, "already in Kafka", "when_needed")
		r.exec("INSERT INTO a VALUES (2, REPEAT('x', 1000))", "INSERT INTO a VALUES (3, '')")
		r.start().Fails(connectors.Configuration, "replaced that file")
		r.start("snapshot.mode", "when_needed").Expect("r2 r3").
			Lost("deletes_missed the captured tables", "rows_missing g.a")
	})
}

func TestQuietConnectorFollowsTheBinlog(t *testing.T) {
	onMariaDB(t, func(t *testing.T, kind dbtest.Kind) {
		r := ownRig(t, kind, "--binlog-expire-logs-seconds=7200")
		task := r.stream()
		r.exec("INSERT INTO a VALUES (1, '')")
		r.offset = changed(task.Take(1)[0].SourceOffset.Map(), "troupe_", nil)
		task.Close()
		r.exec("CREATE DATABASE other", "FLUSH BINARY LOGS")
		task = r.start().Logs("purges its binlog after 2h")
		first := entry(r.offset, "file")
		task.Until("an offset in the next file", func() bool { return !entry(task.Store(), "file").Equal(first) })
		task.Until("a report of the log", func() bool { return task.Context.Capture().Report().Log != nil })
		log := task.Context.Capture().Report().Log
		if time.Until(log.PurgeAt) < time.Hour || time.Until(log.PurgeAt) > 2*time.Hour {
			t.Errorf("got the report %+v, want a purge in two hours", log)
		}
		r.stop(task)
		r.exec("PURGE BINARY LOGS TO '"+entry(r.offset, "file").Str()+"'", "INSERT INTO a VALUES (2, '')")
		r.start().Expect("c2")
	})
}

func TestOffsetWithoutGTIDs(t *testing.T) {
	onBoth(t, func(t *testing.T, kind dbtest.Kind) {
		r := sharedRig(t, kind)
		task := r.stream()
		r.exec("INSERT INTO a VALUES (1, ''), (2, '')", "INSERT INTO a VALUES (3, '')")
		records := task.Take(3)
		task.Close()
		offset, want := records[0].SourceOffset.Map(), entry(records[2].SourceOffset.Map(), "gtids")
		for _, ignore := range []bool{false, true} {
			if r.offset = offset; !ignore {
				r.offset = changed(offset, "troupe_", nil, "gtids", nil)
			}
			task = r.start("gtid.ignore.on.recovery", strconv.FormatBool(ignore)).Expect("c2")
			if got := entry(task.Take(1)[0].SourceOffset.Map(), "gtids"); !got.Equal(want) {
				t.Errorf("got the GTIDs %v, want %v", got, want)
			}
			task.Close()
		}
		r.offset = changed(offset, "troupe_", nil, "gtids", nil, "pos", cdctest.Field(records[0].Value, "source", "pos"))
		r.start().Fails(connectors.Configuration, "not the start of a transaction")
		r.offset = changed(offset, "pos", data.OfString("x"))
		r.start().Fails(connectors.Configuration, "pos must be a whole number")
	})
}

// A transaction is never split, so a large one takes a file beyond the 32 bits that events have for their position.
// The test needs 9 GB of disk.
func TestFilePastFourGigabytes(t *testing.T) {
	tier.Proof(t)
	r := rigOn(t, dbtest.KindMySQL, dbtest.Start(t, dbtest.KindMySQL, "--log-bin=binlog", "--sync-binlog=0"))
	r.exec("CREATE DATABASE other", "CREATE TABLE other.ballast (v LONGBLOB) ENGINE = BLACKHOLE")
	task := r.stream()
	r.exec("BEGIN", "INSERT INTO a VALUES (1, '')")
	for range 4400 {
		r.exec("INSERT INTO other.ballast VALUES (REPEAT('x', 1000000))")
	}
	r.exec("INSERT INTO a VALUES (2, ''), (3, '')", "COMMIT", "INSERT INTO a VALUES (4, '')")
	records := task.Take(4)
	task.Close()
	pos := cdctest.Field(records[1].Value, "source", "pos").Int()
	if pos < 4400e6 || pos > 4410e6 {
		t.Fatalf("the second row is at %d", pos)
	}
	r.offset = records[1].SourceOffset.Map()
	r.start().Expect("c3 c4").Close()
	const rowsEvent, commitEvent = 53, 31 // their sizes
	r.offset = changed(r.offset, "troupe_transaction", nil, "event", nil, "row", nil, "pos",
		data.OfInt64(pos+rowsEvent+commitEvent))
	r.start().Expect("c4")
}

func TestGTIDSources(t *testing.T) {
	t.Parallel()
	r := ownRig(t, dbtest.KindMySQL)
	const foreign = "aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa"
	r.stop(r.stream())
	r.exec("SET GLOBAL gtid_purged = '+"+foreign+":1-5'",
		"SET gtid_next = '"+foreign+":"+strings.Repeat("t", 32)+":9000000000000000000'", "INSERT INTO a VALUES (1, '')",
		"SET gtid_next = AUTOMATIC", "INSERT INTO a VALUES (2, '')")
	r.start().Fails(connectors.Configuration, "purged", foreign+":1-5")
	r.start("gtid.source.excludes", "a{8}-.*").Expect("c2").Close()
	r.start("gtid.source.includes", "b{8}-.*,"+r.query("SELECT @@server_uuid")).Expect("c2").Close()
	task := r.start("gtid.source.excludes", "a{8}-.*", "gtid.source.filter.dml.events", "false")
	got := cdctest.Field(task.Take(1)[0].Value, "source", "gtid").Str()
	if !strings.HasSuffix(got, "t:9000000000000000000") {
		t.Errorf("got the GTID %s", got)
	}
}
