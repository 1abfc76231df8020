package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/deadletter"
	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/commonconfig"
)

// Replay asks for dead letters to be sent through a connector's pipeline again.
type Replay struct {
	ID     connectors.TaskID // the task in whose place that is done
	Config WantedTask
	Queue  map[string]string // the connector's configuration, resolved
	// Left are the offsets of the queue that are still to be looked at, by partition: from one to
	// another, which is not among them; nil: all that there are now.
	Left map[int32][2]int64
	// IDs names the letters to replay; nil: all.
	IDs []string
	// Pending returns the ranges of offsets within a range that were not replayed yet, in order. The others are
	// not fetched. queue is [deadletter.Letter.Queue].
	Pending func(queue string, partition int32, from, to int64) [][2]int64
	// Wanted reports whether a letter belongs to the replay.
	Wanted func(*deadletter.Letter) bool
	// Done stores which letters were replayed, before the next come.
	Done func(ctx context.Context, letters []*deadletter.Letter) error
	// Until is when no more letters are begun with.
	Until time.Time
}

// Replayed is what came of it.
type Replayed struct {
	Written, Failed, Filtered int
	Unknown                   int // letters that don't tell of which topic they are
	Left                      map[int32][2]int64
}

// ErrReplayUnfinished says why a replay has ended before its time. What Left asks for then may have
// letters that were replayed.
var ErrReplayUnfinished = errors.New("the task was stopped or moved meanwhile")

// RangeError reports that [Replay.Left] does not fit the queue.
type RangeError struct{ Reason string }

func (e *RangeError) Error() string { return e.Reason }

const (
	replayRecords = 500
	replayBytes   = 16 << 20
	replayLast    = 30 * time.Second // for the letters that were begun with
)

// Replay reads the letters from the oldest on. It is safe to call from any goroutine.
func (w *Worker) Replay(ctx context.Context, want Replay) (Replayed, error) {
	q, err := w.OpenQueue(ctx, want.ID.Connector, want.Queue)
	if err != nil {
		return Replayed{}, err
	}
	defer q.Close()
	r, err := newReplayer(ctx, w, q, want)
	if err != nil {
		return Replayed{}, err
	}
	first, err := r.next(ctx)
	if err != nil || first == nil {
		return r.result, err
	}
	if first[0].Note.Source != nil { // the task has no part in it
		err := r.run(ctx, first)
		return r.result, err
	}
	type answer struct {
		result Replayed
		err    error
	}
	over, done := make(chan answer, 1), make(chan error, 1)
	w.send(takePlace{want.ID, task.Interlude{What: "Dead letters are being replayed. The task continues afterwards.", Done: done, Do: func(life context.Context) {
		life, end := context.WithDeadline(life, want.Until.Add(replayLast))
		defer end()
		life, cancel := context.WithCancelCause(life)
		defer context.AfterFunc(ctx, func() { cancel(ctx.Err()) })()
		defer cancel(nil)
		err := ErrReplayUnfinished
		defer func() { over <- answer{r.result, err} }()
		failed := supervise.Guard(func() error { return r.run(life, first) })
		if !errors.Is(life.Err(), context.Canceled) {
			err = failed
			return
		}
		r.result.Left = r.requested
	}}})
	select {
	case err := <-done:
		if errors.Is(err, task.ErrNoInterlude) { // it is on its way to another place
			err = ErrNotHere
		}
		if err != nil {
			return Replayed{}, err
		}
		a := <-over
		return a.result, a.err
	case <-ctx.Done():
		return Replayed{}, ctx.Err()
	}
}

// ScanLetters passes to visit the letters that a replay would examine, and replays none. It uses only the fields ID,
// Left, IDs, Pending and Until of want. If the time is over first, left has the offsets that remain.
func ScanLetters(ctx context.Context, q *deadletter.Queue, want Replay, visit func(*deadletter.Letter)) (
	left map[int32][2]int64, err error) {
	want.Wanted = func(l *deadletter.Letter) bool {
		visit(l)
		return false // so a search for named letters continues, and finds all their duplicates
	}
	r, err := newReplayer(ctx, nil, q, want)
	if err != nil {
		return nil, err
	}
	_, err = r.next(ctx)
	return r.result.Left, err
}

// takePlace has something done in the place of a task.
type takePlace struct {
	id connectors.TaskID
	do task.Interlude
}

