package herder

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// TestTaskConfigsAreWrittenOnChangeOnly: the same proposal again writes nothing; the
// same tasks of another connector configuration do (KAFKA-9228).
func TestTaskConfigsAreWrittenOnChangeOnly(t *testing.T) {
	r := newRig(t, nil)
	r.create("c", sourceClass, "ab")
	r.shows("c", "RUNNING", 2)
	if n := r.configs.sets("c"); n != 1 {
		t.Fatalf("%d writes after the creation", n)
	}
	cfg := config("c", sourceClass, "ab")
	r.recorder.TaskConfigs("c", cfg, taskConfigs(cfg))
	if _, _, err := r.PutConnector(t.Context(), "c", cfg, nil, true); err != nil { // the same once more
		t.Fatal(err)
	}
	// Settled: a write of another connector comes after all of them.
	r.create("other", sourceClass, "a")
	r.shows("other", "RUNNING", 1)
	r.shows("c", "RUNNING", 2)
	if n := r.configs.sets("c"); n != 1 {
		t.Errorf("%d writes though nothing changed", n)
	}
	cfg = config("c", sourceClass, "ab")
	cfg["key.converter"] = "X" // not in the tasks' configurations
	if _, _, err := r.PutConnector(t.Context(), "c", cfg, nil, true); err != nil {
		t.Fatal(err)
	}
	tier.Eventually(r.t, "a commit for the new converter", func() bool { return r.configs.sets("c") == 2 })
	cfg = config("c", sourceClass, "abc")
	if _, _, err := r.PutConnector(t.Context(), "c", cfg, nil, true); err != nil {
		t.Fatal(err)
	}
	r.shows("c", "RUNNING", 3)
	// Made from a configuration that is no longer.
	old := config("c", sourceClass, "a")
	n := r.configs.sets("c")
	r.recorder.TaskConfigs("c", old, taskConfigs(old))
	r.create("another", sourceClass, "a")
	r.shows("another", "RUNNING", 1)
	if got := r.configs.sets("c"); got != n {
		t.Error("tasks of an old configuration were written")
	}
}

func TestTaskConfigsAreTriedAgain(t *testing.T) {
	r := newRig(t, nil)
	r.configs.failTasks = 2
	r.create("c", sourceClass, "ab")
	r.shows("c", "RUNNING", 2)
	if n := r.configs.sets("c"); n != 3 {
		t.Errorf("%d writes, want 3", n)
	}
}

// TestStateMatrix goes through the states as Kafka Connect's testPauseStopResume does,
// each request twice.
func TestStateMatrix(t *testing.T) {
	r := newRig(t, nil)
	r.create("c", sourceClass, "abc")
	r.shows("c", "RUNNING", 3)
	for _, step := range []struct {
		name  string
		do    func(context.Context, string) error
		state string
		tasks int
	}{
		{"stop", r.StopConnector, "STOPPED", 0},
		{"resume", r.Resume, "RUNNING", 3},
		{"pause", r.Pause, "PAUSED", 3},
		{"stop from paused", r.StopConnector, "STOPPED", 0},
		{"pause from stopped", r.Pause, "PAUSED", 0},
		{"resume from paused", r.Resume, "RUNNING", 3},
	} {
		for range 2 {
			if err := step.do(t.Context(), "c"); err != nil {
				t.Fatalf("%s: %v", step.name, err)
			}
			r.shows("c", step.state, step.tasks)
		}
	}
	for _, f := range []func(context.Context, string) error{r.Pause, r.Resume, r.StopConnector} {
		if err := f(t.Context(), "nope"); httpStatus(err) != 404 || err.Error() != "Unknown connector nope" {
			t.Errorf("unknown: %v", err)
		}
	}
	if err := r.DeleteConnector(t.Context(), "c"); err != nil {
		t.Fatal(err)
	}
	tier.Eventually(r.t, "no status", func() bool { _, err := r.Status(t.Context(), "c"); return httpStatus(err) == 404 })
}

// TestTaskStatuses: as many statuses as tasks, whichever way their number goes.
func TestTaskStatuses(t *testing.T) {
	r := newRig(t, nil)
	r.create("c", sourceClass, "a")
	for _, tasks := range []string{"a", "abcd", "ab"} {
		if _, _, err := r.PutConnector(t.Context(), "c", config("c", sourceClass, tasks), nil, true); err != nil {
			t.Fatal(err)
		}
		r.shows("c", "RUNNING", len(tasks))
		for i := range 4 { // what the worker's tasks say: those that are wanted run, others go
			id := connectors.TaskID{Connector: "c", Task: i}
			if i < len(tasks) {
				r.recorder.TaskRunning(id)
			} else {
				r.recorder.TaskUnassigned(id)
			}
		}
		st, err := r.Status(t.Context(), "c")
		if err != nil || len(st.Tasks) != len(tasks) {
			t.Errorf("%d tasks: %v %v", len(tasks), st.Tasks, err)
		}
	}
}

