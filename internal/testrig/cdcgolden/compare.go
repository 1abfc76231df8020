package cdcgolden

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/troupeio/troupe/internal/testrig/golden"
)

// A lane holds the records whose order among each other is fixed.
const (
	laneChanges       = "changes"
	laneIncremental   = "incremental rows"
	laneNotifications = "notifications"
	laneHeartbeats    = "heartbeats"   // compared by shape only
	laneMarks         = "window marks" // not compared
)

func compared(lane string) bool { return lane != "" && lane != laneHeartbeats && lane != laneMarks }

// sorter assigns records to lanes.
type sorter struct {
	marks    map[string]bool // the topics and keys of window marks, whose deletes and tombstones have no type
	parallel bool            // several threads read the snapshot
}

func (s *sorter) lane(r object) string {
	if isShort(r) {
		if r["snapshot"] == "incremental" {
			return laneIncremental
		}
		return laneChanges
	}
	key := str(r["topic"]) + golden.Compact(r["key"])
	if strings.HasPrefix(str(at(r, "value", "after", "type")), "snapshot-window-") {
		s.marks[key] = true
	}
	switch {
	case s.marks[key]:
		return laneMarks
	case isHeartbeat(r):
		return laneHeartbeats
	case isNotification(r):
		return laneNotifications
	case at(r, "value", "source", "snapshot") == "incremental":
		return laneIncremental
	case s.parallel && at(r, "value", "op") == "r":
		return "snapshot of " + str(r["topic"])
	}
	return laneChanges
}

func isParallel(config map[string]string) bool {
	threads, _ := strconv.Atoi(config["snapshot.max.threads"]) // 0 if unset
	return threads > 1
}

// expected is a recorded record with its number in the scenario.
type expected struct {
	view   object
	lane   string
	number int
}

// compareRecords compares each lane in order. It stores each entry in numbered, under the number of the
// recorded record that it corresponds to.
func compareRecords(got []*entry, want []expected, release string, numbered map[int]*entry) (out []string) {
	gotLanes, wantLanes := make(map[string][]*entry), make(map[string][]expected)
	for _, e := range got {
		if compared(e.lane) {
			gotLanes[e.lane], wantLanes[e.lane] = append(gotLanes[e.lane], e), nil
		}
	}
	for _, w := range want {
		if compared(w.lane) {
			wantLanes[w.lane] = append(wantLanes[w.lane], w)
		}
	}
	for _, lane := range slices.Sorted(maps.Keys(wantLanes)) {
		g, w := gotLanes[lane], wantLanes[lane]
		if len(g) != len(w) {
			out = append(out, fmt.Sprintf("got %d %s, want %d", len(g), lane, len(w)))
			for _, e := range g {
				out = append(out, "  got  "+describe(e.view))
			}
			for _, e := range w {
				out = append(out, "  want "+describe(e.view))
			}
			continue
		}
		for i := range w {
			numbered[w[i].number] = g[i]
			differences := compareRecord(g[i].view, w[i].view, lane, release)
			if i > 0 && !isShort(w[i].view) && !isShort(w[i-1].view) {
				if same := sameTransaction(w[i-1].view, w[i].view); same != sameTransaction(g[i-1].view, g[i].view) {
					differences = append(differences, fmt.Sprintf("in the previous record's transaction: want %t", same))
				}
			}
			for _, d := range differences[:min(len(differences), 8)] {
				out = append(out, fmt.Sprintf("record %d (%s): %s", w[i].number, label(g[i].view), d))
			}
		}
	}
	return out[:min(len(out), 40)]
}

func compareRecord(got, want object, lane, release string) []string {
	if isShort(want) {
		return compareShort(normalize(got), want)
	}
	g, w := normalize(got), normalize(want)
	// Outside the stream the position depends on how the records interleave. The earlier records of one
	// change carry the previous offset.
	if lane != laneChanges || at(got, "offset", "troupe_sent") != nil {
		delete(g, "offset")
		delete(w, "offset")
	}
	for name := range members(g["offset"]) {
		// An idle position counts as a commit. The offsets are those of the current release.
		if _, ok := members(w["offset"])[name]; !ok && (name == "lsn_commit" || release != "") {
			delete(members(g["offset"]), name)
		}
	}
	if strings.HasPrefix(lane, "snapshot of ") {
		for _, r := range []object{g, w} {
			if source := members(at(r, "value", "source")); source["snapshot"] != nil {
				source["snapshot"] = "<marker>"
			}
		}
	}
	return diff("", g, w)
}

// sameTransaction reports whether two changes from the stream have the same transaction id.
func sameTransaction(a, b object) bool {
	id := func(r object) string {
		source := members(at(r, "value", "source"))
		if source["snapshot"] != nil || source["txId"] == nil && source["gtid"] == nil {
			return ""
		}
		return fmt.Sprint(source["txId"], source["gtid"])
	}
	return id(a) != "" && id(a) == id(b)
}

// isShort reports whether a record is in the short form of the corrections.
func isShort(r object) bool { return r["table"] != nil }

// compareShort compares only the members that want has.
func compareShort(got, want object) (out []string) {
	for _, name := range slices.Sorted(maps.Keys(want)) {
		var value any
		switch name {
		case "table":
			topic := str(got["topic"])
			value = topic[strings.LastIndexByte(topic, '.')+1:]
		case "op", "before", "after":
			value = at(got, "value", name)
		case "snapshot":
			value = at(got, "value", "source", name)
		default:
			if err := golden.Visit(got, name, func(o object, member string) { value = o[member] }); err != nil {
				value = err.Error()
			}
		}
		out = append(out, diff(name, value, want[name])...)
	}
	return out
}

// essence returns the parts of a record that must be the same when it is sent again after a restart.
func essence(r object) string {
	value := clone(members(r["value"]))
	for _, name := range []string{"source", "ts_ms", "ts_us", "ts_ns"} {
		delete(value, name)
	}
	return fmt.Sprint(r["topic"], " ", golden.Compact(r["key"]), " ", golden.Compact(value))
}

func label(r object) string {
	return strings.TrimSpace(fmt.Sprint(r["topic"], " ", brief(r["key"]), " ", str(at(r, "value", "op"))))
}

func describe(r object) string {
	if isShort(r) {
		return brief(r)
	}
	for _, name := range []string{"after", "before", "ddl", "status", "type"} {
		if value := at(r, "value", name); value != nil {
			return label(r) + " " + brief(value)
		}
	}
	return label(r) + " " + brief(r["value"])
}
