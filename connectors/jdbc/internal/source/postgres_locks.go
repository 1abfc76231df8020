package source

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// writtenRelations finds the relations that a writer of the table $1 can lock first: the table, its partitions
// and children, the tables under a view, the parents that route rows into a partition, and the sequences of all
// these. It runs with each listing, since a new partition takes rows at once.
const writtenRelations = `WITH RECURSIVE sources(oid) AS (
	SELECT $1::text::regclass::oid
	UNION SELECT x.oid FROM sources s, LATERAL (
		SELECT inhrelid FROM pg_inherits WHERE inhparent = s.oid
		UNION ALL SELECT d.refobjid FROM pg_class c JOIN pg_rewrite w ON w.ev_class = c.oid AND w.ev_type = '1'
			JOIN pg_depend d ON d.classid = 'pg_rewrite'::regclass AND d.objid = w.oid
			WHERE c.oid = s.oid AND c.relkind = 'v' AND d.refclassid = 'pg_class'::regclass) x(oid)
), tables(oid) AS (
	SELECT oid FROM sources
	UNION SELECT i.inhparent FROM tables t JOIN pg_class c ON c.oid = t.oid AND c.relispartition
		JOIN pg_inherits i ON i.inhrelid = t.oid
), sequences AS (
	SELECT q.*, x.attrelid, x.attnum FROM tables t, LATERAL (
		SELECT objid, refobjid, refobjsubid FROM pg_depend
			WHERE refclassid = 'pg_class'::regclass AND refobjid = t.oid AND classid = 'pg_class'::regclass
		UNION SELECT d.refobjid, a.adrelid, a.adnum FROM pg_attrdef a
			JOIN pg_depend d ON d.classid = 'pg_attrdef'::regclass AND d.objid = a.oid
			WHERE a.adrelid = t.oid AND d.refclassid = 'pg_class'::regclass) x(oid, attrelid, attnum)
	JOIN pg_sequence q ON q.seqrelid = x.oid
) `

// listWriters includes transactions that still wait for their lock. VACUUM, ANALYZE, CREATE INDEX and the checks
// of foreign keys take other modes.
const listWriters = writtenRelations + `SELECT DISTINCT virtualtransaction, pid FROM pg_locks
	WHERE locktype = 'relation' AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
	AND mode IN ('RowExclusiveLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock')
	AND relation IN (SELECT oid FROM tables UNION ALL SELECT seqrelid FROM sequences)`

const inspectRelations = writtenRelations + `SELECT pg_is_in_recovery(),
	EXISTS (SELECT FROM tables JOIN pg_class USING (oid) WHERE relkind = 'f'),
	count(*) > 0, max(seqcache) > 1, min(seqmin) >= 1
	FROM sequences JOIN pg_attribute USING (attrelid, attnum) WHERE attname = $2`

// lockView is what one connection can see of a table's writers.
type lockView struct {
	via         *postgres
	refused     bool // the server does not show its locks
	startsAtOne bool // the incrementing column's sequence yields no lower id
}

// inspect reports a risk if locks do not show all writers of r's table.
func (v *lockView) inspect(ctx context.Context, p *postgres, r *reader) error {
	found, err := p.collect(ctx,
		postgresRequest{sql: inspectRelations, args: []any{r.table, r.selection.id}, catalog: true})
	if err != nil && !unsupported(err) {
		return err
	}
	*v = lockView{via: p}
	if err != nil {
		return nil //nolint:nilerr // the listing meets the same error and reports it
	}
	is := func(column int) bool { return found[0][column] == "t" }
	replica, foreign, sequence, cached := is(0), is(1), is(2), is(3)
	v.startsAtOne = is(4)
	switch {
	case replica:
		r.riskLateRows("the server is a replica, which does not show the primary's open transactions")
	case foreign:
		r.riskLateRows("it reads a foreign table, whose open transactions are on another server")
	case r.selection.mode != Incrementing, sequence && !cached:
		r.setRisks(locksCheck)
	case cached:
		r.riskLateRows("its sequence has a CACHE above 1, so sessions use ids out of order")
	default:
		r.riskLateRows("no sequence fills its incrementing column, so ids can be assigned before any lock shows it")
	}
	return nil
}

// writers lists the open transactions that write to r's table. It lists none if the server refuses.
func (v *lockView) writers(ctx context.Context, r *reader) ([]writer, error) {
	if v.refused {
		return nil, nil
	}
	found, err := v.via.collect(ctx, postgresRequest{sql: listWriters, args: []any{r.table}, catalog: true})
	if unsupported(err) {
		v.refused = true
		r.riskLateRows("its open transactions can't be read from pg_locks (" + err.Error() + ")")
		return nil, nil
	}
	open := make([]writer, len(found))
	for i, f := range found {
		open[i] = writer{id: f[0], pid: f[1]}
	}
	return open, err
}

// unsupported reports whether a statement on the catalog lacks a permission, or the server only resembles
// PostgreSQL.
func unsupported(err error) bool {
	var e *pgconn.PgError
	return errors.As(err, &e) && len(e.Code) == 5 && slices.Contains([]string{"42", "0A", "XX"}, e.Code[:2])
}

const locksCheck = "locks"

// riskLateRows reports why rows that commit late can be missed, unless a delay protects them.
func (r *reader) riskLateRows(cause string) {
	const delay = "timestamp.delay.interval.ms"
	cure := advice.Edit("Set "+delay+" to more than the longest transaction takes.", delay)
	if r.selection.mode == Incrementing {
		cure = advice.Edit("Use mode=timestamp+incrementing with a "+delay+" above the longest transaction.",
			"mode", "timestamp.column.name", delay)
	} else if r.c.Delay > 0 {
		return
	}
	r.setRisks(locksCheck, connectors.Finding{Code: finding.RowsAtRisk, Subject: r.subject(), Cure: cure,
		Message: fmt.Sprintf("Rows of %s that commit late can be missed: %s.", r.subject(), cause)})
}

// describeWriter names a writer for the status. It omits the query, which can contain data.
func (p *postgres) describeWriter(ctx context.Context, w writer) string {
	if w.pid == "" {
		return "a prepared transaction (see pg_prepared_xacts)"
	}
	var facts []string
	since := w.seen.UTC().Format(time.RFC3339) + " or earlier" // xact_start is hidden without pg_read_all_stats
	found, err := p.ask(ctx, `SELECT usename, to_char(xact_start AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS"Z"')
		FROM pg_stat_activity WHERE pid = $1`, w.pid)
	if err == nil && len(found) > 0 {
		if user := found[0][0]; user != "" {
			facts = append(facts, "user "+user)
		}
		if start := found[0][1]; start != "" {
			since = start
		}
	}
	return fmt.Sprintf("pid %s (%s)", w.pid, strings.Join(append(facts, "open since "+since), ", "))
}
