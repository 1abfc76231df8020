package source

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// errReshaped is returned by [rows.read] when the row needs another schema. The result has that schema now, and
// the caller reads the same row again.
var errReshaped = errors.New("the row needs another schema")

// fieldHistory is what a reader has learned about its columns from their values. It outlives results, so that a
// schema which had to change does not change back at the next poll.
type fieldHistory struct {
	changes map[columnKey]fieldChange
	skipped string // the columns of the last result that have no field, with their types
}

type columnKey struct {
	name, kind string
	modifier   int32
	repeat     int // the number of earlier columns with this name
}

// fieldChange is how a field differs from what its column's definition gives.
type fieldChange struct {
	form     form // the zero value leaves the type unchanged
	optional bool
	distinct bool // its values differ from those of the first column with its name
}

func (h *fieldHistory) change(c *column, f func(*fieldChange)) {
	if h.changes == nil {
		h.changes = make(map[columnKey]fieldChange)
	}
	change := h.changes[c.key()]
	f(&change)
	h.changes[c.key()] = change
}

// resultColumn is a column with a reader for the values of its kind of link.
type resultColumn interface {
	base() *column
	// become gives the column the schema and the reader of a form that its last reader asked for.
	become(*Config, form)
}

// layout maps the columns of a result to the fields of its records.
type layout[C resultColumn] struct {
	reader *reader
	all    []C
	fields []C // in the order of the schema's fields
	twins  []C // columns that have the name of an earlier one, and so far its values
	shape  *data.Schema
}

func newLayout[C resultColumn](r *reader, columns []C) (*layout[C], error) {
	columns = columns[:len(columns)-len(r.primary)]
	first, repeats := make(map[string]int), make(map[string]int)
	var skipped []string
	for i, col := range columns {
		c := col.base()
		if c.place = i; c.schema == nil {
			skipped = append(skipped, c.name+" ("+c.kind+")")
			continue
		}
		if c.name == "" {
			return nil, connectors.Errorf("reading %s: column %d of the result has no name: give it one with AS", r.what, i+1)
		}
		if c.repeat = repeats[c.name]; c.repeat == 0 {
			first[c.name] = i
		}
		c.twin = first[c.name]
		repeats[c.name]++
	}
	if text := strings.Join(skipped, ", "); text != r.skipped {
		if r.skipped = text; text != "" && !r.c.ReportSkipped {
			r.log.Info("Columns are skipped because of their types", "of", r.what, "columns", text)
		}
	}
	l := &layout[C]{reader: r, all: columns}
	return l, l.build()
}

// reportSkipped reports that n records lack the skipped columns, if there are any.
func (r *reader) reportSkipped(n int) {
	if r.skipped == "" || !r.c.ReportSkipped {
		return
	}
	const setting = "sql.complex.types.enable"
	cure := advice.Set("Set "+setting+" to true to send them in later records, or to false to accept this.",
		setting, "true")
	if r.c.Complex {
		cure = advice.Outside("Convert them to text in a query or a view.")
	}
	connectors.ReportLoss(r.tc, connectors.Finding{Code: finding.ColumnsSkipped, Subject: r.subject(), Count: int64(n),
		Message: fmt.Sprintf("The records of %s lack the columns %s because of their types.", r.subject(), r.skipped),
		Cure:    cure})
}

// build applies the reader's history to the columns, and creates the schema.
func (l *layout[C]) build() (err error) {
	r := l.reader
	names := make(map[string]bool, len(l.all))
	for _, col := range l.all {
		names[col.base().name] = true
	}
	b := data.NewStructSchema().Name(r.name.Table)
	l.fields, l.twins = nil, nil
	for _, col := range l.all {
		c := col.base()
		if c.schema == nil {
			continue
		}
		change, name := r.changes[c.key()], c.name
		if c.repeat > 0 {
			if !change.distinct {
				l.twins = append(l.twins, col)
				continue
			}
			for n := c.repeat + 1; names[name]; n++ {
				name = c.name + "_" + strconv.Itoa(n)
			}
			names[name] = true
		}
		if change.form != (form{}) {
			col.become(r.c, change.form)
		}
		if change.optional || c.repeat > 0 { // a field that appears later is compatible only if it is optional
			c.makeOptional()
		}
		b.Field(name, c.schema)
		l.fields = append(l.fields, col)
	}
	if l.shape, err = b.Build(); err != nil {
		return connectors.Errorf("reading %s: %w", r.what, err)
	}
	if r.schema != nil && l.shape.Equal(r.schema) {
		l.shape = r.schema // converters cache by the schema's identity
	}
	return nil
}

// reshape changes a field, and returns errReshaped.
func (l *layout[C]) reshape(c *column, why string, f func(*fieldChange)) error {
	r := l.reader
	r.change(c, f)
	if err := l.build(); err != nil {
		return err
	}
	r.log.Warn("The schema changes so that a value arrives unchanged", "of", r.what, "column", c.name, "change", why)
	return errReshaped
}

// misread handles the error of a column's reader. It widens the field if another form holds the value, and
// otherwise names the column.
func (l *layout[C]) misread(c *column, err error) error {
	var wider misfit
	if errors.As(err, &wider) && l.reader.changes[c.key()].form != wider.form {
		return l.reshape(c, "the field becomes "+wider.String(), func(f *fieldChange) { f.form = wider.form })
	}
	return connectors.Errorf("column %s (%s) of %s has a value that can't be sent unchanged: %w. Correct the value, "+
		"or convert the column in a query or a view", c.name, c.kind, l.reader.what, err)
}

// unexpectedNull handles a null in a required field: the table was altered, or the value is a zero date.
func (l *layout[C]) unexpectedNull(c *column) error {
	return l.reshape(c, "the field becomes optional", func(f *fieldChange) { f.optional = true })
}

// distinctTwin gives a column its own field, because an earlier column with its name has a different value.
func (l *layout[C]) distinctTwin(c *column) error {
	return l.reshape(c, "another column has this name, so this one gets a field with a number appended; AS renames it",
		func(f *fieldChange) { f.distinct = true })
}
