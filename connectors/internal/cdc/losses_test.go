package cdc

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupeio/troupe/codec/data"
)

func lossesOf(tc taskContext) (out []string) {
	for _, f := range tc.Losses() {
		out = append(out, f.Code+" "+f.Subject)
	}
	slices.Sort(out)
	return out
}

func TestGapIsReportedBeforeTheNewStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newContext(t, data.NewStringMap("done", data.OfInt64(1)))
		db := &fakeDatabase{gap: func(*data.MapValue) error { return errors.New("gap") }}
		var got []string
		db.snapshot = func(r *Run, _ Plan) error {
			got = lossesOf(tc)
			return r.Emitter.Checkpoint(nil)
		}
		mustPoll(t, start(t, db, tc, "snapshot.mode=when_needed"), time.Second)
		expectLines(t, "losses", got, []string{"deletes_missed " + AllTables, "rows_missing s.a"})
	})
}

func TestToleratedChangesAreLosses(t *testing.T) {
	const deletes, rows = "deletes_missed s.a", "rows_missing s.a"
	for _, c := range []struct {
		op      Op
		skipped string
		want    []string
	}{
		{Update, "t", []string{rows}}, {Delete, "t", []string{deletes}}, {AnyOp, "t", []string{deletes, rows}},
		{Delete, "d", nil}, {AnyOp, "d", []string{rows}},
	} {
		synctest.Test(t, func(t *testing.T) {
			db := &fakeDatabase{stream: func(ctx context.Context, r *Run) error {
				return errors.Join(r.Tolerate("s.a", c.op, data.Errorf("bad")), block(ctx, r.Emitter))
			}}
			tc := newContext(t, nil)
			mustPoll(t, start(t, db, tc, "event.processing.failure.handling.mode=skip",
				"skipped.operations="+c.skipped), time.Second)
			expectLines(t, fmt.Sprint(c), lossesOf(tc), c.want)
		})
	}
}

func TestNoMatchSuggestsTheWholeName(t *testing.T) {
	all := []TableID{{"public", "orders"}, {"public", "a,b"}, {"public", "twice"}, {"other", "twice"}}
	for list, want := range map[string]string{"orders": "public.orders", `a\,b`: `public.a\,b`, "twice": "", "x": ""} {
		f := settingsOf(t, "table.include.list="+list).NoMatch(all)
		if f == nil || f.Cure.Settings["table.include.list"] != want {
			t.Errorf("%s: got %+v, want %q", list, f, want)
		} else if want != "" && settingsOf(t, "table.include.list="+want).NoMatch(all) != nil {
			t.Errorf("%s: the cure %s matches no table", list, want)
		}
	}
}
