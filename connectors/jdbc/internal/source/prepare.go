package source

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/database"
	"github.com/troupeio/troupe/internal/advice"
)

// settingError is a configuration error that names a setting.
func settingError(setting, format string, args ...any) error {
	return connectors.ConfigError("%w", onSetting(setting, format, args...))
}

// onSetting is an error about a setting, which validation shows beside that setting.
func onSetting(setting, format string, args ...any) error {
	return configdef.ErrorOn(setting, "%s: %s", setting, fmt.Sprintf(format, args...))
}

func (c *Config) querySetting() string {
	if c.Masked {
		return "query.masked"
	}
	return "query"
}

func (c *Config) incrementingSetting() string {
	if _, all := c.Incrementing[""]; !all && len(c.Incrementing) > 0 {
		return "incrementing.column.mapping"
	}
	return "incrementing.column.name"
}

func (c *Config) timestampSetting() string {
	if _, all := c.Timestamps[""]; !all && len(c.Timestamps) > 0 {
		return "timestamp.columns.mapping"
	}
	return "timestamp.column.name"
}

// prepare reads the query's text, finds the columns that the mode reads by, and checks them.
func (r *reader) prepare(ctx context.Context, l link) error {
	if err := r.selection.parse(r.c); err != nil || r.c.Mode == Bulk {
		return err
	}
	if err := r.findLimit(r.c); err != nil {
		return err
	}
	name := ""
	if r.table != "" {
		name = r.name.String()
	}
	id, stamps := columnsOf(r.c.Incrementing, name), columnsOf(r.c.Timestamps, name)
	if r.c.Mode != Incrementing && len(stamps) == 0 {
		return settingError(r.c.timestampSetting(),
			"it is empty; this mode needs the column with the time of the last change")
	}
	if r.c.TimestampNow && !r.stored {
		now, err := l.now(ctx, r.maker.clock)
		if err != nil {
			return statementError{err}
		}
		r.position.stamp, r.stored = now, true // a later attempt must not skip the rows since
		r.startsNow, r.ends.origin = true, r.position
	}
	if r.table == "" {
		return r.prepareQuery(ctx, l, id, stamps)
	}
	columns, err := l.table(ctx, r.name)
	if err != nil {
		return statementError{err}
	}
	if len(columns) == 0 {
		return statementError{errors.New("the table does not exist, or the user may not read it")}
	}
	if r.c.Mode != Timestamp {
		if r.selection.id, err = r.counter(columns, id); err != nil {
			return err
		}
	}
	if r.c.Mode != Incrementing {
		r.timestamps, err = r.clocks(columns, stamps)
	}
	return err
}

// prepareQuery spells the mode's columns as the query's result does.
func (r *reader) prepareQuery(ctx context.Context, l link, id string, stamps []string) error {
	if r.c.Mode != Timestamp && id == "" {
		return settingError(r.c.incrementingSetting(), "it is empty; with a query, this mode needs the column's name")
	}
	r.selection.id, r.timestamps = id, slices.Clone(stamps)
	if r.ownCondition || r.c.Unquoted || r.c.Server.Kind != database.PostgreSQL { // the others ignore letter case
		return nil
	}
	names, err := l.compile(ctx, nativeSQL(r.c.Server, r.query), nil)
	if err != nil {
		return statementError{err}
	}
	columns := make([]tableColumn, len(names))
	for i, name := range names {
		columns[i].name = name
	}
	if c := find(columns, id); c != nil {
		r.selection.id = c.name
	}
	for i, name := range stamps {
		if c := find(columns, name); c != nil {
			r.timestamps[i] = c.name
		}
	}
	return nil
}

// columnsOf returns what a setting says of one table: under its name, or under "" of all.
func columnsOf[T any](all map[string]T, table string) T {
	if c, ok := all[table]; ok {
		return c
	}
	return all[""]
}

// find returns the column of a name, or the only one that has it in other letters.
func find(columns []tableColumn, name string) *tableColumn {
	var found *tableColumn
	for i := range columns {
		c := &columns[i]
		if c.name == name {
			return c
		}
		if strings.EqualFold(c.name, name) {
			if found != nil {
				return nil
			}
			found = c
		}
	}
	return found
}

// counter returns the incrementing column.
func (r *reader) counter(columns []tableColumn, name string) (string, error) {
	setting := r.c.incrementingSetting()
	if name == "" {
		for _, c := range columns {
			if !c.auto {
				continue
			}
			if name != "" {
				return "", statementError{onSetting(setting, "it is empty, and the database generates both %s and %s of %s; "+
					"name one of them", name, c.name, r.what)}
			}
			name = c.name
		}
		if name == "" {
			return "", statementError{onSetting(setting, "it is empty, and %s has no auto-increment column; "+
				"name a column that grows with each new row", r.what)}
		}
	}
	c := find(columns, name)
	if c == nil {
		return "", r.noColumn(setting, name)
	}
	if r.c.NonNull && !c.notNull {
		return "", r.nullable(setting, c.name)
	}
	return c.name, nil
}

// clocks returns the timestamp columns.
func (r *reader) clocks(columns []tableColumn, names []string) ([]string, error) {
	out, notNull := make([]string, len(names)), false
	for i, name := range names {
		c := find(columns, name)
		if c == nil {
			return nil, r.noColumn(r.c.timestampSetting(), name)
		}
		out[i], notNull = c.name, notNull || c.notNull
	}
	if r.c.NonNull && !notNull {
		return nil, r.nullable(r.c.timestampSetting(), strings.Join(out, ", "))
	}
	return out, nil
}

func (r *reader) noColumn(setting, name string) error {
	return statementError{onSetting(setting, "%s has no column %s; name one of its columns, or exclude the table",
		r.what, name)}
}

func (r *reader) nullable(setting, names string) error {
	const hint = ". Make it NOT NULL, or set validate.non.null=false"
	err := settingError(setting, "%s of %s is nullable, and rows with null would never be read"+hint, names, r.what)
	return advice.Hinted(err, hint, advice.Configuration, advice.Outside("Make the column NOT NULL."),
		advice.Set("If the column never holds NULL, set validate.non.null=false.", "validate.non.null", "false"))
}

// fieldOf returns the field of a column, in other letters if need be, or −1.
func fieldOf(s *data.Schema, name string) int {
	if f := s.Field(name); f != nil {
		return f.Index
	}
	for _, f := range s.Fields() {
		if strings.EqualFold(f.Name, name) {
			return f.Index
		}
	}
	return -1
}
