package sink

import (
	"bytes"
	"context"
	"fmt"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/advice"
)

// postgresStatement writes several rows by COPY, or by a statement that reads them from arrays. It writes a single
// row by a plain statement, which the server plans once for many executions.
type postgresStatement struct {
	p       *postgres
	single  string // the statement for one row
	multi   string // the statement for several
	guard   string // fails if the table has changed so that it needs other statements; may be empty
	columns []postgresColumn
	keys    int
	mode    string
	params  [][]byte

	copyText string // the COPY statement; empty if the table or a column does not allow it

	accepts  []acceptor // by column
	required []bool
}

func (p *postgres) compile(t *table, l *layout, remove bool) (statement, error) {
	s := &postgresStatement{p: p, keys: l.keys, mode: p.c.mode(l)}
	columns := l.columns
	if remove {
		columns = columns[:l.keys]
	}
	same := t.isolated
	unicode := p.conn.PgConn().ParameterStatus("server_encoding") == "UTF8"
	var types []string
	for _, col := range columns {
		tc := t.column(col.name)
		if tc == nil || tc.name != p.c.fold(col.name) {
			return nil, refusal("the table %s has no column %s, only one whose name differs in letter case; "+
				"rename the field with the ReplaceField transform (with %s, all names become lower case)",
				shown(t.name), col.name, p.c.quoteSetting())
		}
		pc, err := p.column(col, tc)
		if err != nil {
			return nil, err
		}
		s.columns = append(s.columns, pc)
		s.accepts, s.required = append(s.accepts, newAcceptor(&pc, tc, unicode)), append(s.required, tc.required)
		same = same && pc.same && !tc.taken
		types = append(types, literalText(tc.name+" "+tc.typeID))
	}
	s.params = make([][]byte, len(columns))
	switch {
	case remove:
	case s.mode == "upsert" && s.keys == 0:
		return nil, errNoKey(t)
	case s.mode == "update" && s.keys == len(s.columns):
		return nil, errNothingToSet(t)
	}
	s.single, s.multi = s.text(t, remove, false), s.text(t, remove, true)
	if t.isolated {
		s.guard = guardStatement(t.guard)
	}
	if same && !remove && s.mode != "update" {
		s.copyText = "COPY " + t.quoted + " (" + s.names() + ") FROM STDIN BINARY; " +
			guardStatement(t.guard+" AND "+sameTypes(t.id, types))
	}
	return s, nil
}

// sameTypes is the condition that columns still have the given types. COPY takes eight bytes for a number of any type
// that has as many, so after a change from bigint to double precision it would write nonsense.
func sameTypes(table string, types []string) string {
	return fmt.Sprintf("(SELECT count(*) FROM pg_attribute WHERE attrelid = %s"+
		" AND concat(attname, ' ', atttypid) = ANY (ARRAY[%s])) = %d", table, strings.Join(types, ","), len(types))
}

