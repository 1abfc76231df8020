package sink

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/logical"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/tablecopy"
)

// A claim is a row of [tablecopy.StateTable] that names the only source table which a connector writes to a target
// table. The planner claims the tables that it has checked, and the state table itself to record that check. A task
// claims the tables that appear later.

// sourceTable is a table of the source. MySQL's schema is the database.
type sourceTable struct{ schema, table string }

func (o sourceTable) String() string { return fmt.Sprintf("%q.%q", o.schema, o.table) }

func sourceTableOf(source data.Value) sourceTable {
	schema := logical.Member(source, "schema")
	if schema.IsNull() {
		schema = logical.Member(source, "db")
	}
	return sourceTable{schema.Str(), logical.Member(source, "table").Str()}
}

func (k *copier) claimID(table string) string {
	if k.ignoresCase {
		table = strings.ToLower(table)
	}
	return fmt.Sprintf("'%x'", sha256.Sum256([]byte(k.c.Connector+"\x00"+table)))
}

// claim returns the owner of a table, which is o if it had none. It returns "" for a table with rows that no check has
// accepted. No transaction may be open.
func (t *tables) claim(ctx context.Context, d *target, o sourceTable) (string, error) {
	k := t.copier
	id := k.claimID(d.quoted)
	if owner, err := k.readRow(ctx, id); owner != "" || err != nil {
		return owner, err
	}
	occupied, err := t.occupied(ctx, d)
	if sql := k.c.dialect().offsets; err == nil && !occupied {
		err = k.session.exec(ctx, sql.insertNew+k.intoState(id, o.String())+sql.skipExisting)
	}
	if err != nil {
		return "", err
	}
	return k.readRow(ctx, id) // another task may have been first
}

// occupied reports whether an unclaimed table has rows from elsewhere. Without the planner's claims that is unknown.
func (t *tables) occupied(ctx context.Context, d *target) (bool, error) {
	if planned, err := t.copier.readRow(ctx, t.copier.claimID(tablecopy.StateTable)); planned == "" {
		return false, err
	}
	if err := t.look(ctx, d); err != nil || d.table == nil {
		return false, err
	}
	return t.copier.hasRows(ctx, d)
}

func (k *copier) hasRows(ctx context.Context, d *target) (bool, error) {
	rows, err := k.session.texts(ctx, "SELECT 1 FROM "+d.quoted+" LIMIT 1")
	return len(rows) > 0, err
}

// admits reports whether a copy may write a source table's change to d, and reports a loss if not.
func (t *tables) admits(ctx context.Context, d *target, o sourceTable) (bool, error) {
	loss, known := d.origins[o]
	if !known {
		if err := t.openCopier(ctx); err != nil {
			return false, err
		}
		owner, err := t.claim(ctx, d, o)
		if err != nil {
			return false, &statementError{d: d, doing: "claiming", err: err}
		}
		if owner != o.String() {
			loss = collision(d, o, owner)
		}
		d.origins[sourceTable{strings.Clone(o.schema), strings.Clone(o.table)}] = loss
	}
	if loss != nil {
		connectors.ReportLoss(t.findings.tc, *loss)
	}
	return loss == nil, nil
}

func collision(d *target, o sourceTable, owner string) *connectors.Finding {
	name, why := o.schema+"."+o.table, "is the copy of "+owner
	cure := "Rename the source's table, or list it in the source connector's table.exclude.list."
	if owner == "" {
		why = "already has other rows"
		cure = "Rename or empty the target's table, restart the sink, and request a snapshot of the source's table."
	}
	return &connectors.Finding{Code: finding.RowsMissing, Subject: name, Cure: advice.Outside(cure),
		Message: fmt.Sprintf("Changes of %s were skipped, because the target's table %s %s.", name, d.name, why)}
}
