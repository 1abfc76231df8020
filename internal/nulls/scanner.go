package nulls

import "github.com/troupeio/troupe/codec/data"

const (
	cachedSchemas = 1000
	maxDepth      = 1000 // no stage writes deeper values
)

// Scanner finds the NULLs that a stage replaces when it writes whole values. It visits only the fields that can be
// replaced, so most schemas cost one comparison of pointers. It is not safe for concurrent use.
type Scanner struct {
	Tally *Tally
	// Anywhere adds the NULLs outside of fields: whole values, and the elements of arrays and maps.
	Anywhere bool
	// Columns, if set, limits the scan to the outermost fields for which it returns true.
	Columns func(name string) bool

	last     *data.Schema
	lastPlan *plan
	plans    *data.SchemaCache[*plan]
}

// plan lists the places in the values of a schema where a NULL is replaced. It is nil if there are none.
type plan struct {
	replaced bool // the value itself
	fields   []fieldPlan
	elements *plan
}

type fieldPlan struct {
	Field
	index int
	plan  *plan
}

// Scan counts the replaced NULLs of a value. s may be nil.
func (c *Scanner) Scan(s *data.Schema, v data.Value) {
	if s == nil {
		return
	}
	if s != c.last {
		c.last, c.lastPlan = s, c.planOf(s)
	}
	if c.lastPlan != nil {
		c.visit(c.lastPlan, v, Field{}, 0)
	}
}

func (c *Scanner) planOf(s *data.Schema) *plan {
	if s.Type().IsPrimitive() && !Replaceable(s) {
		return nil
	}
	if c.plans == nil {
		c.plans = data.NewSchemaCache[*plan](cachedSchemas)
	}
	p, ok := c.plans.Get(s)
	if !ok {
		p = c.compile(s, c.Anywhere, make(map[*data.Schema]*plan))
		c.plans.Put(s, p)
	}
	return p
}

// compile returns the plan of s. replaced is false where the stage keeps a NULL that stands for the whole value.
// recursive has the plans of the schemas that contain themselves.
func (c *Scanner) compile(s *data.Schema, replaced bool, recursive map[*data.Schema]*plan) *plan {
	if s == nil {
		return nil
	}
	if p, ok := recursive[s]; ok {
		return p
	}
	p := &plan{replaced: replaced && Replaceable(s)}
	if s.Recursive() {
		recursive[s] = p
	}
	if c.Columns == nil {
		p.elements = c.compile(s.ValueSchema(), c.Anywhere, recursive)
	}
	for _, f := range s.Fields() {
		var inner *plan
		switch {
		case IsMetadata(s, f.Name):
		case c.Columns == nil:
			inner = c.compile(f.Schema, true, recursive)
		case c.Columns(f.Name) && Replaceable(f.Schema):
			inner = &plan{replaced: true}
		}
		if inner != nil {
			p.fields = append(p.fields, fieldPlan{Field{s.Name(), f.Name}, f.Index, inner})
		}
	}
	if !p.replaced && p.fields == nil && p.elements == nil {
		return nil
	}
	return p
}

// visit counts the replaced NULLs of v, which is in the field at. v need not match its schema.
func (c *Scanner) visit(p *plan, v data.Value, at Field, depth int) {
	switch kind := v.Kind(); {
	case kind == data.KindNull && p.replaced:
		c.Tally.Add(at)
	case depth == maxDepth:
	case kind == data.KindStruct:
		st := v.Struct()
		values := st.Values()
		for i := range p.fields {
			f := &p.fields[i]
			if f.index < len(values) && !(values[f.index].IsNull() && IsDeleted(st)) {
				c.visit(f.plan, values[f.index], f.Field, depth+1)
			}
		}
	case p.elements == nil:
	case kind == data.KindArray:
		for _, e := range v.Elems() {
			c.visit(p.elements, e, at, depth+1)
		}
	case kind == data.KindMap:
		for m, i := v.Map(), 0; i < m.Len(); i++ {
			c.visit(p.elements, m.At(i), at, depth+1)
		}
	}
}
