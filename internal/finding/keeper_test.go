package finding

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupeio/troupe/connectors"
)

// topic is a storage that several keepers share.
type topic struct {
	mu      sync.Mutex
	records []Record
	readers []*Keeper
	err     error // of every write
}

func (s *topic) Put(_ context.Context, records []Record) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return s.err
	}
	s.records = append(s.records, records...)
	for _, k := range s.readers {
		for _, r := range records {
			k.Apply(r)
		}
	}
	return nil
}

func (*topic) Refresh(context.Context) error { return nil }

func (s *topic) fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
}

func (s *topic) writes() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.records)
}

// node starts a keeper that has read the topic. stop ends it as a graceful stop does.
func (s *topic) node(t *testing.T) (k *Keeper, stop func()) {
	k = NewKeeper(s, func(text string) string { return strings.ReplaceAll(text, "secret", "[hidden]") },
		slog.New(slog.DiscardHandler))
	s.mu.Lock()
	for _, r := range s.records {
		k.Apply(r)
	}
	s.readers = append(s.readers, k)
	s.mu.Unlock()
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { k.Run(ctx) })
	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	return k, stop
}

// stored describes the losses that a new node finds.
func (s *topic) stored(t *testing.T) string {
	k, stop := s.node(t)
	stop()
	losses, _ := k.Of("c")
	var words []string
	for _, e := range losses {
		word := fmt.Sprintf("%s/%s=%d", e.Code, e.Subject, e.Count)
		if e.Offsets != nil {
			word += fmt.Sprint(*e.Offsets)
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

func (s *topic) expect(t *testing.T, want string) {
	t.Helper()
	if got := s.stored(t); got != want {
		t.Fatalf("stored: %q, want %q", got, want)
	}
}

func task(k *Keeper, n int) *Recorder {
	return k.Recorder(connectors.TaskID{Connector: "c", Task: n}, slog.New(slog.DiscardHandler))
}

func report(t *testing.T, r *Recorder, f connectors.Finding) {
	t.Helper()
	r.ReportLoss(f)
	if err := r.AwaitLosses(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func loss(subject string) connectors.Finding {
	return connectors.Finding{Code: "x", Subject: subject, Message: "Rows are missing"}
}

func gap(first, last int64) connectors.Finding {
	f := loss("t-0")
	f.Offsets, f.Count = &connectors.OffsetRange{First: first, Last: last}, last-first+1
	return f
}

func TestOffsetsWaitForANewLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s topic
		k, _ := s.node(t)
		s.fail(errors.New("not authorized"))
		task(k, 0).ReportLoss(loss("a"))
		next := task(k, 0) // the task's next run waits too
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := next.AwaitLosses(ctx); !connectors.IsRetriable(err) || !strings.Contains(err.Error(), "not authorized") {
			t.Fatalf("AwaitLosses: %v", err)
		}
		if next.Stored() || next.Problem() == nil || len(next.Losses()) != 1 {
			t.Fatalf("stored %v, problem %v, losses %v", next.Stored(), next.Problem(), next.Losses())
		}
		if other := k.Recorder(connectors.TaskID{Connector: "other"}, nil); !other.Stored() {
			t.Fatal("another connector waits too")
		}
		s.fail(nil)
		if err := next.AwaitLosses(t.Context()); err != nil || next.Problem() != nil || k.blocked.Load() != 0 {
			t.Fatalf("AwaitLosses: %v, problem %v, blocked %d", err, next.Problem(), k.blocked.Load())
		}
		s.expect(t, "x/a=1")
	})
}

func TestRepeatsMergeAcrossTasksAndNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s topic
		one, _ := s.node(t)
		two, _ := s.node(t)
		report(t, task(one, 0), loss("a"))
		report(t, task(two, 1), loss("a"))
		report(t, task(two, 0), loss("a")) // task 0 has moved
		s.expect(t, "x/a=3")
		task(one, 1).ResolveLoss("x", "a")
		synctest.Wait()
		s.expect(t, "")

		report(t, task(one, 0), gap(10, 19))
		report(t, task(two, 0), gap(10, 19)) // after a restart
		report(t, task(two, 1), gap(10, 24)) // after a rebalance
		s.expect(t, "x/t-0=15{10 24}")
		report(t, task(two, 1), gap(40, 44))
		s.expect(t, "x/t-0=20{10 44}")
	})
}

func TestFrequentLossIsStoredAtIntervals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s topic
		k, stop := s.node(t)
		const n = 3000 // in five minutes
		for range n {
			report(t, task(k, 0), loss("a"))
			time.Sleep(100 * time.Millisecond)
		}
		if got, most := s.writes(), 1+urgentRepeats+10; got > most || got < most-1 {
			t.Errorf("%d writes, want %d", got, most)
		}
		stop()
		s.expect(t, fmt.Sprint("x/a=", n))
	})
}

