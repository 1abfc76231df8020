package cdc

import (
	"errors"
	"hash/crc32"
	"time"

	"github.com/troupeio/troupe/codec/data"
)

// Op is the kind of a change, as its letter in the envelope.
type Op byte

// The operations.
const (
	Read     Op = 'r'
	Create   Op = 'c'
	Update   Op = 'u'
	Delete   Op = 'd'
	Truncate Op = 't'
	Message  Op = 'm'
)

// opLetters has the operations in the order of [Op.index].
const opLetters = "rcudtm"

func (op Op) index() int {
	switch op {
	case Read:
		return 0
	case Create:
		return 1
	case Update:
		return 2
	case Delete:
		return 3
	case Truncate:
		return 4
	}
	return 5
}

// Change is one change of a table, or one row of a snapshot.
type Change struct {
	Op    Op
	Table *Table
	// Before and After have one value for each column of the table, or are nil. The records keep them.
	Before, After []data.Value
	Source        data.Value
	At            Position // states that this change is done; nil keeps the current position
	Micros        int64    // the commit time
	Size          int      // in bytes, as the server sent it
	TransactionID string   // of the transaction block, if it differs from the transaction's ID
	KeyUnknown    bool     // Before lacks key columns, so an update never counts as a change of the key
	KeyKept       bool     // another row holds the key of Before, so that key gets no delete

	// The observer sets these to omit the delete with its tombstone, or the record with the new row.
	DropOld, DropNew bool
}

// parts lists the records that a change produces, in their order.
type parts struct {
	removal, tombstone bool
	last               Op // of the record with the new row, or of a truncate; 0 for none
	keyChange          bool
}

func (p parts) count() (n uint32) {
	for _, present := range [...]bool{p.removal, p.tombstone, p.last != 0} {
		if present {
			n++
		}
	}
	return n
}

// Emit builds the records of a change. The caller may reuse c.
//
// A stop between the records of one change must not lose the later ones. So only the last record has the change's
// offset. The others have the previous offset and the number of records sent, and a resumed task skips that many.
func (e *Emitter) Emit(c *Change) error {
	t := c.Table
	t.fill(c.Before)
	t.fill(c.After)
	c.DropOld, c.DropNew = false, false
	if c.Op != Read && e.observer != nil {
		if err := e.observer.Changed(c); err != nil {
			return err
		}
	}
	p := e.partsOf(c)
	if e.current.at == nil && (c.At == nil || p.removal) {
		return errNoPosition
	}
	if p.last != 0 && (t.reselected != nil || t.unfit != nil) && c.Op != Read {
		if err := e.completeRow(c); err != nil {
			return err
		}
	}
	if t.omitted != nil && p.last != 0 && c.After != nil {
		t.reportOmitted()
	}
	if p == (parts{keyChange: p.keyChange}) {
		e.Filtered(c.At)
	} else {
		if e.batch.micros == 0 && c.Op != Read {
			e.batch.micros = c.Micros
		}
		e.addChange(c, p)
	}
	e.arena.Next(c.Size)
	return e.flushIfFull()
}

func (e *Emitter) partsOf(c *Change) (p parts) {
	s := e.settings
	switch {
	case s.skipped != "" && s.Skips(c.Op):
		return p
	case c.Op == Delete:
		p.removal = true
	case c.Op != Update || c.Before == nil || c.KeyUnknown:
		p.last = c.Op
	case !c.Table.sameKey(c.Before, c.After):
		p = parts{keyChange: true, removal: s.Dialect.Binlog || !s.Skips(Delete)}
		if s.Dialect.Binlog || !s.Skips(Create) {
			p.last = Create
		}
	case s.skipSame && e.value(c.Table, c.Before).Equal(e.value(c.Table, c.After)):
		s.metrics.unchanged.Add(1)
	default:
		p.last = Update
	}
	p.removal = p.removal && !c.DropOld && !c.KeyKept
	p.tombstone = p.removal && s.tombstones
	if c.DropNew {
		p.last = 0
	}
	return p
}

var errUnavailable = errors.New("the log omits the unchanged value, and the field's type cannot hold " +
	"unavailable.value.placeholder; REPLICA IDENTITY FULL supplies the value")

// completeRow handles the values that the log omits from the new row.
func (e *Emitter) completeRow(c *Change) (err error) {
	if c.After == nil {
		return nil
	}
	t := c.Table
	if err := e.reselect(t, c.After); err != nil {
		return err
	}
	for _, i := range t.unfit {
		if c.After[i] == t.Columns[i].Unavailable {
			if c.After[i], err = t.ConversionFailed(i, errUnavailable); err != nil {
				return err
			}
		}
	}
	return nil
}

// series tracks the records of one change.
type series struct {
	change   *Change
	previous offset
	added    uint32
	count    uint32
	skip     uint32 // sent before the task resumed
}