// replayer replays letters of one queue.
type replayer struct {
	w         *Worker
	want      Replay
	q         *deadletter.Queue
	requested map[int32][2]int64 // the offsets that the request covers
	todo      []queueRange       // the offsets to replay, in order
	fetched   []*kgo.Record      // the records just before todo that were not examined yet
	result    Replayed

	// A record can have several letters: its task was started again before its offset was
	// committed, or a node died while one was replayed. The first stands for all.
	seen  map[content]bool     // those that were replayed
	again []*deadletter.Letter // further letters of them
}

// queueRange is a range of offsets in a partition of the queue.
type queueRange struct {
	partition int32
	deadletter.Span
}

// newReplayer determines the offsets to replay. For named letters it searches the queue, before any task pauses.
func newReplayer(ctx context.Context, w *Worker, q *deadletter.Queue, want Replay) (*replayer, error) {
	r := &replayer{want: want, w: w, q: q, seen: make(map[content]bool)}
	var err error
	if r.requested, err = rangesOf(q, want.Left); err != nil {
		return nil, err
	}
	if want.IDs != nil {
		r.todo, r.result.Left, err = searchLetters(ctx, q, want, r.requested)
		return r, err
	}
	for _, part := range slices.Sorted(maps.Keys(r.requested)) {
		for _, p := range want.Pending(q.ID, part, r.requested[part][0], r.requested[part][1]) {
			r.todo = appendRange(r.todo, queueRange{part, deadletter.Span{From: p[0], To: p[1]}})
		}
	}
	return r, nil
}

// appendRange appends a range to a sorted list. It joins ranges across a short gap, which costs less than another
// fetch; the letters in the gap are rejected one by one.
func appendRange(list []queueRange, next queueRange) []queueRange {
	const shortGap = 200
	if n := len(list) - 1; n >= 0 && list[n].partition == next.partition && next.From-list[n].To <= shortGap {
		list[n].To = next.To
		return list
	}
	return append(list, next)
}

// rangesOf checks the ranges with which a replay continues, and removes deleted offsets. nil is the whole queue.
func rangesOf(q *deadletter.Queue, left map[int32][2]int64) (map[int32][2]int64, error) {
	out := make(map[int32][2]int64)
	if left == nil {
		for part, end := range q.Ends {
			out[part] = [2]int64{q.Starts[part], end}
		}
	}
	for part, r := range left {
		switch end, ok := q.Ends[part]; {
		case !ok:
			return nil, &RangeError{fmt.Sprintf("topic %s has no partition %d", q.Topic, part)}
		case r[1] > end:
			return nil, &RangeError{fmt.Sprintf("partition %d of topic %s ends at offset %d", part, q.Topic, end)}
		}
		out[part] = [2]int64{min(max(r[0], q.Starts[part]), r[1]), r[1]}
	}
	return out, nil
}

// content tells records apart that have the same place: a topic can be made anew.
type content struct {
	id  string
	sum uint64
}

var contentSeed = maphash.MakeSeed()

func contentOf(l *deadletter.Letter) content {
	var h maphash.Hash
	h.SetSeed(contentSeed)
	_, _ = h.Write(l.Raw.Key)
	_ = h.WriteByte(0)
	_, _ = h.Write(l.Raw.Value)
	return content{l.Note.ID, h.Sum64()}
}

// next reads letters until there are some to replay together. It returns nil when none are left, or when the time
// is over; then the result has the remaining offsets.
func (r *replayer) next(ctx context.Context) (out []*deadletter.Letter, err error) {
	bytes := 0
	for scanned := false; len(out) < replayRecords; {
		if len(r.fetched) == 0 {
			if len(r.todo) == 0 {
				break
			}
			if scanned && time.Now().After(r.want.Until) {
				if out == nil {
					r.endEarly(ctx)
				}
				break
			}
			if err := r.fetch(ctx); err != nil {
				return nil, err
			}
			scanned = true
			continue
		}
		switch l := deadletter.Parse(r.q.ID, r.fetched[0]); {
		case !r.wanted(l) || !r.home(l):
		case r.seen[contentOf(l)]:
			r.again = append(r.again, l)
		// Two of one place come one after the other.
		case len(out) > 0 && (bytes+l.Size > replayBytes ||
			slices.ContainsFunc(out, func(o *deadletter.Letter) bool { return samePlace(o, l) })):
			return out, nil
		default:
			out, bytes = append(out, l), bytes+l.Size
		}
		r.fetched = r.fetched[1:]
	}
	return out, nil
}

func (r *replayer) wanted(l *deadletter.Letter) bool {
	return (r.want.IDs == nil || slices.Contains(r.want.IDs, l.Note.ID)) && r.want.Wanted(l)
}

