package harness

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/troupeio/troupe/internal/testrig/tier"
	"github.com/troupeio/troupe/internal/testrig/watch"
)

// AllWithin is [tier.Within] for each connector's duration.
func AllWithin(t testing.TB, what string, took map[string]time.Duration, limit time.Duration) {
	t.Helper()
	for _, name := range slices.Sorted(maps.Keys(took)) {
		tier.Within(t, what+": "+name, took[name], limit)
	}
}

// Load is a set of numbered streams with the configurations of their connectors.
type Load struct {
	*watch.Streams
	Configs map[string]map[string]string
	t       testing.TB
}

const wideTasks = 3

// loadPace is fine only in make proofs, which measures pauses. The other tiers save CPU.
func loadPace() watch.Pace {
	if tier.Proofs() {
		return watch.Pace{Write: 20 * time.Millisecond, Read: 5 * time.Millisecond}
	}
	return watch.Pace{Write: 100 * time.Millisecond, Read: 50 * time.Millisecond}
}

// NewLoad creates topics, files and configurations for sources and sinks with one task each, and starts
// writing.
func NewLoad(t testing.TB, addr string, sources, sinks int) *Load {
	t.Helper()
	return NewWideLoad(t, addr, sources, sinks, 0)
}

// NewWideLoad is [NewLoad] with additional wide sinks: three tasks that share a file and read one
// partition each.
func NewWideLoad(t testing.TB, addr string, sources, sinks, wide int) *Load {
	t.Helper()
	dir := t.TempDir()
	l := &Load{t: t, Configs: make(map[string]map[string]string)}
	var all []*watch.Stream
	add := func(s *watch.Stream, config map[string]string) {
		CreateTopic(t, addr, s.Topic, 1)
		all = append(all, s)
		l.Configs[s.Connector] = config
	}
	prefix := Unique("load")
	for i := range sources {
		name := fmt.Sprintf("%s-source%d", prefix, i)
		s := &watch.Stream{Connector: name, Topic: name, File: filepath.Join(dir, name), Source: true}
		add(s, FileSource(name, s.File, name))
	}
	for i := range sinks {
		name := fmt.Sprintf("%s-sink%d", prefix, i)
		s := &watch.Stream{Connector: name, Topic: name, File: filepath.Join(dir, name)}
		add(s, FileSink(name, s.File, name))
	}
	for i := range wide {
		name := fmt.Sprintf("%s-wide%d", prefix, i)
		CreateTopic(t, addr, name, wideTasks)
		for p := range int32(wideTasks) {
			all = append(all, &watch.Stream{Connector: name, Topic: name, File: filepath.Join(dir, name), Partition: p})
		}
		l.Configs[name] = FileSink(name, filepath.Join(dir, name), name, "tasks.max", strconv.Itoa(wideTasks))
	}
	var err error
	if l.Streams, err = watch.StartStreams(addr, all, loadPace()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.Close)
	return l
}

// Mark marks the lines written from now on as new, and resets the gaps.
func (l *Load) Mark() {
	l.Streams.Mark()
	l.ResetGaps()
}

// WaitNew waits until a new line has arrived in each stream of these connectors, or of all if the map is
// nil. It returns the arrival times relative to begin.
func (l *Load) WaitNew(of map[string]bool, begin time.Time) map[string]time.Duration {
	l.t.Helper()
	streams := slices.DeleteFunc(slices.Clone(l.All), func(s *watch.Stream) bool {
		return of != nil && !of[s.Connector]
	})
	out := make(map[string]time.Duration)
	Eventually(l.t, func() string {
		took, missing, err := l.FirstNew(streams, begin)
		if err != nil {
			return err.Error()
		}
		if len(missing) > 0 {
			return "nothing new has come out of " + missing[0].Connector
		}
		for i, s := range streams {
			out[s.Connector] = max(out[s.Connector], took[i])
		}
		return ""
	})
	return out
}

// SettleGaps waits until each stream has delivered a line written from now on, so that a current pause
// counts in full. It keeps the gaps since the last mark.
func (l *Load) SettleGaps() {
	l.t.Helper()
	l.Streams.Mark()
	l.WaitNew(nil, time.Now())
}

// Finish stops writing and waits for every line. It returns the number of lines and of duplicates.
func (l *Load) Finish() (lines, again int) {
	l.t.Helper()
	l.StopWriting()
	Eventually(l.t, func() string {
		var err error
		if lines, again, err = l.Totals(); err != nil {
			return err.Error()
		}
		return ""
	})
	if unknown := l.Unknown(); len(unknown) > 0 {
		l.t.Errorf("lines arrived that were never written: %q", unknown[:min(5, len(unknown))])
	}
	return lines, again
}

// Summarize formats the minimum, median and maximum of the durations.
func Summarize[K comparable](m map[K]time.Duration) string {
	var v []time.Duration
	for _, d := range m {
		v = append(v, d.Round(time.Millisecond))
	}
	if len(v) == 0 {
		return "none"
	}
	slices.Sort(v)
	return fmt.Sprintf("%d: least %v, median %v, worst %v", len(v), v[0], v[len(v)/2], v[len(v)-1])
}

// Worst returns the longest duration.
func Worst[K comparable](m map[K]time.Duration) (w time.Duration) {
	for _, d := range m {
		w = max(w, d)
	}
	return w
}
