package changes

import (
	"bytes"
	"strings"

	"github.com/troupeio/troupe/codec/javaregex"
	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/mongodb/internal/server"
)

// outcome is the result of a query for the events of one collection. Its order makes min a conjunction, max a
// disjunction, and the minus sign a negation.
type outcome int

const never, maybe, always outcome = -1, 0, 1

func outcomeOf(matches bool) outcome {
	if matches {
		return always
	}
	return never
}

// streams reports whether a collection is captured, and the pipeline does not exclude it by name. It only decides
// about findings; the server selects the events.
func (o *Options) streams(n server.Namespace) bool {
	known := document.Of("ns", document.Of("db", n.Database, "coll", n.Collection))
	for _, stage := range o.Pipeline {
		if o.Collation != nil || mayChangeNamespace(stage) {
			break
		}
		if matchQuery(stage.Get("$match").Doc(), known) == never {
			return false
		}
	}
	return o.Selects(n)
}

func mayChangeNamespace(stage document.Doc) bool {
	name, _ := stage.First()
	return strings.HasPrefix(name, "$replace") ||
		name != "$match" && strings.Contains(document.Strict.Text(stage), `"ns`)
}

// matchQuery evaluates a query of which only some fields are known.
func matchQuery(query, known document.Doc) outcome {
	result := always
	for name, v := range query.All() {
		all, some := always, never
		for _, part := range v.Elems().All() {
			o := matchQuery(part.Doc(), known)
			all, some = min(all, o), max(some, o)
		}
		switch name {
		case "$and":
			result = min(result, all)
		case "$or":
			result = min(result, some)
		case "$nor":
			result = min(result, -some)
		default:
			result = min(result, matchValue(v, known.Lookup(name)))
		}
	}
	return result
}

func matchValue(condition, field document.Value) outcome {
	switch first, _ := condition.Doc().First(); {
	case field.Type == document.Missing:
		return maybe
	case condition.Type == document.Regex:
		pattern, flags := condition.Regex()
		re, err := javaregex.Compile("(?" + flags + ":" + pattern + ")")
		if err != nil {
			return maybe
		}
		return outcomeOf(re.Find(field.Str()))
	case !strings.HasPrefix(first, "$"):
		return outcomeOf(bytes.Equal(condition.Data, field.Data))
	}
	result := always
	for operator, v := range condition.Doc().All() {
		result = min(result, matchOperator(operator, v, condition.Doc().Get("$options").Str(), field))
	}
	return result
}

func matchOperator(operator string, v document.Value, flags string, field document.Value) outcome {
	some := never
	for _, e := range v.Elems().All() {
		some = max(some, matchValue(e, field))
	}
	switch operator {
	case "$eq":
		return matchValue(v, field)
	case "$ne", "$not":
		return -matchValue(v, field)
	case "$in":
		return some
	case "$nin":
		return -some
	case "$regex": // a string or a regular expression
		pattern, own := v.Regex()
		text := pattern + v.Str() + "\x00" + own + flags + "\x00"
		return matchValue(document.Value{Type: document.Regex, Data: []byte(text)}, field)
	case "$options":
		return always
	}
	return maybe
}