// fetch reads the next records of the offsets to replay.
func (r *replayer) fetch(ctx context.Context) (err error) {
	first := &r.todo[0]
	windows := map[int32]deadletter.Span{first.partition: first.Span}
	if r.fetched, err = r.q.Fetch(ctx, windows); err != nil {
		return err
	}
	if first.Span = windows[first.partition]; len(windows) == 0 {
		r.todo = r.todo[1:]
	}
	return nil
}

// endEarly sets the offsets with which the next request continues.
func (r *replayer) endEarly(ctx context.Context) {
	if len(r.fetched) == 0 && len(r.todo) == 0 {
		return
	}
	if r.result.Left == nil {
		r.result.Left = make(map[int32][2]int64)
	}
	include := func(part int32, from, to int64) {
		if left, ok := r.result.Left[part]; ok {
			from, to = min(from, left[0]), max(to, left[1])
		}
		r.result.Left[part] = [2]int64{from, to}
	}
	if n := len(r.fetched); n > 0 {
		include(r.fetched[0].Partition, r.fetched[0].Offset, r.fetched[n-1].Offset+1)
	}
	for _, t := range r.todo {
		include(t.partition, t.From, t.To)
	}
	if len(r.seen) > 0 {
		r.sweep(ctx)
	}
}

// samePlace reports whether two letters are about the same place. Only its id tells that of a source's.
func samePlace(a, b *deadletter.Letter) bool {
	if a.Note.Source != nil {
		return a.Note.ID == b.Note.ID
	}
	return a.Raw.Offset == b.Raw.Offset && a.Raw.Partition == b.Raw.Partition && a.Raw.Topic == b.Raw.Topic
}

// sweepTime is how long a request that ends early looks ahead. The letters of one record are
// usually close to each other.
const sweepTime = 5 * time.Second

// sweep finds further letters of what was replayed among those that are left: the next request
// does not know these records.
func (r *replayer) sweep(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, sweepTime)
	defer cancel()
	for {
		for _, rec := range r.fetched {
			if l := deadletter.Parse(r.q.ID, rec); r.seen[contentOf(l)] && r.wanted(l) {
				r.again = append(r.again, l)
			}
		}
		if len(r.todo) == 0 || ctx.Err() != nil || r.fetch(ctx) != nil {
			return // duplicates that the sweep did not reach are replayed
		}
	}
}

// home makes sure that the topic of a letter's record is known. One that does not tell it is from
// the only topic of its connector.
func (r *replayer) home(l *deadletter.Letter) bool {
	if l.Raw.Topic != "" {
		return true
	}
	topics := commonconfig.Parse(r.want.Queue).Topics
	if len(topics) != 1 {
		r.result.Unknown++
		return false
	}
	l.Raw.Topic, l.Raw.Partition, l.Raw.Offset = topics[0], l.Partition, l.Offset
	return true
}

// run replays letters, the first ones given, until there are no more or the time is over.
func (r *replayer) run(ctx context.Context, letters []*deadletter.Letter) error {
	p, err := r.w.newReplay(ctx, r.want)
	if err != nil {
		return err
	}
	defer p.Close()
	if err = r.runBy(ctx, p, letters); errors.Is(err, task.ErrLease) {
		// The task's assignment has ended, as it does after each change of a source's configuration.
		r.result.Left, err = r.requested, ErrReplayUnfinished
	}
	return err
}

func (r *replayer) runBy(ctx context.Context, p replays, letters []*deadletter.Letter) error {
	for letters != nil {
		outcomes, err := p.Do(ctx, letters)
		var done []*deadletter.Letter
		for i, o := range outcomes {
			switch o {
			case deadletter.Undone:
				continue
			case deadletter.Passed:
				r.result.Written++
			case deadletter.Refused:
				r.result.Failed++
			case deadletter.Filtered:
				r.result.Filtered++
			}
			done = append(done, letters[i])
			r.seen[contentOf(letters[i])] = true
		}
		if err = cmp.Or(err, r.keep(ctx, done)); err != nil {
			return err
		}
		if time.Now().After(r.want.Until) {
			r.endEarly(ctx)
			break
		}
		if letters, err = r.next(ctx); err != nil {
			return err
		}
	}
	return r.keep(ctx, nil)
}

// keep stores that letters were replayed, also when the time is over: they are written.
func (r *replayer) keep(ctx context.Context, done []*deadletter.Letter) error {
	done = append(done, r.again...)
	r.again = nil
	if len(done) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), keepTime)
	defer cancel()
	return r.want.Done(ctx, done)
}

// keepTime is how long it may take to store which letters were replayed.
const keepTime = 10 * time.Second
