package pipeline

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/avro/schema"
	"github.com/troupeio/troupe/codec/registry"
	"github.com/troupeio/troupe/codec/registry/compat"
	"github.com/troupeio/troupe/internal/advice"
)

// rejectedSchema explains why a schema registry refuses the record's schema, or returns nil for other failures. The
// following records have the same schema, so a dead letter queue would receive them all.
func (r *Report) rejectedSchema() *Mismatch {
	refused, ok := errors.AsType[*registry.Error](r.Err)
	if !ok || refused.Rejected == nil {
		return nil
	}
	subject, level := refused.Rejected.Subject, detail(refused.Message, "compatibility")
	m := &Mismatch{Text: "the new schema violates the " + strings.TrimSpace(level+" compatibility") +
		" of the subject " + subject, Advice: advice.Advice{Cause: advice.SchemaMismatch}}
	c := comparison{backward: !strings.HasPrefix(level, "FORWARD"), seen: map[*schema.Schema]bool{},
		forward: strings.HasPrefix(level, "FORWARD") || strings.HasPrefix(level, "FULL")}
	old, oldErr := schema.Parse(detail(refused.Message, "oldSchema"))
	if next, err := schema.Parse(refused.Rejected.Schema.Text); err == nil && oldErr == nil {
		c.fields(nonNull(old), nonNull(next))
	} else {
		c.paths(refused.Message, refused.Rejected.Schema.Text)
	}
	if len(c.problems) > 0 {
		// The registry's message prints the whole old schema, and has only a numeric path for a nested field.
		m.Text, m.misleads = m.Text+": "+strings.Join(c.problems, "; "), true
	}
	if r.captures && r.Stage == ValueConverter && len(c.problems) > 0 && !c.forward && !c.retyped {
		const setting = "troupe.fields.optional"
		m.Advice.Cures = []advice.Cure{advice.Set("Make the fields of all captured tables optional: set "+setting+
			"=true.", setting, "true")}
	}
	m.Advice.Cures = append(m.Advice.Cures, advice.Outside("Set the compatibility of the subject "+subject+" to NONE "+
		"in the schema registry until the new schema is registered, if its consumers can read both versions."))
	return m
}

// detail returns a member of the details in a registry's message, such as {compatibility: 'FULL'}, or "".
func detail(message, name string) string {
	_, rest, _ := strings.Cut(message, name+": '")
	value, _, _ := strings.Cut(rest, "'}")
	return value
}

// comparison finds the fields that make two schemas incompatible.
type comparison struct {
	backward, forward bool // the new schema must read old data; the old schema must read new data
	seen              map[*schema.Schema]bool
	problems          []string
	retyped           bool // a field has an incompatible type
}

func (c *comparison) fields(old, next *schema.Schema) {
	if c.seen[next] || old.Type != schema.Record || next.Type != schema.Record {
		return
	}
	c.seen[next] = true
	for _, f := range next.Fields {
		if before := fieldOf(old, f.Name); before != nil {
			c.field(f.Name, before, f.Schema)
		} else {
			c.report(c.backward && !f.HasDefault, f.Name, "is new, required and has no default")
		}
	}
	for _, f := range old.Fields {
		c.report(c.forward && !f.HasDefault && fieldOf(next, f.Name) == nil, f.Name, "was required and is removed")
	}
}

func (c *comparison) field(name string, old, next *schema.Schema) {
	a, b := nonNull(old), nonNull(next)
	c.report(c.backward && a != old && b == next, name, "is no longer optional")
	c.report(c.forward && a == old && b != next, name, "has become optional")
	if a.Type == schema.Record && b.Type == schema.Record && a.Name == b.Name {
		c.fields(a, b)
		return
	}
	if a.Type == b.Type && a.Elem != nil {
		before := len(c.problems)
		c.field(name+"[]", a.Elem, b.Elem)
		c.retyped = c.retyped || len(c.problems) > before // troupe.fields.optional does not apply to elements
		return
	}
	retyped := c.backward && !reads(b, a) || c.forward && !reads(a, b)
	c.retyped = c.retyped || retyped
	c.report(retyped, name, "has changed its type from "+cmp.Or(a.Name, a.Type.String())+" to "+
		cmp.Or(b.Name, b.Type.String()))
}

// paths finds the retyped fields of a JSON or Protobuf schema, by the paths in the registry's message.
func (c *comparison) paths(message, text string) {
	for _, problem := range strings.Split(message, "errorType:")[1:] {
		kind, _, _ := strings.Cut(problem, ",")
		_, path, _ := strings.Cut(problem, "at path '#/")
		path, _, _ = strings.Cut(path, "'")
		name := protobufField(text, path)
		if i := strings.LastIndex(path, "properties/"); name == "" && i >= 0 {
			name = strings.Split(path[i:], "/")[1]
		}
		if name == "" || !strings.Contains(kind, "CHANGED") {
			c.problems = nil // only the registry's message describes all problems
			return
		}
		c.retyped = true
		c.report(true, name, "has an incompatible type")
	}
}

// protobufField returns the name of the field at a path such as Outer/Inner/2, or "". The converter's schemas have
// one declaration on each line.
func protobufField(text, path string) string {
	var scopes []string
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		if i := slices.Index(words, "="); i > 1 && i+1 < len(words) &&
			strings.Join(scopes, "/")+"/"+strings.TrimSuffix(words[i+1], ";") == path {
			return words[i-1]
		}
		if opened := strings.Count(line, "{") - strings.Count(line, "}"); opened > 0 {
			scopes = append(scopes, words[min(1, len(words)-1)])
		} else if opened < 0 && len(scopes) > 0 {
			scopes = scopes[:len(scopes)-1]
		}
	}
	return ""
}

func (c *comparison) report(applies bool, field, problem string) {
	if applies {
		c.problems = append(c.problems, "the field "+field+" "+problem)
	}
}

func fieldOf(record *schema.Schema, name string) *schema.Schema {
	if i := slices.IndexFunc(record.Fields, func(f schema.Field) bool { return f.Name == name }); i >= 0 {
		return record.Fields[i].Schema
	}
	return nil
}

// nonNull returns the other branch of a union with null, or else s.
func nonNull(s *schema.Schema) *schema.Schema {
	i := slices.IndexFunc(s.Branches, func(b *schema.Schema) bool { return b.Type == schema.Null })
	if i < 0 || len(s.Branches) != 2 {
		return s
	}
	return s.Branches[1-i]
}

func reads(reader, writer *schema.Schema) bool {
	r, readerErr := reader.Print()
	w, writerErr := writer.Print()
	return readerErr == nil && writerErr == nil &&
		(r == w || len(compat.Texts(&registry.Schema{Text: r}, &registry.Schema{Text: w}, nil, nil)) == 0)
}