func TestDismiss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s topic
		worker, _ := s.node(t)
		rest, _ := s.node(t)
		r, id := task(worker, 0), ID("x", "a")
		for range 2 * urgentRepeats {
			report(t, r, loss("a"))
		}
		dismiss := func(always ...Dismissal) {
			t.Helper()
			if err := rest.Dismiss(t.Context(), "c", []string{id}, always); err != nil {
				t.Fatal(err)
			}
		}
		dismiss()
		time.Sleep(2 * repeatInterval)
		s.expect(t, "") // the repeats that were only counted do not bring it back
		report(t, r, loss("a"))
		s.expect(t, "x/a=1")

		dismiss(Dismissal{ID: id})
		report(t, r, loss("a"))
		report(t, r, loss("b"))
		s.expect(t, "x/b=1")
		if err := rest.Undismiss(t.Context(), "c", []Dismissal{{ID: id}}); err != nil {
			t.Fatal(err)
		}
		report(t, r, loss("a"))
		s.expect(t, "x/a=1 x/b=1")

		dismiss(Dismissal{ID: "x"})
		report(t, r, loss("c"))
		s.expect(t, "")
	})
}

func TestLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s topic
		k, _ := s.node(t)
		for range 2 {
			for i := range Max + 7 {
				report(t, task(k, 0), loss(fmt.Sprint(i)))
			}
		}
		losses, _ := k.Of("c")
		risk := NewEntry(Risk, Normalize(connectors.Finding{Code: "r"}, nil))
		shown := Select(append(losses, risk), []Dismissal{{ID: MoreFindings}})
		if last := shown[len(shown)-1]; len(shown) != Max+1 || last.Code != MoreFindings || last.Kind != Loss ||
			last.Count != 8 {
			t.Fatalf("%d findings, the last is %+v", len(shown), last)
		}
		// The uncounted losses keep the connector incomplete when the listed ones are gone.
		if shown = Select(losses, []Dismissal{{ID: "x"}}); len(shown) != 1 || shown[0].Kind != Loss || shown[0].Count != 7 {
			t.Fatalf("findings: %+v", shown)
		}
	})
}

func TestTextsAreSafeToStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s topic
		k, _ := s.node(t)
		f := connectors.Finding{Code: "x", Subject: "secret\xff\n" + strings.Repeat("é", 1000), Message: "a secret",
			Cure: connectors.Cure{Text: "Set url.", Settings: map[string]string{"url": "secret"}}}
		report(t, task(k, 0), f)
		if value := string(s.records[0].Value); strings.Contains(value, "secret") || len(value) > 1000 ||
			!strings.Contains(value, `"action":"edit"`) || s.stored(t) == "" {
			t.Fatalf("stored %s", value)
		}
		task(k, 0).ResolveLoss(f.Code, task(k, 0).Losses()[0].Subject)
		synctest.Wait()
		s.expect(t, "")
	})
}

func TestRisksLastAsLongAsTheirCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var risks Risks
		var text strings.Builder
		log, begun := slog.New(slog.NewTextHandler(&text, nil)), time.Now()
		risks.Set(log, "keys", []connectors.Finding{loss("a"), loss("b")})
		time.Sleep(time.Hour)
		risks.Set(log, "keys", []connectors.Finding{loss("a")})
		got := risks.List()
		if len(got) != 1 || !got[0].First.Equal(begun) || !got[0].Last.Equal(time.Now()) ||
			strings.Count(text.String(), "Rows are missing") != 2 {
			t.Fatalf("risks %+v, log %s", got, &text)
		}
		if risks.Set(log, "keys", nil); len(risks.List()) != 0 {
			t.Fatal("the risk outlasts its cause")
		}
	})
}

// TestStoredForm pins the names and the values that later builds must read.
func TestStoredForm(t *testing.T) {
	k := NewKeeper(nil, nil, slog.New(slog.DiscardHandler))
	value := `{"code":"records_deleted","subject":"orders-0","message":"m","count":3,"offsets":{"first":1,"last":3},` +
		`"cure":{"text":"c"},"first":"2026-01-02T03:04:05Z","last":"2026-01-02T03:04:06Z"}`
	change := k.Apply(Record{"c", "loss-b0476188--1", []byte(value)})
	for _, damaged := range []Record{{"c", "loss-00000000-0", []byte(value)}, {"c", "loss-b0476188-0", []byte("null")},
		{"c", "loss-b0476188-0", []byte("{")}, {"c", "later", []byte("{}")}, {"c", "dismissal-x", []byte("[]")}} {
		k.Apply(damaged)
	}
	losses, dismissals := k.Of("c")
	if len(losses) != 1 || len(dismissals) != 0 || change.What != Raised {
		t.Fatalf("losses %+v, dismissals %+v, change %+v", losses, dismissals, change)
	}
	if got := (slotKey{losses[0].ID, -1}).record("c", &losses[0].Finding); string(got.Value) != value {
		t.Errorf("written as %s", got.Value)
	}
}
