package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/objects/backup"
	"github.com/troupeio/troupe/connectors/internal/s3/store"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// backupTask restores the objects of package backup. Each record has its original offset there, so objects may overlap,
// and a partition's progress is one number. Only partitions is used by other goroutines.
type backupTask struct {
	*common
	cursors map[backup.Series]*cursor
	scan    *backupScan      // the last one; the first object of its queue is the current one
	waiting map[*cursor]bool // for a missing object

	// The state of the current object; nil if it is not open.
	download *download
	cancel   context.CancelFunc // of the download, which spans several polls
	records  *backup.Reader

	partitions sync.Map // the number of partitions as int32, by topic name
}

func newBackupTask(c *common) *backupTask {
	return &backupTask{common: c, cursors: make(map[backup.Series]*cursor), scan: new(backupScan),
		waiting: make(map[*cursor]bool)}
}

var errPostponed = errors.New("the previous object may still arrive")

// read returns the next records of the current object.
func (b *backupTask) read(ctx context.Context) (batch []data.Record, err error) {
	seg, c := b.scan.queue[0], b.scan.queue[0].cursor
	if b.download == nil {
		lasting, cancel := context.WithCancel(context.Background())
		b.download, b.cancel = b.bucket.download(lasting, seg.object), cancel
	}
	defer context.AfterFunc(ctx, b.cancel)()
	if b.records == nil {
		if err := b.open(seg); err != nil {
			return b.end(nil, err)
		}
	}
	batch = b.tc.Batch(min(b.settings.batch, 1000))
	for total := 0; len(batch) < b.settings.batch && total < maxBatchBytes; {
		record := data.NewSourceRecord(c.partition, data.SourceOffset{}, c.Topic, nil, data.Null)
		offset, size, err := b.records.Next(&record)
		if err != nil {
			return b.end(batch, err)
		}
		if offset >= c.next && b.settings.backup.overlaps(record.Timestamp, record.Timestamp) {
			c.next, total = offset+1, total+size
			record.Partition, record.SourceOffset = c.Partition, data.LongOffset(nextMember, c.next)
			batch = append(batch, record)
		}
	}
	return batch, nil
}

// open reads an object's header. It returns io.EOF if none of the records is needed.
func (b *backupTask) open(seg segment) (err error) {
	if b.records, err = backup.Open(b.download, seg.Name); err != nil {
		return err
	}
	h := b.records.Header
	if !b.follows(seg, h) {
		return errPostponed
	}
	if seg.Last < seg.cursor.next || !b.settings.backup.overlaps(h.MinTimestamp, h.MaxTimestamp) {
		return io.EOF
	}
	t := b.scan.topics[seg.Topic]
	if t.partitions == 0 {
		newest := b.bucket.download(b.download.ctx, t.newest.object)
		defer newest.close()
		if r, err := backup.Open(newest, t.newest.Name); err == nil { // its own task reports an error
			t.partitions = r.Header.Partitions
		} else if err := newest.ctx.Err(); err != nil {
			return err
		}
	}
	t.partitions = max(t.partitions, t.newest.Partition+1, h.Partitions)
	b.partitions.Store(seg.Topic, t.partitions)
	return nil
}

// follows reports whether the restore may continue with an object, and raises a finding for the records that are
// missing up to its end. The sink uploads several objects at once, so a recent gap may still be filled.
func (b *backupTask) follows(seg segment, h backup.Header) bool {
	c, begins := seg.cursor, h.PreviousEnd
	if begins == 0 || begins > seg.First { // the sink did not continue after another object
		if begins = seg.First; c.next == unknown {
			begins = unknown
		}
	}
	if begins > c.next {
		f := gap(c, c.next, begins-1, "objects are missing or the sink's offset was moved")
		if age := b.scan.begun.Sub(seg.object.Modified); max(age, 0) < b.settings.backup.gapWait {
			b.wait(seg, f, age)
			return false
		}
		if c.next != unknown || b.settings.backup.from < h.MinTimestamp {
			connectors.ReportLoss(b.tc, f)
		}
	}
	b.endWait(c)
	if lost := h.Lost; lost != nil && lost[1] >= c.next {
		f := gap(c, max(lost[0], c.next), lost[1], "Kafka deleted them before the sink had stored them")
		f.Cure = advice.Outside("Have the producer or source send the records again.")
		connectors.ReportLoss(b.tc, f)
	}
	if seg.First < min(h.PreviousEnd, c.next) {
		connectors.ReportLoss(b.tc, connectors.Finding{Code: finding.LogTruncated, Subject: c.String(),
			Message: fmt.Sprintf("The offsets of %s went back from %d to %d during the backup, and only one record "+
				"is restored for each offset.", c, h.PreviousEnd, seg.First),
			Cure: advice.Outside("Compare the partition's objects that have these offsets.")})
	}
	return true
}

