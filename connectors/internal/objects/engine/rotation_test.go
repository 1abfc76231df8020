package engine

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/connectortest"
	"github.com/troupeio/troupe/internal/advice"
)

func reporting(tc *connectortest.Context) { tc.Reporting = true }

func TestCuts(t *testing.T) {
	everyMinute := func(now int64) int64 { return (now/60_000 + 1) * 60_000 }
	for _, c := range []struct {
		reason    Reason
		options   Options
		layout    testLayout
		keys      string
		objects   string
		committed int64
	}{
		{byRecords, Options{FlushSize: 3}, testLayout{}, "g0a g0b g0a g0b", "a/0+0[0 2] b/0+1[1]", 3},
		{byBytes, Options{Limits: Limits{Bytes: 4}}, testLayout{}, "g0a g0a g0a", "a/0+0[0 1]", 2},
		{byObjects, Options{MaxObjects: 2}, testLayout{}, "g0a g0b g0a g0c", "a/0+0[0 2] b/0+1[1]", 3},
		{bySchema, Options{}, testLayout{}, "g0a g1b g1a", "a/0+0[0] b/0+1[1]", 2},
		{ByDirectory, Options{}, testLayout{cutDirectory: true}, "g0a g0a g0b", "a/0+0[0 1]", 2},
		{byAge, Options{Limits: Limits{Age: time.Minute}}, testLayout{}, "g0a - g0a -", "a/0+0[0 2]", 4},
		{bySchedule, Options{Schedule: everyMinute}, testLayout{}, "g0a g0a", "a/0+0[0 1]", 2},
		{byCommit, Options{CutAtCommit: true}, testLayout{perObject: 2}, "g0a g0a g0a", "a/0+0[0 1] a/0+2[2]", 3},
	} {
		t.Run(c.reason.String(), func(t *testing.T) {
			withRig(t, func(r *rig) {
				r.options, r.layout = c.options, c.layout
				r.start()
				r.put(c.keys)
				if r.idle(time.Minute - time.Millisecond); c.reason == byAge || c.reason == bySchedule {
					r.wantObjects("")
				}
				r.idle(time.Millisecond)
				r.wantCommit(c.committed)
				r.wantObjects(c.objects)
				r.wantMetric("rotations_total "+c.reason.String(), 1)
			})
		})
	}
}

func TestAgeSurvivesAClockThatStepsBack(t *testing.T) {
	withRig(t, func(r *rig) {
		r.options.Limits.Age = time.Minute
		r.start()
		r.put("g0a")
		r.task.now = func() time.Time { return time.Now().Add(-24 * time.Hour) }
		r.idle(time.Second)
		r.idle(time.Minute)
		r.wantObjects("a/0+0[0]")
	})
}

func TestCutAtCommit(t *testing.T) {
	withRig(t, func(r *rig) {
		r.options.CutAtCommit = true
		r.start()
		if d := r.task.CommitInterval(); d != time.Minute {
			t.Errorf("commits come every %v", d)
		}
		r.put("g0a g1a")
		r.wantObjects("")
		r.store.failWith(errOutage)
		r.wantCommit(0)
		r.store.failWith(nil)
		r.idle(time.Second)
		r.wantObjects("a/0+0[0] a/0+1[1]")
		if r.committed() != 2 {
			t.Errorf("after the late upload the offset is %d", r.committed())
		}
		r.prepare = func(tc *connectortest.Context) { tc.FlushInterval = 5 * time.Second }
		if r.start(); r.task.CommitInterval() != 0 {
			t.Error("the worker's own interval does not apply")
		}
	})
}

func TestQuietTopicIsReported(t *testing.T) {
	withRig(t, func(r *rig) {
		r.options.FlushSize = 3
		r.start()
		r.put("g0a g0b")
		r.idle(4 * time.Minute)
		r.wantWaiting()
		r.idle(time.Minute)
		r.wantWaiting("2 records", "2000-01-01T00:00:00Z", "flush.size=3", AgeSetting)
		r.wantMetric("open_objects", 2)
		r.wantMetric("oldest_record_age_seconds", 300)
		r.put("g0a")
		r.idle(time.Second)
		r.wantWaiting()
		r.wantMetric("open_objects", 0)
		r.wantMetric("oldest_record_age_seconds", 0)
		r.wantMetric("uploads_total", 2)
	})
}

