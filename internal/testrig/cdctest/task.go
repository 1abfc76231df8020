// Package cdctest drives a change data capture task without a worker.
package cdctest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/connectortest"
)

// hangLimit only ends a test that hangs.
const hangLimit = 2 * time.Minute

// Task is a running task. It is polled only within its methods, and is otherwise like a paused task.
type Task struct {
	Context *connectortest.Context
	Entries []data.Record // all that Poll has returned
	Records []data.Record // those that Take has not consumed, without offset-only entries
	Err     error
	// Close stops the task. The end of the test calls it too.
	Close func()

	t         testing.TB
	plugin    connectors.Plugin
	config    map[string]string
	task      connectors.SourceTask
	partition *data.MapValue
	pollLimit time.Duration
}

// Start starts a task of the plugin from a stored offset, which may be nil.
func Start(t testing.TB, plugin connectors.Plugin, config map[string]string, offset *data.MapValue) *Task {
	t.Helper()
	return start(t, plugin, config, func(k *Task) { k.Context.Store(k.partition, offset) })
}

// StartAfter starts a task from the offsets of an earlier task's entries, whichever partition they have. Its polls
// are not interrupted, so the task may read its server within Poll.
func StartAfter(t testing.TB, plugin connectors.Plugin, config map[string]string, entries []data.Record) *Task {
	t.Helper()
	return start(t, plugin, config, func(k *Task) {
		k.Context.Commit(entries)
		k.pollLimit = hangLimit
	})
}

func start(t testing.TB, plugin connectors.Plugin, config map[string]string, prepare func(*Task)) *Task {
	t.Helper()
	k := &Task{t: t, plugin: plugin, config: config, task: plugin.NewSourceTask(), Context: connectortest.NewContext(t),
		partition: data.NewStringMap("server", data.OfString(config["topic.prefix"])), pollLimit: 10 * time.Millisecond}
	prepare(k)
	k.Close = sync.OnceFunc(func() {
		if err := k.task.Stop(context.Background()); err != nil {
			t.Errorf("stopping: %v", err)
		}
	})
	t.Cleanup(func() {
		if k.Close(); t.Failed() {
			t.Logf("wait: %q, error: %v, log:\n%s", k.Context.Waits(), k.Err, k.Context.LogText())
		}
	})
	if err := k.task.Start(t.Context(), k.Context, config); err != nil {
		t.Fatal(err)
	}
	return k
}

// Poll polls once. After [Start], that takes at most 10 ms.
func (k *Task) Poll() {
	ctx, cancel := context.WithTimeout(k.t.Context(), k.pollLimit)
	defer cancel()
	batch, err := k.task.Poll(ctx)
	if err != nil && err != ctx.Err() { //nolint:errorlint // only Poll's own context
		k.Err = err
	}
	k.Entries = append(k.Entries, batch...)
	k.Records = append(k.Records, slices.DeleteFunc(batch, func(r data.Record) bool { return r.OffsetOnly })...)
}

// Until polls until the condition holds. The task must not fail before.
func (k *Task) Until(what string, condition func() bool) *Task {
	k.t.Helper()
	for began := time.Now(); !condition(); k.Poll() {
		if k.Err != nil || time.Since(began) > hangLimit {
			k.t.Fatalf("waited in vain for %s: error %v, records %.200s", what, k.Err, Describe(k.Records))
		}
	}
	return k
}

// Logs waits until the log has the text.
func (k *Task) Logs(text string) *Task {
	k.t.Helper()
	return k.Until("the log line "+text, func() bool { return k.Context.Logged(text) > 0 })
}

// Waits waits until the task reports a wait with the text.
func (k *Task) Waits(text string) {
	k.t.Helper()
	k.Until("the wait "+text, func() bool { return strings.Contains(k.Context.Waits(), text) })
}

// Lost waits until the task's losses are exactly the given ones, each a code and a subject, in sorted order.
func (k *Task) Lost(want ...string) *Task {
	k.t.Helper()
	return k.Until("the losses "+strings.Join(want, ", "), func() bool {
		var got []string
		for _, f := range k.Context.Losses() {
			got = append(got, f.Code+" "+f.Subject)
		}
		slices.Sort(got)
		return slices.Equal(got, want)
	})
}

// Take waits for the next n records.
func (k *Task) Take(n int) (records []data.Record) {
	k.t.Helper()
	k.Until(fmt.Sprint(n, " records"), func() bool { return len(k.Records) >= n })
	records, k.Records = k.Records[:n], k.Records[n:]
	return records
}

// Field returns the field of nested structs that the names lead to.
func Field(v data.Value, names ...string) data.Value {
	for _, name := range names {
		v, _ = v.Struct().Get(name)
	}
	return v
}

// Describe writes each change as its operation and its key id: "c1 d1 -1", where "-" is a tombstone. A record of the
// transaction topic is its status, and a schema change is "ddl".
func Describe(records []data.Record) string {
	var words []string
	for _, r := range records {
		word := "-"
		switch {
		case r.Value.IsNull():
		case !Field(r.Value, "status").IsNull():
			words = append(words, Field(r.Value, "status").Str())
			continue
		case !Field(r.Value, "ddl").IsNull():
			words = append(words, "ddl")
			continue
		default:
			word = Field(r.Value, "op").Str()
		}
		if !r.Key.IsNull() {
			word += Field(r.Key, "id").String()
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

// Expect checks the next records, as [Describe] writes them.
func (k *Task) Expect(want string) *Task {
	k.t.Helper()
	if got := Describe(k.Take(len(strings.Fields(want)))); got != want {
		k.t.Fatalf("got the records %s, want %s", got, want)
	}
	return k
}

// Fails checks that the task ends without another record, with an error of the class that has the texts.
func (k *Task) Fails(class connectors.Class, texts ...string) {
	k.t.Helper()
	k.Until("the failure", func() bool { return k.Err != nil })
	for _, text := range texts {
		if !strings.Contains(k.Err.Error(), text) {
			k.t.Errorf("the error lacks %q: %v", text, k.Err)
		}
	}
	if got := connectors.ClassOf(k.Err); got != class || len(k.Records) > 0 {
		k.t.Errorf("the error has the class %v, after %d records", got, len(k.Records))
	}
	k.Close()
}

// Store stores the offset of the last entry, as the worker does, and returns the stored offset.
func (k *Task) Store() *data.MapValue {
	k.Context.Commit(k.Entries)
	return k.Context.Stored(k.partition)
}
