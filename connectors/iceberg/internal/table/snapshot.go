package table

import (
	"bytes"
	"cmp"
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/connectors/iceberg/internal/manifest"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
)

// mergedEntries is the number of entries at which a merged manifest is full. It bounds the memory of a merge.
const mergedEntries = 5000

// change is the difference between a snapshot and its parent.
type change struct {
	snapshot int64
	added    []manifest.File
	removed  []*manifest.Entry // only after [Writer.readFiles]
	replaces bool              // the rows stay the same

	summary, properties map[string]string
}

func newSnapshotID() int64 { return rand.Int64N(math.MaxInt64) + 1 }

// publish writes the manifests of a change, and sends the request that commits it.
func (w *Writer) publish(ctx context.Context, b *base, c *change) error {
	s := &meta.Snapshot{ID: c.snapshot, Sequence: b.LastSequence + 1, SchemaID: b.SchemaID,
		ManifestList: newPath(b.Table, "metadata", "-list.avro"), Summary: c.summarize(b.head, w.Connector)}
	if b.head != nil {
		s.Parent, s.Time = &b.head.ID, b.head.Time
	}
	removed := make(map[manifest.ID]bool)
	for _, e := range c.removed {
		removed[e.ID()] = true
	}
	drafts, kept := w.plan(b, c.added, removed)
	var list []manifest.Manifest
	for _, d := range drafts {
		m, err := w.writeManifest(ctx, b, s, d, removed)
		if err != nil {
			return err
		}
		list = append(list, m)
	}
	file, err := manifest.WriteList(b.Table.Table, s, append(list, kept...))
	if err != nil {
		return err
	}
	if err := b.Upload(ctx, s.ManifestList, bytes.NewReader(file)); err != nil {
		return err
	}
	s.Time = max(s.Time, b.LastUpdated, time.Now().UnixMilli()) // the catalog refuses a clock that is behind
	return b.CommitSnapshot(ctx, w.branch, s, c.properties)
}

// draft is a manifest to be written.
type draft struct {
	spec, content int
	added         []manifest.File
	merged        []manifest.Manifest
	entries       int
}

// plan returns the manifests to write and to keep. A manifest is rewritten if it has a removed file, or if it is one of
// too many small ones.
func (w *Writer) plan(b *base, added []manifest.File,
	removed map[manifest.ID]bool) (drafts []*draft, kept []manifest.Manifest) {
	place := func(spec, content, entries int) *draft {
		for _, d := range drafts {
			if d.spec == spec && d.content == content && d.entries+entries <= mergedEntries {
				d.entries += entries
				return d
			}
		}
		drafts = append(drafts, &draft{spec: spec, content: content, entries: entries})
		return drafts[len(drafts)-1]
	}
	for _, f := range added {
		d := place(f.SpecID, f.Content, 1)
		d.added = append(d.added, f)
	}
	merges, isRemoved := b.needsMerge(), func(e manifest.Entry) bool { return removed[e.ID()] }
	for _, m := range b.list {
		if merges && isSmall(m) || slices.ContainsFunc(w.manifests[idOf(m)], isRemoved) {
			d := place(m.SpecID, m.Content, m.Live())
			d.merged = append(d.merged, m)
		} else {
			kept = append(kept, m)
		}
	}
	return drafts, kept
}

func isSmall(m manifest.Manifest) bool { return m.Live() <= mergedEntries/2 }

func (b *base) needsMerge() bool {
	var small int64
	for _, m := range b.list {
		if isSmall(m) {
			small++
		}
	}
	return small >= meta.Number(b.Properties, "commit.manifest.min-count-to-merge", 100) &&
		strings.EqualFold(cmp.Or(b.Properties["commit.manifest-merge.enabled"], "true"), "true")
}

func (w *Writer) writeManifest(ctx context.Context, b *base, s *meta.Snapshot, d *draft,
	removed map[manifest.ID]bool) (m manifest.Manifest, _ error) {
	p, err := b.Partitioning(d.spec)
	if err != nil {
		return m, err
	}
	old, err := w.entries(ctx, b.Table, d.merged)
	if err != nil {
		return m, err
	}
	entries := slices.Concat(old...)
	for i := range entries {
		if e := &entries[i]; removed[e.ID()] {
			e.Status, e.Snapshot = manifest.Deleted, &s.ID
		}
	}
	for _, f := range d.added {
		entries = append(entries, manifest.Entry{Status: manifest.Added, Snapshot: &s.ID, File: f})
	}
	file, m, err := manifest.Write(b.Version, p, s, entries)
	if err != nil {
		return m, err
	}
	m.Path = newPath(b.Table, "metadata", "-m0.avro")
	return m, b.Upload(ctx, m.Path, bytes.NewReader(file))
}
