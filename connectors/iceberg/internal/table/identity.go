package table

import (
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/finding"
)

// A table's offsets disappear with it. So the worker stores the UUID of each written table beside the ids of the
// connector's topics, whose names have no colon.
const knownPrefix = "iceberg:"

// KnownUUID returns the UUID that the table had at the connector's last commit, or "".
func (w *Writer) KnownUUID() string {
	if keeper, ok := w.tc.(contract.LogKeeper); ok {
		return keeper.KnownLogs()[knownPrefix+w.name].ID
	}
	return ""
}

func (w *Writer) setKnownUUID(uuid string) {
	if keeper, ok := w.tc.(contract.LogKeeper); ok {
		keeper.SetKnownLog(knownPrefix+w.name, finding.Log{ID: uuid})
	}
}

// ReportDropped reports that the written table is gone, and forgets it.
func (w *Writer) ReportDropped() {
	w.reportReset("it was dropped or renamed")
	w.setKnownUUID("")
}
