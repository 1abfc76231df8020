package sink

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/copytype"
	"github.com/troupeio/troupe/connectors/internal/database"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/tablecopy"
)

// copyState is a table's row in [tablecopy.StateTable]. The source and the sink both repeat records after a crash, so
// offsets cannot tell an old definition from a new one; the list of versions can. The source takes a snapshot after
// each migration of columns, so old records may skip the columns that no longer fit.
type copyState struct {
	Table    string            `json:"table"`
	Versions []string          `json:"versions,omitempty"` // in the order of their first records
	Columns  []string          `json:"columns,omitempty"`  // those that came from the source; no other is dropped
	Keys     map[string]string `json:"keys,omitempty"`     // the key's columns by field, for deletes
}

const versionsKept = 1000

// old reports whether a later definition is known.
func (s *copyState) old(def *tablecopy.Definition) bool {
	i := slices.Index(s.Versions, def.Version)
	return def.Outdated || def.Version != "" && i >= 0 && i < len(s.Versions)-1
}

func (k *copier) createStateTable() string {
	return "CREATE TABLE IF NOT EXISTS " + tablecopy.StateTable + " (id CHAR(64) PRIMARY KEY, state " +
		k.c.dialect().types[data.String] + " NOT NULL)" + k.c.dialect().offsets.tableOptions
}

func stateID(d *target) string { return fmt.Sprintf("'%x'", sha256.Sum256([]byte(d.quoted))) }

// readRow returns a row of the state table, or "". It creates that table if it is missing. No transaction may be open.
func (k *copier) readRow(ctx context.Context, id string) (string, error) {
	rows, err := k.session.texts(ctx, "SELECT state FROM "+tablecopy.StateTable+" WHERE id = "+id)
	if database.NoTable(err) {
		if err = k.session.exec(ctx, k.createStateTable()); err != nil && !transient(err) {
			err = k.session.exec(ctx, k.createStateTable()) // PostgreSQL fails one of two tasks that do so at once
		}
	}
	if len(rows) == 0 || err != nil {
		return "", err
	}
	return rows[0], nil
}

func (k *copier) readState(ctx context.Context, d *target) (s copyState, err error) {
	s.Table = d.name.String()
	text, err := k.readRow(ctx, stateID(d))
	if text != "" {
		err = json.Unmarshal([]byte(text), &s)
	}
	return s, err
}

// storeState returns the statement that stores a table's state.
func (k *copier) storeState(d *target, s copyState) string {
	text, _ := json.Marshal(s) // it has only strings
	return k.storeRow(stateID(d), string(text))
}

func (k *copier) intoState(id, text string) string {
	return " INTO " + tablecopy.StateTable + " VALUES (" + id + ", " + k.literal(text) + ")"
}

func (k *copier) storeRow(id, text string) string {
	into := k.intoState(id, text)
	if k.c.dialect().upsert == byOnConflict {
		return "INSERT" + into + " ON CONFLICT (id) DO UPDATE SET state = EXCLUDED.state"
	}
	return "REPLACE" + into
}

// copyLayout is [Config.layout] for records with definitions. A record without a key gets no columns.
func (c *Config) copyLayout(table string, key, value *data.Schema) (l *layout, err error) {
	if table == tablecopy.StateTable {
		return nil, refusal("the table %s holds this copy's state; leave its topic out with topics.regex", table)
	}
	if key == nil {
		return new(layout), nil
	}
	if l, err = c.fieldLayout(table, key, value); err != nil || value == nil {
		return l, err
	}
	text, ok := value.Param(tablecopy.Parameter)
	if !ok {
		return nil, refusal("its schema has no table definition, which %s needs; set %s=true on the source, and use "+
			"Avro or JSON with schemas", tablecopy.TargetSetting, tablecopy.SourceSetting)
	}
	var fields []string
	for _, f := range value.Fields() {
		fields = append(fields, f.Name)
	}
	if l.definition, err = tablecopy.Decode(text, fields); err == nil {
		err = copytype.Check(l.definition)
	}
	if err != nil {
		return nil, refusal("its table definition is unusable: %v", err)
	}
	if len(l.definition.Key) == 0 {
		return new(layout), nil
	}
	l.keyFields = map[string]string{}
	for _, col := range l.columns {
		if i := slices.Index(fields, col.name); i >= 0 {
			if col.name = l.definition.Columns[i].Name; col.key {
				l.keyFields[fields[i]] = col.name
			}
		}
	}
	return l, nil
}

