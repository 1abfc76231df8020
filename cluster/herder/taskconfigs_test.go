package herder

import (
	"context"
	"testing"

	"github.com/troupeio/troupe/internal/testrig/tier"
)

// drain waits until the connector's write queue has run what it holds, and what those writes queued.
func (r *rig) drain(name string) {
	r.t.Helper()
	for range 2 * (maxRepairs + 1) {
		if err := r.writes.writeHere(r.t.Context(), name, func(context.Context) error { return nil }); err != nil {
			r.t.Fatal(err)
		}
	}
}

// A node that reads a stop and a resume together never stops the instance, so the instance generates
// no new task configurations. The stop has removed the stored ones.
func TestStopAndResumeReadTogether(t *testing.T) {
	r := newRig(t, nil)
	r.create("c", sourceClass, "ab")
	r.shows("c", "RUNNING", 2)
	for range maxRepairs + 1 { // repairs that work don't count towards the limit
		r.applier.applying.Lock() // the worker is not notified in between
		errStop, errResume := r.StopConnector(r.t.Context(), "c"), r.Resume(r.t.Context(), "c")
		r.applier.applying.Unlock()
		if errStop != nil || errResume != nil {
			t.Fatal(errStop, errResume)
		}
		r.shows("c", "RUNNING", 2)
		r.drain("c")
	}
}

func TestStopAndPauseReadTogether(t *testing.T) {
	r := newRig(t, nil)
	r.create("c", sourceClass, "ab")
	r.shows("c", "RUNNING", 2)
	r.applier.applying.Lock()
	errStop, errPause := r.StopConnector(t.Context(), "c"), r.Pause(t.Context(), "c")
	r.drain("c")
	r.applier.applying.Unlock()
	if errStop != nil || errPause != nil {
		t.Fatal(errStop, errPause)
	}
	r.shows("c", "PAUSED", 0)
}

func TestOverwrittenTaskConfigsAreRepaired(t *testing.T) {
	r := newRig(t, nil)
	r.create("c", sourceClass, "ab")
	r.shows("c", "RUNNING", 2)
	r.drain("c")
	r.configs.failTasks = 1 // the repair is retried
	if err := r.configs.MemoryConfigStore.PutTaskConfigs(t.Context(), "c", []map[string]string{{}, {}}); err != nil {
		t.Fatal(err)
	}
	tier.Eventually(r.t, "the repair", func() bool { return r.configs.Snapshot().TaskConfigs("c")[0]["file"] == "/f" })
	r.drain("c")
	if n := r.configs.sets("c"); n != 3 {
		t.Errorf("%d writes, want the first, a failed repair and a repair", n)
	}
}

// The store replaces invalid UTF-8, such as a Latin-1 file name. That difference needs no repair.
func TestInvalidUTF8IsWrittenOnce(t *testing.T) {
	r := newRig(t, nil)
	r.w.setIdle(true)
	r.create("c", sourceClass, "a")
	r.recorder.TaskConfigs("c", config("c", sourceClass, "a"), []map[string]string{{"file": "gr\xfc\xdfe"}})
	r.drain("c")
	if n := r.configs.sets("c"); n != 1 {
		t.Errorf("%d writes, want 1", n)
	}
}

// The store publishes a snapshot before it notifies the herder. When a deletion and a creation are read
// together, the new instance can therefore propose its tasks before the herder learns of the deletion.
func TestLateRemovalKeepsNewProposal(t *testing.T) {
	r := newRig(t, nil)
	r.w.setIdle(true)
	r.create("c", sourceClass, "ab")
	release := make(chan struct{})
	r.o.Writes.Add("c", func(context.Context) { <-release })
	cfg := config("c", sourceClass, "ab")
	r.recorder.TaskConfigs("c", cfg, taskConfigs(cfg))
	r.listener.ConnectorRemoved("c")
	close(release)
	r.drain("c")
	if n := r.configs.Snapshot().TaskCount("c"); n != 2 {
		t.Errorf("%d tasks, want 2", n)
	}
}

// TestKeepBatchSize checks that only the batch.size that an old Kafka Connect added outlives a rewrite.
func TestKeepBatchSize(t *testing.T) {
	const file = "org.apache.kafka.connect.file.FileStreamSourceTask"
	for _, tt := range []struct{ name, class, now, stored, connector, want string }{
		{"added by Kafka Connect 2.8", file, "", "2000", "", "2000"},
		{"never there", file, "", "", "", ""},
		{"removed by the user", file, "", "500", "500", ""},
		{"set by the user", file, "500", "2000", "", "500"},
		{"another task", "com.example.Task", "", "2000", "", ""},
	} {
		size := func(v string) map[string]string { return map[string]string{"task.class": tt.class, "batch.size": v} }
		task := size(tt.now)
		keepBatchSize(task, size(tt.stored), size(tt.connector))
		if got := task["batch.size"]; got != tt.want {
			t.Errorf("%s: batch.size is %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestTooLargeTaskConfigsAreReported(t *testing.T) {
	r := newRig(t, nil)
	refused := func() bool {
		r.w.mu.Lock()
		defer r.w.mu.Unlock()
		return r.w.refusal != nil
	}
	r.configs.tooLarge = true
	r.create("c", sourceClass, "ab")
	tier.Eventually(r.t, "the refusal", refused)
	r.configs.mu.Lock()
	r.configs.tooLarge = false
	r.configs.mu.Unlock()
	r.shows("c", "RUNNING", 2)
	tier.Eventually(r.t, "the end of the refusal", func() bool { return !refused() })
}
