package sink_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/jdbc"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
)

// bare is a table that takes a row as often as it is inserted.
const bare = "CREATE TABLE t (id INT, v VARCHAR(10))"

var t0 = connectors.TopicPartition{Topic: "t"}

// eachKept runs a test against every kind of server in which the sink can keep offsets.
func eachKept(t *testing.T, f func(t *testing.T, d *database, kind string, settings map[string]string)) {
	t.Parallel()
	for _, kind := range []string{"postgresql", "mariadb", "mysql"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			s, d := server(t, kind)
			d.do(t, bare)
			f(t, d, kind, to(s, keeping...))
		})
	}
}

// eachKeptDatabase also does so with a file of SQLite.
func eachKeptDatabase(t *testing.T, f func(t *testing.T, d *database, settings map[string]string)) {
	eachKept(t, func(t *testing.T, d *database, _ string, settings map[string]string) { f(t, d, settings) })
	t.Run("sqlite", func(t *testing.T) {
		path := t.TempDir() + "/db"
		d := openSQLite(t, path)
		d.do(t, bare)
		f(t, d, to(&dbtest.Server{URL: "jdbc:sqlite:" + path}, keeping...))
	})
}

var keeping = []string{"name", `Jan's \ "sink"`, "offsets.table", "kept", "insert.mode", "insert", "retry.backoff.ms", "50", "max.retries", "0"}

type keeper interface {
	connectors.SinkTask
	connectors.OffsetKeeper
}

// take starts a task that takes the partition, and holds that it goes on at next; -1 for none.
func take(t *testing.T, w connectors.SinkTaskContext, settings map[string]string, next int64) keeper {
	t.Helper()
	task := startIn(t, w, aiven, settings).(keeper)
	if !task.KeepsOffsets() {
		t.Fatal("the task does not keep offsets")
	}
	takeAgain(t, task, next)
	return task
}

func takeAgain(t *testing.T, task keeper, next int64) {
	t.Helper()
	kept, err := task.TakeOffsets(t.Context(), []connectors.OpenPartition{{TopicPartition: t0, TopicID: "one"}})
	if err != nil {
		t.Fatal(err)
	}
	if at, ok := kept[t0]; !ok && next >= 0 || ok && at != next {
		t.Errorf("the task goes on at %v, want %d", kept, next)
	}
}

// from gives records offsets from n on.
func from(n int64, records ...data.Record) []data.Record {
	for i := range records {
		records[i].Offset, records[i].OriginalOffset = n+int64(i), n+int64(i)
	}
	return records
}

// TestKeptOffsets holds that rows without a key are written once, whatever is put again, and
// that a task writes nothing any more once another one has its partition.
func TestKeptOffsets(t *testing.T) {
	eachKeptDatabase(t, func(t *testing.T, d *database, settings map[string]string) {
		first := take(t, newWorker(t), settings, -1)
		putUntil(t, first, from(5, row(1, "a"), row(2, "b")))
		putUntil(t, first, from(5, row(1, "a"), row(2, "b"), row(3, "c")))
		if err := first.KeepOffsets(t.Context(), map[connectors.TopicPartition]int64{t0: 20}); err != nil {
			t.Error(err)
		}
		second := take(t, newWorker(t), settings, 20)
		if err := first.Put(t.Context(), from(20, row(4, "x"))); !errors.Is(err, connectors.ErrTakenOver) {
			t.Errorf("a former owner's put: %v", err)
		}
		if err := first.KeepOffsets(t.Context(), map[connectors.TopicPartition]int64{t0: 30}); !errors.Is(err, connectors.ErrTakenOver) {
			t.Errorf("a former owner's offset: %v", err)
		}
		putUntil(t, second, from(20, row(4, "d")))
		same(t, "rows", rowsOf(t, d, "t"), []string{"1 a", "2 b", "3 c", "4 d"})

		// A topic that was made again begins anew.
		kept, err := first.TakeOffsets(t.Context(), []connectors.OpenPartition{{TopicPartition: t0, TopicID: "two"}})
		if err != nil || len(kept) > 0 {
			t.Errorf("a new topic of the same name: %v, %v", kept, err)
		}
		putUntil(t, first, from(0, row(5, "e")))
		putUntil(t, second, from(21, row(6, "f")))
		same(t, "rows", rowsOf(t, d, "t"), []string{"1 a", "2 b", "3 c", "4 d", "5 e", "6 f"})
	})
}

