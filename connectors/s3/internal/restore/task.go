package restore

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/s3/store"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/contract"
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

// common is the state of a task that does not depend on the kind of its objects. Only its counters are used by other
// goroutines.
type common struct {
	tc         connectors.SourceTaskContext
	settings   *settings
	share      share
	bucket     *bucket
	queueLimit int

	nextList time.Time
	whole    bool   // the last listing queued all that remains
	noMatch  error  // why the last listing found nothing
	logged   string // the last object whose skipped error was logged

	restored, skipped atomic.Int64
}

// task restores one object at a time.
type task struct {
	common
	def     definition
	failure error       // follows the records that were read before it
	backup  *backupTask // if it is not nil, it replaces the remaining fields

	decoders  *decoders
	progress  map[series]*progress
	queue     []*object // the first is the current object
	reader    *reader   // of the current object; nil if it is not open
	offsets   *data.LazyOffsets
	unordered bool // the store does not list names in their order
}

var _ contract.Restorer = (*task)(nil)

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
	if t.settings.backup != nil {
		t.backup = newBackupTask(&t.common)
	}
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
	if t.queued() {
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
	if t.backup != nil {
		return nil, t.backup.list(ctx)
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

func (t *task) queued() bool {
	return len(t.queue) > 0 || t.backup != nil && len(t.backup.scan.queue) > 0
}

// OriginalPartitions implements [contract.Restorer].
func (t *task) OriginalPartitions(sourcePartition *data.MapValue) (n int32) {
	if t.backup != nil {
		stored, _ := t.backup.partitions.Load(member(sourcePartition, "topic").Str())
		n, _ = stored.(int32)
	}
	return n
}

// Finished implements [connectors.Finisher].
func (t *task) Finished() (bool, error) { return t.whole && !t.queued(), t.noMatch }

func (t *task) Stop(context.Context) error {
	t.closeReader()
	if t.backup != nil {
		t.backup.close()
	}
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
	if t.backup != nil {
		return t.backup.read(ctx)
	}
	o, p := t.queue[0], t.queue[0].progress
	opening := t.reader == nil
	if opening {
		if !p.resumes(o.name()) {
			p.begin(o)
		}
		t.reader, t.offsets = newReader(), p.offsets()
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

const replaceCure = "Replace the object with an intact copy, or correct the settings that describe its format, " +
	"then restart the task."

// end closes the current object, whose reader has returned cause.
func (t *task) end(batch []data.Record, cause error) ([]data.Record, error) {
	o := t.queue[0]
	file, failure := t.reader.storeFailure()
	interrupted := t.reader.ctx.Err() != nil
	t.closeReader()
	switch {
	case failure != nil && interrupted: // the next Poll opens the object again
		return batch, nil
	case errors.Is(failure, store.ErrChanged), errors.Is(failure, store.ErrNotFound):
		t.queue = nil
		t.listSoon()
		t.reportChanged(o.name())
		return batch, nil
	case errors.Is(failure, store.ErrArchived):
		if err := t.onArchived(file); err != nil {
			return batch, err
		}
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

// listSoon replaces a listing that is outdated or incomplete.
func (t *common) listSoon() {
	t.whole, t.nextList = false, time.Now().Add(min(relistPause, t.settings.interval))
}

func (t *common) reportChanged(name string) {
	advice.Waiting(t.tc, fmt.Sprintf("the object %q was replaced or deleted after it was listed; "+
		"the task lists the bucket again", name), advice.Advice{Cause: advice.NotFound})
}

// onArchived is onError for a file in an archival storage class.
func (t *common) onArchived(name string) error {
	return t.onError(fmt.Errorf("%q is in an archival storage class, such as Glacier", name), name, "the object",
		"Make the object readable, for example with aws s3api restore-object. When that is done, restart the task.")
}

// onError applies behavior.on.error. It returns nil if the task continues without the named loss, which
// concerns the object with this name.
func (t *common) onError(cause error, name, loss, cure string) error {
	if !t.settings.tolerant {
		err := data.Errorf("%v (%s=log skips %s)", cause, onErrorKey, loss)
		return advice.With(err, advice.BadRecord, advice.Restart(cure))
	}
	t.skipped.Add(1)
	again := "store it with .replay-1 after the offset in its name."
	if t.settings.backup != nil {
		again = "put it in the object's place, and " + restoreAgain
	}
	connectors.ReportLoss(t.tc, connectors.Finding{Code: finding.RestoreSkipped, Subject: name,
		Message: fmt.Sprintf("Records of the object %s were not restored, because %s skips errors.", name, onErrorKey),
		Cure: advice.Edit("The log gives the reason. To read an intact copy, "+again+" With "+onErrorKey+
			"=fail, the task stops at such an error.", onErrorKey)})
	// The cause can quote a record, so the finding lacks it. An object of bad records must not flood the log.
	if t.logged != name {
		t.logged = name
		t.tc.Log().Info("Skipping "+loss+" because of "+onErrorKey, "err", cause.Error())
	}
	return nil
}
