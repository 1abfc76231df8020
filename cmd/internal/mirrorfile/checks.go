package mirrorfile

import (
	"cmp"
	"fmt"
	"maps"
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// Warnings returns a message for each key that does not do what it suggests, with a key that does.
func (f *File) Warnings() (warnings []string) {
	example := Flow{Source: f.clusters[0], Target: f.clusters[1]}
	if flows := f.allFlows(); len(flows) > 0 {
		example = flows[0]
	}
	for _, key := range slices.Sorted(maps.Keys(f.props)) {
		if warning := f.warning(key, example); warning != "" {
			warnings = append(warnings, key+" "+warning)
		}
	}
	return warnings
}

func (f *File) warning(key string, example Flow) string {
	for _, target := range f.clusters {
		if strings.HasPrefix(key, target+".") {
			return ""
		}
		for _, source := range f.clusters {
			rest, ok := strings.CutPrefix(key, source+"->"+target+".")
			if ok && strings.HasPrefix(rest, "producer.") && !strings.HasPrefix(rest, "producer.override.") {
				return "does not reach the producer of the copied records; use " + target + "." + rest
			} else if ok {
				return ""
			}
		}
	}
	switch {
	case strings.Contains(key, "->"):
		return "has no effect, because the setting clusters does not list both aliases"
	case f.takenByConnectors(key), hasPrefix(key, workerPrefixes), key == "clusters", key == "listeners",
		key == InternalREST, len(kafkaprops.Connection(map[string]string{key: ""})) > 0:
		return ""
	case strings.HasPrefix(key, "consumer."):
		return "has no effect at the top level; use " + example.Source + "." + key
	case hasPrefix(key, []string{"producer.", "admin.", "exactly.once.source.", "offset.flush."}):
		return "has no effect at the top level; use " + example.Target + "." + strings.Replace(key, ".override.", ".", 1)
	}
	return fmt.Sprintf("has no effect at the top level; use %s.%s for a worker, or %s.%[2]s for connectors",
		example.Target, key, example)
}

// checkCycles refuses flows that bring a topic back to its cluster under its own name. It tries names that the flows'
// patterns match, alone and in pairs.
func (f *File) checkCycles(flows []Flow) error {
	var names []string
	for _, flow := range flows {
		for _, pattern := range commonconfig.List(cmp.Or(flow.Connectors[0]["topics"], ".*")) {
			if parsed, err := syntax.Parse(pattern, syntax.Perl); err == nil {
				names = append(names, examples(parsed)...)
			}
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	keeps := make([]func(string) bool, len(flows))
	for i, flow := range flows {
		keeps[i] = f.operator.KeepsName(flow.Connectors[0])
	}
	for _, topic := range append(names, product(names, names)...) {
		targets := make(map[string][]string)
		for i, flow := range flows {
			if keeps[i](topic) {
				targets[flow.Source] = append(targets[flow.Source], flow.Target)
			}
		}
		for _, start := range f.clusters {
			if cycle := findCycle(targets, []string{start}); cycle != nil {
				return fmt.Errorf("the flows %s would copy a topic such as %q in a circle; use the default "+
					"replication.policy.class, or give each flow its own topics", strings.Join(cycle, "->"), topic)
			}
		}
	}
	return nil
}

func findCycle(targets map[string][]string, path []string) []string {
	for _, next := range targets[path[len(path)-1]] {
		longer := append(slices.Clip(path), next)
		if i := slices.Index(path, next); i >= 0 {
			return longer[i:]
		}
		if cycle := findCycle(targets, longer); cycle != nil {
			return cycle
		}
	}
	return nil
}

// examples returns a short match for each alternative of a pattern.
func examples(re *syntax.Regexp) (names []string) {
	switch re.Op {
	case syntax.OpLiteral:
		return []string{string(re.Rune)}
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return []string{"x", "."}
	case syntax.OpCharClass:
		for _, bound := range re.Rune {
			names = append(names, string(bound))
		}
		return names
	case syntax.OpAlternate:
		for _, sub := range re.Sub {
			names = append(names, examples(sub)...)
		}
		return names
	default:
		names = []string{""}
		for _, sub := range slices.Repeat(re.Sub, max(re.Min, 1)) {
			names = product(names, examples(sub))
		}
		return names
	}
}

func product(heads, tails []string) (names []string) {
	const limit = 4096
	for _, head := range heads {
		for _, tail := range tails[:min(len(tails), limit-len(names))] {
			names = append(names, head+tail)
		}
	}
	return names
}
