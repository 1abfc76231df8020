package meta

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// firstPartitionID is the id of a table's first partition field.
const firstPartitionID = 1000

// Spec is one version of a table's partitioning.
type Spec struct {
	ID     int              `json:"spec-id"`
	Fields []PartitionField `json:"fields"`
}

// PartitionField derives a partition value from a column.
type PartitionField struct {
	Source    int    `json:"source-id"`
	ID        int    `json:"field-id"`
	Name      string `json:"name"`
	Transform string `json:"transform"`
}

// Partitioning is a spec with a transform for each of its fields.
type Partitioning struct {
	Spec
	Transforms []Transform
	// Schema is the current schema, or the last one that has all source columns.
	Schema *Schema
}

// Partitioning binds a spec to the types of its source columns.
func (t *Table) Partitioning(specID int) (*Partitioning, error) {
	i := slices.IndexFunc(t.Specs, func(s Spec) bool { return s.ID == specID })
	if i < 0 {
		return nil, fmt.Errorf("the partition spec %d is unknown", specID)
	}
	p, err := bind(t.Specs[i], t.Schema())
	for older := len(t.Schemas) - 1; err != nil && older >= 0; older-- {
		if p, err := bind(t.Specs[i], &t.Schemas[older]); err == nil {
			return p, nil
		}
	}
	return p, err
}

func bind(spec Spec, s *Schema) (*Partitioning, error) {
	p := &Partitioning{Spec: spec, Schema: s}
	for _, f := range spec.Fields {
		source, ok := s.Column(f.Source)
		if !ok {
			return nil, fmt.Errorf("the partition field %s has no source column", f.Name)
		}
		transform := NewTransform(f.Transform, source.Type)
		if transform.apply == nil {
			return nil, fmt.Errorf("the transform %s is not supported for the column %s of type %s",
				f.Transform, source.Path, source.Type)
		}
		p.Transforms = append(p.Transforms, transform)
	}
	return p, nil
}

// AppendKey appends bytes that identify a partition within the spec.
func (p *Partitioning) AppendKey(dst []byte, tuple []Value) []byte {
	for i, v := range tuple {
		dst = v.AppendOptional(dst, p.Transforms[i].Result.Kind)
	}
	return dst
}

// Term is an element of the setting partition-by.
type Term struct{ Column, Transform, Name string }

// ParseTerms parses a list such as "region, day(created), bucket(id, 16)".
func ParseTerms(text string) (terms []Term, err error) {
	for text = strings.TrimSpace(text); text != ""; {
		end := strings.IndexAny(text+",", ",(")
		if strings.HasPrefix(text[end:], "(") {
			if end = strings.IndexByte(text, ')') + 1; end == 0 {
				return nil, errors.New("a parenthesis is not closed")
			}
		}
		term, err := parseTerm(strings.TrimSpace(text[:end]))
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(terms, func(t Term) bool { return t.Name == term.Name }) {
			return nil, fmt.Errorf("the partition field %s occurs twice", term.Name)
		}
		terms, text = append(terms, term), strings.TrimLeft(text[end:], ", \t\n")
	}
	return terms, nil
}

func parseTerm(text string) (Term, error) {
	name, arguments, isCall := strings.Cut(strings.TrimSuffix(text, ")"), "(")
	column, number, hasNumber := strings.Cut(arguments, ",")
	column, unit := strings.TrimSpace(column), strings.TrimSuffix(name, "s")
	n, err := strconv.ParseInt(strings.TrimSpace(number), 10, 32)
	switch {
	case !isCall && text != "" && !strings.Contains(text, ")"):
		return Term{text, "identity", text}, nil
	case column == "":
	case !hasNumber && slices.Contains([]string{"year", "month", "day", "hour"}, unit):
		return Term{column, unit, column + "_" + unit}, nil
	case err == nil && n > 0 && name == "bucket":
		return Term{column, fmt.Sprintf("bucket[%d]", n), column + "_bucket"}, nil
	case err == nil && n > 0 && name == "truncate":
		return Term{column, fmt.Sprintf("truncate[%d]", n), column + "_trunc"}, nil
	}
	return Term{}, fmt.Errorf("%q is not a column, year(column), month(column), day(column), hour(column), "+
		"bucket(column, count) or truncate(column, width)", text)
}

// NewSpec returns the spec of a new table.
func NewSpec(s *Schema, terms []Term) (Spec, error) {
	spec, columns := Spec{Fields: []PartitionField{}}, s.Columns()
	for n, term := range terms {
		i := slices.IndexFunc(columns, func(c Column) bool { return c.Path == term.Column })
		if i < 0 {
			return spec, fmt.Errorf("the record has no field %s", term.Column)
		}
		spec.Fields = append(spec.Fields,
			PartitionField{Source: columns[i].ID, ID: firstPartitionID + n, Name: term.Name, Transform: term.Transform})
	}
	_, err := bind(spec, s)
	return spec, err
}
