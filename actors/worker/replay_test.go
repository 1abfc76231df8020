package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/deadletter"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// replaysBy is a pipeline by function.
type replaysBy func([]*deadletter.Letter) ([]deadletter.Outcome, error)

func (f replaysBy) Do(_ context.Context, l []*deadletter.Letter) ([]deadletter.Outcome, error) {
	return f(l)
}
func (replaysBy) Close() {}

// TestReplayer: letters are replayed from the oldest on, those of one record once, and what was done
// is stored before the next come, also when the rest fails.
func TestReplayer(t *testing.T) {
	letter := func(offset int, value string) *kgo.Record {
		h := func(k, v string) kgo.RecordHeader {
			return kgo.RecordHeader{Key: "__connect.errors." + k, Value: []byte(v)}
		}
		return &kgo.Record{Value: []byte(value), Headers: []kgo.RecordHeader{h("topic", "orders"), h("partition", "0"), h("offset", fmt.Sprint(offset))}}
	}
	recs := []*kgo.Record{letter(1, "a"), letter(2, "b"), letter(1, "a"), letter(1, "another, of the topic that was made anew"), {Value: []byte("bare")}, letter(3, "c"), letter(2, "b")}
	for name, tt := range map[string]struct {
		topics string
		fails  string // at this value the pipeline fails
		until  time.Duration
		want   string // batches
		kept   []int64
		left   bool
	}{
		"all":                {"orders", "", time.Hour, "a b|another, of the topic that was made anew bare c", []int64{0, 1, 2, 3, 4, 5, 6}, false},
		"of several topics":  {"orders,others", "", time.Hour, "a b|another, of the topic that was made anew c", []int64{0, 1, 2, 3, 5, 6}, false},
		"the time is over":   {"orders", "", -1, "a b", []int64{0, 1, 2, 6}, true},
		"one that fails":     {"orders", "c", time.Hour, "a b|another, of the topic that was made anew bare c", []int64{0, 1, 2, 3, 4, 6}, false},
		"the first that do":  {"orders", "a", time.Hour, "a b", []int64{1}, false},
		"none that is to be": {"orders", "", time.Hour, "", nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			w, config := letterTopic(t, 1, recs...)
			config["topics"] = tt.topics
			q, err := w.OpenQueue(t.Context(), "sink", config)
			if err != nil {
				t.Fatal(err)
			}
			var kept []int64
			defer q.Close()
			r, err := newReplayer(t.Context(), w, q, Replay{Queue: config, Until: time.Now().Add(tt.until), Pending: allPending,
				Wanted: func(*deadletter.Letter) bool { return tt.want != "" },
				Done: func(_ context.Context, list []*deadletter.Letter) error {
					for _, l := range list {
						kept = append(kept, l.Offset)
					}
					return nil
				}})
			if err != nil {
				t.Fatal(err)
			}
			first, err := r.next(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			var batches []string
			err = r.runBy(t.Context(), replaysBy(func(list []*deadletter.Letter) (out []deadletter.Outcome, err error) {
				var values []string
				for _, l := range list {
					values = append(values, string(l.Raw.Value))
					if out = append(out, deadletter.Passed); tt.fails == string(l.Raw.Value) {
						out[len(out)-1], err = deadletter.Undone, errors.New("told to")
					}
				}
				batches = append(batches, strings.Join(values, " "))
				return out, err
			}), first)
			if (err != nil) != (tt.fails != "") {
				t.Error(err)
			}
			if got := strings.Join(batches, "|"); got != tt.want {
				t.Errorf("replayed %s, want %s", got, tt.want)
			}
			if slices.Sort(kept); !slices.Equal(kept, tt.kept) {
				t.Errorf("stored that %v were replayed, want %v", kept, tt.kept)
			}
			if (r.result.Left != nil) != tt.left {
				t.Errorf("left %v", r.result.Left)
			}
		})
	}
}

func allPending(_ string, _ int32, from, to int64) [][2]int64 { return [][2]int64{{from, to}} }

// longQueue is a dead letter queue with the letters orders-0@0 to orders-0@29999, of which a prefix was replayed.
type longQueue struct {
	w        *Worker
	config   map[string]string
	replayed int64
	read     atomic.Int64 // bytes
}

const longQueueLetters = 6 * searchWindow

// OnBrokerRead implements [kgo.HookBrokerRead].
func (l *longQueue) OnBrokerRead(_ kgo.BrokerMetadata, _ int16, n int, _, _ time.Duration, _ error) {
	l.read.Add(int64(n))
}

