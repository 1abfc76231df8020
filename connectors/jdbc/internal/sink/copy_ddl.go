package sink

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/troupeio/troupe/connectors/internal/copytype"
	"github.com/troupeio/troupe/connectors/internal/database"
	"github.com/troupeio/troupe/internal/tablecopy"
)

// copyDialect has what a kind of database needs for exact copies of tables.
type copyDialect struct {
	columns    func(*tablecopy.Definition, copytype.Server) []tablecopy.Column
	collations string // a query for their names
	caseless   string // a query that has a row if table names ignore case
	// schemaExists is a query that lacks its last operand, the name. It is empty if schemas cannot be created.
	schemaExists string
	userTypes    bool // PostgreSQL's enums, domains and so on
	// modifies reports whether ALTER TABLE redefines a whole column with MODIFY, instead of one property at a time.
	modifies bool
	// rights returns the problems of the session's user with a table, or with creating it.
	rights func(ctx context.Context, k *copier, d *target) ([]tablecopy.Problem, error)
}

// copier writes the statements that make a table follow a definition. The owner of its session owns it.
type copier struct {
	*copyDialect
	c       *Config
	session session
	server  copytype.Server
	options string // follow CREATE TABLE

	ignoresCase bool // in table names
}

func newCopier(ctx context.Context, c *Config, s session) (*copier, error) {
	k := &copier{copyDialect: c.dialect().copies, c: c, session: s}
	if k.copyDialect == nil {
		return nil, refusal("%s does not support %s", tablecopy.TargetSetting, c.dialect().name)
	}
	d, err := newDefiner(ctx, c, s, database.Name{})
	k.server = copytype.Server{MariaDB: d.mariaDB, KeyBytes: d.keyBytes, Binary: d.collation}
	if k.options = d.options; err == nil && k.collations != "" {
		k.server.Collations, err = s.texts(ctx, k.collations)
	}
	if err == nil && k.caseless != "" {
		var rows []string
		rows, err = s.texts(ctx, k.caseless)
		k.ignoresCase = len(rows) > 0
	}
	if err != nil {
		return nil, &statementError{doing: "reading the server's settings", err: err}
	}
	if d.keyBytes > 0 && d.collation == "" {
		return nil, refusal("%s needs MySQL 8.0.17, MariaDB 10.2 or later, whose collations keep all keys apart",
			tablecopy.TargetSetting)
	}
	return k, nil
}

func (k *copier) quote(name string) string { return k.c.Server.Kind.Quote(name) }

func (k *copier) literal(s string) string { return strings.TrimSpace(k.c.dialect().offsets.literal(s)) }

