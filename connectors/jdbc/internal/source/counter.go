package source

import (
	"context"

	"github.com/troupeio/troupe/connectors/internal/database"
)

// ownedSequence returns the quoted name of a column's sequence. It omits a sequence whose stored value runs ahead of
// the assigned ids, as it does with a cache and on a standby.
const ownedSequence = `SELECT seqrelid::regclass::text FROM pg_sequence
	WHERE seqrelid = pg_get_serial_sequence($1::text, $2::text)::regclass AND seqincrement > 0 AND seqcache = 1
	AND has_sequence_privilege(seqrelid, 'SELECT') AND NOT pg_is_in_recovery()`

// freshStatistics turns off MySQL 8's cache of AUTO_INCREMENT. Older servers and MariaDB have none, and skip it.
const freshStatistics = "/*!80003 SET SESSION information_schema_stats_expiry = 0 */"

const autoIncrement = `SELECT AUTO_INCREMENT FROM information_schema.TABLES
	WHERE TABLE_SCHEMA = COALESCE(NULLIF(?, ''), DATABASE()) AND TABLE_NAME = ? AND EXISTS (
		SELECT 1 FROM information_schema.COLUMNS
		WHERE TABLE_SCHEMA = COALESCE(NULLIF(?, ''), DATABASE()) AND TABLE_NAME = ? AND COLUMN_NAME = ?
		AND EXTRA LIKE '%auto_increment%')`

// nextID returns the lowest id that the incrementing column's counter can still assign, and reports whether it could
// read a counter. Each statement is its own transaction, so an error does not affect the reader.
func (r *reader) nextID(ctx context.Context, l link) (int64, bool) {
	var next any
	switch r.c.Server.Kind {
	case database.PostgreSQL:
		found, _ := l.scalar(ctx, r.maker.clock, ownedSequence, []any{r.table, r.selection.id})
		if name, ok := found.(string); ok {
			next, _ = l.scalar(ctx, r.maker.clock, "SELECT last_value + is_called::int FROM "+name, nil)
		}
	case database.MySQL:
		if l, ok := l.(*sqlLink); ok {
			if _, err := l.conn.ExecContext(ctx, freshStatistics); err == nil {
				next, _ = l.scalar(ctx, r.maker.clock, autoIncrement,
					[]any{r.name.Catalog, r.name.Table, r.name.Catalog, r.name.Table, r.selection.id})
			}
		}
	}
	return integer(next)
}
