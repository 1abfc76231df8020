package snapshot

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/connectortest"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/finding"
)

// rememberingContext serves the driver's losses, which outlast its tasks.
type rememberingContext struct {
	*connectortest.Context
	driver *driver
}

var lossesMu sync.Mutex // guards the field losses of all drivers

func (c rememberingContext) Losses() []connectors.Finding {
	lossesMu.Lock()
	defer lossesMu.Unlock()
	return slices.Clone(c.driver.losses)
}

func (c rememberingContext) ResolveLoss(code, subject string) {
	lossesMu.Lock()
	defer lossesMu.Unlock()
	c.driver.losses = slices.DeleteFunc(c.driver.losses, func(f connectors.Finding) bool {
		return f.Code == code && f.Subject == subject
	})
}

func TestSnapshotResolvesLosses(t *testing.T) {
	const (
		incremental = `{"data-collections": ["s.a"]`
		blocking    = incremental + `, "type": "blocking"`
		condition   = `, "additional-conditions": [{"data-collection": "s.a", "filter": "id >= 0"}]`
	)
	for name, c := range map[string]struct {
		signal   string // "": the first snapshot
		settings []string
		recurs   bool // while the snapshot runs
		cured    bool
	}{
		"first":          {settings: []string{"snapshot.include.collection.list", "s.a"}, cured: true},
		"first, omitted": {settings: []string{"snapshot.include.collection.list", "s.c"}},
		"first, override": {settings: []string{"snapshot.include.collection.list", "s.a", overridesSetting, "s.a",
			overridesSetting + ".s.a", "SELECT 1"}},
		"incremental":         {signal: incremental, cured: true},
		"incremental, recurs": {signal: incremental, recurs: true},
		"incremental, part":   {signal: incremental + condition},
		"blocking":            {signal: blocking, cured: true},
		"blocking, part":      {signal: blocking + condition},
	} {
		synctest.Test(t, func(t *testing.T) {
			d := newDriver(t, newModel(1, "a", "b", "c"), c.settings...)
			loss := func(code, subject string, tables ...string) connectors.Finding {
				return connectors.Finding{Code: code, Subject: subject, Last: time.Now(), Count: 1,
					Cure: connectors.Cure{Tables: tables}}
			}
			d.losses = []connectors.Finding{loss(finding.RowsMissing, "s.a", "s.a"),
				loss(finding.ColumnValueLost, "s.a.v", "s.a"), loss(finding.RowsMissing, "s.b", "s.b"),
				loss(finding.RowsMissing, cdc.AllTables), loss(finding.DeletesMissed, "s.a")}
			if c.signal != "" {
				d.config["snapshot.mode"] = "no_data"
			}
			if d.start(); c.signal != "" {
				d.drain()
				d.mustSignal("id", capture.ExecuteSnapshot, c.signal+"}")
			}
			d.deliver(4, true)
			d.stop()
			if len(d.losses) != 5 {
				t.Fatalf("%s: an unfinished snapshot left %+v", name, d.losses)
			}
			if c.recurs {
				d.losses[0].Count++
				d.losses[1].Last = time.Now().Add(time.Second)
			}
			want := slices.Clone(d.losses)
			d.start()
			for d.next(false) {
			}
			if d.stop(); len(d.losses) != 5 {
				t.Fatalf("%s: a snapshot without a stored offset left %+v", name, d.losses)
			}
			d.start()
			d.drain()
			d.stop()
			all := slices.Clone(want)
			if c.cured {
				want = want[2:]
			}
			if fmt.Sprint(d.losses) != fmt.Sprint(want) {
				t.Errorf("%s: got %+v, want %+v", name, d.losses, want)
			}
			d.losses = all // as after a crash between the offset and the resolution
			d.start()
			if d.stop(); len(d.losses) != len(want) {
				t.Errorf("%s: the next start left %+v", name, d.losses)
			}
		})
	}
}