// typeOf returns a column's type with its labels and collation.
func (k *copier) typeOf(c tablecopy.Column) string {
	text := c.Type
	if my, ok := k.session.(*mySQL); ok && c.Labels != nil {
		labels := joinMapped(c.Labels, singleQuoted)
		if !my.bare {
			labels = strings.ReplaceAll(labels, `\`, `\\`)
		}
		text += "(" + labels + ")"
	}
	if c.Collation != "" {
		return text + " COLLATE " + k.quote(c.Collation)
	}
	if c.Charset != "" {
		text += " CHARACTER SET " + k.quote(c.Charset)
	}
	return text
}

func (k *copier) declare(c tablecopy.Column) string {
	if c.Required {
		return k.quote(c.Name) + " " + k.typeOf(c) + " NOT NULL"
	}
	return k.quote(c.Name) + " " + k.typeOf(c) + " NULL"
}

func joinMapped[T any](items []T, text func(T) string) string {
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = text(item)
	}
	return strings.Join(texts, ", ")
}

func keyNames(def *tablecopy.Definition) (names []string) {
	for _, i := range def.Key {
		names = append(names, def.Columns[i].Name)
	}
	return names
}

func (k *copier) createTable(d *target, def *tablecopy.Definition) string {
	columns := k.columns(def, k.server)
	for _, i := range def.Key {
		columns[i].Required = true
	}
	return "CREATE TABLE " + d.quoted + " (" + joinMapped(columns, k.declare) + ", PRIMARY KEY (" +
		joinMapped(keyNames(def), k.quote) + "))" + k.options
}

// prerequisites returns the statements that create a table's schema and types, or add labels to its enums. It skips
// the objects in seen, and adds the others to it.
func (k *copier) prerequisites(ctx context.Context, d *target, def *tablecopy.Definition, seen map[string]bool,
) (statements []string, err error) {
	lacks := func(query string) bool {
		if seen[query] || err != nil {
			return false
		}
		seen[query] = true
		var rows []string
		rows, err = k.session.texts(ctx, query)
		return len(rows) == 0
	}
	schema := func(name string) {
		if name != "" && k.schemaExists != "" && lacks(k.schemaExists+k.literal(name)) {
			statements = append(statements, "CREATE SCHEMA "+k.quote(name))
		}
	}
	if schema(cmp.Or(d.name.Schema, d.name.Catalog)); !k.userTypes {
		return statements, err
	}
	for _, t := range def.Types {
		schema(t.Schema)
		oid := "to_regtype(" + k.literal(t.Name) + ")"
		exists := "SELECT 1 WHERE " + oid + " IS NOT NULL"
		switch {
		case seen[exists]:
		case lacks(exists):
			statements = append(statements, k.createType(t))
		case t.Kind == "e" && err == nil:
			var have []string
			have, err = k.session.texts(ctx, "SELECT enumlabel FROM pg_enum WHERE enumtypid = "+oid)
			before := ""
			for _, label := range slices.Backward(t.Labels) {
				if !slices.Contains(have, label) {
					statements = append(statements, "ALTER TYPE "+t.Name+" ADD VALUE "+k.literal(label)+before)
				}
				before = " BEFORE " + k.literal(label)
			}
		}
	}
	return statements, err
}

func (k *copier) createType(t tablecopy.Type) string {
	switch {
	case t.Extension != "":
		return "CREATE EXTENSION IF NOT EXISTS " + k.quote(t.Extension) + " SCHEMA " + k.quote(t.Schema) + " CASCADE"
	case t.Kind == "e":
		return "CREATE TYPE " + t.Name + " AS ENUM (" + joinMapped(t.Labels, k.literal) + ")"
	case t.Kind == "r":
		return "CREATE TYPE " + t.Name + " AS RANGE (SUBTYPE = " + t.Base + ")"
	case t.Kind == "c":
		field := func(c tablecopy.Column) string { return k.quote(c.Name) + " " + c.Type }
		return "CREATE TYPE " + t.Name + " AS (" + joinMapped(t.Fields, field) + ")"
	}
	return "CREATE DOMAIN " + t.Name + " AS " + cmp.Or(t.Base, "text") // a base type from C code keeps its text
}

// find returns the column that a source's column is written to, or nil. Only PostgreSQL tells letter case apart.
func (k *copier) find(tab *table, name string) *tableColumn {
	if tc := tab.column(name); tc != nil && (tc.name == name || !k.c.dialect().foldsNames) {
		return tc
	}
	return nil
}

// present describes an existing column.
func (k *copier) present(tc *tableColumn) tablecopy.Column {
	c := tablecopy.Column{Name: tc.name, Type: tc.typ, Collation: tc.collation, Required: tc.required}
	c.Charset, _, _ = strings.Cut(tc.collation, "_")
	if name, labels, ok := strings.Cut(tc.typ, "('"); ok && k.modifies {
		c.Type, c.Labels = name, parseLabels(labels)
	} else if k.c.dialect().dynamicTypes {
		c.Type = strings.ToLower(c.Type)
	}
	return c
}

// parseLabels reads the labels of MySQL's ENUM or SET, which start after the first quote.
func parseLabels(text string) (labels []string) {
	unescape := strings.NewReplacer(`''`, `'`, `\\`, `\`, `\n`, "\n", `\r`, "\r", `\0`, "\x00")
	for start, i := 0, 0; i < len(text); i++ {
		if strings.HasPrefix(text[i:], "''") {
			i++
		} else if text[i] == '\'' {
			labels = append(labels, unescape.Replace(text[start:i]))
			start, i = i+len("','"), i+len("',")
		}
	}
	return labels
}

// widened returns a column that holds the values of both an existing and a wanted one, and reports whether one exists.
func (k *copier) widened(have, want tablecopy.Column, key bool) (tablecopy.Column, bool) {
	next := have
	next.Required = have.Required && (want.Required || key)
	switch {
	case copytype.Holds(have.Type, want.Type, k.userTypes):
	case copytype.Holds(want.Type, have.Type, k.userTypes) && !k.c.dialect().dynamicTypes:
		next.Type, next.Labels, next.Collation = want.Type, nil, cmp.Or(have.Collation, want.Collation)
	default:
		return have, false
	}
	if next.Labels != nil && slices.ContainsFunc(want.Labels, func(l string) bool { return !hasLabel(have, l) }) {
		// Labels that the source has dropped stay, because rows may still have them.
		next.Labels = slices.Concat(want.Labels, slices.DeleteFunc(slices.Clone(have.Labels), func(l string) bool {
			return hasLabel(want, l)
		}))
	}
	switch {
	case want.Charset == "" || have.Collation == want.Collation:
	case key:
		next.Collation = k.server.Binary
	case have.Charset != want.Charset && have.Charset != "utf8mb4":
		next.Charset, next.Collation = "utf8mb4", ""
	}
	return next, true
}

// hasLabel compares labels as MySQL prints them, with a question mark for each character of four bytes.
func hasLabel(c tablecopy.Column, label string) bool {
	printed := func(r rune) rune {
		if r > 0xffff {
			return '?'
		}
		return r
	}
	label = strings.Map(printed, label)
	return slices.ContainsFunc(c.Labels, func(l string) bool { return strings.Map(printed, l) == label })
}

// alterColumn returns the clauses of ALTER TABLE that turn one column into another.
func (k *copier) alterColumn(have, next tablecopy.Column) (clauses []string) {
	if k.modifies && k.declare(have) != k.declare(next) {
		return []string{"MODIFY " + k.declare(next)}
	}
	if have.Type != next.Type {
		clauses = append(clauses, "ALTER "+k.quote(have.Name)+" TYPE "+k.typeOf(next))
	}
	if have.Required != next.Required {
		clauses = append(clauses, "ALTER "+k.quote(have.Name)+" DROP NOT NULL")
	}
	return clauses
}

// replaceColumn returns the SQL that gives a column another type and discards its values.
func (k *copier) replaceColumn(d *target, c tablecopy.Column) string {
	alter, name := "ALTER TABLE "+d.quoted, k.quote(c.Name)
	if c.Required = false; k.userTypes {
		return alter + " ALTER " + name + " DROP NOT NULL, ALTER " + name + " TYPE " + k.typeOf(c) + " USING NULL;"
	}
	return alter + " DROP COLUMN " + name + "; " + alter + " ADD " + k.declare(c) + ";"
}
