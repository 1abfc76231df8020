package snapshot

import (
	"strconv"

	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/internal/cdc/notify"
)

// InSequence runs a snapshot for a database that has no consistent view and keeps its own progress. It calls read with
// the index of each table, and publishes the status, the metrics and the notifications. read reports its rows to count.
func InSequence(r *cdc.Run, kind string, tables []Table, read func(table int, count func(rows int)) error) (err error) {
	p, notifier := newReport(r, kind, tables, 0), notify.New(r)
	defer func() { p.end(err == nil) }()
	if err := notifier.Send("", notify.Initial, notify.Started); err != nil {
		return err
	}
	for i, t := range tables {
		var total int64
		p.begin(t)
		if err := read(i, func(rows int) { total += int64(rows); p.add(t, total, rows) }); err != nil {
			return err
		}
		p.done(t.ID)
		if err := notifier.Send("", notify.Initial, notify.TableScanned, "scanned_collection", t.ID.String(),
			"total_rows_scanned", strconv.FormatInt(total, 10), "status", "SUCCEEDED"); err != nil {
			return err
		}
	}
	return notifier.Send("", notify.Initial, notify.Completed)
}
