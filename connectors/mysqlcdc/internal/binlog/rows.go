package binlog

import (
	"errors"
	"math"
	"slices"

	"github.com/troupeio/troupe/connectors/mysqlcdc/internal/column"
)

// ErrPartialImage reports a row event that lacks columns, because binlog_row_image was not FULL.
var ErrPartialImage = errors.New("the row image does not have all columns")

// Operation is what a row event does to its rows.
type Operation uint8

// The operations, in the order of their event types.
const (
	Insert Operation = iota
	Update
	Delete
)

// Rows decodes the rows of one event after another, and reuses its memory. The zero value is ready.
type Rows struct {
	Operation Operation
	// Before and After are the images of the current row: an insert has only After, a delete only Before. They are
	// valid until the next call.
	Before, After []column.Cell
	// Size is the length of the current row in the event.
	Size int
	// OldJSON selects the JSON text of MySQL 5.7, in which whole doubles have no ".0". The caller sets it.
	OldJSON bool

	table     *TableMap
	c         cursor
	partial   bool     // the event may describe JSON values by their changes
	documents [][]byte // by column: the binary JSON of Before
	text      []byte   // of the row's decimals and JSON values
}

// Reset starts on an event whose type [Type.IsRows]. m is the table map with the event's [TableID].
func (r *Rows) Reset(e *Event, m *TableMap) (err error) {
	var extraData, compressed bool
	switch t := e.Type; {
	case t == partialUpdateEvent:
		r.Operation, extraData = Update, true
	case t >= compressedWriteEvent:
		r.Operation, extraData, compressed = Operation(t-compressedWriteEvent), true, true
	case t >= compressedWriteV1Event:
		r.Operation, compressed = Operation(t-compressedWriteV1Event), true
	case t >= WriteRowsEvent:
		r.Operation, extraData = Operation(t-WriteRowsEvent), true
	default:
		r.Operation = Operation(t - writeRowsV1Event)
	}
	c := cursor{b: e.Body}
	c.take(8) // the table's id and flags
	if extraData {
		c.take(c.little(2) - 2)
	}
	width := len(m.Types)
	if n := c.packed(); n != uint64(width) {
		return malformed("a row of %s.%s has %d columns, but its table map has %d", m.Database, m.Table, n, width)
	}
	full := allSet(c.take(bitmapSize(width)), width)
	if r.Operation == Update {
		full = allSet(c.take(bitmapSize(width)), width) && full
	}
	switch {
	case c.short:
		return malformed("a row event is truncated")
	case !full:
		return ErrPartialImage
	case compressed:
		c.b, err = inflate(c.b)
	}
	r.table, r.c, r.partial = m, c, e.Type == partialUpdateEvent
	r.Before, r.After = slices.Grow(r.Before[:0], width)[:width], slices.Grow(r.After[:0], width)[:width]
	if m.jsonColumns > 0 {
		r.documents = slices.Grow(r.documents[:0], width)[:width]
	}
	return err
}

func allSet(bitmap []byte, n int) bool {
	for i, b := range bitmap {
		if want := byte(1<<min(n-8*i, 8) - 1); b&want != want {
			return false
		}
	}
	return true
}

// More reports whether the event has another row.
func (r *Rows) More() bool { return len(r.c.b) > 0 }

// Next decodes the next row.
func (r *Rows) Next() error {
	r.text = r.text[:0]
	start := len(r.c.b)
	if r.Operation != Insert {
		if err := r.image(r.Before, nil); err != nil {
			return err
		}
	}
	if r.Operation != Delete {
		const partialJSON = 1
		var changed []byte
		if r.partial && r.c.packed()&partialJSON != 0 {
			changed = r.c.take(bitmapSize(r.table.jsonColumns))
		}
		if err := r.image(r.After, changed); err != nil {
			return err
		}
	}
	r.Size = start - len(r.c.b) + len(r.text)
	return nil
}

// image decodes one row image. changed has a bit for each JSON column, which is set if the image has its changes.
func (r *Rows) image(cells []column.Cell, changed []byte) (err error) {
	c := &r.c
	nulls := c.take(bitmapSize(len(cells)))
	document := -1
	for i, l := range r.table.layouts {
		if c.short {
			break
		}
		if l.encoding == jsonDocument {
			document++
		}
		cell, size := &cells[i], uint64(l.size)
		if bit(nulls, i) {
			*cell = column.Cell{}
			if l.encoding == jsonDocument {
				r.documents[i] = nil
			}
			continue
		}
		switch l.encoding {
		case signedInt:
			unused := 64 - 8*size
			*cell = column.Cell{Kind: column.Int, Int: int64(c.little(size)<<unused) >> unused}
		case prefixed:
			*cell = column.Cell{Kind: column.Bytes, Bytes: c.take(c.little(size))}
		case unsignedInt:
			*cell = column.Cell{Kind: column.Int, Int: int64(c.little(size))}
		case bigEndianInt:
			*cell = column.Cell{Kind: column.Int, Int: int64(c.big(size))}
		case year:
			if *cell = (column.Cell{Kind: column.Int, Int: int64(c.little(1))}); cell.Int != 0 {
				cell.Int += 1900
			}
		case float32Bits:
			*cell = column.Cell{Kind: column.Float, Float: float64(math.Float32frombits(uint32(c.little(4))))}
		case float64Bits:
			*cell = column.Cell{Kind: column.Float, Float: math.Float64frombits(c.little(8))}
		case decimal:
			err = r.decimal(cell, l)
		case jsonDocument:
			err = r.json(cell, i, c.take(c.little(size)), len(changed) > 0 && bit(changed, document))
		default:
			decodeTemporal(c, cell, l)
		}
		if err != nil {
			return err
		}
	}
	if c.short {
		return malformed("a row of %s.%s is truncated", r.table.Database, r.table.Table)
	}
	return nil
}

func (r *Rows) decimal(cell *column.Cell, l layout) error {
	var d decimalGroups
	if !d.read(&r.c, l.size, l.scale) {
		return malformed("a decimal of %s.%s is invalid", r.table.Database, r.table.Table)
	}
	if l.size <= maxScaledDigits {
		*cell = column.Cell{Kind: column.Scaled, Int: d.unscaled()}
		return nil
	}
	start := len(r.text)
	r.text = d.appendText(r.text)
	*cell = column.Cell{Kind: column.Decimal, Bytes: r.text[start:]}
	return nil
}

func (r *Rows) json(cell *column.Cell, i int, value []byte, isChanges bool) (err error) {
	start, typed := len(r.text), false
	if isChanges {
		r.text, typed, err = appendChangedJSON(r.text, r.documents[i], value)
	} else {
		r.text, typed, err = appendJSON(r.text, value, r.OldJSON)
		r.documents[i] = value
	}
	if err != nil {
		return malformed("column %d of %s.%s: %v", i+1, r.table.Database, r.table.Table, err)
	}
	*cell = column.Cell{Kind: column.JSON, Bytes: r.text[start:]}
	if typed {
		cell.Int = column.TypedJSON
	}
	return nil
}
