package sink

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/codec/javaregex"
	"github.com/troupeio/troupe/connectors/internal/document"
)

// The post processors other than projectors.
const (
	idAdder         = "DocumentIdAdder"
	metaAdder       = "KafkaMetaAdder"
	nullRemover     = "NullFieldValueRemover"
	renameByMapping = "field.renaming.RenameByMapping"
	renameByPattern = "field.renaming.RenameByRegExp"
)

func processorNames() []string {
	names := []string{idAdder, metaAdder, nullRemover, renameByMapping, renameByPattern}
	for _, kind := range []string{"AllowList", "BlockList", "Whitelist", "Blacklist"} {
		names = append(names, kind+"KeyProjector", kind+"ValueProjector")
	}
	return names
}

// processor returns one of [processorNames]. The validators have accepted its settings.
func (p *plan) processor(name string) func(*item) {
	switch name {
	case idAdder:
		overwrite := p.Bool(idSetting + ".overwrite.existing")
		return func(it *item) {
			if d := it.doc(valueSide); d != nil && (overwrite || d.Get("_id").Type == document.Missing) {
				it.docs[valueSide], it.derived = d.With("_id", p.id.generate(it)), p.id.derived
			}
		}
	case metaAdder:
		return func(it *item) { it.change(valueSide, it.withMetadata) }
	case nullRemover:
		return func(it *item) { it.change(valueSide, withoutNulls) }
	case renameByMapping:
		r, _ := mappingRenamer(p.String("field.renamer.mapping"))
		return r.apply
	case renameByPattern:
		r, _ := patternRenamer(p.String("field.renamer.regexp"))
		return r.apply
	}
	side := valueSide
	kind, isKey := strings.CutSuffix(strings.TrimSuffix(name, "ValueProjector"), "KeyProjector")
	if isKey {
		side = keySide
	}
	project := projector(kind, p.String(sideNames[side]+".projection.list"))
	return func(it *item) { it.change(side, project) }
}

func (it *item) withMetadata(d document.Doc) document.Doc {
	r := it.record
	d = d.With("topic-partition-offset", document.ValueOf(fmt.Sprintf("%s-%d-%d", r.Topic, r.Partition, r.Offset)))
	if r.Timestamp == data.NoTimestamp {
		return d
	}
	name := "CREATE_TIME"
	if r.TimestampType == data.LogAppendTime {
		name = "LOG_APPEND_TIME"
	}
	return d.With(name, document.Long(document.Int64, r.Timestamp))
}

func withoutNulls(d document.Doc) document.Doc {
	return d.Map(func(_ string, v document.Value) document.Value {
		if v.Type == document.Null {
			return document.Value{}
		}
		return v.MapDocs(withoutNulls)
	})
}

// projector returns the projection of a list of paths, or nil if kind is no kind of list.
func projector(kind, list string) func(document.Doc) document.Doc {
	paths := configdef.SplitList(list)
	switch strings.ToLower(kind) {
	case "allowlist", "whitelist":
		return func(d document.Doc) document.Doc { return allow(d, "", paths) }
	case "blocklist", "blacklist":
		return func(d document.Doc) document.Doc {
			for _, path := range paths {
				d = block(d, path)
			}
			return d
		}
	}
	return nil
}

// allow keeps the listed fields and their parents. A listed document keeps only its listed fields.
func allow(d document.Doc, prefix string, paths []string) document.Doc {
	if slices.Contains(paths, prefix+"**") {
		return d
	}
	return d.Map(func(name string, v document.Value) document.Value {
		if !slices.ContainsFunc(paths, func(path string) bool { return leadsTo(prefix+name, path) }) {
			return document.Value{}
		}
		return v.MapDocs(func(inner document.Doc) document.Doc { return allow(inner, prefix+name+".", paths) })
	})
}

// leadsTo reports whether a field is on a path with wildcards.
func leadsTo(field, path string) bool {
	first, _, _ := strings.Cut(path, ".")
	if start, ok := strings.CutSuffix(first, "*"); ok && start != "" {
		return strings.HasPrefix(field, start)
	}
	for name := range strings.SplitSeq(field, ".") {
		if first, path, _ = strings.Cut(path, "."); first != name && first != "*" {
			return false
		}
	}
	return true
}

// block removes a path. The step * removes every field of its level that is not a document.
func block(d document.Doc, path string) document.Doc {
	first, rest, nested := strings.Cut(path, ".")
	start, isPrefix := strings.CutSuffix(first, "*")
	return d.Map(func(name string, v document.Value) document.Value {
		switch {
		case first == "**", first == "*" && v.Type != document.Object,
			!nested && first != "*" && (name == first || isPrefix && strings.HasPrefix(name, start)):
			return document.Value{}
		case nested && (first == "*" || first == name):
			return v.MapDocs(func(inner document.Doc) document.Doc { return block(inner, rest) })
		}
		return v
	})
}

// renamer returns the new name of the field with a path such as value.address.city.
type renamer func(path, name string) (string, error)

func mappingRenamer(text string) (renamer, error) {
	rules, err := document.ParseList(text)
	names := map[string]string{}
	for _, rule := range rules {
		from, to := rule.Get("oldName").Str(), rule.Get("newName").Str()
		if names[from] = to; from == "" || to == "" {
			return nil, errors.New("each rule needs an oldName and a newName")
		}
	}
	return func(path, name string) (string, error) {
		if to, ok := names[path]; ok {
			return to, nil
		}
		return name, nil
	}, err
}

func patternRenamer(text string) (renamer, error) {
	type rule struct {
		paths, pattern *javaregex.Pattern
		replacement    string
	}
	var rules []rule
	list, err := document.ParseList(text)
	for _, d := range list {
		paths, pathsErr := javaregex.Compile(d.Get("regexp").Str())
		pattern, patternErr := javaregex.Compile(d.Get("pattern").Str())
		if d.Get("regexp").Str() == "" || d.Get("replace").Type != document.String {
			return nil, errors.New("each rule needs a regexp, a pattern and a replace")
		}
		rules, err = append(rules, rule{paths, pattern, d.Get("replace").Str()}), errors.Join(err, pathsErr, patternErr)
	}
	return func(path, name string) (_ string, err error) {
		for _, r := range rules {
			if err == nil && r.paths.MatchString(path) {
				name, err = r.pattern.ReplaceAll(name, r.replacement)
			}
		}
		return name, err
	}, err
}

func (r renamer) apply(it *item) {
	for side, name := range sideNames {
		// A key that nothing reads need not be a document.
		if side == valueSide || it.plan.id.side == keySide || it.record.Value.IsNull() ||
			it.plan.class("writemodel.strategy", modelPackage) == defaultDelete {
			it.change(side, func(d document.Doc) document.Doc { return r.rename(it, name, d) })
		}
	}
}

// rename moves the renamed fields to the end of their documents.
func (r renamer) rename(it *item, path string, d document.Doc) document.Doc {
	var kept, moved document.Builder
	taken := map[string]bool{}
	for name, v := range d.All() {
		to, err := r(path+"."+name, name)
		if err != nil {
			it.fail("applying field.renamer.regexp: %w", err)
		} else if taken[to] || strings.Contains(to, "\x00") {
			it.fail("field.renamer gives %.100q an invalid name, or the name of another field", path+"."+name)
			continue
		}
		if taken[to] = true; v.Type == document.Object {
			v = r.rename(it, path+"."+to, v.Doc()).Value()
		}
		if to == name {
			kept.Add(to, v)
		} else {
			moved.Add(to, v)
		}
	}
	for name, v := range moved.Doc().All() {
		kept.Add(name, v)
	}
	return kept.Doc()
}
