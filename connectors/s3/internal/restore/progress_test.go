package restore

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupeio/troupe/connectors/connectortest"
	"github.com/troupeio/troupe/connectors/internal/s3/store"
	"github.com/troupeio/troupe/internal/finding"
)

// model runs a task's listings and offsets on a bucket of names, with its own clock.
type model struct {
	t        *testing.T
	tc       *connectortest.Context
	settings *settings
	task     *task
	now      time.Time
	bucket   map[string]time.Time
	restored map[string]int
}

func newModel(t *testing.T) *model {
	s, err := parseSettings(plugin.Def(), config("http://127.0.0.1:1", jsonEncoding))
	if err != nil {
		t.Fatal(err)
	}
	m := &model{t: t, tc: connectortest.NewContext(t), settings: s, now: time.Unix(1_800_000_000, 0),
		bucket: make(map[string]time.Time), restored: make(map[string]int)}
	m.restart()
	return m
}

func (m *model) restart() {
	m.task = &task{common: common{tc: m.tc, settings: m.settings, share: share{count: 1}, queueLimit: 7},
		progress: make(map[series]*progress)}
}

func (m *model) upload(directory, start int) string {
	name := fmt.Sprintf("topics/t/k=%d/t+0+%d.json", directory, start)
	m.bucket[name] = m.now
	return name
}

func (m *model) list() error {
	s := newScan(m.task, m.now)
	for _, name := range slices.Sorted(maps.Keys(m.bucket)) {
		s.add(store.Object{Name: name, Modified: m.bucket[name]})
	}
	if err := s.finish(m.t.Context()); err != nil {
		return err
	}
	if len(s.queue) > m.task.queueLimit {
		m.t.Fatalf("the queue has %d objects", len(s.queue))
	}
	batch, err := m.task.adopt(s)
	m.tc.Commit(batch)
	return err
}

// step begins the next object or finishes the current one, and stores the offset.
func (m *model) step() {
	if len(m.task.queue) == 0 {
		return
	}
	o := m.task.queue[0]
	if p := o.progress; p.resumes(o.name()) {
		p.done, m.task.queue = true, m.task.queue[1:]
		m.restored[o.name()]++
	} else {
		p.begin(o)
	}
	m.tc.Store(o.progress.partition, o.progress.offset())
}

func (m *model) drain() error {
	for {
		if err := m.list(); err != nil || len(m.task.queue) == 0 {
			return err
		}
		for len(m.task.queue) > 0 {
			m.step()
		}
	}
}

// The sink uploads the objects of each rotation in any order, while tasks list, read and restart, and a lifecycle
// rule deletes old objects.
func TestEachObjectIsRestoredOnce(t *testing.T) {
	for seed := range uint64(10) {
		m, random := newModel(t), rand.New(rand.NewPCG(seed, 0))
		var all []string
		for rotation := range 30 {
			for _, directory := range random.Perm(1 + random.IntN(12)) {
				m.now = m.now.Add(time.Duration(random.IntN(30)) * time.Second)
				all = append(all, m.upload(directory, 100*rotation+directory))
				if random.IntN(4) == 0 {
					m.restart()
				}
				if len(m.task.queue) == 0 {
					if err := m.list(); err != nil {
						t.Fatalf("seed %d: %v", seed, err)
					}
				}
				for range random.IntN(6) {
					m.step()
				}
			}
			m.now = m.now.Add(time.Duration(random.IntN(20)) * time.Minute)
			if old := all[random.IntN(len(all))]; m.restored[old] > 0 {
				delete(m.bucket, old)
			}
		}
		if err := m.drain(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		for _, name := range all {
			if m.restored[name] != 1 {
				t.Fatalf("seed %d: %s was restored %d times", seed, name, m.restored[name])
			}
		}
		if p := m.task.progress[series{topic: "t"}]; len(p.window) > len(all)/3 || m.tc.LogText() != "" {
			t.Errorf("seed %d: the window has %d objects, and the log %q", seed, len(p.window), m.tc.LogText())
		}
	}
}

func TestWindowIsBounded(t *testing.T) {
	m := newModel(t)
	m.task.queueLimit = maxQueue
	for start := range maxWindow + 50 {
		m.upload(0, start)
	}
	if err := m.drain(); err != nil || len(m.restored) != maxWindow+50 {
		t.Fatalf("restored %d objects, %v", len(m.restored), err)
	}
	if p := m.task.progress[series{topic: "t"}]; len(p.window) != maxWindow || p.older != 50 {
		t.Errorf("%d objects are in the window, and %d below it", len(p.window), p.older)
	}
}

func TestObjectBelowTheWindowIsReported(t *testing.T) {
	// behind uploads an object below the floor, while no task runs.
	behind := func() (m *model, first, late string) {
		m = newModel(t)
		first = m.upload(0, 0)
		for _, start := range []int{10, 20} {
			m.now = m.now.Add(time.Hour)
			m.upload(0, start)
		}
		if err := m.drain(); err != nil {
			t.Fatal(err)
		}
		m.now = m.now.Add(time.Hour)
		m.restart()
		return m, first, m.upload(1, 5)
	}
	t.Run("fail, then rename", func(t *testing.T) {
		m, _, late := behind()
		if err := m.drain(); err == nil || !strings.Contains(err.Error(), late) {
			t.Fatalf("got %v", err)
		}
		renamed := strings.Replace(late, ".json", ".replay-1.json", 1)
		m.bucket[renamed] = m.now
		delete(m.bucket, late)
		m.restart()
		if err := m.drain(); err != nil || m.restored[renamed] != 1 {
			t.Errorf("restored %v, %v", m.restored, err)
		}
	})
	t.Run("log", func(t *testing.T) {
		m, _, late := behind()
		for _, m.settings.tolerant = range []bool{true, false} {
			m.restart()
			if err := m.drain(); err != nil || !lostOnce(m, late) {
				t.Errorf("got %v and the log %q", err, m.tc.LogText())
			}
		}
	})
	t.Run("a deletion keeps the count", func(t *testing.T) {
		m, first, late := behind()
		delete(m.bucket, first)
		if err := m.drain(); err != nil || !lostOnce(m, late) {
			t.Errorf("got %v and the log %q", err, m.tc.LogText())
		}
	})
}

// lostOnce reports whether the only loss is one report of an object.
func lostOnce(m *model, name string) bool {
	got := m.tc.Losses()
	return len(got) == 1 && got[0].Code == finding.RestoreSkipped && got[0].Subject == name && got[0].Count == 1
}
