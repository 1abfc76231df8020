package engine

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/spool"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/retry"
	"github.com/troupeio/troupe/internal/seldom"
)

// minPause keeps retry.backoff.ms=0 from flooding a store that is down.
const minPause = 50 * time.Millisecond

// sender encodes and uploads single objects. It is safe for concurrent use.
type sender struct {
	tc       connectors.SinkTaskContext
	options  *Options
	spool    *spool.Spool
	metrics  *metrics
	uploader *uploader
	// overdrawn is set while an encoded file exceeds the budget because the disk is full. One file may do that:
	// otherwise a disk that the task's own rows have filled would never be freed.
	overdrawn atomic.Bool
	// metadataChecked is set once the task has looked up an object of its own.
	metadataChecked atomic.Bool
}

// send uploads an object's files and tags. It returns during an outage only if ctx ends.
func (s *sender) send(ctx context.Context, o *object) error {
	own, err := s.originOf(ctx, o)
	if err != nil {
		return err
	}
	if err := o.batch.queue.start.Load().verify(ctx, s, own); err != nil {
		return err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.partial {
		if stored, err := s.exists(ctx, o, own); stored || err != nil {
			return err
		}
	}
	for _, i := range uploadOrder {
		if o.files[i].Name == "" {
			continue
		}
		if err := s.sendFile(ctx, o.files[i], &o.parts[i], o.batch, own); err != nil {
			return err
		}
	}
	if o.tags == nil {
		return nil
	}
	tag := func() error { return s.options.Store.Tag(ctx, o.files[Values].Name, o.tags) }
	if !s.options.IgnoreTagErrors {
		return s.persist(ctx, tag)
	}
	if err := tag(); err != nil && ctx.Err() == nil {
		seldom.Log(s.tc.Log(), slog.LevelWarn, "an object was stored without its tags", "err", err)
	}
	return nil
}

// exists reports whether the store has an object whose first records Kafka has deleted. A role that may only write
// gets false, and a loss is reported.
func (s *sender) exists(ctx context.Context, o *object, own origin) (bool, error) {
	stored, err := s.stat(ctx, o.name())
	if err != nil && ctx.Err() == nil && !errors.Is(err, ErrNotFound) {
		// The object's name can contain a record's key, so the finding lacks it.
		s.tc.Log().Info("an object cannot be looked up", "object", o.name(), "err", err)
		tp := o.batch.queue.tp.String()
		connectors.ReportLoss(s.tc, connectors.Finding{Code: finding.ObjectReplaced, Subject: tp,
			Message: fmt.Sprintf("Kafka deleted the first records of an unfinished upload of %s, and the object that "+
				"starts at offset %d was written without them, over any complete copy.", tp, o.first),
			Cure: advice.Outside("Restore the object's earlier version, if the bucket has one. Allow the connector " +
				"to read objects, so that it keeps a complete copy.")})
	}
	if err != nil {
		return false, ctx.Err()
	}
	if _, err := own.compare(o.name(), stored); err != nil {
		return false, err
	}
	other, known := stored.origin()
	return !known || other.last >= own.last, nil // an earlier rebuild may have cut the object short
}

func (s *sender) stat(ctx context.Context, name string) (stored Info, err error) {
	err = s.persist(ctx, func() (err error) {
		stored, err = s.options.Store.Stat(ctx, name)
		return err
	})
	return stored, err
}

func (s *sender) sendFile(ctx context.Context, f File, p *part, b *batch, own origin) error {
	staged := &stage{sender: s, buffer: s.spool.Buffer()}
	defer staged.reset()
	if err := s.persist(ctx, func() error { return staged.prepare(ctx, f, p) }); err != nil {
		return err
	}
	body := &staged.file
	put := func(upload Upload) error {
		begun := time.Now()
		if err := s.options.Store.Put(ctx, f.Name, body, body.Size(), upload); err != nil {
			return err
		}
		s.metrics.uploads.Add(1)
		s.metrics.uploadedBytes.Add(body.Size())
		s.metrics.uploadNanos.Add(int64(time.Since(begun)))
		return nil
	}
	if !s.options.Overwrite {
		var err error
		if own.checksum, err = p.checksum(ctx); err != nil {
			return fmt.Errorf("reading the rows of %q: %w", f.Name, err)
		}
		guarded := &guardedFile{sender: s, name: f.Name, own: own, batch: b, put: put}
		return s.persist(ctx, func() error { return guarded.upload(ctx) })
	}
	return s.persist(ctx, func() error {
		if err := s.uploader.confirm(b, time.Now().Add(-confirmEvery)); err != nil {
			return err
		}
		return put(Upload{})
	})
}

// persist repeats a call until it does not fail with an outage.
func (s *sender) persist(ctx context.Context, call func() error) error {
	for first := true; ; first = false {
		if err := ctx.Err(); err != nil {
			return err
		}
		err := call()
		if !connectors.IsRetriable(err) || ctx.Err() != nil {
			return err
		}
		s.uploader.outage(err, first)
		if first {
			defer s.uploader.outageEnded()
		}
		s.metrics.retries.Add(1)
		retry.Sleep(ctx, max(s.options.Pause, minPause))
	}
}
