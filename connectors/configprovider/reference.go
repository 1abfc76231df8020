package configprovider

import (
	"context"
	"iter"
	"maps"
	"strings"
)

// reference is one ${provider:[path:]key} in a value.
type reference struct {
	provider, path, key string
	start, end          int // its bytes in the value, end excluded
}

// references returns the references in value from left to right. They do not
// overlap: what stands between "${" and the next "}" is one reference if it has
// a colon, and no reference begins inside another.
func references(value string) []reference {
	var refs []reference
	for pos := 0; ; {
		open := strings.Index(value[pos:], "${")
		if open < 0 {
			return refs
		}
		open += pos
		size := strings.IndexByte(value[open:], '}')
		if size < 0 {
			return refs
		}
		provider, rest, ok := strings.Cut(value[open+2:open+size], ":")
		if !ok {
			pos = open + 2
			continue
		}
		path, key, ok := strings.Cut(rest, ":")
		if !ok {
			path, key = "", rest
		}
		pos = open + size + 1
		refs = append(refs, reference{provider, path, key, open, pos})
	}
}

// HasReference reports whether value holds a reference, to whichever provider.
func HasReference(value string) bool { return len(references(value)) > 0 }

// References returns the text between "${" and "}" of each reference in value, to whichever provider.
func References(value string) []string {
	var out []string
	for _, ref := range references(value) {
		out = append(out, value[ref.start+len("${"):ref.end-len("}")])
	}
	return out
}

// RestoreReferences returns a copy of a task's configuration in which every key
// that is a reference in the connector's raw configuration has that raw value
// again, so that no resolved secret is stored.
func RestoreReferences(rawConnector, task map[string]string) map[string]string {
	restored := maps.Clone(task)
	for key, raw := range rawConnector {
		if _, ok := task[key]; ok && HasReference(raw) {
			restored[key] = raw
		}
	}
	return restored
}

// HideTask returns a task's configuration for people to see: where a connector made a
// setting of its own out of a secret, such as an address with a password in it, the
// reference in the connector's raw configuration stands for it again.
func (r *Resolver) HideTask(ctx context.Context, rawConnector, task map[string]string) map[string]string {
	own := referencesIn(maps.Values(rawConnector))
	if len(own) == 0 {
		return task
	}
	// The connector may run on another node, and then this one has not looked yet. What
	// a provider does not tell now, nobody knows here.
	_, _, _ = r.Resolve(ctx, rawConnector)
	list := r.secrets.of(own)
	shown := maps.Clone(task)
	for key, value := range task {
		if rawConnector[key] != value && !isOpen(key) {
			shown[key] = hide(value, list)
		}
	}
	return shown
}

// HideOf returns what frees a text of all that the references of a raw configuration
// led to, in whichever setting they stand. It is for answers about that configuration.
func (r *Resolver) HideOf(raw map[string]string) func(string) string {
	list := r.secrets.of(referencesIn(maps.Values(raw)))
	return func(text string) string { return hide(text, list) }
}

func referencesIn(values iter.Seq[string]) (out []string) {
	for v := range values {
		for _, ref := range references(v) {
			out = append(out, v[ref.start:ref.end])
		}
	}
	return out
}
