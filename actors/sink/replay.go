package sink

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupeio/troupe/actors/deadletter"
	"github.com/troupeio/troupe/actors/flow"
	"github.com/troupeio/troupe/actors/lease"
	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/retry"
)

// Replay sends dead letters of a sink through its whole pipeline, with a plugin that was started
// for that. It belongs to one goroutine.
type Replay struct {
	task.Common
	Parts *Parts // without a client
	// New creates a plugin to replace one that has failed.
	New func() connectors.SinkTask

	plugin  *task.PluginContext
	started bool
	open    map[connectors.TopicPartition]int64 // the next offset after those that are put
	memory  *flow.Reservation
	timeout time.Duration
	safe    int // the letters of the batch before this one are confirmed, if they were put

	mu       sync.Mutex // the plugin may report from any goroutine
	letters  []*deadletter.Letter
	batch    *pipeline.Batch
	reported map[int]bool
	id       string // see [connectors.ReplayID]
	// keepsOffsets is set once the plugin has asked to continue at an offset of its own.
	keepsOffsets error
}

// Do replays dead letters. An error explains why some outcomes may be [deadletter.Undone].
func (p *Replay) Do(ctx context.Context, letters []*deadletter.Letter) ([]deadletter.Outcome, error) {
	parts, n := p.Parts, len(letters)
	b := &pipeline.Batch{Records: make([]data.Record, n)}
	b.Reset(n)
	defer b.Release()
	for _, l := range letters {
		b.Raw = append(b.Raw, l.Raw)
	}
	p.mu.Lock()
	p.letters, p.batch, p.reported = letters, b, make(map[int]bool)
	p.id = replayID(letters)
	p.mu.Unlock()
	p.safe, parts.DLQ.Earlier = 0, p.earlier
	parts.Errors.TolerateAll = true // the task is not to fail of them
	err := supervise.Guard(func() error {
		if err := parts.Converters.FromRaw(ctx, b); err != nil {
			return err
		}
		return parts.Chain.Apply(ctx, b)
	})
	if err == nil && b.Live() > 0 {
		err = p.write(ctx, b)
	}
	out := make([]deadletter.Outcome, n)
	// Also when the time is over: what has become a letter again is not to do so twice.
	fctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), deadletter.ReplayFlushTimeout)
	defer cancel()
	if ferr := errors.Join(parts.DLQ.Flush(fctx), p.Losses.AwaitLosses(fctx)); ferr != nil {
		return out, errors.Join(err, ferr)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, s := range b.States {
		switch {
		case s == pipeline.Skipped || p.reported[i]:
			out[i] = deadletter.Refused
		case s == pipeline.Filtered:
			out[i] = deadletter.Filtered
		case s == pipeline.Written && (err == nil || i < p.safe):
			out[i] = deadletter.Passed
		}
	}
	return out, err
}

// write puts what has passed the transforms, and returns once the plugin says that it is safe.
func (p *Replay) write(ctx context.Context, b *pipeline.Batch) error {
	var div division
	var away time.Time // since when the system behind the plugin takes nothing
	for k := 0; b.Live() > 0; k++ {
		if p.Lease.State() != lease.Valid {
			return task.ErrLease
		}
		// A plugin that says by an offset what is safe needs offsets that rise.
		_, byOffset := p.Parts.Task.(connectors.PreCommitter)
		if next := &b.Raw[slices.Index(b.States, pipeline.Live)]; byOffset && next.Offset < p.open[connectors.TopicPartition{Topic: next.Topic, Partition: next.Partition}] {
			if err := p.renew(ctx); err != nil {
				return err
			}
		}
		if err := cmp.Or(p.ready(ctx, b), p.ownOffsets()); err != nil {
			return err
		}
		task := p.Parts.Task
		d, ok := task.(connectors.Divisible)
		if ok = ok && d.Divisible(); !ok || byOffset {
			div.most = 1 // so that it is clear which record a failure is about, and where offsets fall
		}
		live := div.part(compact(b))
		err := supervise.Guard(func() error { return task.Put(ctx, live) })
		switch {
		case err == nil:
			for _, r := range live {
				tp := connectors.TopicPartition{Topic: r.OriginalTopic, Partition: r.OriginalPartition}
				p.open[tp] = max(p.open[tp], r.OriginalOffset+1)
			}
			if div.took(b, len(live)) {
				for i, s := range b.States {
					if s == pipeline.Live {
						b.Drop(i, pipeline.Written)
					}
				}
			}
			k, away = -1, time.Time{}
		case ctx.Err() != nil:
			return err
		case retriablePut(err):
			if away.IsZero() {
				away = time.Now()
			}
			if time.Since(away) > awayTime || !retry.Sleep(ctx, min(max(p.timeout, replayBackoff.Delay(k)), replayBackoff.Max)) {
				return err
			}
		case len(live) > 1 && supervise.IsPoison(err):
			div.most = len(live) / 2
		case len(live) > 1 || !supervise.IsPoison(err) && (ok || connectors.ClassOf(err) != connectors.Crash):
			return err
		default:
			if byOffset && !ok { // a plugin that writes in the background may have returned an earlier record's error
				if err := p.confirm(ctx); err != nil {
					return err
				}
			}
			i := slices.Index(b.States, pipeline.Live)
			raw := b.Raw[i]
			if _, fatal := p.Parts.Errors.Handle(ctx, pipeline.Report{Stage: pipeline.TaskPut, Class: p.Parts.TaskClass, Raw: &raw, Err: err}, nil); fatal != nil {
				return fatal
			}
			b.Drop(i, pipeline.Skipped)
			if !ok { // as after any failure, such a plugin is done
				if err := p.renew(ctx); err != nil {
					return err
				}
			}
		}
	}
	return p.confirm(ctx)
}

