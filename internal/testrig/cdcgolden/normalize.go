package cdcgolden

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/troupeio/troupe/internal/testrig/golden"
)

var (
	uuids      = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)
	digits     = regexp.MustCompile(`[0-9]+`)
	sequences  = regexp.MustCompile(`^\[(null|"[0-9]+"),"[0-9]+"\]$`)
	collations = regexp.MustCompile(`(COLLATE[= ]|collation_server=|character_set_server=)\w+`)
)

// normalize returns a copy of a record in which the values that vary from run to run are replaced by their form.
func normalize(record object) object {
	r := clone(record)
	for _, h := range list(r["headers"]) {
		maskUUID(members(at(h, "context")), contextPrefix+"runId")
	}
	normalizePosition(members(r["offset"]))
	key, value := members(r["key"]), members(r["value"])
	switch {
	case at(value, "source", "connector") != nil:
		normalizeTimes(value)
		normalizePosition(members(value["source"]))
		maskID(members(value["transaction"]), "id")
		normalizeDDL(value)
	case value["status"] == "BEGIN" || value["status"] == "END":
		maskID(key, "id")
		maskID(value, "id")
		normalizeTimes(value)
	case isNotification(r):
		maskUUID(key, "id")
		maskUUID(value, "id")
		maskNumber(value, "timestamp")
	case isHeartbeat(r):
		normalizeTimes(value)
	}
	return r
}

// normalizePosition normalizes an offset or a record's source block in place.
func normalizePosition(o object) {
	normalizeTimes(o)
	for name := range o {
		switch name {
		case "lsn", "lsn_proc", "lsn_commit", "txId", "xmin", "pos", "thread", "ts_sec", "ts_usec":
			maskNumber(o, name)
		case "gtid", "gtids", "transaction_id":
			maskID(o, name)
		case "sequence":
			if sequences.MatchString(str(o[name])) {
				o[name] = "<sequence>"
			}
		}
		if strings.HasPrefix(name, "troupe_") || strings.HasPrefix(name, "incremental_snapshot_") {
			delete(o, name)
		}
	}
}

// normalizeTimes masks ts_ms, ts_us and ts_ns, unless they contradict each other.
func normalizeTimes(o object) {
	ms := fmt.Sprint(o["ts_ms"])
	for name, more := range map[string]int{"ts_ms": 0, "ts_us": 3, "ts_ns": 6} {
		text := fmt.Sprint(o[name])
		if ms == text || strings.HasPrefix(text, ms) && len(text) == len(ms)+more {
			// Milliseconds since the epoch have 13 digits until the year 2286.
			if len(ms) == 13 {
				maskNumber(o, name)
			}
		}
	}
}

func normalizeDDL(o object) {
	if ddl, ok := o["ddl"].(string); ok {
		o["ddl"] = collations.ReplaceAllString(ddl, "${1}<default>")
	}
}

func maskNumber(o object, name string) {
	if _, ok := o[name].(json.Number); ok {
		o[name] = "<number>"
	}
}

func maskUUID(o object, name string) {
	if text, ok := o[name].(string); ok {
		o[name] = uuids.ReplaceAllString(text, "<uuid>")
	}
}

// maskID keeps the form of a transaction id or a GTID set.
func maskID(o object, name string) {
	if text, ok := o[name].(string); ok {
		text = digits.ReplaceAllString(uuids.ReplaceAllString(text, "<uuid>"), "<n>")
		// An interval of one transaction is written as 1 or as 1-1.
		parts := strings.Split(strings.ReplaceAll(text, ":<n>-<n>", ":<n>"), ",")
		slices.Sort(parts)
		o[name] = strings.Join(parts, ",")
	}
}

func isNotification(r object) bool {
	return at(r, "value", "aggregate_type") != nil && at(r, "value", "additional_data") != nil
}

func isHeartbeat(r object) bool {
	return at(r, "key", "serverName") != nil && at(r, "value", "ts_ms") != nil && len(members(r["value"])) == 1
}

// diff lists the paths at which two JSON values differ.
func diff(path string, got, want any) (out []string) {
	switch w := want.(type) {
	case object:
		g, ok := got.(object)
		if !ok {
			break
		}
		all := make(object)
		maps.Copy(all, g)
		maps.Copy(all, w)
		for _, name := range slices.Sorted(maps.Keys(all)) {
			_, have := g[name]
			_, need := w[name]
			switch {
			case !have:
				out = append(out, fmt.Sprintf("%s/%s: missing, want %s", path, name, brief(w[name])))
			case !need:
				out = append(out, fmt.Sprintf("%s/%s: got %s, want no such member", path, name, brief(g[name])))
			default:
				out = append(out, diff(path+"/"+name, g[name], w[name])...)
			}
		}
		return out
	case []any:
		g, ok := got.([]any)
		if !ok || len(g) != len(w) {
			break
		}
		for i := range w {
			out = append(out, diff(fmt.Sprintf("%s/%d", path, i), g[i], w[i])...)
		}
		return out
	case json.Number:
		if g, ok := got.(json.Number); ok && sameNumber(g, w) {
			return nil
		}
	default:
		if golden.Compact(got) == golden.Compact(want) {
			return nil
		}
	}
	return []string{fmt.Sprintf("%s: got %s, want %s", path, brief(got), brief(want))}
}

// sameNumber compares integers exactly, and other numbers whatever their notation.
func sameNumber(a, b json.Number) bool {
	if !strings.ContainsAny(string(a+b), ".eE") {
		return a == b
	}
	x, _ := a.Float64() // out of range gives an infinity
	y, _ := b.Float64()
	return fmt.Sprint(x) == fmt.Sprint(y) // unlike ==, this distinguishes -0 from 0
}

func brief(value any) string {
	const limit = 600
	text := golden.Compact(value)
	if len(text) > limit {
		return strings.ToValidUTF8(text[:limit], "") + "…"
	}
	return text
}
