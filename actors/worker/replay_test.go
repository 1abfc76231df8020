package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/task"
)

// replaysBy is a pipeline by function.
type replaysBy func([]*Letter) ([]task.Outcome, error)

func (f replaysBy) Do(_ context.Context, l []*Letter) ([]task.Outcome, error) { return f(l) }
func (replaysBy) Close()                                                      {}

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
			q, err := w.openQueue(t.Context(), "sink", config)
			if err != nil {
				t.Fatal(err)
			}
			var kept []int64
			r := &replayer{w: w, q: q, seen: make(map[content]bool), left: map[int32][2]int64{0: {0, int64(len(recs))}}, want: Replay{Queue: config, Until: time.Now().Add(tt.until),
				Wanted: func(*Letter) bool { return tt.want != "" },
				Done: func(_ context.Context, list []*Letter) error {
					for _, l := range list {
						kept = append(kept, l.Offset)
					}
					return nil
				}}}
			first, err := r.next(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			var batches []string
			err = r.runBy(t.Context(), replaysBy(func(list []*Letter) (out []task.Outcome, err error) {
				var values []string
				for _, l := range list {
					values = append(values, string(l.Raw.Value))
					if out = append(out, task.Passed); tt.fails == string(l.Raw.Value) {
						out[len(out)-1], err = task.Undone, errors.New("told to")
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