func TestStoppedState(t *testing.T) {
	r := newRig(t, nil)
	r.w.setIdle(true)
	r.create("c", sourceClass, "a")
	r.recorder.ConnectorFailed("c", "org.x.E: no")
	if st, err := r.Status(t.Context(), "c"); err != nil || st.Connector.State != "FAILED" || len(st.Tasks) != 0 || st.Connector.Trace == "" {
		t.Fatalf("%v %v", st, err)
	}
	r.recorder.ConnectorUnassigned("c") // a farewell must not hide the failure
	if st, _ := r.Status(t.Context(), "c"); st.Connector.State != "FAILED" {
		t.Errorf("%v", st)
	}
	if err := r.StopConnector(t.Context(), "c"); err != nil {
		t.Fatal(err)
	}
	r.recorder.ConnectorStopped("c")
	if st, _ := r.Status(t.Context(), "c"); st.Connector.State != "STOPPED" || st.Connector.Trace != "" {
		t.Errorf("%v", st)
	}
	r.w.mu.Lock()
	r.w.idle = false
	r.w.mu.Unlock()
	if err := r.Resume(t.Context(), "c"); err != nil {
		t.Fatal(err)
	}
	r.shows("c", "RUNNING", 1)
}

// TestStatusOfTaskThatIsNoMore: a task was given up here before this node read that its
// connector is stopped, or deleted.
func TestStatusOfTaskThatIsNoMore(t *testing.T) {
	id := connectors.TaskID{Connector: "c", Task: 0}
	for name, end := range map[string]func(r *rig) error{
		"stopped": func(r *rig) error { return r.StopConnector(t.Context(), "c") },
		"deleted": func(r *rig) error { return r.DeleteConnector(t.Context(), "c") },
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, nil)
			r.create("c", sourceClass, "a")
			tier.Eventually(r.t, "the task is there", func() bool { return r.w.tasks("c") == 1 })
			r.recorder.TaskRunning(id)
			r.recorder.TaskUnassigned(id)
			if st, ok := r.statuses.Task(id); !ok || st.State != "UNASSIGNED" {
				t.Fatalf("the status is %v", st)
			}
			if err := end(r); err != nil {
				t.Fatal(err)
			}
			if st, ok := r.statuses.Task(id); ok {
				t.Errorf("the status is still %v", st)
			}
		})
	}
}

func TestInitialStates(t *testing.T) {
	r := newRig(t, nil)
	r.create("running", sourceClass, "ab", connectors.Started)
	r.create("paused", sourceClass, "ab", connectors.Paused)
	r.create("stopped", sourceClass, "ab", connectors.Stopped)
	r.shows("running", "RUNNING", 2)
	r.shows("paused", "PAUSED", 0)
	r.shows("stopped", "STOPPED", 0)
	if _, _, err := r.PutConnector(t.Context(), "paused", config("paused", sourceClass, "abc"), nil, true); err != nil {
		t.Fatal(err)
	}
	r.shows("paused", "PAUSED", 0) // an update keeps the state
	for _, name := range []string{"paused", "stopped"} {
		if err := r.Resume(t.Context(), name); err != nil {
			t.Fatal(err)
		}
	}
	r.shows("paused", "RUNNING", 3)
	r.shows("stopped", "RUNNING", 2)
	_, _, err := r.PutConnector(t.Context(), "paused", config("paused", sourceClass, "a"), nil, false)
	if httpStatus(err) != 409 || err.Error() != "Connector paused already exists" {
		t.Errorf("once more: %v", err)
	}
	long := strings.Repeat("n", 16_001)
	if _, _, err := r.PutConnector(t.Context(), long, config(long, sourceClass, "a"), nil, true); httpStatus(err) != 400 {
		t.Errorf("a name of 16,001 characters: %v", err)
	}
}

