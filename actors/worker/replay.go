package worker

import (
	"cmp"
	"context"
	"errors"
	"hash/maphash"
	"maps"
	"slices"
	"time"

	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/connectors"
)

// Replay asks for dead letters to be sent through a connector's pipeline again.
type Replay struct {
	ID     connectors.TaskID // the task in whose place that is done
	Config WantedTask
	Queue  map[string]string // the connector's configuration, resolved
	// Left are the offsets of the queue that are still to be looked at, by partition: from one to
	// another, which is not among them; nil: all that there are now.
	Left   map[int32][2]int64
	Wanted func(*Letter) bool
	// Done stores which letters were replayed, before the next come.
	Done func(ctx context.Context, letters []*Letter) error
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

const (
	replayRecords = 500
	replayBytes   = 16 << 20
	replayLast    = 30 * time.Second // for the letters that were begun with
)

// Replay reads the letters from the oldest on. It is safe to call from any goroutine.
func (w *Worker) Replay(ctx context.Context, want Replay) (Replayed, error) {
	q, err := w.openQueue(ctx, want.ID.Connector, want.Queue)
	if err != nil {
		return Replayed{}, err
	}
	r := &replayer{want: want, w: w, q: q, left: make(map[int32][2]int64), seen: make(map[content]bool)}
	for part, end := range q.ends {
		r.left[part] = [2]int64{q.starts[part], end}
	}
	if want.Left != nil {
		r.left = maps.Clone(want.Left)
	}
	all := maps.Clone(r.left)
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
		failed := task.Guard(func() error { return r.run(life, first) })
		if !errors.Is(life.Err(), context.Canceled) {
			err = failed
			return
		}
		r.result.Left = all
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

// takePlace has something done in the place of a task.
type takePlace struct {
	id connectors.TaskID
	do task.Interlude
}

// replayer replays letters of one queue.
type replayer struct {
	w      *Worker
	want   Replay
	q      *letterQueue
	left   map[int32][2]int64
	result Replayed

	// A record can have several letters: its task was started again before its offset was
	// committed, or a node died while one was replayed. The first stands for all.
	seen  map[content]bool // those that were replayed
	again []*Letter        // further letters of them
}

// content tells records apart that have the same place: a topic can be made anew.
type content struct {
	id  string
	sum uint64
}

var contentSeed = maphash.MakeSeed()

func contentOf(l *Letter) content {
	var h maphash.Hash
	h.SetSeed(contentSeed)
	_, _ = h.Write(l.Raw.Key)
	_ = h.WriteByte(0)
	_, _ = h.Write(l.Raw.Value)
	return content{l.Note.ID, h.Sum64()}
}

// next reads letters until there are some to replay together; nil: there are none left.
func (r *replayer) next(ctx context.Context) (out []*Letter, err error) {
	for _, part := range slices.Sorted(maps.Keys(r.left)) {
		at, to := r.left[part][0], r.left[part][1]
		for at < to && out == nil {
			bytes, window := 0, span{at, min(at+replayRecords, to)}
			at = window.to
			err := r.q.read(ctx, map[int32]span{part: window}, func(l *Letter) bool {
				if !r.want.Wanted(l) || !r.home(l) {
					return true
				}
				if r.seen[contentOf(l)] {
					r.again = append(r.again, l)
					return true
				}
				// Two of one place come one after the other.
				if bytes += l.Size; len(out) > 0 && (bytes > replayBytes || slices.ContainsFunc(out, func(o *Letter) bool { return samePlace(o, l) })) {
					at = l.Offset
					return false
				}
				out = append(out, l)
				return true
			})
			if err != nil {
				return nil, err
			}
		}
		r.left[part] = [2]int64{at, to}
		if out != nil {
			return out, nil
		}
	}
	return nil, nil
}

// samePlace reports whether two letters are about the same place. Only its id tells that of a source's.
func samePlace(a, b *Letter) bool {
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
	windows := make(map[int32]span)
	for part, left := range r.left {
		if left[0] < left[1] {
			windows[part] = span{left[0], left[1]}
		}
	}
	_ = r.q.read(ctx, windows, func(l *Letter) bool { // what it does not reach is replayed
		if r.seen[contentOf(l)] && r.want.Wanted(l) {
			r.again = append(r.again, l)
		}
		return true
	})
}

// home makes sure that the topic of a letter's record is known. One that does not tell it is from
// the only topic of its connector.
func (r *replayer) home(l *Letter) bool {
	if l.Raw.Topic != "" {
		return true
	}
	topics := list(r.want.Queue["topics"])
	if len(topics) != 1 {
		r.result.Unknown++
		return false
	}
	l.Raw.Topic, l.Raw.Partition, l.Raw.Offset = topics[0], l.Partition, l.Offset
	return true
}

// run replays letters, the first ones given, until there are no more or the time is over.
func (r *replayer) run(ctx context.Context, letters []*Letter) error {
	p, err := r.w.newReplay(ctx, r.want)
	if err != nil {
		return err
	}
	defer p.Close()
	return r.runBy(ctx, p, letters)
}

func (r *replayer) runBy(ctx context.Context, p replays, letters []*Letter) error {
	for letters != nil {
		outcomes, err := p.Do(ctx, letters)
		var done []*Letter
		for i, o := range outcomes {
			switch o {
			case task.Undone:
				continue
			case task.Passed:
				r.result.Written++
			case task.Refused:
				r.result.Failed++
			case task.LeftOut:
				r.result.Filtered++
			}
			done = append(done, letters[i])
			r.seen[contentOf(letters[i])] = true
		}
		if err = cmp.Or(err, r.keep(ctx, done)); err != nil {
			return err
		}
		if time.Now().After(r.want.Until) {
			r.result.Left = r.left
			r.sweep(ctx)
			break
		}
		if letters, err = r.next(ctx); err != nil {
			return err
		}
	}
	return r.keep(ctx, nil)
}

// keep stores that letters were replayed, also when the time is over: they are written.
func (r *replayer) keep(ctx context.Context, done []*Letter) error {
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
