package restore

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/s3/internal/store"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/retry"
)

const (
	maxBatchBytes = 1 << 20
	// maxIdle limits one Poll's wait for the next listing.
	maxIdle = time.Second
	// relistPause precedes a listing that replaces an outdated or incomplete one.
	relistPause = 5 * time.Second
)

// task restores one object at a time. Only its counters are used by other goroutines.
type task struct {
	def        definition
	tc         connectors.SourceTaskContext
	settings   *settings
	share      share
	bucket     *bucket
	decoders   *decoders
	queueLimit int

	progress   map[series]*progress
	queue      []*object // the first is the current object
	reader     *reader   // of the current object; nil if it is not open
	offsets    *data.LazyOffsets
	nextList   time.Time
	whole      bool  // the last listing queued all that remains
	noMatch    error // why the last listing found nothing
	failure    error // follows the records that were read before it
	tombstones bool  // the risk of their order was reported

	restored, skipped atomic.Int64
}

func (t *task) Start(_ context.Context, tc connectors.SourceTaskContext, config map[string]string) (err error) {
	if t.settings, err = parseSettings(t.def(), config); err != nil {
		return err
	}
	if t.share, err = parseShare(config); err != nil {
		return err
	}
	if t.decoders, err = newDecoders(t.settings); err != nil {
		return err
	}
	client, err := store.New(t.settings.store)
	if err != nil {
		return err
	}
	t.tc, t.bucket = tc, &bucket{client: client, pause: t.settings.store.Pause, tc: tc}
	t.progress, t.queueLimit = make(map[series]*progress), maxQueue
	connectors.RegisterMetrics(tc, t.metrics)
	return nil
}

func (t *task) metrics() []connectors.Metric {
	return []connectors.Metric{
		{Name: "troupe_s3_restore_objects_total", Help: "Objects that were read to their end.",
			Counter: true, Value: float64(t.restored.Load())},
		{Name: "troupe_s3_restore_errors_total", Help: "Errors that behavior.on.error let the task skip.",
			Counter: true, Value: float64(t.skipped.Load())},
	}
}

func (t *task) Poll(ctx context.Context) ([]data.Record, error) {
	if t.failure != nil {
		return nil, t.failure
	}
	if len(t.queue) > 0 {
		var batch []data.Record
		if batch, t.failure = t.read(ctx); len(batch) > 0 {
			return batch, nil
		}
		return nil, t.failure
	}
	if wait := time.Until(t.nextList); wait > 0 {
		retry.Sleep(ctx, min(wait, maxIdle))
		return nil, nil
	}
	s, err := t.list(ctx)
	if ctx.Err() != nil {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return t.adopt(s)
}

// Finished implements [connectors.Finisher].
func (t *task) Finished() (bool, error) { return t.whole && len(t.queue) == 0, t.noMatch }

func (t *task) Stop(context.Context) error {
	t.closeReader()
	if t.bucket != nil {
		t.bucket.client.Close()
	}
	return nil
}

func (t *task) closeReader() {
	if t.reader != nil {
		t.reader.close()
		t.reader = nil
	}
}

// read returns the next records of the current object.
func (t *task) read(ctx context.Context) (batch []data.Record, err error) {
	o, p := t.queue[0], t.queue[0].progress
	opening := t.reader == nil
	if opening {
		if !p.resumes(o.name()) {
			p.begin(o)
		}
		t.reader, t.offsets = newReader(), p.offsets()
		t.checkTombstones(o)
	}
	r := t.reader
	defer context.AfterFunc(ctx, r.cancel)()
	if opening {
		err = r.open(t.bucket, t.decoders, o, p.records)
	}
	batch = t.tc.Batch(min(t.settings.batch, 1000))
	for size := 0; err == nil && len(batch) < t.settings.batch && size < maxBatchBytes; size += r.size() {
		if err = r.next(); err != nil {
			break
		}
		record := data.NewSourceRecord(p.partition, t.offsets.At(r.read), o.topic, nil, data.Null)
		record.Partition = o.partition
		if bad := r.fill(&record); bad != nil {
			if err := t.onError(bad, o.name(), "the record", replaceCure); err != nil {
				return batch, err
			}
			record = data.NewOffsetRecord(p.partition, record.SourceOffset)
		}
		batch, p.records = append(batch, record), r.read
	}
	if err == nil {
		return batch, nil
	}
	return t.end(batch, err)
}

// checkTombstones reports that the objects do not record where a tombstone was among the values of its rotation.
func (t *task) checkTombstones(o *object) {
	if t.tombstones || o.files[valuesPart].Name != "" {
		return
	}
	t.tombstones = true
	connectors.SetRisks(t.tc, "tombstones", []connectors.Finding{{Code: finding.TombstoneOrder, Subject: "tombstones",
		Message: "The order of tombstones among the values of the same rotation is unknown, so a key that has both " +
			"there may be wrongly kept or deleted.",
		Cure: advice.Outside("Compare the keys that have tombstones with their source.")}})
}

const replaceCure = "Replace the object with an intact copy, or correct the settings that describe its format, " +
	"then restart the task."

// end closes the current object, whose reader has returned cause.
func (t *task) end(batch []data.Record, cause error) ([]data.Record, error) {
	o := t.queue[0]
	failure, interrupted := t.reader.storeFailure(), t.reader.ctx.Err() != nil
	t.closeReader()
	switch {
	case failure != nil && interrupted: // the next Poll opens the object again
		return batch, nil
	case errors.Is(failure, store.ErrChanged), errors.Is(failure, store.ErrNotFound):
		advice.Waiting(t.tc, fmt.Sprintf("the object %q was replaced or deleted after it was listed; "+
			"the task lists the bucket again", o.name()), advice.Advice{Cause: advice.NotFound})
		t.queue, t.whole, t.nextList = nil, false, time.Now().Add(min(relistPause, t.settings.interval))
		return batch, nil
	case failure != nil:
		return batch, failure
	case errors.Is(cause, errEnd):
		t.restored.Add(1)
	default:
		if err := t.onError(cause, o.name(), "the rest of the object", replaceCure); err != nil {
			return batch, err
		}
	}
	o.progress.done = true
	t.queue[0], t.queue = nil, t.queue[1:]
	return append(batch, o.progress.offsetRecord()), nil
}

// onError applies behavior.on.error. It returns nil if the task continues without the named loss, which
// concerns the object with this name.
func (t *task) onError(cause error, name, loss, cure string) error {
	if !t.settings.tolerant {
		err := data.Errorf("%v (%s=log skips %s)", cause, onErrorKey, loss)
		return advice.With(err, advice.BadRecord, advice.Restart(cure))
	}
	t.skipped.Add(1)
	connectors.ReportLoss(t.tc, connectors.Finding{Code: finding.RestoreSkipped, Subject: name,
		Message: fmt.Sprintf("Records of the object %s were not restored, because %s skips errors.", name, onErrorKey),
		Cure: advice.Edit("The log gives the reason. To read an intact copy, store it with .replay-1 after the offset "+
			"in its name; with "+onErrorKey+"=fail, the task stops at such an error.", onErrorKey)})
	// The cause can quote a record, so the finding lacks it. An object of bad records must not flood the log.
	if t.reader == nil || !t.reader.warned {
		t.tc.Log().Info("Skipping "+loss+" because of "+onErrorKey, "err", cause.Error())
	}
	if t.reader != nil {
		t.reader.warned = true
	}
	return nil
}