// renew replaces the plugin once it has written what it was given.
func (p *Replay) renew(ctx context.Context) error {
	if err := p.confirm(ctx); err != nil {
		return err
	}
	p.safe = slices.Index(p.batch.States, pipeline.Live)
	p.stop()
	p.mu.Lock()
	p.id = replayID(p.letters[max(p.safe, 0):]) // the next plugin may get an offset a second time
	p.mu.Unlock()
	p.Parts.Task, p.open = p.New(), nil
	return nil
}

// replayBackoff paces the retries of a put during a replay.
var replayBackoff = retry.Backoff{Initial: 100 * time.Millisecond, Max: 5 * time.Second}

// awayTime is how long a replay waits for a system that takes no records. Somebody waits for its answer.
const awayTime = 15 * time.Second

// ready starts the plugin and opens partitions, as far as that was not done.
func (p *Replay) ready(ctx context.Context, b *pipeline.Batch) error {
	sink := p.Parts.Task
	if !p.started {
		p.plugin = task.NewPluginContext(ctx, &p.Common, func(err error) {
			p.Log.Error("the plugin that replays dead letters failed", "err", err)
		})
		p.memory = p.SinkBuffers.Reserve(func() {}) // the replay calls Put regularly
		tc := replayContext{p.plugin, p, p.memory}
		p.open = make(map[connectors.TopicPartition]int64)
		p.started = true
		if err := p.Call(ctx, "starting the task", task.StartTimeout(sink, p.CallTimeout), func(ctx context.Context) error {
			return sink.Start(ctx, tc, p.Parts.Config)
		}); err != nil {
			return err
		}
	}
	var more []connectors.TopicPartition
	for i := range b.Raw {
		tp := connectors.TopicPartition{Topic: b.Raw[i].Topic, Partition: b.Raw[i].Partition}
		if _, ok := p.open[tp]; !ok {
			p.open[tp] = 0
			more = append(more, tp)
		}
	}
	if o, ok := sink.(connectors.Opener); ok && more != nil {
		return p.Call(ctx, "opening partitions", p.CallTimeout, func(ctx context.Context) error { return o.Open(ctx, more) })
	}
	return nil
}

// confirmEvery is how often a plugin that holds records back is asked whether they are safe.
const confirmEvery = 500 * time.Millisecond

// ownOffsets returns an error if the plugin has asked to continue at an offset of its own.
func (p *Replay) ownOffsets() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.keepsOffsets
}

// confirm waits until the plugin has written the records that were put.
func (p *Replay) confirm(ctx context.Context) error { return cmp.Or(p.flush(ctx), p.ownOffsets()) }

// flush waits until the plugin reports the offsets of the records that were put as safe.
func (p *Replay) flush(ctx context.Context) error {
	want := make(map[connectors.TopicPartition]int64)
	for tp, next := range p.open {
		if next > 0 {
			want[tp] = next
		}
	}
	if len(want) == 0 {
		return nil
	}
	switch t := p.Parts.Task.(type) {
	case connectors.PreCommitter:
		for {
			var safe map[connectors.TopicPartition]int64
			err := p.Call(ctx, "preCommit", p.CallTimeout, func(ctx context.Context) (err error) {
				safe, err = t.PreCommit(ctx, maps.Clone(want))
				return err
			})
			if err != nil {
				return err
			}
			for tp, next := range want {
				if safe[tp] > next { // a position from before the replay confirms nothing
					return ownOffsetError(tp, safe[tp])
				}
			}
			if holdsNone(want, safe) {
				return nil
			}
			if !retry.Sleep(ctx, confirmEvery) {
				return errors.New("the connector holds records back and has not said in time that they are written")
			}
			if err := supervise.Guard(func() error { return p.Parts.Task.Put(ctx, nil) }); err != nil && !retriablePut(err) { // some write by time
				return err
			}
		}
	case connectors.Flusher:
		return p.Call(ctx, "flush", p.CallTimeout, func(ctx context.Context) error { return t.Flush(ctx, maps.Clone(want)) })
	}
	return nil
}

func holdsNone(want, safe map[connectors.TopicPartition]int64) bool {
	for tp, next := range want {
		if safe[tp] < next {
			return false
		}
	}
	return true
}

// stop ends the plugin.
func (p *Replay) stop() {
	if !p.started {
		return
	}
	p.started = false
	ctx := context.Background()
	if c, ok := p.Parts.Task.(connectors.Closer); ok {
		if err := p.Call(ctx, "closing partitions", p.CallTimeout, func(ctx context.Context) error {
			return c.Close(ctx, slices.Collect(maps.Keys(p.open)))
		}); err != nil {
			p.Log.Warn("closing partitions after a replay failed", "err", err)
		}
	}
	if err := p.Call(ctx, "stopping the task", p.Grace, p.Parts.Task.Stop); err != nil {
		p.Log.Warn("stopping the task's plugin failed", "err", err)
	}
	p.plugin.Wait(time.Second)
	p.memory.Close()
}

// Close stops the plugin and closes the parts.
func (p *Replay) Close() {
	p.stop()
	p.Release(p.Parts.Release)
	p.Parts.close(false)
}

// find returns the place of a record in the present letters, -1 if it is none of them.
func (p *Replay) find(topic string, partition int32, offset int64) int {
	return slices.IndexFunc(p.letters, func(l *deadletter.Letter) bool {
		return l.Raw.Offset == offset && l.Raw.Partition == partition && l.Raw.Topic == topic
	})
}

// earlier is [deadletter.Writer].Earlier.
func (p *Replay) earlier(r *pipeline.Report) *deadletter.Note {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := p.find(r.Raw.Topic, r.Raw.Partition, r.Raw.Offset); i >= 0 {
		return &p.letters[i].Note
	}
	return nil
}