// hasKey reports whether the table has a unique index on exactly these columns.
func (t *table) hasKey(names []string) bool {
	return slices.ContainsFunc(t.unique, func(index []string) bool {
		return len(index) == len(names) && containsNames(index, names)
	})
}

// migration returns the statements that let a table take the rows of a definition, or else what the user must change.
// It updates the columns of s.
func (k *copier) migration(d *target, def *tablecopy.Definition, s *copyState,
) (statements []string, problems []tablecopy.Problem) {
	own := func(name string) {
		if !slices.Contains(s.Columns, name) {
			s.Columns = append(s.Columns, name)
		}
	}
	if d.table == nil {
		for _, c := range def.Columns {
			own(c.Name)
		}
		return []string{k.createTable(d, def)}, nil
	}
	old, columns := s.old(def), k.wanted(d, def)
	rekeyed := func(i int) bool {
		c := columns[i]
		return !k.takes(d, c) || !old && copytype.Rounds(k.find(d.table, c.Name).typ, c.Type, k.userTypes)
	}
	if !d.table.hasKey(keyNames(def)) || slices.ContainsFunc(def.Key, rekeyed) {
		if old {
			return nil, nil
		}
		key := joinMapped(def.Key, func(i int) string { return columns[i].Name + " " + columns[i].Type })
		return nil, []tablecopy.Problem{{Fix: "DROP TABLE " + d.quoted + "; " + k.createTable(d, def) + ";",
			Message: fmt.Sprintf("The table %s does not have the source's key (%s).", d.name, key)}}
	}
	var clauses []string
	written := map[*tableColumn]bool{}
	for i, want := range columns {
		tc := k.find(d.table, want.Name)
		if tc == nil {
			if want.Required = false; !want.Gone && (!old || def.Outdated) {
				clauses = append(clauses, "ADD "+k.declare(want))
				own(want.Name)
			}
			continue
		}
		have := k.present(tc)
		next, ok := k.widened(have, want, slices.Contains(def.Key, i))
		if own(tc.name); ok {
			clauses, written[tc] = append(clauses, k.alterColumn(have, next)...), true
		} else if !old {
			problems = append(problems, tablecopy.Problem{Fix: k.replaceColumn(d, want), Message: fmt.Sprintf(
				"The column %s.%s has the type %s, but the source needs %s.", d.name, tc.name, have.Type, want.Type)})
		}
	}
	if problems != nil {
		return nil, problems
	}
	for i := range d.table.columns {
		switch tc := &d.table.columns[i]; {
		case written[tc] || !slices.Contains(s.Columns, tc.name):
		case !old && def.Version != "" && !slices.Contains(s.Versions, def.Version):
			clauses = append(clauses, "DROP COLUMN "+k.quote(tc.name))
			s.Columns = slices.DeleteFunc(s.Columns, func(name string) bool { return name == tc.name })
		default:
			next := k.present(tc)
			next.Required = false
			clauses = append(clauses, k.alterColumn(k.present(tc), next)...)
		}
	}
	for _, clause := range clauses {
		statements = append(statements, "ALTER TABLE "+d.quoted+" "+clause)
	}
	return statements, nil
}

// takes reports whether a table has a column that holds the wanted one's values, or can be widened to hold them.
func (k *copier) takes(d *target, want tablecopy.Column) (ok bool) {
	if tc := k.find(d.table, want.Name); tc != nil {
		_, ok = k.widened(k.present(tc), want, false)
	}
	return ok
}

// follow is [tables.fit] for a copy. Its statements commit at once, because PostgreSQL cannot use a new label earlier.
// Each is derived from the catalog, so an interrupted migration continues.
func (t *tables) follow(ctx context.Context, d *target, l *layout) (err error) {
	if l.keys == 0 {
		t.reportUncopied(d, finding.RowsMissing, "Changes of %s were skipped, because the source's table has no key.",
			"Add a primary key to the source's table, or exclude it.")
		return nil
	}
	if err := t.openCopier(ctx); err != nil {
		return err
	}
	for range 3 { // another task may be creating the same schema or type
		if err = t.migrate(ctx, d, l); err == nil || !fromDatabase(err) || transient(err) {
			break
		}
		d.table = nil
	}
	return err
}

func (t *tables) openCopier(ctx context.Context) (err error) {
	if t.copier == nil {
		t.copier, err = newCopier(ctx, t.c, t.session)
	}
	return err
}

