package table

import (
	"context"
	"fmt"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/iceberg/internal/catalog"
	"github.com/troupeio/troupe/connectors/iceberg/internal/manifest"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
)

// base is the snapshot on which an attempt builds.
type base struct {
	*catalog.Table
	head *meta.Snapshot // nil in an empty table
	list []manifest.Manifest

	// The following fields are set by [Writer.readFiles].
	data, deletes []*manifest.Entry
	byTarget      map[string][]*manifest.Entry // the position deletes for one data file
	byPartition   map[string][]*manifest.Entry // the position deletes for several
	lastEquality  int64                        // the highest sequence number of equality deletes
}

// manifestID identifies the entries of a manifest. They get row ids when their table is upgraded.
type manifestID struct {
	path      string
	hasRowIDs bool
}

func idOf(m manifest.Manifest) manifestID { return manifestID{m.Path, m.FirstRowID != nil} }

// open reads the manifest list of the branch, and drops other manifests from the cache.
func (w *Writer) open(ctx context.Context, t *catalog.Table) (*base, error) {
	if err := t.Writable(w.branch); err != nil {
		return nil, connectors.ConfigError("%w", err)
	}
	b := &base{Table: t, head: t.Head(w.branch)}
	if b.head != nil {
		file, err := t.Read(ctx, b.head.ManifestList, 0, -1)
		if err != nil {
			return nil, err
		}
		if b.list, err = manifest.ReadList(file); err != nil {
			return nil, connectors.ConfigError("reading %s: %v", b.head.ManifestList, err)
		}
	}
	kept := make(map[manifestID][]manifest.Entry)
	for _, m := range b.list {
		kept[idOf(m)] = w.manifests[idOf(m)]
	}
	w.manifests = kept
	return b, nil
}

// entries returns the live entries of each manifest. The caller must not modify them.
func (w *Writer) entries(ctx context.Context, t *catalog.Table, list []manifest.Manifest) ([][]manifest.Entry, error) {
	out := make([][]manifest.Entry, len(list))
	return out, w.eachFile(ctx, len(list), func(ctx context.Context, i int) error {
		m := list[i]
		if out[i] = w.manifests[idOf(m)]; out[i] != nil {
			return nil
		}
		file, err := t.Read(ctx, m.Path, 0, -1)
		if err != nil {
			return err
		}
		p, err := t.Partitioning(m.SpecID)
		if err == nil {
			out[i], err = manifest.Read(file, m, p)
		}
		if err != nil {
			return connectors.ConfigError("reading %s: %v", m.Path, err)
		}
		return nil
	})
}

// readFiles reads all manifests of b, and caches them.
func (w *Writer) readFiles(ctx context.Context, b *base) error {
	all, err := w.entries(ctx, b.Table, b.list)
	if err != nil {
		return err
	}
	b.byTarget, b.byPartition = make(map[string][]*manifest.Entry), make(map[string][]*manifest.Entry)
	for n, entries := range all {
		w.manifests[idOf(b.list[n])] = entries
		for i := range entries {
			b.add(&entries[i])
		}
	}
	return nil
}

func (b *base) add(e *manifest.Entry) {
	if e.Content == manifest.Data {
		b.data = append(b.data, e)
		return
	}
	b.deletes = append(b.deletes, e)
	switch target := e.Target(); {
	case e.Content != manifest.PositionDeletes:
		b.lastEquality = max(b.lastEquality, *e.Sequence)
	case target != "":
		b.byTarget[target] = append(b.byTarget[target], e)
	default:
		b.byPartition[partitionOf(e)] = append(b.byPartition[partitionOf(e)], e)
	}
}

func partitionOf(e *manifest.Entry) string { return fmt.Sprint(e.SpecID, e.Partition) }

// deletesOf returns the position deletes that apply to a data file. A deletion vector replaces all others.
func (b *base) deletesOf(f *manifest.Entry) (out []*manifest.Entry) {
	for _, candidates := range [][]*manifest.Entry{b.byTarget[f.Path], b.byPartition[partitionOf(f)]} {
		for _, d := range candidates {
			if d.Offset != nil {
				return []*manifest.Entry{d}
			}
			if *d.Sequence >= *f.Sequence {
				out = append(out, d)
			}
		}
	}
	return out
}

// version returns a text that changes when work on a data file's rows becomes outdated.
func (b *base) version(f *manifest.Entry) string {
	text := fmt.Sprint(b.Version, *f.Sequence < b.lastEquality)
	for _, d := range b.deletesOf(f) {
		text += " " + d.Path
	}
	return text
}

// openFiles is open followed by readFiles.
func (w *Writer) openFiles(ctx context.Context, t *catalog.Table) (*base, error) {
	b, err := w.open(ctx, t)
	if err != nil {
		return nil, err
	}
	return b, w.readFiles(ctx, b)
}