// TestKeptOffsetsAltered holds that offsets which a user sets or resets count.
func TestKeptOffsetsAltered(t *testing.T) {
	eachKeptDatabase(t, func(t *testing.T, d *database, settings map[string]string) {
		var c interface {
			connectors.SinkOffsetAlterer
			connectors.SinkOffsetResetter
		}
		for _, p := range jdbc.Plugins() {
			if p.Class == aiven {
				c = p.NewConnector().(*jdbc.SinkConnector)
			}
		}
		alter := func(to *int64) {
			t.Helper()
			if all, err := c.AlterSinkOffsets(t.Context(), settings, map[connectors.TopicPartition]*int64{t0: to}); !all || err != nil {
				t.Errorf("altering offsets: %t, %v", all, err)
			}
		}
		three := int64(3)
		alter(&three) // there is no table yet
		task := take(t, newWorker(t), settings, -1)
		putUntil(t, task, from(0, row(1, "a")))
		alter(&three)
		if err := task.Put(t.Context(), from(1, row(2, "x"))); !errors.Is(err, connectors.ErrTakenOver) {
			t.Errorf("a put of a task that was left behind: %v", err)
		}
		takeAgain(t, task, 3)
		alter(nil)
		takeAgain(t, task, -1)
		putUntil(t, task, from(7, row(2, "b")))
		if err := c.ResetSinkOffsets(t.Context(), settings); err != nil {
			t.Error(err)
		}
		takeAgain(t, task, -1)
		same(t, "rows", rowsOf(t, d, "t"), []string{"1 a", "2 b"})
	})
}

// TestKeptOffsetsOfAStoppedOwner holds that a task which stands still in the middle of a
// transaction keeps its successor waiting for seconds only, and writes nothing then.
func TestKeptOffsetsOfAStoppedOwner(t *testing.T) {
	eachKept(t, func(t *testing.T, d *database, _ string, settings map[string]string) {
		first := take(t, newWorker(t), settings, -1)
		putUntil(t, first, from(0, row(1, "a")))
		locker := connect(t, d.server)
		lock, unlock := "LOCK TABLES t READ", "UNLOCK TABLES"
		if locker.pg != nil {
			lock, unlock = "BEGIN; LOCK TABLE t IN SHARE MODE", "COMMIT"
		}
		locker.do(t, lock)
		done := make(chan error, 1)
		go func() {
			for {
				err := first.Put(context.WithoutCancel(t.Context()), from(1, row(2, "x")))
				if !connectors.IsRetriable(err) {
					done <- err
					return
				}
			}
		}()
		// It is in its transaction when the new offset's row is locked.
		probe := "SELECT next_offset FROM kept FOR UPDATE NOWAIT"
		for end := time.Now().Add(2 * time.Minute); ; time.Sleep(20 * time.Millisecond) {
			if _, err := d.run(t.Context(), probe); err != nil {
				break
			}
			if time.Now().After(end) {
				t.Fatal("the put does not begin")
			}
		}
		second := take(t, newWorker(t), settings, 1)
		locker.do(t, unlock)
		if err := <-done; !errors.Is(err, connectors.ErrTakenOver) {
			t.Errorf("the former owner's put: %v", err)
		}
		putUntil(t, second, from(1, row(2, "b")))
		same(t, "rows", rowsOf(t, d, "t"), []string{"1 a", "2 b"})
	})
}

// losing stands between a task and its server, and cuts the connection at the next COMMIT:
// before the server has it, or when it was carried out and the answer is due.
type losing struct {
	before, after atomic.Bool
}

func (l *losing) listen(t *testing.T, url string) string {
	t.Helper()
	host := url[strings.Index(url, "//")+2:]
	host = host[:strings.Index(host, "/")]
	in, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = in.Close() })
	go func() {
		for {
			client, err := in.Accept()
			if err != nil {
				return
			}
			go l.carry(client, host)
		}
	}()
	return strings.Replace(url, host, in.Addr().String(), 1)
}

func (l *losing) carry(client net.Conn, host string) {
	defer client.Close()
	server, err := net.Dial("tcp", host)
	if err != nil {
		return
	}
	defer server.Close()
	var mute atomic.Bool
	go func() {
		defer client.Close()
		b := make([]byte, 64<<10)
		for {
			n, err := server.Read(b)
			if err != nil || mute.Load() {
				return
			}
			if _, err := client.Write(b[:n]); err != nil {
				return
			}
		}
	}()
	b := make([]byte, 64<<10)
	for {
		n, err := client.Read(b)
		if err != nil {
			return
		}
		if bytes.Contains(b[:n], []byte("COMMIT")) {
			if l.before.CompareAndSwap(true, false) {
				return
			}
			if l.after.CompareAndSwap(true, false) {
				mute.Store(true)
			}
		}
		if _, err := server.Write(b[:n]); err != nil {
			return
		}
	}
}

// TestKeptOffsetsSettleACommit holds that a row is written once although nobody knows whether
// its transaction was committed.
func TestKeptOffsetsSettleACommit(t *testing.T) {
	eachKept(t, func(t *testing.T, d *database, kind string, settings map[string]string) {
		var way losing
		settings["connection.url"] = way.listen(t, settings["connection.url"])
		if kind == "mysql" { // which encrypts unless it is told not to
			settings["connection.url"] += "?sslMode=DISABLED"
		}
		task := take(t, newWorker(t), settings, -1)
		var want []string
		for i := range int32(6) {
			way.before.Store(i%3 == 1)
			way.after.Store(i%3 == 2)
			putUntil(t, task, from(int64(i), row(i, "a")))
			if way.before.Load() || way.after.Load() {
				t.Error("no commit was cut")
			}
			want = append(want, fmt.Sprint(i, " a"))
		}
		same(t, "rows", rowsOf(t, d, "t"), want)
	})
}

