package sink_test

import (
	"context"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/sink"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/kafkajob"
	"github.com/troupeio/troupe/internal/testrig/tasktest"
)

// TestSinkLagBehindTransactions: markers and aborted records are no lag, and a paused task knows its backlog.
func TestSinkLagBehindTransactions(t *testing.T) {
	t.Parallel()
	addrs, st, sys, got := brokerOf(t, 1), &tasktest.States{}, tasktest.System(t), &Taken{}
	readCommitted := kgo.FetchIsolationLevel(kgo.ReadCommitted())
	cl, err := kgo.NewClient(kgo.SeedBrokers(addrs...), kgo.TransactionalID("x"), kgo.DefaultProduceTopic("numbers"),
		readCommitted)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	transact := func(value string, end kgo.TransactionEndTry) {
		t.Helper()
		if err := cl.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := cl.ProduceSync(t.Context(), kgo.StringRecord(value)).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if err := cl.EndTransaction(t.Context(), end); err != nil {
			t.Fatal(err)
		}
	}
	transact("a", kgo.TryCommit)
	transact("aborted", kgo.TryAbort)
	spec := tasktest.SinkOf(addrs, st, "", func() *tasktest.Sink {
		return &tasktest.Sink{Calls: &tasktest.Calls{}, OnPut: func(_ context.Context, _ connectors.SinkTaskContext, recs []data.Record) error {
			got.add(recs)
			return nil
		}}
	}, func(p *sink.Parts) {
		newClient := p.NewClient
		p.NewClient = func(extra ...kgo.Opt) (*kgo.Client, error) { return newClient(append(extra, readCommitted)...) }
		p.FirstRecords = kafkajob.NewRangeReader(cl).FirstRecords
	})
	pid := sys.Root.Spawn(sink.Props(spec, false))
	lagIs := func(want int64) func() bool {
		return func() bool {
			records, seconds := spec.Metrics.Lag.Total()
			return records != nil && seconds != nil && *records == want && (*seconds == 0) == (want == 0)
		}
	}
	tasktest.Eventually(t, "no lag", func() bool { return got.len() == 1 && lagIs(0)() })

	sys.Root.Send(pid, task.SetPaused{Paused: true})
	tasktest.Eventually(t, "PAUSED", func() bool { return st.Last() == "PAUSED" })
	transact("aborted", kgo.TryAbort)
	transact("b", kgo.TryCommit)
	tasktest.Eventually(t, "a lag of one record and its marker", lagIs(2))

	sys.Root.Send(pid, task.SetPaused{Paused: false})
	tasktest.Eventually(t, "no lag again", lagIs(0))
	if !slices.Equal(got.all(), []string{"a", "b"}) {
		t.Errorf("the sink got %q", got.all())
	}
	sys.Root.Send(pid, task.Stop{})
	tasktest.Eventually(t, "UNASSIGNED", func() bool { return st.Last() == "UNASSIGNED" })
}
