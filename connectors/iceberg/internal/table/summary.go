package table

import (
	"maps"
	"strconv"

	"github.com/google/uuid"

	"github.com/troupeio/troupe/connectors/iceberg/internal/manifest"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
)

// counts has the figures of some files, by their names in a summary.
type counts map[string]int64

func (c counts) add(f *manifest.File) {
	files, rows, size := "delete-files", "equality-deletes", f.Size
	switch f.Content {
	case manifest.Data:
		files, rows = "data-files", "records"
	case manifest.PositionDeletes:
		if rows = "position-deletes"; f.Length != nil {
			size = *f.Length
		}
	}
	c[files]++
	c[rows] += f.Rows
	c["files-size"] += size
}

// summarize returns the summary of a change's snapshot. Some readers count rows by its totals.
func (c *change) summarize(parent *meta.Snapshot, connector string) map[string]string {
	added, removed := counts{}, counts{}
	for i := range c.added {
		added.add(&c.added[i])
	}
	for _, e := range c.removed {
		removed.add(&e.File)
	}
	out := map[string]string{"operation": c.operation(added), "troupe.connector": connector,
		"kafka.connect.commit-id": uuid.NewString()}
	maps.Copy(out, c.summary)
	for name, verb := range map[string]string{"data-files": "deleted-", "records": "deleted-", "files-size": "removed-",
		"delete-files": "removed-", "position-deletes": "removed-", "equality-deletes": "removed-"} {
		if added[name] > 0 {
			out["added-"+name] = strconv.FormatInt(added[name], 10)
		}
		if removed[name] > 0 {
			out[verb+name] = strconv.FormatInt(removed[name], 10)
		}
		before := "0"
		if parent != nil {
			before = parent.Summary["total-"+name]
		}
		if total, err := strconv.ParseInt(before, 10, 64); err == nil && total >= removed[name] {
			out["total-"+name] = strconv.FormatInt(total+added[name]-removed[name], 10)
		}
	}
	return out
}

// operation matters to other writers, which look for conflicting deletes only in overwrites and deletes.
func (c *change) operation(added counts) string {
	switch {
	case c.replaces:
		return "replace"
	case len(c.removed) == 0 && added["delete-files"] == 0:
		return "append"
	case added["data-files"] == 0:
		return "delete"
	}
	return "overwrite"
}