// rewinding notes where the task asks to read on.
type rewinding struct {
	*worker
	to map[connectors.TopicPartition]int64
}

func (r *rewinding) Offset(to map[connectors.TopicPartition]int64) { r.to = to }

// TestKeptOffsetsOfALaggingDatabase holds that records are read again which a database had
// taken and lost, as when a copy takes over that was behind.
func TestKeptOffsetsOfALaggingDatabase(t *testing.T) {
	eachKept(t, func(t *testing.T, d *database, _ string, settings map[string]string) {
		w := &rewinding{worker: newWorker(t)}
		task := take(t, w, settings, -1)
		putUntil(t, task, from(4, row(1, "a")))
		putUntil(t, task, from(5, row(2, "b"), row(3, "c")))
		d.do(t, "DELETE FROM t WHERE id > 1", "UPDATE kept SET next_offset = 5")
		kill(t, d)
		if err := task.Put(t.Context(), from(7, row(4, "d"))); !connectors.IsRetriable(err) || w.to[t0] != 5 {
			t.Errorf("put: %v; to be read on at %v", err, w.to)
		}
		putUntil(t, task, from(5, row(2, "b"), row(3, "c"), row(4, "d")))
		same(t, "rows", rowsOf(t, d, "t"), []string{"1 a", "2 b", "3 c", "4 d"})
	})
}

// TestKeptOffsetsRememberALoss: the loss in one partition is not forgotten when the look at another fails.
func TestKeptOffsetsRememberALoss(t *testing.T) {
	eachKept(t, func(t *testing.T, d *database, _ string, settings map[string]string) {
		w := &rewinding{worker: newWorker(t)}
		task := take(t, w, settings, -1)
		putUntil(t, task, from(4, row(1, "a"), row(2, "b")))
		d.do(t, "DELETE FROM t WHERE id > 1", "UPDATE kept SET next_offset = 5")
		kill(t, d)
		if err := task.KeepOffsets(t.Context(), map[connectors.TopicPartition]int64{t0: 7}); err == nil {
			t.Fatal("no error without a connection")
		}
		for range 20 { // the partitions come in any order
			if err := task.KeepOffsets(t.Context(), map[connectors.TopicPartition]int64{t0: 7, {Topic: "unopened"}: 1}); err == nil {
				t.Fatal("no error for a partition that is not open")
			}
		}
		if err := task.Put(t.Context(), from(7, row(4, "d"))); !connectors.IsRetriable(err) || w.to[t0] != 5 {
			t.Errorf("put: %v; to be read on at %v", err, w.to)
		}
	})
}

// TestKeptOffsetsNoticeASilentLoss: records are read again also when no connection has broken.
func TestKeptOffsetsNoticeASilentLoss(t *testing.T) {
	eachKeptDatabase(t, func(t *testing.T, d *database, settings map[string]string) {
		w := &rewinding{worker: newWorker(t)}
		task := take(t, w, settings, -1)
		putUntil(t, task, from(4, row(1, "a"), row(2, "b")))
		d.do(t, "DELETE FROM t WHERE id > 1", "UPDATE kept SET next_offset = 5")
		if err := task.Put(t.Context(), from(6, row(3, "c"))); !connectors.IsRetriable(err) || w.to[t0] != 5 {
			t.Errorf("put: %v; to be read on at %v", err, w.to)
		}
		putUntil(t, task, from(5, row(2, "b"), row(3, "c")))
		same(t, "rows", rowsOf(t, d, "t"), []string{"1 a", "2 b", "3 c"})
	})
}

// unstoredLosses is a worker that cannot store losses.
type unstoredLosses struct{ connectors.LossRecorder }

func (unstoredLosses) AwaitLosses(context.Context) error {
	return connectors.Retriable(errors.New("the status topic is unreachable"))
}

func TestKeptOffsetsWaitForLosses(t *testing.T) {
	eachScratch(t, func(t *testing.T, s *scratch) {
		s.table(t, "id int, v varchar(9)")
		w := newWorker(t)
		stored := w.LossRecorder
		w.LossRecorder = unstoredLosses{stored}
		settings := with(s.settings, "name", "c", "offsets.table", "kept")
		task := take(t, w, settings, -1)
		if err := task.Put(t.Context(), numbered(row(1, "a"))); !connectors.IsRetriable(err) {
			t.Fatalf("got %v", err)
		}
		same(t, "rows", rowsOf(t, s.database, "t"), nil)
		w.LossRecorder = stored
		must(t, task, numbered(row(1, "a"))...)
		same(t, "rows", rowsOf(t, s.database, "t"), []string{"1 a"})
	}, "sqlite")
}
