package stats

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/kafkajob"
)

// lagFixture drives a [Lag] with one partition, in virtual time.
type lagFixture struct {
	*Lag
	t  *testing.T
	tp connectors.TopicPartition
}

func runLag(t *testing.T, test func(l lagFixture)) {
	synctest.Test(t, func(t *testing.T) {
		l := lagFixture{&Lag{}, t, connectors.TopicPartition{Topic: "t"}}
		l.Assign(l.tp)
		test(l)
	})
}

func (l lagFixture) batch(first, next int64, age time.Duration) Polled {
	return Polled{TopicPartition: l.tp, First: first, Next: next, Timestamp: time.Now().Add(-age).UnixMilli()}
}

func (l lagFixture) put(b Polled) {
	l.Putting(b)
	l.Put(b)
}

// want compares the total with "records seconds", where ? is unknown.
func (l lagFixture) want(when, want string) {
	l.t.Helper()
	records, seconds := l.Total()
	if got := orUnknown(records) + " " + orUnknown(seconds); got != want {
		l.t.Errorf("%s: the lag is %q, want %q", when, got, want)
	}
}

func orUnknown[T any](n *T) string {
	if n == nil {
		return "?"
	}
	return fmt.Sprint(*n)
}

// TestLag follows a partition from its first record on.
func TestLag(t *testing.T) {
	runLag(t, func(l lagFixture) {
		l.want("at first", "? ?")
		l.Listed(l.tp, 100, -1, 0)
		l.Listed(l.tp, 100, 40, -1)
		l.want("before the first record", "60 ?")
		a, b := l.batch(40, 50, time.Hour), l.batch(50, 100, time.Minute)
		l.Fetched(a, 100)
		l.Fetched(b, 120)
		l.want("before they are put", "80 3600")
		l.put(a)
		l.Putting(b)
		l.want("while the second is put", "70 60")
		l.put(b)
		l.Listed(l.tp, 100, 40, -1)
		l.want("with all of them", "0 0")
		l.Seek(l.tp, 60, 1)
		l.want("after a rewind", "40 ?")
		l.Fetched(l.batch(100, 110, 0), 110)
		l.want("after a poll from before the rewind", "40 ?")
		l.Assign(connectors.TopicPartition{Topic: "t", Partition: 1})
		l.want("with a new partition", "? ?")
		l.Forget()
		l.want("without partitions", "? ?")
	})
}

func TestLagBehindMarkers(t *testing.T) {
	runLag(t, func(l lagFixture) {
		b := l.batch(0, 5, time.Minute)
		l.Fetched(b, 6)
		l.SkipMarkers(l.tp, 0, 6, 6)
		l.want("with records in flight", "6 60")
		l.put(b)
		l.want("after the put", "0 0")
		l.SkipMarkers(l.tp, 0, 20, 20)
		l.want("after an aborted transaction", "0 0")
	})
}

// TestLagOfAnOldFetch: a throttled task works through a buffered fetch, whose end is out of date.
func TestLagOfAnOldFetch(t *testing.T) {
	runLag(t, func(l lagFixture) {
		listings := 0
		for i := range int64(20) {
			b := l.batch(i, i+1, time.Minute)
			l.Fetched(b, 1000)
			l.put(b)
			if len(l.DueForListing(false, true)) > 0 {
				listings++
				l.Listed(l.tp, 51_000, -1, -1)
			}
			time.Sleep(time.Second)
		}
		l.want("while the ends are listed", "50980 61")
		if listings != 4 {
			t.Errorf("%d listings in 20 s", listings)
		}
		time.Sleep(endsExpiry)
		l.want("when Kafka no longer responds", "? 91")
	})
}

// TestLagWithoutFetches: a paused task gets its lag from Kafka, and an idle task needs no request.
func TestLagWithoutFetches(t *testing.T) {
	runLag(t, func(l lagFixture) {
		b, parts := l.batch(0, 5, time.Hour), []connectors.TopicPartition{l.tp}
		l.Fetched(b, 5)
		l.put(b)
		time.Sleep(time.Hour)
		if due := l.DueForListing(true, true); due != nil {
			t.Errorf("an idle task lists %v", due)
		}
		l.want("idle", "0 0")
		time.Sleep(time.Hour)
		l.want("paused", "? ?")

		l.Listed(l.tp, 9, 5, -1)
		l.want("with new offsets", "4 ?")
		backlog := kafkajob.Range{TopicPartition: l.tp, From: 5, To: 9}
		if got := l.Unread(parts); !slices.Equal(got, []kafkajob.Range{backlog}) {
			t.Fatalf("unread: %v", got)
		}
		l.Found(backlog, kafkajob.FirstRecord{Offset: 9})
		l.want("when they hold no record", "0 0")

		l.Listed(l.tp, 20, 5, -1)
		l.Found(l.Unread(parts)[0], kafkajob.FirstRecord{Offset: 12, Timestamp: time.Now().Add(-time.Second)})
		l.want("when they hold records", "8 1")
		if got := l.Unread(parts); got != nil {
			t.Errorf("fetched again: %v", got)
		}
	})
}

// TestLagOfAnIdleTaskBeforeAnyRequest: a task that has nothing to fetch knows its lag before the first request.
func TestLagOfAnIdleTaskBeforeAnyRequest(t *testing.T) {
	runLag(t, func(l lagFixture) {
		// The first listing precedes the consumer's fetch of the committed offset.
		for _, committed := range []int64{-1, 7} {
			if len(l.DueForListing(true, false)) != 1 {
				t.Fatalf("the end is not listed (committed offset %d)", committed)
			}
			l.Listed(l.tp, 7, committed, 0)
			time.Sleep(endsInterval)
		}
		time.Sleep(time.Hour)
		if due := l.DueForListing(true, false); due != nil {
			t.Errorf("the task still lists %v", due)
		}
		l.want("at the first request", "0 0")
	})
}

// TestBlockedLagIncludesTheBuffer: the lag of a task that waits for its destination starts at the first unsafe record.
func TestBlockedLagIncludesTheBuffer(t *testing.T) {
	var l Lag
	tp, now := connectors.TopicPartition{Topic: "t"}, time.Now()
	for i := range int64(3) {
		batch := Polled{TopicPartition: tp, First: 10 * i, Next: 10*i + 10,
			Timestamp: now.Add(time.Duration(i-3) * time.Hour).UnixMilli()}
		l.Fetched(batch, 30)
		l.Putting(batch)
		l.Put(batch)
	}
	for _, tt := range []struct {
		blocked              bool
		safe, records, hours int64
	}{{false, 0, 0, 0}, {true, 0, 30, 3}, {true, 4, 26, 3}, {true, 12, 18, 2}, {false, 12, 0, 0}, {true, 30, 0, 0}} {
		l.SetBlocked(tt.blocked)
		l.Safe(tp, tt.safe)
		records, seconds := l.Total()
		if sample, _, _ := l.Sample(); *records != tt.records || sample != tt.records || int64(*seconds/3600) != tt.hours {
			t.Errorf("%+v: the lag is %d records (sampled %d) and %.0f s", tt, *records, sample, *seconds)
		}
	}
}
