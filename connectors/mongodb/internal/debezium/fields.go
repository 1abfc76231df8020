package debezium

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/internal/document"
)

// fieldRule is an entry of field.exclude.list or field.renames.
type fieldRule struct {
	collections cdc.Patterns
	path        []string
	newName     string // "" removes the field
}

func parseExclusions(text string) ([]fieldRule, error) { return parseFieldRules(text, false) }

func parseRenames(text string) ([]fieldRule, error) { return parseFieldRules(text, true) }

func parseFieldRules(text string, renames bool) (rules []fieldRule, _ error) {
	for _, entry := range configdef.SplitList(text) {
		field, newName := entry, ""
		if renames {
			field, newName, _ = strings.Cut(entry, ":")
		}
		steps := strings.Split(field, ".")
		if len(steps) < 3 || slices.Contains(steps, "") || renames && newName == "" || strings.Contains(entry, "\x00") {
			return nil, fmt.Errorf("%q lacks a database, a collection, a field or a new name", entry)
		}
		collections, err := cdc.CompilePatterns(strings.ReplaceAll(steps[0]+`\.`+steps[1], "*", ".*"))
		if err != nil {
			return nil, err
		}
		rules = append(rules, fieldRule{collections, steps[2:], newName})
	}
	return rules, nil
}

// fieldFilter applies the rules of one collection.
type fieldFilter struct {
	rules []fieldRule
	err   error // a new name is taken; the caller resets it
}

// document applies the rules to a whole document.
func (f *fieldFilter) document(d document.Doc) document.Doc {
	for _, r := range f.rules {
		d = f.apply(d, r.path, r.newName)
	}
	return d
}

func (f *fieldFilter) apply(d document.Doc, path []string, newName string) document.Doc {
	switch v := d.Get(path[0]); {
	case v.Type == document.Missing:
		return d
	case len(path) == 1:
		return f.move(d, path[0], newName, v)
	default:
		return d.With(path[0], f.within(v, path[1:], newName))
	}
}

func (f *fieldFilter) within(v document.Value, path []string, newName string) document.Value {
	return v.MapDocs(func(d document.Doc) document.Doc { return f.apply(d, path, newName) })
}

// move removes a field, and appends it again unless to is empty.
func (f *fieldFilter) move(d document.Doc, from, to string, v document.Value) document.Doc {
	if d = d.With(from, document.Value{}); to == "" {
		return d
	}
	if d.Get(to).Type != document.Missing {
		f.err = fmt.Errorf("field.renames renames a field to %.100q, which the document already has", to)
	}
	return d.With(to, v)
}

// updates applies the rules to updatedFields, whose names are paths.
func (f *fieldFilter) updates(d document.Doc) document.Doc {
	for _, r := range f.rules {
		for path, v := range d.All() {
			if to, rest := r.follow(path); to != path {
				d = f.move(d, path, to, v)
			} else if rest != nil {
				d = d.With(path, f.within(v, rest, r.newName))
			}
		}
	}
	return d
}

// path applies the rules to a path. It returns "" for an excluded one.
func (f *fieldFilter) path(path string) string {
	for _, r := range f.rules {
		path, _ = r.follow(path)
	}
	return path
}

// follow applies the rule to a path that may have array indexes. If the path ends at a parent of the rule's field, rest
// is the way from there.
func (r *fieldRule) follow(path string) (to string, rest []string) {
	steps, rest := strings.Split(path, "."), r.path
	for i, step := range steps {
		switch {
		case step != rest[0] && (i == 0 || strings.Trim(step, "0123456789") != ""):
			return path, nil
		case step != rest[0]:
		case len(rest) > 1:
			rest = rest[1:]
		case r.newName == "":
			return "", nil
		default:
			steps[i] = r.newName
			return strings.Join(steps, "."), nil
		}
	}
	return path, rest
}
