package source

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/troupeio/troupe/connectors/internal/database"
)

const (
	// A wrong time zone puts rows between these two times ahead. Later rows are placeholders such as 9999-12-31.
	leastAhead = 10 * time.Minute
	mostAhead  = 27 * time.Hour
	// Limits of the pause between two checks, which doubles.
	firstCheckPause = 2 * time.Second
	lastCheckPause  = time.Minute
)

// timeCheck looks for rows that the timestamp modes do not find because of a setting.
type timeCheck struct {
	notice string // for the status, "" if there are none
	never  bool   // the rows will not be found later either
	schedule
}

// run updates the notice if a check is due.
func (t *timeCheck) run(ctx context.Context, l link, r *reader, now instant) {
	begun := time.Now()
	if begun.Before(t.next) {
		return
	}
	t.notice = otherStorage(ctx, l, r)
	if t.never = t.notice != ""; !t.never {
		t.notice = rowsAhead(ctx, l, r, now)
	}
	t.done(begun)
}

func rowsAhead(ctx context.Context, l link, r *reader, now instant) string {
	from := position{r.position.id, now.minus(min(r.c.Delay, 0) - leastAhead)}
	if !exists(ctx, l, r.maker.clock, r.filtered(r.c), from.arguments(r.selection.mode, now.minus(-mostAhead))) {
		return ""
	}
	cure := fmt.Sprintf("If the column holds local times, set db.timezone, which is %s, to their zone", r.c.Server.Zone)
	if r.c.Server.Kind == database.SQLite && r.c.Server.Values.DateClass == "TEXT" {
		cure += "; date_string_format in connection.url must match the stored text"
	}
	return fmt.Sprintf("%s has rows whose %s is ahead of the database's clock; they are read when that time has "+
		"come. %s", r.what, strings.Join(r.timestamps, " or "), cure)
}

// otherStorage finds times that SQLite stores in another form than the parameters have. Any text is greater than
// any number there, so no such row meets the mode's condition.
func otherStorage(ctx context.Context, l link, r *reader) string {
	if r.c.Server.Kind != database.SQLite || r.ownCondition {
		return ""
	}
	types, form, cure := "'text'", "text", "Add date_class=TEXT to connection.url"
	if r.c.Server.Values.DateClass == "TEXT" {
		types, form, cure = "'integer', 'real'", "numbers", "Remove date_class=TEXT from connection.url"
	}
	_, stamp := r.keys(r.c)
	if !exists(ctx, l, r.maker.clock, r.query+" WHERE typeof("+stamp+") IN ("+types+")", nil) {
		return ""
	}
	return fmt.Sprintf("%s stores times in %s as %s, and these rows are not found. %s",
		r.what, strings.Join(r.timestamps, " or "), form, cure)
}

func existsQuery(query string) string {
	return "SELECT CASE WHEN EXISTS (" + query + ") THEN 1 ELSE 0 END"
}

// exists reports whether a query in JDBC's syntax has a row. It only serves hints, so an error counts as none.
func exists(ctx context.Context, l link, c *clock, query string, args []any) bool {
	v, _ := l.scalar(ctx, c, existsQuery(query), args)
	n, _ := integer(v)
	return n == 1
}

// integer converts a result of [link.scalar].
func integer(v any) (int64, bool) {
	n, err := strconv.ParseInt(fmt.Sprint(v), 10, 64)
	return n, err == nil
}

func (p *postgres) scalar(ctx context.Context, c *clock, query string, args []any) (any, bool) {
	found, err := p.collect(ctx,
		postgresRequest{sql: nativeSQL(p.c.Server, query), args: args, clock: c, impatient: true})
	if err != nil || len(found) != 1 {
		return nil, false
	}
	if found[0][0] == "" {
		return nil, true
	}
	return found[0][0], true
}

func (l *sqlLink) scalar(ctx context.Context, c *clock, query string, args []any) (v any, ok bool) {
	if d, ok := l.dialect.(*sqlite); ok {
		d.values = newSqliteDates(l.c)
	}
	values := make([]any, len(args))
	for i, a := range args {
		values[i] = l.argument(c, a)
	}
	err := l.conn.QueryRowContext(ctx, nativeSQL(l.c.Server, query), values...).Scan(&v)
	if text, ok := v.([]byte); ok {
		v = string(text)
	}
	return v, err == nil
}