const restoreAgain = "restore into a new topic with a new connector."

// gap returns the finding for missing offsets. first is unknown if they precede the partition's first object.
func gap(c *cursor, first, last int64, cause string) connectors.Finding {
	f := connectors.Finding{Code: finding.ArchiveGap, Subject: c.String(),
		Message: fmt.Sprintf("The backup of %s lacks the offsets up to %d, because %s.", c, last, cause),
		Cure: advice.Outside("Put the objects back, or let the sink store these offsets if Kafka still has them. " +
			"Then " + restoreAgain)}
	if first != unknown {
		f.Count, f.Offsets = last-first+1, &connectors.OffsetRange{First: first, Last: last}
		f.Message = fmt.Sprintf("The backup of %s lacks offsets %d to %d, because %s.", c, first, last, cause)
	}
	return f
}

// wait reports that an object, which was uploaded age ago, lacks its predecessor.
func (b *backupTask) wait(seg segment, f connectors.Finding, age time.Duration) {
	b.waiting[seg.cursor] = true
	if age < relistPause { // usual while the sink runs
		return
	}
	until := seg.object.Modified.Add(b.settings.backup.gapWait).UTC().Format(time.RFC3339)
	f.Cure = advice.Set("Check that the sink runs. To continue without the records, set "+gapWaitKey+"=0.",
		gapWaitKey, "0")
	connectors.SetRisks(b.tc, seg.cursor.String(), []connectors.Finding{f})
	advice.Waiting(b.tc, fmt.Sprintf("the object before %q is missing; the partition waits for its upload until %s",
		seg.object.Name, until), advice.Advice{Cause: advice.NotFound, Cures: []advice.Cure{f.Cure}})
}

func (b *backupTask) endWait(c *cursor) {
	if !b.waiting[c] {
		return
	}
	connectors.SetRisks(b.tc, c.String(), nil)
	if delete(b.waiting, c); len(b.waiting) == 0 {
		connectors.Waiting(b.tc, "")
	}
}

// end closes the current object, whose reading has returned cause.
func (b *backupTask) end(batch []data.Record, cause error) ([]data.Record, error) {
	seg, c := b.scan.queue[0], b.scan.queue[0].cursor
	failure, interrupted := b.download.failure, b.download.ctx.Err() != nil
	b.close()
	var err error
	switch name := seg.object.Name; {
	case interrupted: // the next Poll opens the object again
		return batch, nil
	case errors.Is(cause, errPostponed), errors.Is(failure, store.ErrChanged), errors.Is(failure, store.ErrNotFound):
		b.scan.queue = slices.DeleteFunc(b.scan.queue, func(other segment) bool { return other.cursor == c })
		b.listSoon()
		if failure != nil {
			b.reportChanged(name)
		}
		return batch, nil
	case errors.Is(failure, store.ErrArchived):
		err = b.onArchived(name)
	case failure != nil:
		err = failure
	case cause == io.EOF: //nolint:errorlint // a wrapped io.EOF comes from a damaged header
		b.restored.Add(1)
	default:
		err = b.onError(fmt.Errorf("reading %q: %w", name, cause), name, "the rest of the object",
			"Replace the object with an intact copy, then restart the task.")
	}
	if err != nil {
		return batch, err
	}
	b.endWait(c)
	b.scan.queue, c.next = b.scan.queue[1:], max(c.next, seg.Last+1)
	return append(batch, data.NewOffsetRecord(c.partition, data.LongOffset(nextMember, c.next))), nil
}

func (b *backupTask) close() {
	if b.download != nil {
		b.download.close()
		b.cancel()
		b.download, b.cancel, b.records = nil, nil, nil
	}
}