// replay runs one request, and returns the offsets that it replayed and the bytes that it read.
func (l *longQueue) replay(t *testing.T, want Replay) (offsets []int64, result Replayed, bytes int64, err error) {
	t.Helper()
	res, err := kafkaprops.Options(kafkaprops.Consumer, letterProps(l.w.Props, l.config, "sink"),
		kafkaprops.Env{Logger: l.w.Log})
	if err != nil {
		t.Fatal(err)
	}
	counted, err := kgo.NewClient(append(res.Opts, kgo.WithHooks(l))...)
	if err != nil {
		t.Fatal(err)
	}
	q, err := deadletter.OpenQueue(t.Context(), counted, l.config[commonconfig.DeadLetterTopic])
	if err != nil {
		t.Fatal(err)
	}
	defer q.Close()
	l.read.Store(0)
	want.ID.Connector, want.Queue = "sink", l.config
	want.Pending = func(_ string, _ int32, from, to int64) [][2]int64 {
		if from = max(from, l.replayed); from < to {
			return [][2]int64{{from, to}}
		}
		return nil
	}
	if want.Wanted == nil {
		want.Wanted = func(letter *deadletter.Letter) bool { return letter.Offset >= l.replayed }
	}
	want.Done = func(_ context.Context, list []*deadletter.Letter) error {
		for _, letter := range list {
			offsets = append(offsets, letter.Offset)
		}
		return nil
	}
	r, err := newReplayer(t.Context(), l.w, q, want)
	if err != nil {
		return nil, Replayed{}, l.read.Load(), err
	}
	first, err := r.next(t.Context())
	if err == nil {
		err = r.runBy(t.Context(), replaysBy(func(list []*deadletter.Letter) ([]deadletter.Outcome, error) {
			return slices.Repeat([]deadletter.Outcome{deadletter.Passed}, len(list)), nil
		}), first)
	}
	return offsets, r.result, l.read.Load(), err
}

func TestReplayOfALongQueue(t *testing.T) {
	t.Parallel()
	const last = longQueueLetters - 1
	l := &longQueue{}
	var recs []*kgo.Record
	for i := range longQueueLetters {
		note := fmt.Appendf(nil, `{"id":"orders-0@%d","connector":"sink","topic":"orders","offset":%d}`, i, i)
		recs = append(recs, &kgo.Record{Value: make([]byte, 100),
			Headers: []kgo.RecordHeader{{Key: "troupe.letter", Value: note}}})
	}
	l.w, l.config = letterTopic(t, 1, recs...)
	later := time.Now().Add(time.Hour)
	id := func(offset int) []string { return []string{fmt.Sprint("orders-0@", offset)} }

	offsets, _, whole, err := l.replay(t, Replay{Until: later})
	if size := int64(longQueueLetters * 200); err != nil || len(offsets) != longQueueLetters || whole > 3*size/2 {
		t.Fatalf("replayed %d letters and read %d bytes of about %d: %v", len(offsets), whole, size, err)
	}

	for _, tt := range []struct {
		name     string
		replayed int64
		ids      []string
		want     []int64
		mostRead int64
	}{
		{"nothing left", longQueueLetters, nil, nil, 0},
		{"one left", last, nil, []int64{last}, whole / 20},
		{"the newest by ID", 0, id(last), []int64{last}, whole / 2},
		{"the oldest by ID", 0, id(0), []int64{0}, 2 * whole},
		{"a replayed letter by ID", longQueueLetters, id(last), nil, whole / 4},
	} {
		l.replayed = tt.replayed
		got, result, read, err := l.replay(t, Replay{IDs: tt.ids, Until: later})
		if err != nil || !slices.Equal(got, tt.want) || read > tt.mostRead || len(result.Left) > 0 {
			t.Errorf("%s: replayed %v, left %v, read %d of %d bytes: %v", tt.name, got, result.Left, read, whole, err)
		}
	}

	// Requests whose time is over at once continue each other, also while they find nothing to replay.
	l.replayed = 0
	for name, tt := range map[string]struct {
		want   Replay
		offset int64
	}{
		"search": {Replay{IDs: id(7)}, 7},
		"scan":   {Replay{Wanted: func(letter *deadletter.Letter) bool { return letter.Offset == last }}, last},
	} {
		var all []int64
		requests := 0
		for want := tt.want; requests == 0 || len(want.Left) > 0; requests++ {
			got, result, _, err := l.replay(t, want)
			if err != nil || requests > 100 {
				t.Fatalf("%s, request %d: %v", name, requests, err)
			}
			all, want.Left = append(all, got...), result.Left
		}
		if requests < 3 || !slices.Equal(all, []int64{tt.offset}) {
			t.Errorf("%s: %d requests replayed %v", name, requests, all)
		}
	}

	got, _, _, err := l.replay(t, Replay{IDs: []string{"orders-0@5", "orders-1@5"}, Until: later})
	if unknown, ok := errors.AsType[*UnknownLettersError](err); !ok || got != nil ||
		!slices.Equal(unknown.IDs, []string{"orders-1@5"}) {
		t.Errorf("an unknown ID: replayed %v: %v", got, err)
	}
	for _, left := range []map[int32][2]int64{{0: {last + 5, last + 9}}, {1: {0, 1}}} {
		got, _, _, err := l.replay(t, Replay{Left: left, Until: later})
		if _, ok := errors.AsType[*RangeError](err); !ok || got != nil {
			t.Errorf("continuing with %v: replayed %v: %v", left, got, err)
		}
	}
}
