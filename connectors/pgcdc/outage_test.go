package pgcdc

import (
	"context"
	"encoding/pem"
	"testing"

	"github.com/troupeio/troupe/internal/testrig/cdctest"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/testpki"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

func TestCutWithinATransaction(t *testing.T) {
	r := newRig(t)
	p := tcptest.StartProxy(t, r.server.Addr())
	// A connection gets further only if it carries more than the one before, since the server sends the
	// transaction from its beginning.
	p.CutAfter(100 << 10)
	task := r.start("database.port", p.Port()).streaming()
	const rows = 5000
	r.exec("INSERT INTO a SELECT generate_series(1, 5000)")
	task.Until("all rows", func() bool {
		p.CutAfter(int64(100+50*task.Context.Logged("Streaming changes")) << 10)
		return len(task.Records) >= rows
	})
	for i, record := range task.Take(rows) {
		if id := cdctest.Field(record.Key, "id").Int(); id != int64(i+1) {
			t.Fatalf("record %d has the key %d", i+1, id)
		}
	}
	r.exec("DELETE FROM a WHERE id = 7")
	if task.expect("d7 -7"); task.Context.Logged("Streaming changes") < 2 {
		t.Error("the connection was never cut")
	}
}

func TestDeadNetwork(t *testing.T) {
	r := newRig(t)
	p := tcptest.StartProxy(t, r.server.Addr())
	task := r.start("database.port", p.Port(), "driver.options", "-c wal_sender_timeout=5s").streaming()
	p.Silence()
	r.exec("INSERT INTO a VALUES (1)")
	task.expect("c1")
}

func TestPausedTaskSendsStatuses(t *testing.T) {
	r := newRig(t)
	task := r.start("status.update.interval.ms", "20").streaming()
	r.exec("INSERT INTO a SELECT generate_series(1, 3000)") // several batches, so the reader blocks
	sender := func(expression string) string {
		return r.slotField("(SELECT " + expression + " FROM pg_stat_replication WHERE pid = active_pid)")
	}
	end := r.query("SELECT pg_current_wal_flush_lsn()")
	tier.Eventually(r, "the server to send the rows", func() bool { return sender("sent_lsn >= '"+end+"'") == "true" })
	for range 10 {
		last := sender("reply_time")
		tier.Eventually(r, "another status", func() bool { return sender("reply_time") != last })
	}
	if task.Take(3000); task.Context.Logged("Streaming changes") != 1 {
		t.Error("the task has reconnected")
	}
}

func TestShutdownIsNotHeldUp(t *testing.T) {
	r := ownRig(t, "wal_sender_timeout=0") // so that only the connector can end the server's wait
	task := r.start().streaming()
	r.exec("INSERT INTO a VALUES (1)")
	task.expect("c1")
	task.Context.Commit(task.Entries[:1]) // the server waits only for a client that has confirmed something
	restart := func(poll bool) {
		ctx, cancel := context.WithTimeout(t.Context(), hangLimit)
		defer cancel()
		stopped := make(chan error, 1)
		go func() { stopped <- r.server.Stop(ctx) }()
		if poll {
			task.Until("the shutdown", func() bool { return len(stopped) > 0 })
		}
		if err := <-stopped; err != nil {
			t.Fatal(err)
		}
		if err := r.server.Start(ctx); err != nil {
			t.Fatal(err)
		}
	}
	restart(true)
	r.exec("INSERT INTO a VALUES (2)")
	task.expect("c2").store()
	r.exec("INSERT INTO a VALUES (3)", "INSERT INTO a VALUES (4)")
	restart(false) // paused
	task.expect("c3 c4")
}

func TestSlotCreationNamesItsBlocker(t *testing.T) {
	r := ownRig(t) // the open transaction would block the other tests' slots too
	tx, err := r.db.Begin()
	if err != nil {
		t.Fatal(err)
	}
	var pid string
	if err := tx.QueryRow("INSERT INTO a VALUES (1) RETURNING pg_backend_pid()::text").Scan(&pid); err != nil {
		t.Fatal(err)
	}
	task := r.start("snapshot.mode", "initial")
	task.Waits("waits for the transaction of process " + pid)
	task.Close()
	tier.Eventually(r, "the end of the slot's creation", func() bool { return r.slotField("1") == "" })
	task = r.start("snapshot.mode", "initial")
	task.Waits("process " + pid)
	if err := tx.Commit(); err != nil {
		t.Fatal(err)
	}
	if task.expect("r1"); task.Context.Waits() != "" {
		t.Errorf("it still waits: %s", task.Context.Waits())
	}
}

func TestSeveralHostsAndEnvironment(t *testing.T) {
	r := rigOn(t, dbtest.Database(t, dbtest.KindPostgreSQL))
	for name, value := range map[string]string{"PGHOST": "/nowhere", "PGUSER": "x", "PGDATABASE": "x",
		"PGSSLMODE": "verify-full", "PGOPTIONS": "-c no_such_setting=1", "PGTZ": "Asia/Tokyo"} {
		t.Setenv(name, value)
	}
	closed := tcptest.StartProxy(t, r.server.Addr())
	closed.CutAfter(1)
	r.start("database.hostname", "127.0.0.1:"+closed.Port()+",127.0.0.1").streaming()
}

func TestLargeRow(t *testing.T) {
	r := newRig(t)
	task := r.start().streaming()
	r.exec("INSERT INTO a VALUES (1, repeat('0123456789', 10000000)), (2, 'b')")
	v := cdctest.Field(task.Take(1)[0].Value, "after", "v").Str()
	if len(v) != 100_000_000 || v[len(v)-12:] != "890123456789" {
		t.Errorf("the value has %d bytes", len(v))
	}
	task.expect("c2")
}

func TestStreamOverTLS(t *testing.T) {
	r := ownRig(t)
	authority := testpki.NewAuthority(t, "authority")
	server, client := authority.Issue(t, "127.0.0.1"), authority.Issue(t, "client")
	// The server writes its files itself, because it must own its key.
	for file, text := range map[string]string{"server.crt": server.CertPEM(), "server.key": server.KeyPEM(),
		"root.crt":    authority.CertPEM(),
		"pg_hba.conf": "hostssl all client 127.0.0.1/32 cert\nhost all postgres 127.0.0.1/32 trust"} {
		r.exec("COPY (SELECT unnest(string_to_array('" + text + "', E'\\n'))) " +
			"TO PROGRAM 'umask 077; cat >" + file + "'")
	}
	r.exec("CREATE ROLE client LOGIN SUPERUSER", "ALTER SYSTEM SET ssl = on",
		"ALTER SYSTEM SET ssl_ca_file = 'root.crt'", "SELECT pg_reload_conf()")
	tier.Eventually(r, "the reload", func() bool { return r.query("SELECT current_setting('ssl')") == "on" })
	key, _ := pem.Decode([]byte(client.KeyPEM()))
	dir := t.TempDir()
	r.config = r.with("database.user", "client", "database.sslmode", "verify-ca",
		"database.sslrootcert", testpki.Write(t, dir+"/root.crt", authority.CertPEM()),
		"database.sslcert", testpki.Write(t, dir+"/client.crt", client.CertPEM()),
		"database.sslkey", testpki.Write(t, dir+"/client.pk8", string(key.Bytes)))
	r.invalid(r.with("database.sslrootcert", dir+"/client.crt"), map[string]string{"database.hostname": "not trusted"})
	task := r.start().streaming()
	r.exec("INSERT INTO a SELECT i, repeat('x', i * 10) FROM generate_series(1, 3000) i")
	for i, record := range task.Take(3000) {
		if size := len(cdctest.Field(record.Value, "after", "v").Str()); size != 10*(i+1) {
			t.Fatalf("record %d has %d bytes", i+1, size)
		}
	}
}

func TestDefinitionIsReadAfterItsCommitIsVisible(t *testing.T) {
	// A commit that asks for it waits for a standby that never comes.
	r := ownRig(t, "synchronous_standby_names=absent", "synchronous_commit=local")
	task := r.start().streaming()
	committed := make(chan error, 1)
	go func() {
		_, err := r.db.Exec("BEGIN; SET LOCAL synchronous_commit = on; " +
			"CREATE TABLE b (id int PRIMARY KEY, v int NOT NULL DEFAULT 7); INSERT INTO b VALUES (1); COMMIT")
		committed <- err
	}()
	task.Until("the wait for the commit", func() bool {
		return len(task.Records) > 0 || r.query(`SELECT count(*) FROM pg_stat_activity
			WHERE application_name = 'troupe t' AND query LIKE '%txid_visible_in_snapshot%'`) == "1"
	})
	r.exec("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")
	if err := <-committed; err != nil {
		t.Fatal(err)
	}
	after := cdctest.Field(task.Take(1)[0].Value, "after").Struct().Schema()
	if v := after.Fields()[1].Schema; v.Optional() || v.Default().Int() != 7 {
		t.Errorf("the field lacks the properties of its column: %v", v)
	}
}
