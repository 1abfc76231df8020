package engine

import (
	"context"
	"slices"

	"github.com/troupeio/troupe/internal/advice"
)

// release makes the objects of a planned rotation ready, and starts workers for them. The caller holds the mutex.
func (u *uploader) release(b *batch, s *sealed) {
	for _, o := range s.objects {
		o.batch = b
		b.pending++
		u.ready = append(u.ready, o)
		if u.workers < concurrentUploads {
			u.workers++
			u.tc.Go(u.runWorker)
		}
	}
}

// runWorker uploads objects until none is ready.
func (u *uploader) runWorker(context.Context) error {
	finished := false
	defer func() {
		if !finished { // a panic, which the worker reports
			u.locked(func() { u.workers-- })
		}
	}()
	for {
		var o *object
		u.locked(func() {
			if o = u.take(); o == nil {
				finished = true
				u.workers--
			}
		})
		if finished {
			return nil
		}
		err := u.sender.send(o.batch.queue.ctx, o)
		u.locked(func() { u.finish(o, err) })
		u.metrics.reserve(u.tc)
	}
}

// take removes the first object that may be uploaded now. An object that waits for its name is taken by the worker
// that holds the name.
func (u *uploader) take() *object {
	if len(u.ready) == 0 || u.failure != nil {
		return nil
	}
	if !u.options.Overwrite {
		o := u.ready[0]
		u.ready[0], u.ready = nil, u.ready[1:]
		return o
	}
	i := slices.IndexFunc(u.ready, func(o *object) bool { return !u.busy[o.name()] })
	if i < 0 {
		return nil
	}
	o := u.ready[i]
	copy(u.ready[1:], u.ready[:i])
	u.ready[0], u.ready = nil, u.ready[1:]
	u.busy[o.name()] = true
	return o
}

func (u *uploader) finish(o *object, err error) {
	delete(u.busy, o.name())
	u.forget(o)
	switch b := o.batch; {
	case b.queue.ctx.Err() != nil:
	case err != nil:
		u.fail(err)
	default:
		b.pending--
		u.settle(b)
	}
}

// outage records that an upload waits because of err. first reports whether it has not waited before.
func (u *uploader) outage(err error, first bool) {
	u.locked(func() {
		if first {
			u.failing++
		}
		u.waits.set(waitStore, err.Error(), advice.Of(err))
	})
}

// outageEnded records that an upload no longer waits.
func (u *uploader) outageEnded() {
	u.locked(func() {
		if u.failing--; u.failing == 0 && u.ctx.Err() == nil { // a stop is not a recovery
			u.waits.set(waitStore, "", advice.Advice{})
		}
	})
}
