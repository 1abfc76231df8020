package sink

import (
	"context"
	"errors"
	"maps"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"pgregory.net/rapid"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
)

var booked = connectors.TopicPartition{Topic: "t"}

// lateSink names an offset of its choice as safe.
type lateSink struct {
	puts
	safe *int64
}

func (s lateSink) PreCommit(context.Context, map[connectors.TopicPartition]int64) (map[connectors.TopicPartition]int64, error) {
	return map[connectors.TopicPartition]int64{booked: *s.safe}, nil
}

func takesAll([]data.Record) error { return nil }

// bookedRun is a sink task with one partition, whose commits go nowhere.
func bookedRun(task connectors.SinkTask) *sinkRun {
	r := tolerantRun(task, func(pipeline.Report) {})
	r.member.send = func(context.Context, map[string]map[int32]kgo.EpochOffset) error { return nil }
	return r
}

// polled is the batch that the consume loop makes of records at some offsets.
func polled(r *sinkRun, offsets []int64) *pipeline.Batch {
	b := r.pool.Get()
	for _, o := range offsets {
		b.Raw = append(b.Raw, rawAt(0, o))
		b.Records = append(b.Records, data.Record{Topic: "t", Offset: o, OriginalTopic: "t", OriginalOffset: o})
	}
	b.Reset(len(offsets))
	ends := []partEnd{{tp: booked, first: offsets[0], next: offsets[len(offsets)-1] + 1, to: len(offsets), gen: r.consumer.partitions[booked].gen}}
	b.Entry = &sinkEntry{ends: ends}
	r.assigned.tallyPolled(b.Raw, ends)
	return b
}

func offsetsFrom(from, to int64) (out []int64) {
	for o := from; o < to; o++ {
		out = append(out, o)
	}
	return out
}

func mustPut(t rapid.TB, r *sinkRun, b *pipeline.Batch) {
	t.Helper()
	if err := r.putter.putBatch(b); err != nil {
		t.Fatal(err)
	}
}

func counts(r *sinkRun) stats.Account {
	a := r.assigned.of(booked).tally.sum.Account
	a.Since = 0
	return a
}

// TestSinkAccount: of a partition with gaps each record before the highest commit is counted once,
// whatever the plugin reports, skips, reads again and names as safe, and whenever the task crashes.
func TestSinkAccount(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const reportedByPlugin = pipeline.State(99)
		var log []int64
		fate := map[int64]pipeline.State{}
		for next := int64(0); len(log) < 600; next += rapid.SampledFrom([]int64{0, 0, 1, 200}).Draw(t, "gap") {
			f := rapid.SampledFrom([]pipeline.State{pipeline.Live, pipeline.Filtered, pipeline.Skipped, reportedByPlugin}).Draw(t, "fate")
			for range rapid.IntRange(1, 100).Draw(t, "records") {
				log, fate[next] = append(log, next), f
				next++
			}
		}
		var (
			r                                      *sinkRun
			queue                                  []*pipeline.Batch
			safe, pollAt, putAt, committed, summed int64
			want                                   stats.Account
			skipped                                = map[int64]bool{}
			metadata                               = *newBalance(0).metadata("m", 0)
		)
		start := func() {
			r = bookedRun(lateSink{func(recs []data.Record) (err error) {
				for i := range recs {
					if fate[recs[i].Offset] == reportedByPlugin {
						err = errors.Join(err, errantReporter{r.putter}.Report(r.run.Context(), &recs[i], errors.New("bad")))
					}
				}
				return err
			}, &safe})
			t.Cleanup(r.run.Cancel)
			sum, _ := committedBalance(committed, metadata)
			r.assigned.continueTally(booked, sum, committed)
			queue, pollAt, putAt = nil, committed, committed
			clear(skipped)
		}
		start()
		poll := func(t *rapid.T) {
			i, _ := slices.BinarySearch(log, pollAt)
			if offsets := log[i:min(i+rapid.IntRange(1, 150).Draw(t, "n"), len(log))]; len(offsets) > 0 {
				queue, pollAt = append(queue, polled(r, offsets)), offsets[len(offsets)-1]+1
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"crash": func(*rapid.T) { start() },
			"poll":  poll,
			"put": func(t *rapid.T) {
				poll(t)
				for _, b := range queue {
					for i := range b.Raw {
						if f := fate[b.Raw[i].Offset]; f == pipeline.Filtered || f == pipeline.Skipped {
							b.Drop(i, f)
						}
					}
					mustPut(t, r, b)
				}
				queue, putAt = nil, pollAt
			},
			"seek": func(t *rapid.T) {
				to := rapid.Int64Range(max(putAt-200, 0), putAt+100).Draw(t, "to")
				maps.DeleteFunc(skipped, func(o int64, _ bool) bool { return o >= to })
				for o := putAt; o < to; o++ {
					skipped[o] = true
				}
				r.putter.seek(map[connectors.TopicPartition]int64{booked: to})
				poll(t) // before the client has moved
				r.consumer.partitions[booked], pollAt, putAt = consumedPartition{gen: r.putter.seekSeq}, to, to
			},
			"commit": func(t *rapid.T) {
				safe = putAt - rapid.Int64Range(0, putAt).Draw(t, "behind")
				r.member.send = func(context.Context, map[string]map[int32]kgo.EpochOffset) error {
					committed, metadata = safe, *r.assigned.of(booked).tally.sum.metadata("m", safe)
					return nil
				}
				r.putter.commit(nil, true)
				for ; summed < committed; summed++ {
					switch f, exists := fate[summed]; {
					case skipped[summed]:
						want.Uncounted++
					case !exists:
					case f == pipeline.Live:
						want.Add(stats.Account{In: 1, Acknowledged: 1})
					case f == pipeline.Filtered:
						want.Add(stats.Account{In: 1, Filtered: 1})
					default:
						want.Add(stats.Account{In: 1, Failed: 1})
					}
				}
				if got := counts(r); got != want || r.Metrics.Missing.Load() != 0 {
					t.Fatalf("at %d the account is %+v, want %+v; the metric is %d", committed, got, want, r.Metrics.Missing.Load())
				}
			},
		})
	})
}

