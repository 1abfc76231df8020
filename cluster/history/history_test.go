package history

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/troupeio/troupe/cluster/store"
)

var discard = slog.New(slog.DiscardHandler)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// change returns an observed record; the value "" is a deletion.
func change(offset, at int, value string) store.Revision {
	r := store.Revision{Offset: int64(offset), At: int64(at)}
	if value != "" {
		r.Config = map[string]string{"v": value}
	}
	return r
}

func summary(list []store.Revision) string {
	var out []string
	for _, r := range list {
		out = append(out, fmt.Sprintf("%d:%s", r.Number, r.Config["v"]))
	}
	return strings.Join(out, " ")
}

func TestMerge(t *testing.T) {
	type changes = []store.Revision
	a, b, deleted := change(3, 100, "a"), change(7, 200, "b"), change(9, 300, "")
	for name, row := range map[string]struct {
		first, second changes
		want          string
	}{
		"a restart replays the topic":  {changes{a, b}, changes{a, b, deleted}, "1:a 2:b 3:"},
		"compaction keeps the last":    {changes{a, b}, changes{b}, "1:a 2:b"},
		"an equal configuration":       {changes{a}, changes{change(8, 250, "a")}, "1:a"},
		"a rollback":                   {changes{a, b}, changes{change(8, 250, "a")}, "1:a 2:b 3:a"},
		"created again":                {changes{a, deleted}, changes{change(12, 400, "a")}, "1:a 2: 3:a"},
		"only the tombstone remains":   {nil, changes{deleted}, ""},
		"offsets begin at 0 again":     {changes{a, b}, changes{change(0, 900, "c")}, "1:a 2:b 3:c"},
		"the next leader's clock lags": {changes{a, change(7, 50, "b")}, changes{a, change(7, 50, "b")}, "1:a 2:b"},
	} {
		if got := summary(merge(merge(nil, row.first), row.second)); got != row.want {
			t.Errorf("%s: got %q, want %q", name, got, row.want)
		}
	}
}

func newTopic(t *testing.T, opts ...kfake.Opt) (*Topic, *kgo.Client) {
	t.Helper()
	broker, err := kfake.NewCluster(append(opts, kfake.NumBrokers(1), kfake.EnableSASL(),
		kfake.Superuser("PLAIN", "admin", "admin"))...)
	must(t, err)
	t.Cleanup(broker.Close)
	newClient := func(extra ...kgo.Opt) (*kgo.Client, error) {
		return kgo.NewClient(append(extra, kgo.SeedBrokers(broker.ListenAddrs()...),
			kgo.SASL(plain.Auth{User: "admin", Pass: "admin"}.AsMechanism()))...)
	}
	client, err := newClient()
	must(t, err)
	t.Cleanup(client.Close)
	return &Topic{Options: store.Options{Client: newClient}, Topic: store.HistoryTopic("configs-history", 1, nil),
		ConfigTopic: "configs"}, client
}

// TestKeepsTwentyConfigurations reads them with a second history that has seen only the compacted config topic.
func TestKeepsTwentyConfigurations(t *testing.T) {
	topic, _ := newTopic(t)
	for kind, storage := range map[string]Storage{"topic": topic, "file": File(filepath.Join(t.TempDir(), "h"))} {
		t.Run(kind, func(t *testing.T) {
			const name = "a/1"
			h, want := New(storage, discard), ""
			for i := 1; i <= 25; i++ {
				h.Observe(name, change(i, i, fmt.Sprint(i)))
				if i%12 == 0 {
					_, err := h.Of(t.Context(), "other")
					must(t, err)
				}
				if i > 5 {
					want += fmt.Sprintf("%d:%d ", i, i)
				}
			}
			h.Observe(name, change(26, 26, ""))
			ctx, cancel := context.WithCancel(t.Context())
			if _, isFile := storage.(File); isFile {
				cancel()
				h.Run(ctx) // stores the last changes
			} else {
				_, err := h.update(ctx)
				cancel()
				must(t, err)
			}
			restarted := New(storage, discard)
			restarted.Observe(name, change(26, 26, ""))
			got, err := restarted.Of(t.Context(), name)
			if must(t, err); summary(got) != want+"26:" || restarted.hasPending() {
				t.Errorf("got %q, want %q", summary(got), want+"26:")
			}
			must(t, storage.Update(t.Context(), []string{name}, func(stored Revisions) Revisions {
				if len(stored[name]) != Kept+1 {
					t.Errorf("the storage holds %s", summary(stored[name]))
				}
				return nil
			}))
			if file, ok := storage.(File); ok && runtime.GOOS != "windows" {
				info, err := os.Stat(string(file))
				if must(t, err); info.Mode().Perm() != 0o600 {
					t.Errorf("the file has the mode %v", info.Mode())
				}
			}
		})
	}
}

