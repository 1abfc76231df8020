// Package table commits batches of changes to Iceberg tables, each exactly once.
//
// A commit stores the batch's Kafka offsets in a table property, in the request that adds its snapshot. Each attempt
// loads the table, compares the stored offsets with the batch's, and asserts the snapshot that it has loaded. So a
// repeated request, a late one and a partition's former owner add nothing twice. No file is ever deleted, because a
// request whose outcome is unknown may refer to it.
//
// Upserts delete rows by position. Each attempt looks the keys up in the files of the asserted snapshot, which covers
// every change by other writers.
package table

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/iceberg/internal/catalog"
	"github.com/troupeio/troupe/connectors/iceberg/internal/manifest"
	"github.com/troupeio/troupe/connectors/iceberg/internal/settings"
	"github.com/troupeio/troupe/connectors/internal/spool"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/retry"
)

const (
	// parallelism is the number of files that a task writes or reads at once.
	parallelism = 4
	// maxConflicts is the number of attempts after which a commit reports that it waits.
	maxConflicts = 10
)

// ErrStale means that a batch cannot be committed, and that its records must be read again.
var ErrStale = errors.New("another task has written the records, or the table or its id columns were replaced")

// Shared is the part that the writers of one task have in common.
type Shared struct {
	Catalog    *catalog.Client
	Connector  string
	Properties map[string]string // take precedence over the tables' properties
	// Rows holds the rows of batches.
	Rows *spool.Spool

	tc    any          // receives findings
	files *spool.Spool // holds indexes and temporary files
	jobs  chan struct{}
}

// NewShared sends no request. tc is a task's context, or nil.
func NewShared(c *settings.Config, tc any) (*Shared, error) {
	client, err := catalog.New(c.Catalog)
	if err != nil {
		return nil, err
	}
	create := func() (spool.File, error) { return spool.Unlinked(connectors.SpillDir(tc)) }
	return &Shared{Catalog: client, Connector: c.Name, Properties: c.Write, Rows: spool.New(create), tc: tc,
		files: spool.New(create), jobs: make(chan struct{}, parallelism)}, nil
}

// Close frees the connections and the spill files. No writer may be in use.
func (s *Shared) Close() error {
	s.Catalog.Close()
	return errors.Join(s.Rows.Close(), s.files.Close())
}

// Each calls f concurrently for the numbers below n, and returns the first error. A panic becomes an error.
func Each(ctx context.Context, n int, f func(ctx context.Context, i int) error) error {
	g, groupCtx := errgroup.WithContext(ctx)
	g.SetLimit(parallelism)
	for i := 0; i < n && groupCtx.Err() == nil; i++ {
		g.Go(func() (err error) {
			defer func() {
				if p := recover(); p != nil {
					err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
				}
			}()
			return f(groupCtx, i)
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}

// eachFile is Each within the task's limit of concurrent file jobs, which bounds its memory.
func (s *Shared) eachFile(ctx context.Context, n int, f func(ctx context.Context, i int) error) error {
	return Each(ctx, n, func(ctx context.Context, i int) error {
		select {
		case s.jobs <- struct{}{}:
			defer func() { <-s.jobs }()
			return f(ctx, i)
		case <-ctx.Done():
			return ctx.Err()
		}
	})
}

// Writer commits to one branch of one table. Calls of Commit, Compact and Forget must not overlap.
type Writer struct {
	*Shared
	name, branch string
	index        index
	manifests    map[manifestID][]manifest.Entry // a cache
}

// Writer returns a writer for a table.
func (s *Shared) Writer(t settings.Table) *Writer {
	return &Writer{Shared: s, name: t.Name, branch: t.Branch, index: index{spool: s.files, parts: map[string]*part{}}}
}

// retry calls attempt with the current table until it has no conflict with another commit.
func (w *Writer) retry(ctx context.Context, attempt func(*catalog.Table) error) error {
	backoff := retry.Backoff{Initial: 20 * time.Millisecond, Max: time.Second, Jitter: 0.9}
	var failed error
	var sequence int64
	for n := range maxConflicts {
		t, err := w.Catalog.Load(ctx, w.name)
		if err != nil {
			return err
		}
		if catalog.IsRejected(failed) && t.LastSequence == sequence {
			return failed
		}
		if sequence, failed = t.LastSequence, attempt(t); !catalog.IsConflict(failed) && !catalog.IsRejected(failed) {
			return failed
		}
		if !retry.Sleep(ctx, backoff.Delay(n)) {
			return ctx.Err()
		}
	}
	return advice.With(connectors.Retriable(errors.New("commits keep conflicting with other commits")), advice.Slow,
		advice.Edit("Commit less often, or with fewer tasks.", settings.Interval, "tasks.max"))
}

// Commit makes a batch visible. After a retriable error, call it again with the same batch. See [ErrStale].
func (w *Writer) Commit(ctx context.Context, b *Batch) error {
	err := w.upload(ctx, b)
	if err == nil {
		err = w.retry(ctx, func(t *catalog.Table) error { return w.attempt(ctx, t, b) })
	}
	if err == nil {
		w.setKnownUUID(b.uuid)
	}
	if lost, ok := errors.AsType[lostCommit](err); ok {
		return w.reportLostCommit(ctx, lost)
	}
	if catalog.IsNotFound(err) {
		return ErrStale
	}
	return err
}

// upload writes the data files that an earlier call has not written.
func (w *Writer) upload(ctx context.Context, b *Batch) error {
	t, err := w.Catalog.Load(ctx, w.name)
	if err != nil {
		return err
	}
	if t.UUID != b.uuid {
		return ErrStale
	}
	if err := w.index.use(t, b.Key); err != nil {
		return err
	}
	return w.eachFile(ctx, len(b.groups), func(ctx context.Context, i int) (err error) {
		if g := b.groups[i]; g.rows.Size() > 0 {
			if g.files, err = w.writeFiles(ctx, t, g.layout, g.partition, b.rowsOf(g)); err == nil {
				g.rows.Reset()
			}
		}
		return err
	})
}

func (w *Writer) attempt(ctx context.Context, t *catalog.Table, b *Batch) error {
	if t.UUID != b.uuid {
		return ErrStale
	}
	offsets, err := w.Offsets(t)
	if err != nil || t.Snapshot(b.snapshot) != nil {
		return err
	}
	if committed, err := offsets.check(b.Ranges); committed || err != nil {
		return err
	}
	base, err := w.open(ctx, t)
	if err != nil {
		return err
	}
	c := &change{snapshot: b.snapshot}
	for _, g := range b.groups {
		c.added = append(c.added, g.files...)
	}
	if b.truncates || b.Keys() > 0 {
		if err := w.deleteRows(ctx, base, b, c); err != nil {
			return err
		}
	}
	if err := w.inspect(ctx, base, b, offsets); err != nil {
		return err
	}
	if len(b.Ranges) > 0 {
		offsets.advance(b)
		c.properties, c.summary = w.property(offsets), describeRanges(b.Ranges, offsets)
	}
	return w.publish(ctx, base, c)
}

// describeRanges returns the summary entries that show a batch's records to people.
func describeRanges(ranges map[Source]*Range, stored Offsets) map[string]string {
	var texts []string
	for s, r := range ranges {
		texts = append(texts, fmt.Sprintf("%s-%d:%d-%d", s.Topic, s.Partition, r.First, r.Next-1))
	}
	slices.Sort(texts)
	summary := map[string]string{"troupe.records": strings.Join(texts, ",")}
	if ms := stored.validThrough(ranges); ms > 0 {
		summary["kafka.connect.valid-through-ts"] = time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z")
	}
	return summary
}
