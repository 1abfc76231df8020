package herder

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/plugins"
	"github.com/troupeio/troupe/cluster/status"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/configprovider"
	"github.com/troupeio/troupe/connectors/file"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// countingConfigs is a config store in memory that counts what is written.
type countingConfigs struct {
	*store.MemoryConfigStore
	mu        sync.Mutex
	taskSets  map[string]int
	failTasks int  // that many writes of task configurations fail
	tooLarge  bool // writes of task configurations are refused for their size
}

func (c *countingConfigs) PutTaskConfigs(ctx context.Context, name string, configs []map[string]string) error {
	c.mu.Lock()
	c.taskSets[name]++
	fail, tooLarge := c.failTasks > 0, c.tooLarge
	if fail {
		c.failTasks--
	}
	c.mu.Unlock()
	if fail {
		return context.DeadlineExceeded
	}
	if tooLarge {
		return &store.TooLargeError{Topic: "configs", Size: 2_000_000, Limit: "its max.message.bytes"}
	}
	return c.MemoryConfigStore.PutTaskConfigs(ctx, name, configs)
}

func (c *countingConfigs) sets(name string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.taskSets[name]
}

type memoryOffsets struct {
	mu  sync.Mutex
	all map[string][]connectors.PartitionOffset
}

func (m *memoryOffsets) Get(context.Context, string, []*data.MapValue) ([]*data.MapValue, error) {
	return nil, nil
}

func (m *memoryOffsets) Put(_ context.Context, connector string, offs []connectors.PartitionOffset, _ ...store.Header) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all[connector] = append(m.all[connector], offs...)
	return nil
}

func (m *memoryOffsets) All(_ context.Context, connector string) ([]connectors.PartitionOffset, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.all[connector]), nil
}

func (m *memoryOffsets) Refresh(context.Context) error { return nil }

func (m *memoryOffsets) Account(string, *data.MapValue) []byte { return nil }

type fakeGroups struct{ err error }

func (f fakeGroups) Offsets(context.Context, string, map[string]string) ([]store.GroupOffset, error) {
	return []store.GroupOffset{{Partition: connectors.TopicPartition{Topic: "t"}, Offset: 5}}, nil
}

func (f fakeGroups) Alter(context.Context, string, map[string]string, map[connectors.TopicPartition]*int64) error {
	return f.err
}

func (f fakeGroups) Reset(context.Context, string, map[string]string) error { return f.err }

// fakeWorker is the worker's actor as the herder sees it. It keeps the last wanted
// set, and plays connectors by the rule of the tests' plugin: tasks.max tasks.
type fakeWorker struct {
	h        *status.Recorder
	mu       sync.Mutex
	wanted   worker.Wanted
	started  map[string]int64 // version that was started
	state    map[string]connectors.TargetState
	restarts []string
	idle     bool  // connectors report nothing by themselves
	refusal  error // of the last worker.TaskConfigsResult
	told     int   // connectors and tasks that messages were about
}

func (w *fakeWorker) setIdle(idle bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.idle = idle
}

func (w *fakeWorker) Receive(c actor.Context) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch m := c.Message().(type) {
	case worker.Apply:
		w.told += len(m.Wanted.Connectors) + len(m.Wanted.Tasks)
		m.Wanted = wantedAfter(m, w.wanted)
		w.wanted = m.Wanted
		if w.idle {
			return
		}
		for name := range w.started {
			if _, ok := m.Wanted.Connectors[name]; !ok {
				delete(w.started, name)
				delete(w.state, name)
				w.h.ConnectorUnassigned(name)
			}
		}
		for name, want := range m.Wanted.Connectors {
			if v, ok := w.started[name]; ok && v == want.Version && w.state[name] == want.Target {
				continue
			}
			w.started[name], w.state[name] = want.Version, want.Target
			w.run(name, want)
		}
	case worker.TaskConfigsResult:
		w.refusal = m.Err
	case worker.RestartConnector:
		w.restarts = append(w.restarts, m.Name)
		if m.Done != nil {
			m.Done <- nil
		}
	case worker.RestartTask:
		w.restarts = append(w.restarts, m.ID.String())
		if m.Done != nil {
			m.Done <- true
		}
	}
}

func (w *fakeWorker) run(name string, want worker.WantedConnector) {
	switch want.Target {
	case connectors.Paused:
		w.h.ConnectorPaused(name)
	case connectors.Stopped:
		w.h.ConnectorStopped(name)
	default:
		w.h.ConnectorRunning(name)
		w.h.TaskConfigs(name, want.Config, taskConfigs(want.Config))
	}
}

func taskConfigs(config map[string]string) []map[string]string {
	var out []map[string]string
	for range len(config["tasks.max"]) { // one task for each character
		c := maps.Clone(config)
		c["task.class"] = "T"
		delete(c, "key.converter")
		out = append(out, c)
	}
	return out
}