func TestStoredFormat(t *testing.T) {
	want := []store.Revision{
		{Number: 1, At: 1798279200000, Offset: 4, User: "ann", From: "10.0.0.7",
			Config: map[string]string{"name": "a/b"}},
		{Number: 2, At: 1798279260000, Offset: 9},
	}
	topic, client := newTopic(t)
	must(t, topic.Update(t.Context(), nil, func(Revisions) Revisions { return nil }))
	text, err := os.ReadFile("testdata/format-1.records")
	must(t, err)
	for line := range strings.Lines(string(text) + "a/b/3 not JSON\nforeign {}\n") {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		record := &kgo.Record{Topic: topic.Topic.Name, Key: []byte(key), Value: []byte(value)}
		must(t, client.ProduceSync(t.Context(), record).FirstErr())
	}
	for _, storage := range []Storage{topic, File("testdata/format-1.json")} {
		got, err := New(storage, discard).Of(t.Context(), "a/b")
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%T: got %+v, %v", storage, got, err)
		}
	}
}

func TestUnreadableFileIsKept(t *testing.T) {
	for _, text := range []string{"{", "{}", `{"format":2}`} {
		path := filepath.Join(t.TempDir(), "h")
		must(t, os.WriteFile(path, []byte(text), 0o600))
		h := New(File(path), discard)
		h.Observe("a", change(1, 1, "a"))
		_, err := h.Of(t.Context(), "a")
		if after, _ := os.ReadFile(path); err == nil || !strings.Contains(err.Error(), path) || string(after) != text {
			t.Errorf("%s: the error is %v, and the file holds %s", text, err, after)
		}
	}
}

func TestSecretsGetNoNewReaders(t *testing.T) {
	topic, client := newTopic(t, kfake.EnableACLs())
	for _, step := range []struct{ topic, user, refusal string }{
		{"configs", "User:worker", "it has no ACL"},
		{"configs-history", "User:worker", ""},
		{"configs-history", "User:analyst", "User:analyst may read only the history"},
		{"configs", "User:*", ""},
	} {
		acl := kadm.NewACLs().Topics(step.topic).Allow(step.user).Operations(kadm.OpRead).
			ResourcePatternType(kadm.ACLPatternLiteral)
		_, err := kadm.NewClient(client).CreateACLs(t.Context(), acl)
		must(t, err)
		_, err = New(topic, discard).Of(t.Context(), "a")
		if (err == nil) != (step.refusal == "") || err != nil && !strings.Contains(err.Error(), step.refusal) {
			t.Errorf("after %+v: %v", step, err)
		}
	}
}

// flakyFile counts its updates and fails them on request.
type flakyFile struct {
	File
	broken  atomic.Bool
	updates atomic.Int64
}

func (f *flakyFile) Update(ctx context.Context, names []string, change func(Revisions) Revisions) error {
	if f.updates.Add(1); f.broken.Load() {
		return errors.New("not authorized")
	}
	return f.File.Update(ctx, names, change)
}

func TestOutageIsLoggedOnceAndLosesNothing(t *testing.T) {
	storage := &flakyFile{File: File(filepath.Join(t.TempDir(), "h"))}
	storage.broken.Store(true)
	var log bytes.Buffer
	synctest.Test(t, func(t *testing.T) {
		h := New(storage, slog.New(slog.NewTextHandler(&log, nil)))
		go h.Run(t.Context())
		time.Sleep(time.Hour)
		h.Observe("a", change(1, 1, "a"))
		time.Sleep(time.Hour)
		storage.broken.Store(false)
		time.Sleep(time.Hour)
		storage.updates.Store(0)
		time.Sleep(time.Hour)
		if n := storage.updates.Load(); n > 0 {
			t.Errorf("an idle history opened its storage %d times", n)
		}
	})
	if got, err := New(storage, discard).Of(t.Context(), "a"); err != nil || summary(got) != "1:a" {
		t.Errorf("got %q, %v", summary(got), err)
	}
	if strings.Count(log.String(), "not authorized") != 1 || strings.Count(log.String(), "available again") != 1 {
		t.Errorf("the log is\n%s", &log)
	}
}
