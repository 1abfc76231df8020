package sink

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
	mssql "github.com/microsoft/go-mssqldb"
	"modernc.org/sqlite"
	lite "modernc.org/sqlite/lib"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/logical"
	"github.com/troupeio/troupe/internal/advice"
)

// blame finds the column for whose value PostgreSQL refuses a row, which it does not
// always say: the one without which it says something else.
func (s *search) blame(ctx context.Context, st step, cause error) (string, error) {
	var e *pgconn.PgError
	if !errors.As(cause, &e) || e.ColumnName != "" || !strings.HasPrefix(e.Code, "22") {
		return "", nil
	}
	for _, col := range st.layout.columns {
		other, ok := without(st.record, col)
		if !ok {
			continue
		}
		err := s.try(ctx, []step{{st.writer, other}}, false)
		var now *pgconn.PgError
		switch {
		case err == nil, errors.As(err, &now) && now.Code != e.Code:
			return col.name, nil
		case !refused(err):
			return "", err
		}
	}
	return "", nil
}

// without returns a copy of a record that has null in a column.
func without(r *data.Record, c *column) (*data.Record, bool) {
	other := *r
	cut := func(v data.Value) data.Value {
		if m := v.Map(); m != nil {
			b := data.CopyMap(m, 0)
			b.PutString(c.name, data.Null)
			return data.OfMap(b.Build())
		}
		vals := slices.Clone(v.Struct().Values())
		vals[c.field] = data.Null
		return data.OfStruct(data.NewStruct(v.Struct().Schema(), vals))
	}
	switch c.from {
	case valueField:
		other.Value = cut(r.Value)
	case keyField:
		other.Key = cut(r.Key)
	case wholeKey:
		other.Key = data.Null
	default:
		return nil, false
	}
	return &other, true
}

// describe is the error that says what is wrong with a record's row.
func (t *Task) describe(d *target, rec *data.Record, column string, cause error) error {
	var inner *statementError
	if errors.As(cause, &inner) {
		cause = inner.err
	}
	if e := (*valueError)(nil); errors.As(cause, &e) && e.column != "" {
		column, cause = e.column, e.err
	}
	var field *fieldColumn
	if l, err := t.tables.layoutOf(d, rec); err == nil {
		field = namedField(d.table, l, column, cause)
	}
	text := "writing record " + place(rec) + " to the table " + shown(d.name)
	if field != nil {
		text += ", column " + field.to.name + " of type " + field.to.typ
	}
	r := t.c.rowRemedy(field, cause)
	text += ": " + databaseText(cause) + r.hint
	return advice.Hinted(&connectors.Error{JavaClass: connectors.ConnectException, Class: connectors.Poison, Msg: text},
		r.hint, advice.BadRecord, r.cures...)
}

// fieldColumn is a field with the table's column that it is written to.
type fieldColumn struct {
	from *column
	to   *tableColumn
}

// namedField returns the field with the given name or, without a name, the one whose column the server's error
// names. It returns nil if there is none.
func namedField(tab *table, l *layout, name string, cause error) *fieldColumn {
	var pg *pgconn.PgError
	var my *mysql.MySQLError
	for _, col := range l.columns {
		tc := tab.column(col.name)
		switch {
		case tc == nil:
		case name != "" && col.name != name:
		case name != "",
			errors.As(cause, &pg) && pg.Code == "42804" && strings.Contains(pg.Message, `column "`+tc.name+`"`),
			errors.As(cause, &my) && (strings.Contains(my.Message, "column '"+tc.name+"' at") || // MySQL
				strings.Contains(my.Message, ".`"+tc.name+"` at")): // MariaDB
			return &fieldColumn{col, tc}
		}
	}
	return nil
}

// rowRemedy names the setting with which a row would be accepted. field is nil if the column at fault is unknown.
func (c *Config) rowRemedy(field *fieldColumn, cause error) remedy {
	if e, ok := errors.AsType[*zeroDateError](cause); ok {
		return e.remedy
	}
	var pg *pgconn.PgError
	var my *mysql.MySQLError
	var embedded *sqlite.Error
	var ms mssql.Error
	duplicate := errors.As(cause, &pg) && pg.Code == "23505" || errors.As(cause, &my) && my.Number == 1062 ||
		errors.As(cause, &embedded) && embedded.Code() == lite.SQLITE_CONSTRAINT_PRIMARYKEY ||
		errors.As(cause, &ms) && ms.Number == 2627
	noValue := pg != nil && pg.Code == "23502" || my != nil && (my.Number == 1048 || my.Number == 1364) ||
		embedded != nil && embedded.Code() == lite.SQLITE_CONSTRAINT_NOTNULL || ms.Number == 515
	switch {
	case duplicate && c.Mode == "upsert":
		return fix("; pk.fields must name the columns by which a row is replaced", editKey)
	case duplicate && c.Mode != "update" && c.Key == "none":
		return fix("; insert.mode=upsert, with pk.mode and pk.fields, replaces the existing row",
			advice.Edit("To replace the existing row, use the insert.mode upsert, and name the key with pk.mode and "+
				"pk.fields.", "insert.mode", "pk.mode", "pk.fields"))
	case duplicate && c.Mode != "update":
		return fix("; insert.mode=upsert replaces the existing row",
			advice.Set("To replace the existing row, set insert.mode=upsert.", "insert.mode", "upsert"))
	case noValue:
		return fix("", advice.Outside("If the records have no value for the column, give it a default or allow NULL."),
			advice.Edit("Supply the value with the InsertField transform.", "transforms"))
	case field == nil || field.from.schema == untyped || field.from.time() != data.NotLogical || pg == nil && my == nil:
		return remedy{}
	}
	kind, mismatch := field.from.kind, pg != nil && pg.Code == "42804"
	switch toTime := c.sqlTypeOf(field.to).time() != data.NotLogical; {
	case toTime && logical.TimeReaderOf(field.from.schema) != nil:
		return remedy{}
	case kind == data.KindString && mismatch && !c.Server.Values.UntypedText:
		// Not a Set cure: its value would be the URL, which may hold a password.
		return fix("; with stringtype=unspecified in connection.url, PostgreSQL parses a string as the column's type",
			advice.Edit("Add the parameter stringtype=unspecified to connection.url, so that PostgreSQL parses a "+
				"string as the column's type.", "connection.url"))
	case toTime:
		return fix("; the field is "+describeKind(kind)+", not a time: "+c.timeCure(),
			advice.Edit("The field is "+describeKind(kind)+", not a time: "+c.timeCure()+".", "transforms"))
	case mismatch:
		return fix("; the field is "+describeKind(kind)+": change the column's type, or the field's with the Cast transform",
			advice.Edit("The field is "+describeKind(kind)+": change its type with the Cast transform.", "transforms"),
			advice.Outside("Change the column's type."))
	}
	return remedy{}
}