// TestSinkAccountShowsALoss: a batch vanishes between two stages, and the commit passes it.
func TestSinkAccountShowsALoss(t *testing.T) {
	r := bookedRun(puts(takesAll))
	defer r.run.Cancel()
	mustPut(t, r, polled(r, offsetsFrom(0, 100)))
	polled(r, offsetsFrom(100, 107))
	for _, offsets := range [][]int64{offsetsFrom(107, 110), offsetsFrom(110, 200)} {
		mustPut(t, r, polled(r, offsets))
		r.putter.commit(nil, true)
		if a, n := counts(r), r.Metrics.Missing.Load(); a.Missing() != 7 || n != 7 {
			t.Errorf("the account is %+v and the metric %d, want 7 missing", a, n)
		}
	}
}

// TestSinkAccountIsBounded: a plugin that names no safe offset does not make the book grow.
func TestSinkAccountIsBounded(t *testing.T) {
	r := bookedRun(puts(takesAll))
	defer r.run.Cancel()
	const n = 2 * taskLines
	all := offsetsFrom(0, n)
	for i := range all {
		all[i] *= lineOffsets
	}
	for offsets := range slices.Chunk(all, 500) {
		mustPut(t, r, polled(r, offsets))
	}
	if lines := len(r.assigned.of(booked).tally.lines); lines > taskLines {
		t.Errorf("the book has %d lines", lines)
	}
	if r.putter.commit(nil, true); counts(r) != (stats.Account{In: n, Acknowledged: n}) {
		t.Errorf("the account of %d records is %+v", n, counts(r))
	}
}

// TestSinkAccountOfAShorterPartition: the client was reset to offsets that are counted already.
func TestSinkAccountOfAShorterPartition(t *testing.T) {
	r := bookedRun(puts(takesAll))
	defer r.run.Cancel()
	r.assigned.continueTally(booked,
		balance{Account: stats.Account{Since: 1, In: 900, Acknowledged: 900}, UpTo: 900}, 900)
	mustPut(t, r, polled(r, offsetsFrom(0, 10)))
	if r.putter.commit(nil, true); counts(r) != (stats.Account{In: 10, Acknowledged: 10}) {
		t.Errorf("the account is %+v", counts(r))
	}
}

// TestSinkCommitsWithoutRoom: brokers that refuse the account, and even the member id, still get the offset.
func TestSinkCommitsWithoutRoom(t *testing.T) {
	r := bookedRun(puts(takesAll))
	defer r.run.Cancel()
	answers := []error{kerr.OffsetMetadataTooLarge, kerr.OffsetMetadataTooLarge, nil}
	r.member.send = func(context.Context, map[string]map[int32]kgo.EpochOffset) (err error) {
		err, answers = answers[0], answers[1:]
		return err
	}
	mustPut(t, r, polled(r, offsetsFrom(0, 10)))
	if r.putter.commit(nil, true); r.assigned.of(booked).committed.offset != 10 {
		t.Errorf("committed %d", r.assigned.of(booked).committed.offset)
	}
}

const storedMetadata = `m-1 troupe.account={"since":5,"in":9,"filtered":1,"failed":2,"acknowledged":6,"uncounted":3,"upTo":12,"offset":12}`

func TestCommittedAccount(t *testing.T) {
	if a, _ := CommittedAccount(12, storedMetadata); a != (stats.Account{Since: 5, In: 9, Filtered: 1, Failed: 2, Acknowledged: 6, Uncounted: 3}) {
		t.Errorf("the stored account is read as %+v", a)
	}
	for whose, metadata := range map[string]string{"Kafka Connect": "", "an older node": "m-1", "a tool that has moved the offset": storedMetadata, "a tool that cuts": storedMetadata[:40]} {
		if a, ok := CommittedAccount(13, metadata); ok {
			t.Errorf("the commit of %s has the account %+v", whose, a)
		}
	}
}

// FuzzCommitMetadata: any text can be read, and can be a member's id.
func FuzzCommitMetadata(f *testing.F) {
	f.Add(storedMetadata)
	f.Fuzz(func(t *testing.T, text string) {
		sum, _ := committedBalance(12, text)
		metadata := *sum.metadata(text, 12)
		member, _ := splitMetadata(metadata)
		if again, _ := committedBalance(12, metadata); again != sum || member != text {
			t.Errorf("%q is read as %+v of %q", metadata, again, member)
		}
	})
}
