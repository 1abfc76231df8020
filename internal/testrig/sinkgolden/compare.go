package sinkgolden

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"slices"

	"github.com/troupeio/troupe/internal/testrig/golden"
)

// parsed returns the value of a JSON text, or the text if it is not JSON.
func parsed(text string) (value any) {
	if golden.Decode([]byte(text), &value) != nil {
		return text
	}
	return value
}

func sameJSON(a, b any) bool {
	return len(diff("", parsed(golden.Compact(a)), parsed(golden.Compact(b)))) == 0
}

// diff compares decoded JSON. Numbers are compared by value.
func diff(path string, got, want any) (out []string) {
	switch w := want.(type) {
	case map[string]any:
		if g, ok := got.(map[string]any); ok && slices.Equal(sortedKeys(g), sortedKeys(w)) {
			for _, name := range sortedKeys(w) {
				out = append(out, diff(path+"/"+name, g[name], w[name])...)
			}
			return out
		}
	case []any:
		if g, ok := got.([]any); ok && len(g) == len(w) {
			for i := range w {
				out = append(out, diff(fmt.Sprint(path, "/", i), g[i], w[i])...)
			}
			return out
		}
	case json.Number:
		g, _ := got.(json.Number)
		a, okA := new(big.Rat).SetString(string(g))
		b, okB := new(big.Rat).SetString(string(w))
		if okA && okB && a.Cmp(b) == 0 {
			return nil
		}
	default:
		if got == want {
			return nil
		}
	}
	return []string{fmt.Sprintf("%s:\n  got  %.1500s\n  want %.1500s", path, golden.Compact(got), golden.Compact(want))}
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// verdict collects the differences between a run and its expectation.
type verdict struct{ differences []string }

func (v *verdict) addf(format string, args ...any) {
	v.differences = append(v.differences, fmt.Sprintf(format, args...))
}

// equal compares two values as JSON.
func (v *verdict) equal(what string, got, want any) {
	v.differences = append(v.differences, diff(what, parsed(golden.Compact(got)), parsed(golden.Compact(want)))...)
}

// failed compares whether the task failed.
func (v *verdict) failed(got error, want bool) {
	if (got != nil) != want {
		v.addf("got the error %v, want an error: %t", got, want)
	}
}

// deadLetters compares dead letters, in any order.
func (v *verdict) deadLetters(got, want []position) {
	texts := func(all []position) []string {
		out := []string{}
		for _, p := range all {
			out = append(out, fmt.Sprint(p.Partition, "@", p.Offset))
		}
		slices.Sort(out)
		return out
	}
	v.equal("dead letters", texts(got), texts(want))
}

// commits compares the offsets of the commit steps before the recorded error. A commit that Java left empty is
// followed by its error.
func (v *verdict) commits(r *recording, got *outcome) {
	for i, s := range r.Steps[:min(len(r.Steps), len(got.steps))] {
		if len(s.Expect.Offsets) > 0 && (got.err == nil || i < len(got.steps)-1) {
			v.equal(fmt.Sprint("offsets of step ", i), got.steps[i].offsets, s.Expect.Offsets)
		}
	}
}

// drained checks that a task has committed all records, or that a failed or waiting task has not.
func (v *verdict) drained(got *outcome, want bool) {
	if all := maps.Equal(got.committed, got.ends); all != want && len(got.ends) > 0 {
		v.addf("committed %v of %v; the task waits for %q", got.committed, got.ends, got.waits)
	}
}

// waiting checks that the task neither fails nor skips a record, and reports why it waits.
func (v *verdict) waiting(got *outcome) {
	v.failed(got.err, false)
	v.deadLetters(got.reported, nil)
	if v.drained(got, false); got.waits == "" {
		v.addf("the task does not report why it waits")
	}
}

// isSubsequence reports whether all has the elements of part in their order.
func isSubsequence(part, all []string) bool {
	for _, element := range all {
		if len(part) > 0 && part[0] == element {
			part = part[1:]
		}
	}
	return len(part) == 0
}
