package verify

import (
	"context"
	"time"

	"github.com/troupeio/troupe/internal/retry"
	"github.com/troupeio/troupe/internal/rowcheck"
)

// verifyTable compares a table's rows, and lists the targets whose last table it is.
func (r *run) verifyTable(ctx context.Context, t *table) error {
	var suspects []*row
	var filtered int64
	err := r.scan(ctx, t, func(key rowcheck.Key, o *outcome) error {
		r.report.Read++
		if o.result() == Filtered {
			filtered++
			return nil
		}
		g := r.targetOf(t, o)
		if o.ID != "" {
			g.seen.add(o.ID)
		}
		if o.result() == Equal {
			g.Counts[Equal]++
		} else if suspects = append(suspects, newRow(t, key, g)); len(suspects) >= t.batch {
			defer func() { suspects = nil }()
			return r.judge(ctx, suspects)
		}
		return nil
	})
	if err != nil || !t.scanned {
		return err
	}
	if err := r.judge(ctx, suspects); err != nil {
		return err
	}
	if !t.tentative || len(t.targets) > 0 {
		r.targetOf(t, &outcome{}).Counts[Filtered] += filtered
	}
	for _, g := range t.targets {
		if g.scanned() {
			if err := r.survey(ctx, g); err != nil {
				return err
			}
		}
	}
	return nil
}

// scan compares a table in chunks, and rests as long as each one took. It sets t.scanned unless the table is refused.
func (r *run) scan(ctx context.Context, t *table, each func(rowcheck.Key, *outcome) error) error {
	for after := rowcheck.Key(""); ; {
		r.doing("comparing " + t.Name)
		begun := time.Now()
		rows, outcomes, next, err := r.compareChunk(ctx, t, after)
		if rowcheck.Refused(err) && ctx.Err() == nil {
			r.refuse(t, err)
			return nil
		} else if err != nil {
			return err
		}
		took := time.Since(begun)
		for i := range rows {
			if err := each(rows[i].Key, &outcomes[i]); err != nil {
				return err
			}
		}
		if after = next; next == "" {
			t.scanned = true
			return nil
		}
		if !retry.Sleep(ctx, took) {
			return ctx.Err()
		}
	}
}

func (r *run) compareChunk(ctx context.Context, t *table, after rowcheck.Key) (
	rows []rowcheck.SourceRow, outcomes []outcome, next rowcheck.Key, err error) {
	err = persist(ctx, func() (err error) {
		rows, next, err = t.source.Reader.Scan(ctx, t.Name, after, chunkRows)
		return err
	})
	if err != nil {
		return nil, nil, "", err
	}
	if next != "" { // wide rows make short chunks
		t.batch = min(t.batch, max(1, 4*len(rows)))
	}
	outcomes, err = r.Sink.compare(ctx, t, rows)
	var unequal []rowcheck.SourceRow
	for i := range outcomes {
		if result := outcomes[i].result(); result == Missing || result == Changed {
			unequal = append(unequal, rows[i])
		}
	}
	if err == nil && len(unequal) > 0 { // the first rows may not have shown every unstable column
		pause := time.Second
		if t.timed {
			pause = 0
		}
		t.timed, err = true, r.Sink.findUnstable(ctx, t, unequal, pause)
	}
	return rows, outcomes, next, err
}