func TestSkippedRecordsAdvanceTheOffset(t *testing.T) {
	withRig(t, func(r *rig) {
		r.options.FlushSize, r.prepare = 2, reporting
		r.start()
		r.put("- -")
		r.wantCommit(2)
		r.put("t0a r0a -")
		r.wantCommit(5)
		r.put("e0a") // its object remembers a schema
		r.wantCommit(5)
		r.idle(rowlessAge)
		r.wantCommit(6)
		r.put("g0a t0a")
		r.wantCommit(6)
		r.wantObjects("")
	})
}

func TestBadRecordsAreReported(t *testing.T) {
	withRig(t, func(r *rig) {
		r.options.FlushSize, r.layout.keys, r.prepare = 2, true, reporting
		r.start()
		r.put("e0a g0a e0a r0a g0a")
		r.wantObjects("a/0+1[1 4] a/0+1.keys[1 4]")
		if n := len(r.tc.Errant()); n != 3 {
			t.Errorf("%d records were reported", n)
		}
		if err := r.try("f0a", ""); connectors.ClassOf(err) != connectors.Poison || !errors.Is(err, errBad) {
			t.Errorf("a fatal record gives %v", err)
		}
	})
}

func TestBadRecordIsNeverPassedWithoutTolerance(t *testing.T) {
	withRig(t, func(r *rig) {
		r.options.CutAtCommit = true
		r.start()
		r.put("g0a t0a")
		err := r.try("g0a e0b", "")
		if connectors.ClassOf(err) != connectors.Poison || advice.Of(err).Cause != advice.BadRecord ||
			!strings.Contains(err.Error(), "offset 3 of t-0") {
			t.Fatalf("a bad record gives %v", err)
		}
		r.tc.SetClosing(part0())
		r.wantCommit(0)
		r.wantObjects("")
	})
}

func TestTopicsWithOneName(t *testing.T) {
	withRig(t, func(r *rig) {
		r.prepare = reporting
		r.start()
		other := connectors.TopicPartition{Topic: "u"}
		batch := []data.Record{record(part0(), 0, "g0a"), record(other, 0, "g0a")}
		batch[0].Topic, batch[1].Topic = "both", "both"
		err := r.task.Put(context.Background(), batch)
		if connectors.ClassOf(err) != connectors.Configuration || !strings.Contains(err.Error(), `"t" and "u"`) {
			t.Fatalf("got %v", err)
		}
	})
}

func TestReplayOverwritesNothing(t *testing.T) {
	withRig(t, func(r *rig) {
		r.options.FlushSize = 2
		r.start()
		r.put("g0a g0a")
		r.wantCommit(2)
		r.prepare = func(tc *connectortest.Context) { tc.Replay = "ab" }
		r.start()
		r.next = 0
		r.put("g0a")
		r.commit()
		r.wantObjects("a/0+0[0 1] a/0+0.replay-ab[0]")
	})
}

func TestOffsetsThatGoBackwards(t *testing.T) {
	withRig(t, func(r *rig) {
		r.options.FlushSize = 4
		r.start()
		r.put("g0a g0a")
		r.next = 0 // the whole rotation comes again
		r.put("g0a g0a g0a")
		r.next = 2 // a truncation: offset 2 is another record now
		r.put("g0b g0b g0b g0b")
		r.wantObjects("a/0+0[0 1 2] b/0+2[2 3 4 5]")
		r.wantLog("open records are dropped")
		r.wantCommit(6)
	})
}

// Kafka no longer has the open records, and the new records take their object's name.
func TestOpenRecordsSurviveATruncation(t *testing.T) {
	withRig(t, func(r *rig) {
		r.options.FlushSize = 3
		r.start()
		r.put("g0a g0a")
		other := record(part0(), 0, "g0a")
		other.Timestamp = 1
		r.must(r.task.Put(context.Background(), []data.Record{other}))
		r.next = 1
		r.put("g0a g0a")
		r.wantObjects("a/0+0[0 1 2] a/0+0.replay-dc6acfac00[0 1]")
		r.wantWaiting("t-0 went back from 2 to 0", "overwrite")
		r.wantCommit(3)
	})
}

func TestAppendDoesNotAllocate(t *testing.T) {
	withRig(t, func(r *rig) {
		r.start()
		batch := make([]data.Record, 1000)
		allocations := testing.AllocsPerRun(20, func() {
			for i := range batch {
				batch[i] = record(part0(), r.next, "g0a")
				r.next++
			}
			r.must(r.task.Put(context.Background(), batch))
		})
		if allocations > 10 {
			t.Errorf("%v allocations for %d records", allocations, len(batch))
		}
	})
}