func (w *fakeWorker) tasks(name string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := 0
	for id := range w.wanted.Tasks {
		if id.Connector == name {
			n++
		}
	}
	return n
}

type rig struct {
	*Herder
	t        *testing.T
	recorder *status.Recorder
	statuses store.Statuses
	w        *fakeWorker
	configs  *countingConfigs
	offsets  *memoryOffsets
}

const (
	sourceClass = "org.apache.kafka.connect.file.FileStreamSourceConnector"
	sinkClass   = "org.apache.kafka.connect.file.FileStreamSinkConnector"
)

func newRig(t *testing.T, change func(*Options)) *rig {
	t.Helper()
	reg, err := connectors.NewRegistry(file.Plugins())
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("HERDER_TOPIC", "resolved")
	res, err := configprovider.New(map[string]string{"config.providers": "env", "config.providers.env.class": "org.apache.kafka.common.config.provider.EnvVarConfigProvider"})
	if err != nil {
		t.Fatal(err)
	}
	o := Options{Plugins: &plugins.Catalog{Registry: reg, Resolver: res}, Writes: store.NewWriteQueue(),
		SetLevel: func(string, string) {}, Log: slog.New(slog.DiscardHandler), TopicTracking: true, TopicReset: true,
		Sinks: fakeGroups{},
		Check: func(_ context.Context, config map[string]*string) (map[string]string, error) {
			out := make(map[string]string)
			for k, v := range config {
				out[k] = *v
			}
			return out, nil
		}}
	if change != nil {
		change(&o)
	}
	r := &rig{t: t, offsets: &memoryOffsets{all: make(map[string][]connectors.PartitionOffset)}}
	r.statuses = store.NewMemoryStatusStore()
	r.configs = &countingConfigs{MemoryConfigStore: store.NewMemoryConfigStore(o.Log), taskSets: make(map[string]int)}
	r.recorder = status.New(status.Options{WorkerID: "w:1", Configs: r.configs, Statuses: r.statuses, Plugins: o.Plugins,
		TopicTracking: true})
	r.w = &fakeWorker{h: r.recorder, started: make(map[string]int64), state: make(map[string]connectors.TargetState)}
	system := actor.NewActorSystem(actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return o.Log }))
	pid := system.Root.Spawn(actor.PropsFromProducer(func() actor.Actor { return r.w }))
	o.Configs, o.Offsets, o.Status = r.configs, r.offsets, r.recorder
	o.Worker = func(message any) { system.Root.Send(pid, message) }
	r.Herder = New(o)
	r.configs.Listen(r.ConfigListener())
	r.recorder.Start(nil, r.InstanceListener())
	r.Start(cluster.ServerInfo{})
	t.Cleanup(func() {
		_ = r.Stop(context.Background())
		system.Shutdown()
	})
	return r
}

// hung is the deadline that ends a test which makes no progress.
const hung = time.Minute

func config(name, class, tasks string) map[string]string {
	return map[string]string{"name": name, "connector.class": class, "tasks.max": tasks, "file": "/f"}
}

func (r *rig) create(name, class, tasks string, initial ...connectors.TargetState) {
	r.t.Helper()
	var s *connectors.TargetState
	if len(initial) > 0 {
		s = &initial[0]
	}
	if _, created, err := r.PutConnector(r.t.Context(), name, config(name, class, tasks), s, false); err != nil || !created {
		r.t.Fatalf("creating %s: %v %v", name, created, err)
	}
}

// shows waits for a connector's state and number of tasks, both as told to REST and
// as asked of the worker.
func (r *rig) shows(name, state string, tasks int) {
	r.t.Helper()
	tier.Eventually(r.t, name+" "+state, func() bool {
		st, err := r.Status(r.t.Context(), name)
		info, ierr := r.Connector(r.t.Context(), name)
		return err == nil && ierr == nil && st.Connector.State == state && len(info.Tasks) == tasks && r.w.tasks(name) == map[bool]int{true: tasks, false: 0}[state != "STOPPED"]
	})
}

func httpStatus(err error) int {
	if err == nil {
		return 200
	}
	return cluster.StatusOf(err)
}

// wantedAfter applies a message to the set that was wanted before it.
func wantedAfter(a worker.Apply, before worker.Wanted) worker.Wanted {
	if a.Of == nil {
		return a.Wanted
	}
	other := func(name string) bool { return !slices.Contains(a.Of, name) }
	out := worker.Wanted{Connectors: maps.Clone(a.Wanted.Connectors), Tasks: maps.Clone(a.Wanted.Tasks)}
	for name, want := range before.Connectors {
		if other(name) {
			out.Connectors[name] = want
		}
	}
	for id, want := range before.Tasks {
		if other(id.Connector) {
			out.Tasks[id] = want
		}
	}
	return out
}
