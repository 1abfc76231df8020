package pgcdc

import (
	"testing"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

func offsetLSN(offset *data.MapValue, key string) string {
	v, _ := offset.Get(key)
	return v.String()
}

func TestOnlyStoredOffsetsAreConfirmed(t *testing.T) {
	r := newRig(t)
	task := r.start("status.update.interval.ms", "10").streaming()
	const confirmed = "confirmed_flush_lsn - '0/0'"
	first := r.slotField(confirmed)
	r.exec("INSERT INTO a VALUES (1)", "INSERT INTO a VALUES (2)", "INSERT INTO a VALUES (3)")
	records := task.Take(3)
	third := offsetLSN(records[2].SourceOffset.Map(), "lsn")
	tier.Eventually(r, "a status after the records", func() bool {
		return r.slotField("(SELECT write_lsn - '0/0' > "+third+" FROM pg_stat_replication WHERE pid = active_pid)") ==
			"true"
	})
	if now := r.slotField(confirmed); now != first {
		t.Fatalf("the slot moved from %s to %s although no offset is stored", first, now)
	}
	task.Context.Commit(records[:2])
	tier.Eventually(r, "the confirmation", func() bool { return r.slotField(confirmed) != first })
	r.offset = task.Context.Stored(partition)
	if got, want := r.slotField(confirmed), offsetLSN(r.offset, "lsn_commit"); got != want {
		t.Errorf("the slot is at %s, but the stored offset has lsn_commit %s", got, want)
	}
	task.Close()
	r.start().expect("c3")
}

func TestManualModeNeverConfirms(t *testing.T) {
	r := newRig(t)
	task := r.start("flush.lsn.source", "false").streaming()
	first := r.slotField("confirmed_flush_lsn")
	r.exec("INSERT INTO a VALUES (1)", "INSERT INTO a VALUES (2)")
	task.expect("c1 c2").stop()
	if now := r.slotField("confirmed_flush_lsn"); now != first {
		t.Errorf("the slot moved from %s to %s", first, now)
	}
}

func TestQuietTablesHoldNoWAL(t *testing.T) {
	r := newRig(t)
	const mode = "publication.autocreate.mode"
	r.start(mode, "filtered").streaming().stop()
	r.exec("CREATE TABLE other AS SELECT generate_series(1, 1000)")
	end := r.query("SELECT pg_current_wal_flush_lsn()")
	task := r.start(mode, "filtered", "table.include.list", "public.a")
	task.Until("the slot to pass the other table's WAL", func() bool {
		task.store()
		return r.slotField("confirmed_flush_lsn >= '"+end+"'") == "true"
	})
	log := task.Context.Capture().Report().Log
	if len(task.Records) > 0 || log.Slot != r.slot || log.RetainedBytes <= 0 {
		t.Errorf("%d records; the report is %+v", len(task.Records), log)
	}
	// The next offset has no lsn_commit in Debezium's form, and must not lie behind the slot.
	r.exec("INSERT INTO a VALUES (1), (2)")
	task.Context.Commit(task.Take(1))
	r.offset = task.Context.Stored(partition)
	task.Close()
	r.start().expect("c2")
}

// gapRig returns a rig whose connector has stopped after row 1, and has missed row 2.
func gapRig(r *rig) *rig {
	task := r.start().streaming()
	r.exec("INSERT INTO a VALUES (1)")
	task.expect("c1").stop()
	r.exec("INSERT INTO a VALUES (2)")
	return r
}

func TestSlotAhead(t *testing.T) {
	r := gapRig(newRig(t))
	r.exec("SELECT pg_replication_slot_advance('$slot', pg_current_wal_lsn())", "INSERT INTO a VALUES (3)")
	task := r.start()
	task.fails("is confirmed up to "+r.slotField("confirmed_flush_lsn"), "when_needed", "trust_slot")
	if cause := advice.Of(task.Err).Cause; cause != advice.LostPosition {
		t.Errorf("the cause is %q", cause)
	}
	task = r.start("offset.mismatch.strategy", "trust_slot").expect("c3")
	task.Lost("deletes_missed the captured tables", "rows_missing public.a")
	if task.stop(); task.Context.Logged("are lost") != 1 {
		t.Error("the gap was not logged")
	}
	r.exec("INSERT INTO a VALUES (4)")
	r.start().expect("c4")
}

func TestSlotDropped(t *testing.T) {
	r := gapRig(newRig(t))
	r.exec("SELECT pg_drop_replication_slot('$slot')")
	failed := r.start()
	failed.fails("does not exist", "pg_create_logical_replication_slot", "If slot.name was changed")
	if cure := advice.Of(failed.Err).Cures[0]; cure.Settings["snapshot.mode"] != "when_needed" {
		t.Errorf("the first cure is %+v", cure)
	}
	r.start("offset.mismatch.strategy", "trust_slot").fails("does not exist")
	r.exec("SELECT pg_create_logical_replication_slot('$slot', 'pgoutput')", "INSERT INTO a VALUES (3)")
	r.start().fails("created again")
	task := r.start("snapshot.mode", "when_needed").expect("r1 r2 r3")
	r.exec("INSERT INTO a VALUES (4)")
	task.expect("c4")
	if n := r.query("SELECT count(*) FROM pg_replication_slots WHERE database = current_database()"); n != "1" {
		t.Errorf("%s slots remain after the snapshot", n)
	}
}

// A crash between the creation of the new slot and the snapshot's first offset must not skip the snapshot.
func TestSlotReplacedBehindDebeziumsOffset(t *testing.T) {
	r := gapRig(newRig(t))
	lsn, _ := r.offset.Get("lsn")
	r.offset = data.NewStringMap("lsn", lsn)
	r.exec("SELECT pg_drop_replication_slot('$slot')")
	task := r.start("snapshot.mode", "when_needed").expect("r1 r2")
	task.Close()
	for _, entry := range task.Entries {
		offset := entry.SourceOffset.Map()
		if _, own := offset.Get("troupe_system_id"); own {
			break
		}
		r.offset = offset // stored before the slot was created
	}
	r.start("snapshot.mode", "when_needed").expect("r1 r2")
}

func TestSlotInvalidatedAndServerRestored(t *testing.T) {
	r := gapRig(ownRig(t))
	r.exec("ALTER SYSTEM SET max_slot_wal_keep_size = 0", "SELECT pg_reload_conf()")
	tier.Eventually(r, "the invalidation", func() bool {
		r.exec("CREATE TABLE x ()", "DROP TABLE x", "SELECT pg_switch_wal()", "CHECKPOINT")
		return r.slotField("wal_status") == "lost"
	})
	r.exec("ALTER SYSTEM RESET max_slot_wal_keep_size", "SELECT pg_reload_conf()")
	r.start().fails("has invalidated", "max_slot_wal_keep_size")
	r.start("snapshot.mode", "when_needed").expect("r1 r2").stop()

	restore := r.server.Backup(t)
	r.exec("SELECT pg_switch_wal()", "INSERT INTO a VALUES (3)")
	r.start().expect("c3").stop()
	restore()
	r.start().fails("restored from a backup")
	r.exec("INSERT INTO a VALUES (4)")
	r.start("offset.mismatch.strategy", "trust_slot").expect("c4").stop()

	b := data.CopyMap(r.offset, 0)
	b.PutString("troupe_system_id", data.OfString("1"))
	r.offset = b.Build()
	r.start().fails("belongs to the database system 1")
}

// A disk snapshot keeps the slot, the system identifier and the timeline.
func TestDiskRestoredAndWrittenPastTheOffset(t *testing.T) {
	r := gapRig(ownRig(t))
	r.server.Kill()
	restore := r.server.Backup(t)
	r.exec("INSERT INTO a VALUES (3)")
	r.start().expect("c2 c3").stop() // a crash is not a gap
	restore()
	r.exec("INSERT INTO a VALUES (4)", "SELECT pg_switch_wal()", "INSERT INTO a VALUES (5)")
	r.start().fails("has since recovered from a WAL that ended at")
	again := r.start("snapshot.mode", "when_needed").expect("r1 r2 r4 r5")
	again.Lost("deletes_missed the captured tables", "rows_missing public.a")
	again.stop()
	again.Lost("deletes_missed the captured tables")
	r.exec("INSERT INTO a VALUES (6)")
	r.start().expect("c6").stop()
}

func TestDropOnStop(t *testing.T) {
	r := newRig(t)
	r.config["slot.drop.on.stop"] = "true"
	risks := Plugins()[0].NewConnector().(connectors.RiskAssessor).Risks(r.config)
	if len(risks) != 1 || risks[0].Cure.Settings["slot.drop.on.stop"] != "false" {
		t.Errorf("the risks are %+v", risks)
	}
	gapRig(r)
	task := r.start().streaming()
	task.Lost("deletes_missed the captured tables", "rows_missing public.a")
	r.exec("INSERT INTO a VALUES (3)")
	if task.expect("c3").stop(); task.Context.Logged("are lost. The task continues") != 1 || r.slotField("1") != "" {
		t.Error("the gap was not logged, or the slot remains")
	}
}

func TestOneReader(t *testing.T) {
	r := newRig(t)
	first := r.start().streaming()
	first.store()
	holder := r.slotField("active_pid")
	stranger := r.start("name", "other")
	stranger.Waits("in use by process " + holder)
	began, second := time.Now(), r.start()
	second.Waits("in use by process " + holder)
	if stranger.Close(); r.slotField("active_pid") != holder {
		t.Error("another connector took the slot")
	}
	// The earlier task reconnects, and may win the slot again before the later one has it.
	second.streaming()
	if time.Since(began) < 5*time.Second || second.Context.Waits() != "" {
		t.Errorf("the later task has the slot after %v, and waits for %q", time.Since(began), second.Context.Waits())
	}
	first.Waits("in use by process " + r.slotField("active_pid"))
	r.exec("INSERT INTO a VALUES (1)")
	if second.expect("c1"); second.Context.Logged("Streaming changes") != 1 {
		t.Error("the earlier task ended the later task's connection")
	}
}

func TestSlotAheadOfDebeziumsOffset(t *testing.T) {
	r := gapRig(newRig(t))
	lsn, _ := r.offset.Get("lsn")
	r.offset = data.NewStringMap("lsn", lsn, "lsn_proc", lsn, "lsn_commit", lsn)
	r.exec("SELECT pg_replication_slot_advance('$slot', pg_current_wal_lsn())", "INSERT INTO a VALUES (3)")
	if r.start().expect("c3").Lost().Context.Logged("the offset is not Troupe's") != 1 {
		t.Error("the gap was not logged")
	}
}

// TestSlotsOnPostgres17 has one slot, so a snapshot finds no second one to export its view, and the stream repeats
// the change that is still in the slot.
func TestSlotsOnPostgres17(t *testing.T) {
	t.Parallel()
	r := gapRig(rigOn(t, dbtest.StartPostgres17(t, "max_replication_slots=1")))
	r.start("slot.name", "second", "snapshot.mode", "always").fails("no free replication slot")
	task := r.start("snapshot.mode", "always", "slot.failover", "true").expect("r1 r2")
	r.exec("INSERT INTO a VALUES (3)")
	if task.expect("c2 c3"); task.Context.Logged("no free replication slot") != 1 || r.slotField("failover") != "true" {
		t.Error("the snapshot had a temporary slot, or the existing slot is not a failover slot")
	}
}
