// Package workertest runs a connector in a real worker, with an in-memory Kafka broker, inside a test's process.
// Records pass through the connector's transforms and converters, and offsets are committed as in production.
package workertest

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/source"
	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/configprovider"
	"github.com/troupeio/troupe/connectors/converters"
	"github.com/troupeio/troupe/connectors/transforms"
	"github.com/troupeio/troupe/internal/commonconfig"
)

// timeout ends a wait that hangs.
const timeout = time.Minute

// Worker runs one connector and its tasks. Call its methods from the test's goroutine.
type Worker struct {
	t       testing.TB
	config  map[string]string
	servers []string
	cluster *cluster
	node    worker.Config
	stop    func() // nil while the worker is stopped
}

// Run starts a broker and a worker, and returns when the tasks of the connector run. The test's end stops them.
//
// config is the connector's configuration; name and connector.class are optional. The default converter is
// JsonConverter without schemas, and Troupe's transforms are available. Topics are created on use, with one partition.
func Run(t testing.TB, plugin connectors.Plugin, config map[string]string) *Worker {
	t.Helper()
	w := &Worker{t: t, config: map[string]string{"name": "test", "connector.class": plugin.Class}, cluster: newCluster()}
	maps.Copy(w.config, config)
	topics := commonconfig.Parse(config).Topics
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.AllowAutoTopicCreation(), kfake.DefaultNumPartitions(1),
		kfake.SeedTopics(1, topics...))
	w.check(err)
	t.Cleanup(broker.Close)
	w.servers = broker.ListenAddrs()
	registry, err := connectors.NewRegistry([]connectors.Plugin{plugin}, converters.Plugins(), transforms.Plugins())
	w.check(err)
	props := map[string]string{"bootstrap.servers": strings.Join(w.servers, ",")}
	for _, side := range []string{"key", "value"} {
		props[side+".converter"] = "org.apache.kafka.connect.json.JsonConverter"
		props[side+".converter.schemas.enable"] = "false"
	}
	resolver, err := configprovider.New(props)
	w.check(err)
	w.node = worker.Config{Props: props, Registry: registry, Resolver: resolver, Listener: w.cluster,
		Offsets: func(string, int64, string) source.OffsetStore { return w.cluster },
		Log:     w.cluster.state.Log(), Policy: supervise.DefaultPolicy(), Grace: timeout, CallTimeout: timeout,
		FlushInterval: 20 * time.Millisecond, FlushTimeout: timeout, Budget: 16 << 20}
	t.Cleanup(w.Stop)
	w.Start()
	return w
}

func (w *Worker) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// Start starts a stopped worker again, with the same topics and offsets. It returns when the tasks run.
func (w *Worker) Start() {
	w.t.Helper()
	if w.stop != nil {
		w.t.Fatal("the worker is already running")
	}
	system := actor.NewActorSystem(actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger {
		return slog.New(slog.DiscardHandler)
	}))
	pid := system.Root.Spawn(worker.New(w.node).ActorProps())
	w.stop = func() {
		done := make(chan struct{})
		system.Root.Send(pid, worker.Shutdown{Done: done})
		<-done
		system.Shutdown()
	}
	name := w.config["name"]
	connector := map[string]worker.WantedConnector{name: {Config: w.config}}
	w.cluster.begin(func(configs []map[string]string, version int64) {
		tasks := make(map[connectors.TaskID]worker.WantedTask)
		for i, config := range configs {
			tasks[connectors.TaskID{Connector: name, Task: i}] = worker.WantedTask{Config: config, Connector: w.config,
				Version: version, Of: len(configs)}
		}
		system.Root.Send(pid, worker.Apply{Wanted: worker.Wanted{Connectors: connector, Tasks: tasks}})
	})
	w.Await("the tasks to run", w.cluster.tasksRun)
}

// Stop stops the worker gracefully, which commits the offsets.
func (w *Worker) Stop() {
	if w.stop != nil {
		w.cluster.end()
		w.stop()
		w.stop = nil
	}
}

// Await waits until done reports true. The test fails if the connector or a task fails or restarts, or after a minute.
func (w *Worker) Await(goal string, done func() bool) {
	w.t.Helper()
	for end := time.Now().Add(timeout); ; time.Sleep(2 * time.Millisecond) {
		failure := w.cluster.firstFailure()
		if failure == "" && done() {
			return
		}
		if failure != "" || time.Now().After(end) {
			w.t.Fatalf("waiting for %s: %s\nthe worker's log:\n%s", goal, cmp.Or(failure, "timed out"),
				w.cluster.state.LogText())
		}
	}
}

// Offset returns the stored offset of a source partition, or nil.
func (w *Worker) Offset(partition *data.MapValue) *data.MapValue {
	return w.cluster.state.Stored(partition)
}

// Message is a record in a topic. nil is a null key or value.
type Message struct{ Key, Value []byte }

func (w *Worker) client(options ...kgo.Opt) *kgo.Client {
	w.t.Helper()
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(w.servers...), kgo.AllowAutoTopicCreation())...)
	w.check(err)
	return client
}

// Produce appends messages to a topic.
func (w *Worker) Produce(topic string, messages ...Message) {
	w.t.Helper()
	client := w.client()
	defer client.Close()
	records := make([]*kgo.Record, len(messages))
	for i, m := range messages {
		records[i] = &kgo.Record{Topic: topic, Key: m.Key, Value: m.Value}
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	w.check(client.ProduceSync(ctx, records...).FirstErr())
}

// Consume waits for the first n messages of a topic, and returns them.
func (w *Worker) Consume(topic string, n int) []Message {
	w.t.Helper()
	client := w.client(kgo.ConsumeTopics(topic))
	defer client.Close()
	var messages []Message
	w.Await("messages in "+topic, func() bool {
		ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
		defer cancel()
		for _, r := range client.PollFetches(ctx).Records() {
			messages = append(messages, Message{r.Key, r.Value})
		}
		return len(messages) >= n
	})
	return slices.Clip(messages[:n])
}
