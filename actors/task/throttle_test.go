package task

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/connectconfig"
)

// throttled is an incarnation that reads records of 100 bytes as fast as it may.
func throttled(t *testing.T) (i *incarnation, read func(time.Duration) (records, most int)) {
	i = &incarnation{}
	i.init(Common{Log: slog.New(slog.DiscardHandler), Metrics: &Metrics{}, Throttle: NewThrottle(), Budget: 1 << 20}, nil, 1, func(event) {})
	t.Cleanup(i.cancel)
	return i, func(d time.Duration) (records, most int) {
		for until := time.Now().Add(d); i.hasPace() && time.Now().Before(until); {
			n := i.common.Throttle.portion(500)
			i.common.Throttle.took(n, int64(n)*100)
			records, most = records+n, max(most, n)
		}
		return records, most
	}
}

// TestThrottle: a task reads its part of the connector's limits, evenly, and takes over others
// at once. It is said to wait only after a while.
func TestThrottle(t *testing.T) {
	for name, tt := range map[string]struct {
		limits connectconfig.Limits
		tasks  int
		want   int // records in 10 s
	}{
		"records":         {connectconfig.Limits{Records: 100}, 1, 1000},
		"of three tasks":  {connectconfig.Limits{Records: 300}, 3, 1000},
		"bytes":           {connectconfig.Limits{Bytes: 20_000}, 1, 2000},
		"the lesser":      {connectconfig.Limits{Records: 50, Bytes: 20_000}, 1, 500},
		"less than one/s": {connectconfig.Limits{Records: 1}, 2, 5},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				i, read := throttled(t)
				i.common.Throttle.Set(tt.limits, tt.tasks)
				got, most := read(10 * time.Second)
				if got < tt.want*9/10 || got > tt.want*11/10+1 {
					t.Errorf("%d records in 10 s, want %d", got, tt.want)
				}
				if atOnce := max(1, tt.want/10/4); most > atOnce {
					t.Errorf("%d records at once at %d in a second", most, tt.want/10)
				}
			})
		})
	}
}

func TestThrottleChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i, read := throttled(t)
		reason := func() string { return i.waits.now[waitThrottle].text }
		i.common.Throttle.Set(connectconfig.Limits{Records: 1}, 10)
		i.common.Throttle.took(100, 100) // for a quarter of an hour
		begun := time.Now()
		time.AfterFunc(time.Second, func() { i.common.Throttle.Set(connectconfig.Limits{Records: 100}, 1) })
		if !i.hasPace() || time.Since(begun) != time.Second {
			t.Errorf("another limit was taken over after %v", time.Since(begun))
		}
		read(longThrottled / 2)
		if got := reason(); got != "" {
			t.Errorf("said to wait too early: %s", got)
		}
		read(longThrottled)
		if got := reason(); !strings.HasPrefix(got, connectconfig.ThrottleRecords+"=100 ") {
			t.Errorf("held back for long, and the reason is %q", got)
		}
		time.Sleep(time.Second) // nothing to read
		if i.hasPace(); reason() != "" {
			t.Errorf("nothing is held back, and the reason is %q", reason())
		}
		i.common.Throttle.took(1000, 1000)
		time.AfterFunc(time.Second, func() { i.gate.set(true) })
		if i.hasPace() {
			t.Error("a paused task reads on")
		}
	})
}

// TestValueSize: the throttle and the budget see a large member wherever it stands.
func TestValueSize(t *testing.T) {
	v := data.OfString(strings.Repeat("x", 100_000))
	for depth := range 6 {
		v = data.OfMap(data.NewStringMap("id", data.OfInt64(1), "body", data.OfArray([]data.Value{data.Null, v})))
		if n := valueSize(v); n < 100_000 || n > 101_000 {
			t.Errorf("at depth %d: %d bytes", depth, n)
		}
	}
}