func (t *tables) migrate(ctx context.Context, d *target, l *layout) error {
	k, def := t.copier, l.definition
	if d.table == nil || def != nil { // another task may have migrated it
		if err := t.look(ctx, d); err != nil {
			return err
		}
	}
	s, err := k.readState(ctx, d)
	if err != nil {
		return &statementError{doing: "reading " + tablecopy.StateTable, err: err}
	}
	if def == nil {
		t.nameKey(d, l, s)
		return nil
	}
	stored := k.storeState(d, s)
	if d.table == nil && s.Versions != nil {
		t.reportUncopied(d, finding.RowsMissing, "The table %s was dropped in the target, and created again empty.",
			"Request a snapshot of the table from the source connector.")
		if err := connectors.AwaitLosses(ctx, t.findings.tc); err != nil {
			return err
		}
		s = copyState{Table: s.Table}
	}
	statements, err := k.prerequisites(ctx, d, def, map[string]bool{})
	if err != nil {
		return &statementError{d: d, doing: "reading the types of", err: err}
	}
	changes, problems := k.migration(d, def, &s)
	s.note(l, problems != nil)
	for _, statement := range append(statements, changes...) {
		t.log.Info("changing a table", "statement", statement)
		if err := t.session.exec(ctx, statement); err != nil {
			return &statementError{doing: "running " + statement, err: err}
		}
	}
	if store := k.storeState(d, s); store != stored {
		if err := t.session.exec(ctx, store); err != nil {
			return &statementError{doing: "writing " + tablecopy.StateTable, err: err}
		}
	}
	if problems != nil {
		return migrationError(problems)
	}
	if changes != nil {
		return t.look(ctx, d)
	}
	return nil
}

// note adds a layout's version. One that the user must apply is not added yet, but makes all earlier versions old.
func (s *copyState) note(l *layout, blocked bool) {
	switch version := l.definition.Version; {
	case slices.Contains(s.Versions, version) && version != "":
	case blocked && !slices.Contains(s.Versions, "?"+version):
		s.Versions = append(s.Versions, "?"+version)
	case !blocked && version != "":
		s.Versions = append(s.Versions[max(0, len(s.Versions)-versionsKept):], version)
	}
	if s.Keys == nil || !s.old(l.definition) {
		s.Keys = l.keyFields
	}
}

func migrationError(problems []tablecopy.Problem) error {
	var messages, statements []string
	for _, p := range problems {
		messages, statements = append(messages, p.Message), append(statements, p.Fix)
	}
	cure := "The source's snapshot after a migration restores the values. Run this SQL on the target, and restart " +
		"the task: " + strings.Join(statements, " ")
	return fix(" "+cure, advice.Restart(cure)).refusal(advice.SchemaMismatch, "%s", strings.Join(messages, " "))
}

// nameKey gives the fields of a delete the names of their columns.
func (t *tables) nameKey(d *target, l *layout, s copyState) {
	for _, col := range l.columns {
		if name, ok := s.Keys[col.name]; ok {
			col.name = name
		}
	}
	if d.table != nil && s.Keys != nil && !d.table.hasKey(columnNames(l.columns)) {
		t.reportUncopied(d, finding.DeletesMissed, "Deletes from %s were skipped, because they have another key.",
			"Create the table again with the source's key, and request a snapshot, unless you have done so since.")
	}
}

func (t *tables) reportUncopied(d *target, code, format, cure string) {
	connectors.ReportLoss(t.findings.tc, connectors.Finding{Code: code, Subject: d.name.String(),
		Message: fmt.Sprintf(format, d.name), Cure: advice.Outside(cure)})
}

// surviving returns a layout without the columns that later migrations have dropped or replaced, or nil if its key is
// no longer the table's.
func (t *tables) surviving(d *target, l *layout) *layout {
	if l.keys == 0 || !d.table.hasKey(columnNames(l.columns[:l.keys])) {
		return nil
	}
	if l.definition == nil {
		return l
	}
	lost := map[string]bool{}
	for _, c := range t.copier.wanted(d, l.definition) {
		lost[c.Name] = !t.copier.takes(d, c)
	}
	isLost := func(c *column) bool { return lost[c.name] }
	if slices.ContainsFunc(l.columns[:l.keys], isLost) {
		return nil
	}
	out := *l
	out.columns = slices.DeleteFunc(slices.Clone(l.columns), isLost)
	out.ordered = slices.DeleteFunc(slices.Clone(l.ordered), isLost)
	return &out
}
