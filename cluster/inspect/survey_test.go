package inspect

import (
	"context"
	"errors"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupeio/troupe/cluster"
)

func TestSurveyMeasuresOnlyWhenDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSurvey[int]()
		defer s.close()
		var failure error
		read := func() (int, bool) {
			await(t.Context(), time.Second, s.refresh("c", func(_ int, age time.Duration) bool { return age >= time.Minute },
				func(_ context.Context, last int) (int, error) { return last + 1, failure }))
			value, _, ok := s.get("c")
			return value, ok
		}
		for i, step := range []struct {
			after   time.Duration
			failure error
			want    int // 0: unknown
		}{
			{0, nil, 1}, {time.Second, nil, 1}, {time.Minute, nil, 2},
			{time.Minute, errors.New("unreachable"), 0}, {time.Second, nil, 0}, {surveyRetry, nil, 1},
		} {
			time.Sleep(step.after)
			failure = step.failure
			if value, ok := read(); value != step.want || ok != (step.want > 0) {
				t.Errorf("step %d: got %d, %t; want %d", i, value, ok, step.want)
			}
		}
	})
}

func TestSurveyDoesNotHoldUpReaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSurvey[int]()
		var begun atomic.Int64
		var started []<-chan struct{}
		for i := range 200 {
			started = append(started, s.refresh(strconv.Itoa(i%100), nil, func(ctx context.Context, _ int) (int, error) {
				begun.Add(1)
				<-ctx.Done()
				return 0, ctx.Err()
			}))
		}
		begin := time.Now()
		await(t.Context(), countWaitAll, started...)
		s.close()
		if took := time.Since(begin); took != countWaitAll || begun.Load() != surveyWorkers {
			t.Errorf("%d measurements began, and the reader waited %s", begun.Load(), took)
		}
	})
}

func TestLinks(t *testing.T) {
	var l links
	n2, members := cluster.NodeView{ID: "n2", URL: "https://n2"}, map[string]bool{"n2": true}
	for _, step := range []struct {
		err  error
		want string
	}{
		{errors.New("The node at https://n2 could not be reached: x509: unknown authority"), "x509: unknown authority"},
		{nil, ""},
		{context.DeadlineExceeded, "no response within 2s"},
		{cluster.Errorf(404, "an earlier release lacks the route"), ""},
		{cluster.Errorf(403, "bad signature"), "bad signature"},
	} {
		l.note("n1", n2, step.err)
		got := ""
		for _, link := range l.among(members) {
			got = link.Error
		}
		if got != step.want {
			t.Errorf("after %v the link has the error %q, want %q", step.err, got, step.want)
		}
	}
	if len(l.among(nil))+len(l.among(members)) > 0 {
		t.Error("the link to a node that has left was kept")
	}
}
