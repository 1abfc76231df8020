package herder

import (
	"fmt"
	"testing"

	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/connectconfig"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// TestChangesAreToldAlone: what the worker is told for a change does not depend on how many
// connectors there are.
func TestChangesAreToldAlone(t *testing.T) {
	r := newRig(t, nil)
	const n = 200
	for i := range n {
		r.create(fmt.Sprint("c", i), sourceClass, "a")
	}
	for i := range n {
		r.shows(fmt.Sprint("c", i), "RUNNING", 1)
	}
	r.w.mu.Lock()
	told := r.w.told
	r.w.mu.Unlock()
	// A connector is created, and then gets its tasks.
	if told > 10*n {
		t.Errorf("the worker was told of %d connectors and tasks for the creation of %d with a task each", told, n)
	}
}

// TestThrottleStartsNothing: a change of the throttle alone reaches the worker, and starts
// neither the connector nor its tasks anew; nor do the next task configurations.
func TestThrottleStartsNothing(t *testing.T) {
	r := newRig(t, nil)
	r.create("c", sourceClass, "ab")
	r.shows("c", "RUNNING", 2)
	look := func() (connector, task int64, limit string) {
		r.w.mu.Lock()
		defer r.w.mu.Unlock()
		id := connectors.TaskID{Connector: "c", Task: 1}
		return r.w.wanted.Connectors["c"].Version, r.w.wanted.Tasks[id].Version, r.w.wanted.Tasks[id].Connector[connectconfig.ThrottleRecords]
	}
	connector, task, _ := look()
	patch := func(key, value string) {
		t.Helper()
		if _, err := r.PatchConnector(t.Context(), "c", map[string]*string{key: &value}); err != nil {
			t.Fatal(err)
		}
	}
	for _, limit := range []string{"5", "70"} {
		patch(connectconfig.ThrottleRecords, limit)
		tier.Eventually(r.t, "a throttle of "+limit, func() bool { _, _, now := look(); return now == limit })
		if c, k, _ := look(); c != connector || k != task {
			t.Errorf("a throttle of %s starts anew: the connector's version was %d and is %d, the task's was %d and is %d", limit, connector, c, task, k)
		}
	}
	cfg := r.configs.Snapshot().Config("c")
	r.recorder.TaskConfigs("c", cfg, taskConfigs(cfg)) // copies of the connector's, as many make them
	r.create("other", sourceClass, "a")
	r.shows("other", "RUNNING", 1)
	if _, k, _ := look(); k != task {
		t.Errorf("the task's version was %d and is %d after the connector made the same tasks again", task, k)
	}
	patch("file", "/g")
	tier.Eventually(r.t, "new tasks for another file", func() bool { c, k, _ := look(); return c > connector && k > task })
}

func TestOutdatedTasksStayPausedOnResume(t *testing.T) {
	r := newRig(t, nil)
	r.create("c", sourceClass, "a")
	r.shows("c", "RUNNING", 1)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	// expect waits until the worker has the stored configuration and the target state, and checks the task.
	expect := func(target connectors.TargetState, file string, paused bool) {
		t.Helper()
		var task worker.WantedTask
		tier.Eventually(r.t, "the worker has the change", func() bool {
			s := r.configs.Snapshot()
			r.w.mu.Lock()
			defer r.w.mu.Unlock()
			instance := r.w.wanted.Connectors["c"]
			task = r.w.wanted.Tasks[connectors.TaskID{Connector: "c"}]
			return instance.Target == target && instance.Version == s.ConfigOffset("c") && task.Config["file"] == file
		})
		if task.Paused != paused {
			t.Fatalf("the task for %s has Paused=%v", file, task.Paused)
		}
	}
	setFile := func(file string) { must(r.configs.PutConnector(t.Context(), "c", withFile(file), nil)) }
	r.w.setIdle(true) // the instance generates no tasks by itself
	must(r.Pause(t.Context(), "c"))
	must(r.Resume(t.Context(), "c"))
	setFile("/running")
	expect(connectors.Started, "/f", false) // a change of a running connector pauses nothing

	must(r.Pause(t.Context(), "c"))
	setFile("/paused")
	expect(connectors.Paused, "/f", true)
	must(r.Resume(t.Context(), "c"))
	expect(connectors.Started, "/f", true)
	setFile("/corrected")
	expect(connectors.Started, "/f", true)
	r.recorder.TaskConfigs("c", withFile("/corrected"), taskConfigs(withFile("/corrected")))
	expect(connectors.Started, "/corrected", false)
}

func withFile(file string) map[string]string {
	c := config("c", sourceClass, "a")
	c["file"] = file
	return c
}
