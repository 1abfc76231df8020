package cdc

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/finding"
)

// repairsKey begins with one of [extraPrefixes], so that nodes of Troupe 0.2 drop it.
const repairsKey = "troupe_snapshot_repairs"

// Repairs lists the losses that running or finished snapshots cure. It is a part of the offsets, and so outlasts a
// restart. The task resolves a loss when a durable offset shows its snapshot as done and the loss has not occurred
// since the snapshot began. Repairs is immutable, and empty for a connector without losses.
type Repairs []repair

// repair is a loss as it was when a snapshot of its table began.
type repair struct {
	Kind  string    `json:"kind"` // of the snapshot
	Table string    `json:"table"`
	Loss  string    `json:"loss"` // its ID
	Last  time.Time `json:"last"`
	Count int64     `json:"count"`
	Done  bool      `json:"done,omitempty"`
}

// covers reports whether f is the repair's loss, and has not occurred again.
func (p repair) covers(f connectors.Finding) bool {
	return !f.Last.After(p.Last) && f.Count <= p.Count && finding.ID(f.Code, f.Subject) == p.Loss
}

func parseRepairs(offset *data.MapValue) (rs Repairs) {
	if offset == nil {
		return nil
	}
	if text, ok := offset.Get(repairsKey); !ok || json.Unmarshal(text.Bytes(), &rs) != nil {
		return nil // the losses then stay
	}
	return rs
}

// Repairs returns the repairs of the connection's offset whose losses are still open.
func (r *Run) Repairs() Repairs {
	return slices.DeleteFunc(parseRepairs(r.Offset), func(p repair) bool {
		return !slices.ContainsFunc(connectors.Losses(r.Task), p.covers)
	})
}

// Begin returns the repairs after a snapshot has begun. whole are the tables of which it reads all rows, with
// [AllTables] if it omits no table. It replaces any unfinished snapshot of the same kind.
func (rs Repairs) Begin(r *Run, kind string, whole ...string) Repairs {
	r.Settings.reportLosses()
	losses := connectors.Losses(r.Task)
	rs = slices.DeleteFunc(slices.Clone(rs), func(p repair) bool {
		return p.Kind == kind && !p.Done || !slices.ContainsFunc(losses, p.covers)
	})
	for _, f := range losses {
		var table string
		switch {
		case len(f.Cure.Tables) == 1:
			table = f.Cure.Tables[0]
		case f.Code == finding.RowsMissing:
			table = f.Subject
		}
		if slices.Contains(whole, table) {
			rs = append(rs, repair{kind, table, finding.ID(f.Code, f.Subject), f.Last, f.Count, false})
		}
	}
	return rs
}

// Finish returns the repairs for the offset of a snapshot's last row. whole is as in [Repairs.Begin].
func (rs Repairs) Finish(kind string, whole ...string) Repairs {
	rs = slices.Clone(rs)
	for i, p := range rs {
		rs[i].Done = p.Done || p.Kind == kind && slices.Contains(whole, p.Table)
	}
	return rs
}

// PutOffset implements [Position].
func (rs Repairs) PutOffset(b *data.MapBuilder) {
	if len(rs) > 0 {
		text, _ := json.Marshal(rs) // it has only strings, numbers and valid times
		b.PutString(repairsKey, data.OfString(string(text)))
	}
}

// resolveRepaired resolves the losses that a durable offset shows as cured.
func (t *task) resolveRepaired(offset *data.MapValue) {
	rs := parseRepairs(offset)
	if len(rs) == 0 {
		return
	}
	for _, f := range connectors.Losses(t.context) {
		if slices.ContainsFunc(rs, func(p repair) bool { return p.Done && p.covers(f) }) {
			connectors.ResolveLoss(t.context, f.Code, f.Subject)
		}
	}
}