// TestDeleteWhileStarting: what a connector that is gone proposes is not written.
func TestDeleteWhileStarting(t *testing.T) {
	r := newRig(t, nil)
	r.w.setIdle(true)
	r.create("c", sourceClass, "ab")
	if err := r.DeleteConnector(t.Context(), "c"); err != nil {
		t.Fatal(err)
	}
	cfg := config("c", sourceClass, "ab")
	r.recorder.TaskConfigs("c", cfg, taskConfigs(cfg))
	r.recorder.ConnectorUnassigned("c")
	r.create("d", sourceClass, "a")
	if n := r.configs.sets("c"); n != 0 {
		t.Errorf("%d writes of task configurations", n)
	}
	if _, err := r.Status(t.Context(), "c"); httpStatus(err) != 404 {
		t.Errorf("a status is left: %v", err)
	}
	if err := r.DeleteConnector(t.Context(), "c"); httpStatus(err) != 404 {
		t.Errorf("deleting again: %v", err)
	}
}

func TestRestartPlans(t *testing.T) {
	r := newRig(t, nil)
	r.create("c", sourceClass, "abc")
	r.shows("c", "RUNNING", 3)
	for i, f := range []func(connectors.TaskID){r.recorder.TaskRunning, func(id connectors.TaskID) { r.recorder.TaskFailed(id, "boom") }, r.recorder.TaskPaused} {
		f(connectors.TaskID{Connector: "c", Task: i})
	}
	for _, tc := range []struct {
		name          string
		tasks, failed bool
		want          []string
		states        []string // connector, then tasks
	}{
		{"tasks", true, false, []string{"c", "c-0", "c-1", "c-2"}, []string{"RESTARTING", "RESTARTING", "RESTARTING", "RESTARTING"}},
		{"failed tasks", true, true, []string{"c-1"}, []string{"RUNNING", "RUNNING", "RESTARTING", "PAUSED"}},
		{"failed connector", false, true, nil, []string{"RUNNING", "RUNNING", "FAILED", "PAUSED"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r.recorder.ConnectorRunning("c")
			r.recorder.TaskRunning(connectors.TaskID{Connector: "c", Task: 0})
			r.recorder.TaskFailed(connectors.TaskID{Connector: "c", Task: 1}, "boom")
			r.recorder.TaskPaused(connectors.TaskID{Connector: "c", Task: 2})
			r.w.mu.Lock()
			r.w.restarts = nil
			r.w.mu.Unlock()
			st, err := r.RestartConnectorAndTasks(t.Context(),
				cluster.RestartRequest{Connector: "c", IncludeTasks: tc.tasks, OnlyFailed: tc.failed})
			if err != nil {
				t.Fatal(err)
			}
			states := []string{st.Connector.State}
			for _, task := range st.Tasks {
				states = append(states, task.State)
			}
			if !slices.Equal(states, tc.states) {
				t.Errorf("%v, want %v", states, tc.states)
			}
			tier.Eventually(r.t, "restarts", func() bool {
				r.w.mu.Lock()
				defer r.w.mu.Unlock()
				return slices.Equal(r.w.restarts, tc.want)
			})
		})
	}
	if _, err := r.RestartConnectorAndTasks(t.Context(), cluster.RestartRequest{Connector: "x",
		IncludeTasks: true}); httpStatus(err) != 404 || err.Error() != "Unknown connector: x" {
		t.Errorf("%v", err)
	}
	if err := r.RestartTask(t.Context(), connectors.TaskID{Connector: "c", Task: 9}); httpStatus(err) != 404 ||
		err.Error() != "Unknown task: c-9" {
		t.Errorf("%v", err)
	}
	if err := r.RestartConnector(t.Context(), "x"); httpStatus(err) != 404 {
		t.Errorf("%v", err)
	}
}

// TestSecretsStayReferences: what was put is what is shown and stored, and neither the
// connector's nor the tasks' configurations have a value in a reference's place.
func TestSecretsStayReferences(t *testing.T) {
	r := newRig(t, nil)
	cfg := config("c", sourceClass, "a")
	cfg["topic"], cfg["password"] = "${env:HERDER_TOPIC}", "hunter2"
	r.w.setIdle(true)
	if _, _, err := r.PutConnector(t.Context(), "c", cfg, nil, false); err != nil {
		t.Fatal(err)
	}
	resolved := maps.Clone(cfg)
	resolved["topic"] = "resolved"
	r.recorder.TaskConfigs("c", cfg, taskConfigs(resolved))
	tier.Eventually(r.t, "a task", func() bool { ts, err := r.Tasks(t.Context(), "c"); return err == nil && len(ts) == 1 })
	info, err := r.Connector(t.Context(), "c")
	if err != nil || !maps.Equal(info.Config, cfg) {
		t.Errorf("%v %v", info.Config, err)
	}
	ts, _ := r.Tasks(t.Context(), "c")
	if ts[0].Config["topic"] != "${env:HERDER_TOPIC}" || ts[0].Config["password"] != "hunter2" {
		t.Errorf("%v", ts[0].Config)
	}
}

