package rows

import (
	"bytes"
	"errors"

	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/internal/cdc/snapshot"
	"github.com/troupeio/troupe/connectors/pgcdc/internal/pgoutput"
)

// maxScratch is the size of the largest buffer that is kept from one row to the next.
const maxScratch = 1 << 20

var errMalformedCopy = errors.New("the server sent a malformed row")

// copyWriter converts the output of COPY. The server sends one row in each message.
type copyWriter struct {
	scan    *scan
	arena   *cdc.Arena
	each    func(*snapshot.Row) error
	cells   []pgoutput.Cell // one for each of the table's columns
	scratch []byte
	row     snapshot.Row
	err     error
}

func newCopyWriter(s *scan, a *cdc.Arena, each func(*snapshot.Row) error) *copyWriter {
	w := &copyWriter{scan: s, arena: a, each: each, cells: make([]pgoutput.Cell, len(s.table.Core.Columns))}
	for i := range w.cells {
		w.cells[i].Kind = 'n'
	}
	return w
}

func (w *copyWriter) Write(line []byte) (int, error) {
	w.err = w.convert(line)
	return len(line), w.err
}

func (w *copyWriter) convert(line []byte) error {
	s := w.scan
	if cap(w.scratch) > maxScratch {
		w.scratch = nil
	}
	var err error
	if w.scratch, err = splitRow(line, s.selected, w.cells, w.scratch[:0]); err != nil {
		return err
	}
	w.row.Key = w.row.Key[:0]
	for _, i := range s.order.Columns {
		w.row.Key = append(append(w.row.Key, w.cells[i].Text...), 0)
	}
	w.arena.Next(len(line))
	if w.row.Values, err = s.table.Row(w.arena, w.cells); err != nil {
		return s.conn.db.run.Tolerate(s.table.Core.ID.String(), cdc.Read, err)
	}
	w.row.Table, w.row.Size = s.table.Core, len(line)
	return w.each(&w.row)
}

// splitRow sets the selected cells to the fields of a line in COPY's text format. Fields with escapes are decoded into
// scratch, which is returned.
func splitRow(line []byte, selected []int, cells []pgoutput.Cell, scratch []byte) ([]byte, error) {
	line, ok := bytes.CutSuffix(line, []byte{'\n'})
	if !ok || (len(selected) == 0 && len(line) > 0) {
		return scratch, errMalformedCopy
	}
	escapes := bytes.IndexByte(line, '\\') >= 0
	for n, i := range selected {
		field, end := line, bytes.IndexByte(line, '\t')
		if (end < 0) != (n == len(selected)-1) {
			return scratch, errMalformedCopy
		}
		if end >= 0 {
			field, line = line[:end], line[end+1:]
		}
		switch {
		case !escapes || bytes.IndexByte(field, '\\') < 0:
			cells[i] = pgoutput.Cell{Kind: 't', Text: field}
		case string(field) == `\N`:
			cells[i] = pgoutput.Cell{Kind: 'n'}
		default:
			start := len(scratch)
			scratch = unescape(scratch, field)
			cells[i] = pgoutput.Cell{Kind: 't', Text: scratch[start:]}
		}
	}
	return scratch, nil
}

// unescape appends the field without its escapes. COPY TO never writes octal or hexadecimal ones.
func unescape(dst, field []byte) []byte {
	for {
		i := bytes.IndexByte(field, '\\')
		if i < 0 || i == len(field)-1 {
			return append(dst, field...)
		}
		c := field[i+1]
		if j := bytes.IndexByte([]byte("bfnrtv"), c); j >= 0 {
			c = "\b\f\n\r\t\v"[j]
		}
		dst, field = append(append(dst, field[:i]...), c), field[i+2:]
	}
}
