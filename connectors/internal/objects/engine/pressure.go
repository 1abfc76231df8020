package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/retry"
)

// capacityWait limits how long Put blocks. It then returns a retriable error, which lets the worker serve the consumer
// group before it offers the batch again.
const capacityWait = time.Second

// awaitCapacity returns nil when the task can take another batch.
func (t *task) awaitCapacity(ctx context.Context) error {
	if t.diskFull {
		if err := t.balance(); err != nil {
			return err
		}
	}
	if t.diskFull {
		t.cutOverdueCommit()
		retry.Sleep(ctx, capacityWait)
		return t.refuse("the disk has space")
	}
	waited, ok := t.uploader.awaitCapacity(ctx, capacityWait)
	if err := t.uploader.failed(); err != nil {
		return err
	}
	if !ok {
		return t.refuse("uploads finish")
	}
	if waited {
		t.tick()
	}
	return nil
}

// refuse returns the error for a batch that must wait. The status has the cause already.
func (t *task) refuse(until string) error {
	t.tc.Timeout(time.Millisecond) // Put has waited already
	a := t.waits.obstacle()
	return advice.With(connectors.Retriable(errors.New("reading is paused until "+until)), a.Cause, a.Cures...)
}

// cutOverdueCommit makes the cut of a commit that is due. The worker does not commit while Put refuses a batch, and
// without a cut the task would never free its part of a full disk.
func (t *task) cutOverdueCommit() {
	if !t.options.CutAtCommit {
		return
	}
	interval, set := connectors.CommitInterval(t.tc)
	if !set {
		interval = slowCommits
	}
	for _, p := range t.partitions {
		if p.remembers() && p.rebuild == nil && t.clock-p.open.since >= interval.Milliseconds() {
			p.cut(byCommit)
		}
	}
	t.uploader.releaseAll()
}

// balance reports the task's memory to the worker, and spills if the worker's budget is exceeded.
func (t *task) balance() error {
	var err error
	if excess := t.metrics.reserve(t.tc); excess > 0 {
		// Freeing more than the excess keeps the next batches from spilling again.
		err = t.spill(max(excess, t.spool.Memory()/8))
		if t.metrics.reserve(t.tc) <= 0 && connectors.IsDiskFull(err) {
			err = nil
		}
	}
	switch {
	case err == nil && t.diskFull:
		t.diskFull = false
		t.waits.set(waitDisk, "", advice.Advice{})
	case err != nil && !connectors.IsDiskFull(err):
		return spillError(t.tc, err)
	case err != nil && !t.diskFull:
		t.diskFull, err = true, spillError(t.tc, err)
		t.waits.set(waitDisk, err.Error(), advice.Of(err))
	}
	return nil
}

// spill moves the largest objects to the spill file until it has freed the given number of bytes.
func (t *task) spill(bytes int64) error {
	type candidate struct {
		*object
		size int64
	}
	var candidates []candidate
	consider := func(objects []*object) {
		for _, o := range objects {
			if o.mu.TryLock() { // fails during the object's upload
				candidates = append(candidates, candidate{o, o.memory()})
				o.mu.Unlock()
			}
		}
	}
	for _, p := range t.partitions {
		if p.open != nil {
			consider(p.open.objects)
		}
	}
	t.uploader.eachSealed(consider)
	slices.SortFunc(candidates, func(a, b candidate) int { return cmp.Compare(b.size, a.size) })
	for _, c := range candidates {
		if bytes <= 0 || c.size == 0 {
			break
		}
		if !c.mu.TryLock() {
			continue
		}
		err := c.spill()
		c.mu.Unlock()
		if err != nil {
			return err
		}
		bytes -= c.size
	}
	return nil
}

const budgetSetting = "troupe.objects.buffer.bytes"

// spillError explains a failed write to the spill file.
func spillError(tc connectors.SinkTaskContext, err error) error {
	dir := connectors.SpillDir(tc)
	raise := advice.Outside("Raise " + budgetSetting + " in the worker's configuration.")
	if connectors.IsDiskFull(err) {
		return advice.With(fmt.Errorf("the disk of %s is full, and buffered objects exceed the worker's %s",
			dir, budgetSetting), advice.Other, advice.Outside("Free space on that disk."),
			advice.Edit("Write smaller objects.", BytesSetting), raise)
	}
	return advice.With(connectors.ConfigError(
		"buffered objects exceed the worker's %s, and cannot be spilled to %s: %w",
		budgetSetting, dir, err), advice.Configuration, advice.Restart("Make the directory writable."), raise)
}