func literalText(s string) string {
	if strings.Contains(s, `\`) {
		return " E'" + strings.NewReplacer(`\`, `\\`, "'", "''").Replace(s) + "'"
	}
	return "'" + strings.ReplaceAll(s, "'", "''") + "'"
}

func (s *postgresStatement) names() string {
	return s.join(s.columns, ",", func(_ int, c *postgresColumn) string { return c.name })
}

func (s *postgresStatement) join(cols []postgresColumn, by string, f func(int, *postgresColumn) string) string {
	parts := make([]string, len(cols))
	for i := range cols {
		parts[i] = f(i, &cols[i])
	}
	return strings.Join(parts, by)
}

// source is the rows that the parameters hold, one array a column, as a table s.
func (s *postgresStatement) source() string {
	return "unnest(" + s.join(s.columns, ",", func(i int, c *postgresColumn) string { return fmt.Sprintf("$%d::%s", i+1, c.sent.array) }) +
		") AS s(" + s.join(s.columns, ",", func(i int, _ *postgresColumn) string { return fmt.Sprintf("c%d", i) }) + ")"
}

// text is the statement for one row, whose values are parameters, or for the rows of source.
func (s *postgresStatement) text(t *table, remove, multi bool) string {
	value := func(i int, c *postgresColumn) string {
		if multi {
			return fmt.Sprintf("s.c%d%s", i, c.cast)
		}
		return fmt.Sprintf("$%d::%s%s", i+1, strings.TrimSuffix(c.sent.array, "[]"), c.cast)
	}
	source := func(word string) string {
		if multi {
			return word + s.source()
		}
		return ""
	}
	keys, others := s.columns[:s.keys], s.columns[s.keys:]
	where := ""
	if len(keys) > 0 {
		where = " WHERE " + s.join(keys, " AND ", func(i int, c *postgresColumn) string {
			return c.matches(t.column(c.column.name), value(i, c))
		})
	}
	switch {
	case remove:
		return "DELETE FROM " + t.quoted + " AS t" + source(" USING ") + where
	case s.mode == "update":
		return "UPDATE " + t.quoted + " AS t SET " + s.join(others, ",", func(i int, c *postgresColumn) string {
			return c.name + "=" + value(s.keys+i, c)
		}) + source(" FROM ") + where
	}
	var names, values []string
	overriding := ""
	for i := range s.columns {
		c := &s.columns[i]
		if c.identity {
			overriding = "OVERRIDING SYSTEM VALUE "
		}
		if !c.generated {
			names, values = append(names, c.name), append(values, value(i, c))
		}
	}
	rows := "VALUES (" + strings.Join(values, ",") + ")"
	switch {
	case multi:
		rows = "SELECT " + strings.Join(values, ",") + source(" FROM ")
	case len(values) < len(s.columns): // the server needs a type for each parameter
		rows = "SELECT " + strings.Join(values, ",") + " FROM (SELECT " + s.join(keys, ",", value) + ") s"
	}
	text := "INSERT INTO " + t.quoted + " (" + strings.Join(names, ",") + ") " + overriding + rows
	if s.mode != "upsert" {
		return text
	}
	text += " ON CONFLICT (" + s.join(keys, ",", func(_ int, c *postgresColumn) string { return c.name }) + ") DO "
	if len(others) == 0 {
		return text + "NOTHING"
	}
	return text + conflictUpdate(t, s.columns, s.keys)
}

// conflictUpdate sets the columns of an existing row. No UPDATE can set an identity that is GENERATED ALWAYS, so a
// cast that always fails refuses a row with another value in such a column.
func conflictUpdate(t *table, columns []postgresColumn, keys int) string {
	var sets, checks []string
	for _, c := range columns[keys:] {
		if !c.identity {
			sets = append(sets, c.name+"=EXCLUDED."+c.name)
			continue
		}
		message := literalText("the identity column " + c.name + " cannot change; make it GENERATED BY DEFAULT")
		checks = append(checks, fmt.Sprintf("(CASE %s.%s WHEN EXCLUDED.%[2]s THEN 't' ELSE %s END)::bool",
			t.quoted, c.name, message))
	}
	if sets == nil {
		sets = []string{columns[0].name + "=EXCLUDED." + columns[0].name}
	}
	text := "UPDATE SET " + strings.Join(sets, ",")
	if checks != nil {
		text += " WHERE " + strings.Join(checks, " AND ")
	}
	return text
}

func errNoKey(t *table) error {
	return fix(": set pk.mode and pk.fields", editKey).refusal(advice.Configuration,
		"insert.mode=upsert needs a key to find the rows of the table %s", shown(t.name))
}

func errNothingToSet(t *table) error {
	return fix("; check pk.fields and fields.whitelist",
		advice.Edit("Correct pk.fields or fields.whitelist.", "pk.fields", "fields.whitelist"),
	).refusal(advice.Configuration,
		"insert.mode=update has nothing to set in the table %s, because all fields belong to the key", shown(t.name))
}

func (s *postgresStatement) run(ctx context.Context, records []*data.Record) (n int64, err error) {
	copies := s.copyText != "" && s.mode != "upsert" && len(records) > 1
	if copies || s.p.queue.full() {
		if n, err = s.p.flush(ctx); err != nil {
			return 0, err
		}
	}
	if copies {
		copied, err := s.copy(ctx, records)
		return n + copied, err
	}
	text := s.single
	if len(records) == 1 {
		err = s.values(records[0])
	} else {
		text, err = s.multi, s.arrays(records)
	}
	if err != nil {
		s.p.queue = postgresQueue{}
	} else {
		s.p.queue.add(text, s.guard, s.params, len(records))
	}
	clear(s.params)
	return n, err
}

// values sets the parameters to the values of a record. They share the session's buffer.
func (s *postgresStatement) values(r *data.Record) error {
	b := s.p.buf[:0]
	for i := range s.columns {
		begin := len(b)
		var err error
		if b, err = s.columns[i].append(b, r); err != nil {
			return err
		}
		if string(b[begin:begin+len(nullLength)]) != nullLength {
			s.params[i] = b[begin+len(nullLength):]
		}
	}
	s.p.keep(b)
	return nil
}

const copyHeader = "PGCOPY\n\377\r\n\000" + "\000\000\000\000" + "\000\000\000\000"

func (s *postgresStatement) copy(ctx context.Context, records []*data.Record) (int64, error) {
	b := append(s.p.buf[:0], copyHeader...)
	for _, r := range records {
		b = order.AppendUint16(b, uint16(len(s.columns)))
		for i := range s.columns {
			var err error
			if b, err = s.columns[i].append(b, r); err != nil {
				return 0, err
			}
		}
	}
	b = append(b, 0xff, 0xff)
	s.p.keep(b)
	tag, err := s.p.conn.PgConn().CopyFrom(ctx, bytes.NewReader(b), s.copyText)
	if err != nil {
		s.p.buf = nil // the driver may still read from it
	}
	return tag.RowsAffected(), err
}

// arrays sets the parameters to one array for each column. They share the session's buffer.
func (s *postgresStatement) arrays(records []*data.Record) error {
	b := s.p.buf[:0]
	ends := make([]int, len(s.columns))
	for i := range s.columns {
		c := &s.columns[i]
		b = order.AppendUint32(b, 1) // dimension
		b = order.AppendUint32(b, 0)
		b = order.AppendUint32(b, c.sent.oid)
		b = order.AppendUint32(b, uint32(len(records)))
		b = order.AppendUint32(b, 1) // the first index
		for _, r := range records {
			var err error
			if b, err = c.append(b, r); err != nil {
				return err
			}
		}
		ends[i] = len(b)
	}
	s.p.keep(b)
	begin := 0
	for i, end := range ends {
		s.params[i], begin = b[begin:end], end
	}
	return nil
}
