package source

import (
	"context"
	"errors"
	"slices"
	"time"

	mysqldriver "github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/retry"
)

// firstRetry is the first pause before a broken table is retried. It doubles, up to poll.interval.ms.
const firstRetry = 5 * time.Second

// lockedOut reports whether a statement gave up waiting for a lock of PostgreSQL, MySQL or MariaDB.
func lockedOut(err error) bool {
	var pg *pgconn.PgError
	var my *mysqldriver.MySQLError
	return errors.As(err, &pg) && pg.Code == "55P03" || errors.As(err, &my) && my.Number == 1205
}

// failed decides what an error of a reader means: nil lets the task continue.
func (t *Task) failed(ctx context.Context, r *reader, err error) error {
	var refused dialError
	switch {
	case errors.Is(err, errChanged):
		return nil
	case lockedOut(err) && len(t.readers) > 1:
		r.locked, r.whole, r.last, r.pause = true, false, time.Now(), min(firstRetry, t.c.PollInterval)
		t.report(r)
		return nil
	case outage(err):
		if t.c.QueryRetries >= 0 && t.c.Confluent && t.failures >= t.c.QueryRetries {
			return connectors.Errorf("reading %s, after query.retry.attempts=%d: %w", r.what, t.c.QueryRetries, err)
		}
		r.last, r.pause = time.Now(), 0 // other tables go first: a lock can be on this one alone
		t.wait(ctx, err)
		return nil
	case !errors.As(err, &refused):
		return t.broken(r, err)
	case connectors.ClassOf(err) == connectors.Configuration:
		return err
	}
	if t.failures++; t.failures >= t.c.Attempts {
		return connectors.Errorf("%w", err)
	}
	t.show(err)
	retry.Sleep(ctx, t.c.Backoff)
	return nil
}

// broken sets a table aside until its next attempt, which continues from the same position. It returns an error
// if no table of the connector works, as far as the task can know. Aiven's class retries a statement that the
// database refuses even then.
func (t *Task) broken(r *reader, err error) error {
	known := r.problem != nil && r.problem.Error() == err.Error()
	if r.problem == nil {
		r.retries = 0
	}
	pause := retry.Backoff{Initial: firstRetry, Max: t.c.PollInterval}.Delay(r.retries)
	r.retries++
	r.problem, r.whole, r.ready, r.last, r.pause = err, false, false, time.Now(), pause
	r.trial = r.trial || r.restartRepeats()
	if !t.c.OtherTasks && !slices.ContainsFunc(t.readers, func(r *reader) bool { return r.problem == nil }) {
		var statement statementError
		if connectors.ClassOf(err) == connectors.Configuration || !errors.As(err, &statement) {
			return err
		}
		if t.c.Confluent {
			return connectors.Errorf("reading %s: %w", r.what, err)
		}
	}
	if !known {
		t.log.Error("Reading failed and is retried; other tables continue", "for", r.what, "err", err)
	}
	t.report(r)
	return nil
}
