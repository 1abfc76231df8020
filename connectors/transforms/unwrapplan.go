package transforms

import "github.com/troupeio/troupe/codec/data"

const addPurpose = "source field insertion"

// eventPlan is what becomes of the change events of one schema. What only some kinds of
// events need is worked out at the first of them.
type eventPlan struct {
	schema        *data.Schema
	size          int // how many fields an event has
	before, after int // slots; before is -1 where there is none

	headers     []eventSlot
	headerAdder *data.HeaderAdder

	changed, deleted *rowPlan
	deletedTopic     int // slot of the topic's name in a deleted row; -1 until it is known
	// rest is for deleted rows of which fields have been dropped, and for documents, by their schemas.
	rest *data.SchemaCache[*rowPlan]
}

// rowPlan is what becomes of the rows of one schema.
type rowPlan struct {
	schema   *data.Schema
	size     int         // how many fields a row has
	required []int       // slots that must not be null
	defaults []int       // slots of which a null becomes the default
	deleted  data.Value  // of the field __deleted; null when there is none
	added    []eventSlot // fields of the event
	topic    int         // slot of the topic's name in a changed row
}

func noEventField(name string) error { return recordError(illegalArgument, "Unknown field: "+name) }

func errOtherSchema() error { return data.Errorf("Struct schemas do not match.") }

func (t *unwrap) plan(s *data.Schema) (*eventPlan, error) {
	if p, ok := t.plans.Get(s); ok {
		return p, nil
	}
	if _, err := requireFields(s); err != nil {
		return nil, err
	}
	p := &eventPlan{schema: s, size: len(s.Fields()), before: -1, deletedTopic: -1}
	if t.dropper != nil {
		p.rest = data.NewSchemaCache[*rowPlan](cachedSchemas)
	}
	var err error
	if p.headers, err = findAll(t.headers, s); err != nil {
		return nil, err
	}
	if len(p.headers) > 0 {
		var keys []data.HeaderKey
		for _, h := range p.headers {
			keys = append(keys, data.HeaderKey{Key: h.as, Schema: h.schema})
		}
		p.headerAdder = data.NewHeaderAdder(keys...)
	}
	after := s.Field("after")
	if after == nil {
		return nil, noEventField("after")
	}
	p.after = after.Index
	if before := s.Field("before"); before != nil {
		p.before = before.Index
	}
	t.plans.Put(s, p)
	return p, nil
}

// addHeaders adds the headers that are fields of the event.
func (p *eventPlan) addHeaders(r *data.Record, event *data.StructValue) error {
	if p.headerAdder == nil {
		return nil
	}
	var added []*data.Value
	r.Headers, added = p.headerAdder.Extend(r.Headers)
	for i := range p.headers {
		if added[i] = p.headers[i].in(event); added[i] == nil {
			return errOtherSchema()
		}
	}
	return nil
}

// planRow works out what becomes of rows. deleted is the text of the field __deleted, "" for
// no such field; routed says that route.by.field is read from the result.
func (t *unwrap) planRow(event, row *data.Schema, deleted string, added []eventPath, routed bool) (*rowPlan, error) {
	p := &rowPlan{size: len(row.Fields())}
	b := data.NewStructSchema().CopyBasics(row)
	for _, f := range row.Fields() {
		b.Field(f.Name, f.Schema)
		switch {
		case deleted != "" && t.withDefault && !f.Schema.Default().IsNull():
			p.defaults = append(p.defaults, f.Index)
		case !f.Schema.Optional():
			p.required = append(p.required, f.Index)
		}
	}
	if deleted != "" {
		b.Field("__deleted", data.OptionalStringSchema)
		p.deleted = data.OfString(deleted)
	}
	var err error
	if p.schema, err = b.Build(); err != nil {
		return nil, err
	}
	if routed {
		if p.topic, err = t.topicSlot(p.schema); err != nil {
			return nil, err
		}
	}
	if event.Field("op") == nil {
		return nil, noField("op")
	}
	for i := range added {
		s, ok, err := added[i].find(event)
		if err != nil {
			return nil, err
		}
		if ok {
			p.added = append(p.added, s)
			if p.schema, err = b.Field(s.as, s.schema).Build(); err != nil {
				return nil, err
			}
		}
	}
	return p, nil
}

func noField(name string) error { return data.Errorf("%s is not a valid field name", name) }

// topicSlot returns which field of a row route.by.field names.
func (t *unwrap) topicSlot(s *data.Schema) (int, error) {
	f := s.Field(t.route)
	switch {
	case f == nil:
		return -1, noField(t.route)
	case f.Schema.Type() != data.String:
		return -1, data.Errorf("Field '%s' is not of type STRING", t.route)
	}
	return f.Index, nil
}

// row returns the row with what is added to it. A row to which nothing is added has the
// slots of the old one.
func (p *rowPlan) row(arena *data.StructArena, event, row *data.StructValue) (*data.StructValue, error) {
	old := row.Values()
	if len(old) != p.size {
		return nil, errOtherSchema()
	}
	for _, i := range p.required {
		if old[i].IsNull() {
			return nil, checkNull(&p.schema.Fields()[i], data.Null)
		}
	}
	if len(p.schema.Fields()) == p.size && len(p.defaults) == 0 {
		return arena.Share(p.schema, old), nil
	}
	out, vals := arena.New(p.schema)
	copy(vals, old)
	for _, i := range p.defaults {
		if vals[i].IsNull() {
			vals[i] = row.GetAt(i)
		}
	}
	more := vals[p.size:]
	if !p.deleted.IsNull() {
		more[0], more = p.deleted, more[1:]
	}
	for i := range p.added {
		s := &p.added[i]
		v := s.in(event)
		if v == nil {
			return nil, errOtherSchema()
		}
		if s.partial {
			if err := data.ValidateField(s.as, s.schema, *v); err != nil {
				return nil, err
			}
		}
		more[i] = *v
	}
	return out, nil
}