// noteChange updates the batch's time and the metrics.
func (e *Emitter) noteChange(c *Change) {
	if e.now.IsZero() {
		e.now, e.hasChanges = time.Now(), true
		e.signalAlive()
		e.settings.metrics.observe(c, e.now)
	}
	e.batch.caughtUp = false
}

func (e *Emitter) addChange(c *Change, p parts) {
	t := c.Table
	e.noteChange(c)
	s := series{change: c, count: 1}
	if p.removal {
		e.beginSeries(&s, p)
	}
	var oldKey, newKey data.Value
	if p.removal || p.keyChange {
		oldKey = e.key(t, c.Before)
	}
	if c.After != nil {
		newKey = e.key(t, c.After)
	}
	headers, before := e.headers, c.Before
	if p.removal {
		if p.keyChange {
			headers = e.keyHeaders("__debezium.newkey", t, newKey)
		}
		e.addPart(&s, oldKey, e.envelope(c, Delete, before, nil), headers)
		if p.tombstone {
			e.addPart(&s, oldKey, data.Null, headers)
		}
	}
	if p.last != 0 {
		if p.keyChange {
			headers, before = e.keyHeaders("__debezium.oldkey", t, oldKey), nil
		}
		e.addPart(&s, newKey, e.envelope(c, p.last, before, c.After), headers)
	}
}

// keptScratch is the largest buffer for keys that the emitter keeps between changes, in bytes.
const keptScratch = 16 << 10

// beginSeries prepares for a change that may have several records.
func (e *Emitter) beginSeries(s *series, p parts) {
	c := s.change
	s.count, s.previous = p.count(), e.current
	e.scratch = c.Table.AppendKey(append(append(e.scratch[:0], byte(c.Op), byte(s.count)), c.Table.name...), c.Before)
	s.previous.sent.change = crc32.ChecksumIEEE(e.scratch)
	if cap(e.scratch) > keptScratch {
		e.scratch = nil
	}
	if e.current.sent.change == s.previous.sent.change {
		s.skip = e.current.sent.records
	}
}

func (e *Emitter) addPart(s *series, key, value data.Value, headers data.Headers) {
	c, o := s.change, &e.current
	s.added++
	switch {
	case s.added == s.count:
		e.moveTo(c.At)
		if c.Op != Read {
			e.current.sent = progress{}
		}
	case s.added <= s.skip:
		return
	default:
		o, s.previous.sent.records = &s.previous, s.added
	}
	r := e.add(c.Table.Topic, o, c.Size)
	r.Headers = headers
	if !key.IsNull() {
		r.KeySchema, r.Key = c.Table.KeySchema, key
	}
	if !value.IsNull() {
		r.ValueSchema, r.Value = value.Struct().Schema(), value
	}
}

func (e *Emitter) keyHeaders(name string, t *Table, key data.Value) data.Headers {
	headers := append(make([]data.Header, 0, 5), data.Header{Key: name, Schema: t.KeySchema, Value: key})
	for h := range e.headers.All() {
		headers = append(headers, h)
	}
	return data.NewHeaders(headers...)
}

func (e *Emitter) key(t *Table, row []data.Value) data.Value {
	if t.KeySchema == nil || row == nil {
		return data.Null
	}
	st, slots := e.arena.Struct(t.KeySchema)
	for i, column := range t.Key {
		slots[i] = e.asField(t.KeySchema.Fields()[i].Schema, row[column])
	}
	return data.OfStruct(st)
}

func (e *Emitter) value(t *Table, row []data.Value) data.Value {
	if row == nil {
		return data.Null
	}
	if t.plain {
		return data.OfStruct(e.arena.values.Share(t.ValueSchema, row))
	}
	st, slots := e.arena.Struct(t.ValueSchema)
	for i, f := range t.fields {
		if slots[i] = e.asField(f.schema, row[f.column]); f.mask != nil {
			slots[i] = f.mask.apply(&e.arena, &t.Columns[f.column], slots[i])
		}
	}
	return data.OfStruct(st)
}

// asField gives a struct the schema of its field, which may differ from the converter's in optionality and parameters.
func (e *Emitter) asField(s *data.Schema, v data.Value) data.Value {
	if s.Type() != data.Struct || v.Kind() != data.KindStruct {
		return v
	}
	return data.OfStruct(e.arena.values.Share(s, v.Struct().Values()))
}

func (e *Emitter) envelope(c *Change, op Op, before, after []data.Value) data.Value {
	t, i, nanos := c.Table, op.index(), e.now.UnixNano()
	t.counts.events[i].Add(1)
	st, v := e.arena.Struct(t.envelopeSchema(c.Source.Struct().Schema()))
	v[0], v[1], v[2] = e.value(t, before), e.value(t, after), c.Source
	if op != Read {
		v[3] = e.block(c.TransactionID, t.name)
	}
	v[4] = data.OfString(opLetters[i : i+1])
	v[5], v[6], v[7] = data.OfInt64(nanos/1e6), data.OfInt64(nanos/1e3), data.OfInt64(nanos)
	return data.OfStruct(st)
}