func TestPatch(t *testing.T) {
	r := newRig(t, nil)
	r.create("c", sourceClass, "ab")
	s := func(v string) *string { return &v }
	info, err := r.PatchConnector(t.Context(), "c", map[string]*string{"tasks.max": s("abc"), "x": s("1"), "absent": nil})
	if err != nil || info.Config["tasks.max"] != "abc" || info.Config["x"] != "1" {
		t.Fatalf("%v %v", info, err)
	}
	if info, err = r.PatchConnector(t.Context(), "c", map[string]*string{"x": nil}); err != nil || len(info.Config) != 4 {
		t.Errorf("%v %v", info, err)
	}
	r.shows("c", "RUNNING", 3)
	if _, err := r.PatchConnector(t.Context(), "nope", nil); httpStatus(err) != 404 {
		t.Errorf("%v", err)
	}
}

// TestPatchesOfOneConnectorAddUp: each is made from what the one before left.
func TestPatchesOfOneConnectorAddUp(t *testing.T) {
	r := newRig(t, nil)
	r.create("c", sourceClass, "a")
	var wg sync.WaitGroup
	for _, k := range []string{"k1", "k2", "k3", "k4", "k5", "k6", "k7", "k8"} {
		wg.Go(func() {
			if _, err := r.PatchConnector(t.Context(), "c", map[string]*string{k: &k}); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	info, err := r.Connector(t.Context(), "c")
	if err != nil || len(info.Config) != 4+8 {
		t.Errorf("%d settings: %v %v", len(info.Config), info.Config, err)
	}
}

func TestStandaloneAnswers(t *testing.T) {
	r := newRig(t, func(o *Options) { o.Standalone = true })
	info, created, err := r.PutConnector(t.Context(), "c", config("c", sourceClass, "ab"), nil, false)
	if err != nil || !created || len(info.Tasks) != 2 {
		t.Errorf("%v %v %v", info, created, err)
	}
	for what, tc := range map[string]struct {
		err     error
		status  int
		message string
	}{
		"task":         {r.RestartTask(t.Context(), connectors.TaskID{Connector: "c", Task: 7}), 404, "Task c-7 not found"},
		"task of none": {r.RestartTask(t.Context(), connectors.TaskID{Connector: "x"}), 500, ""},
		"restart":      {r.RestartConnector(t.Context(), "x"), 500, ""},
		"stop":         {r.StopConnector(t.Context(), "x"), 500, "No connector `x` configured"},
		"pause":        {r.Pause(t.Context(), "x"), 404, "Unknown connector x"},
		"restart tasks": {func() error {
			_, err := r.RestartConnectorAndTasks(t.Context(), cluster.RestartRequest{Connector: "x", IncludeTasks: true})
			return err
		}(), 404, "Unknown connector: x"},
	} {
		if httpStatus(tc.err) != tc.status || tc.message != "" && tc.err.Error() != tc.message {
			t.Errorf("%s: %d %v", what, httpStatus(tc.err), tc.err)
		}
	}
}

// TestStandalonePOSTDoesNotOutwaitItsConnector: a POST whose connector never gets as
// far as task configurations ends when it is overtaken, deleted, fails or backs off.
func TestStandalonePOSTDoesNotOutwaitItsConnector(t *testing.T) {
	r := newRig(t, func(o *Options) { o.Standalone = true })
	r.w.setIdle(true)
	for name, f := range map[string]func(string){
		"deleted":   func(n string) { _ = r.DeleteConnector(t.Context(), n) },
		"failed":    func(n string) { r.recorder.ConnectorFailed(n, "boom") },
		"backs off": func(n string) { r.recorder.ConnectorRestarting(n, "boom") },
		"overtaken": func(n string) {
			// This request waits in turn, until the test ends.
			go func() { _, _, _ = r.PutConnector(t.Context(), n, config(n, sourceClass, "ab"), nil, true) }()
		},
	} {
		done := make(chan error, 1)
		go func() {
			_, _, err := r.PutConnector(t.Context(), name, config(name, sourceClass, "a"), nil, true)
			done <- err
		}()
		tier.Eventually(r.t, name+": written", func() bool {
			_, err := r.Connector(t.Context(), name)
			return err == nil
		})
		f(name)
		select {
		case err := <-done:
			if err != nil {
				t.Errorf("%s: %v", name, err)
			}
		case <-time.After(hung):
			t.Errorf("%s: the POST still waits", name)
		}
	}
}
