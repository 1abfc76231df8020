package rows

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/internal/cdc/snapshot"
	"github.com/troupeio/troupe/connectors/mysqlcdc/internal/ddl"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/retry"
)

const (
	lockingSetting = "snapshot.locking.mode"
	// lockFreeAttempts is how often a view is opened in the hope that no transaction commits meanwhile.
	lockFreeAttempts = 20
)

// opening opens the view of a first snapshot.
//
// Without a lock, a commit may fall between the position and the view. The stream then repeats a change that the rows
// have, which is harmless for keyed records that are delivered at least once. Only otherwise is a lock needed.
type opening struct {
	db     *database
	conns  []*conn
	locker *conn // holds the lock; nil if there is none
	view   *view
	tables []snapshot.Table
}

func (o *opening) close() {
	for _, c := range o.conns {
		c.Close()
	}
	o.conns = nil
	o.unlock()
}

func (o *opening) unlock() {
	if o.locker != nil {
		o.locker.Close()
		o.locker = nil
		o.db.run.Metrics.SnapshotLocking(false)
	}
}

// open sets the view and the tables. Without rows it only reads the binlog's position.
func (o *opening) open(ctx context.Context, rows bool) (err error) {
	d := o.db
	for range snapshot.Threads(d.run.Settings) {
		c, err := d.connect(ctx)
		if err != nil {
			return err
		}
		if o.conns = append(o.conns, c); !rows {
			defer o.close()
			o.view = &view{db: d}
			if o.view.low, err = d.server.Position(ctx, c.sql); err == nil {
				o.tables, err = c.Tables(ctx)
			}
			return err
		}
	}
	if err := o.openView(ctx); err != nil {
		return err
	}
	first := o.conns[0]
	if o.tables, err = first.Tables(ctx); err != nil {
		return err
	}
	for _, c := range o.conns[1:] {
		c.created = first.created
	}
	if d.server.MariaDB {
		if o.view.low, err = d.server.PositionAt(ctx, first.sql, o.view.low.File, o.view.low.Pos); err != nil {
			return err
		}
	}
	return o.checkPrivileges(ctx)
}

func (o *opening) openView(ctx context.Context) (err error) {
	d := o.db
	mode := d.run.Settings.Mode(lockingSetting)
	if mode != "extended" {
		for attempt := range lockFreeAttempts {
			if o.view, err = d.openView(ctx, o.conns...); err != nil || o.view.exact {
				return err
			}
			if o.view.usable() && attempt >= lockFreeAttempts/2 {
				break
			}
			retry.Sleep(ctx, time.Millisecond)
		}
		if needed, err := o.needsExactView(ctx); err != nil || (o.view.usable() && !needed) {
			return err
		}
	}
	if mode == "none" {
		if o.view.usable() {
			d.run.Log.Warn("Transactions committed while the snapshot's view was opened, and " + lockingSetting +
				"=none allows no lock. The stream may repeat their changes.")
			return nil
		}
		return advice.With(connectors.Retriable(errors.New("the server is too busy to open a view without a lock")),
			advice.Configuration, advice.Set("Allow a brief lock, or enable GTIDs.", lockingSetting, "minimal"))
	}
	if err := o.lock(ctx); err != nil {
		return err
	}
	d.run.Metrics.SnapshotLocking(true)
	if o.view, err = d.openView(ctx, o.conns...); err != nil {
		return err
	}
	// Whatever committed meanwhile changed no captured table.
	o.view.exact = true
	if mode != "extended" {
		o.unlock()
	}
	return nil
}

// needsExactView reports whether repeated changes would be duplicates: with exactly once, or for a table without a key.
func (o *opening) needsExactView(ctx context.Context) (bool, error) {
	if o.db.run.ExactlyOnce {
		return true, nil
	}
	tables, err := o.conns[0].Tables(ctx)
	if err != nil {
		return false, err
	}
	keyed, queried := map[cdc.TableID]bool{}, map[string]bool{}
	for _, t := range tables {
		if !queried[t.ID.Schema] {
			queried[t.ID.Schema] = true
			rows, err := o.conns[0].query(ctx, "SELECT TABLE_NAME FROM information_schema.COLUMNS "+
				"WHERE TABLE_SCHEMA = ? AND COLUMN_KEY = 'PRI'", t.ID.Schema)
			if err != nil {
				return false, o.db.wrap(err, "listing the tables' keys")
			}
			for _, row := range rows {
				keyed[cdc.TableID{Schema: t.ID.Schema, Name: string(row[0])}] = true
			}
		}
		if !keyed[t.ID] {
			return true, nil
		}
	}
	return false, nil
}

// lock stops all writes. Where that is denied, as on Amazon RDS, it stops the writes to the captured tables.
func (o *opening) lock(ctx context.Context) (err error) {
	d := o.db
	for _, c := range o.conns {
		if err := c.End(ctx); err != nil {
			return err
		}
	}
	if o.locker, err = d.connect(ctx); err != nil {
		return err
	}
	d.run.Log.Info("Taking a read lock to open the snapshot's view")
	if err = o.locker.exec(ctx, "FLUSH TABLES WITH READ LOCK"); !denied(err) {
		return d.wrap(err, "taking the global read lock")
	}
	tables, err := o.locker.Tables(ctx)
	if err != nil || len(tables) == 0 {
		return err
	}
	names := make([]string, len(tables))
	for i, t := range tables {
		names[i] = tableName(t.ID) + " READ"
	}
	if err = o.locker.exec(ctx, "LOCK TABLES "+strings.Join(names, ", ")); denied(err) {
		return advice.With(connectors.ConfigError("the snapshot needs a brief lock, which is denied: %w", err),
			advice.Permission, advice.Restart("Grant RELOAD or LOCK TABLES to the connector's user."),
			advice.Set("Accept that the stream may repeat a few changes.", lockingSetting, "none"))
	}
	return d.wrap(err, "locking the captured tables")
}

var plainTableName = regexp.MustCompile(`^([\w-]+)\\?\.([\w-]+)$`)

// checkPrivileges looks for captured tables that are missing from the list: the server hides the tables on which the
// user has no privilege, but the binlog has their changes.
func (o *opening) checkPrivileges(ctx context.Context) error {
	d, c := o.db, o.conns[0]
	hidden := func(id cdc.TableID) (bool, error) {
		err := c.exec(ctx, "SELECT 1 FROM "+tableName(id)+" LIMIT 0")
		if denied(err) || missing(err) {
			return denied(err), nil
		}
		return false, d.wrap(err, "checking the privileges on "+id.String())
	}
	settings, patterns := d.run.Settings, false
	wanted := settings.Patterns("snapshot.include.collection.list")
	for text := range strings.SplitSeq(settings.Raw["table.include.list"], ",") {
		parts := plainTableName.FindStringSubmatch(strings.TrimSpace(text))
		if parts == nil {
			patterns = true
			continue
		}
		id := cdc.TableID{Schema: parts[1], Name: parts[2]}
		listed := func(t snapshot.Table) bool { return strings.EqualFold(t.ID.String(), id.String()) }
		if !settings.Captures(id) || (len(wanted) > 0 && !wanted.Match(id.String())) ||
			slices.ContainsFunc(o.tables, listed) {
			continue
		}
		if yes, err := hidden(id); err != nil {
			return err
		} else if yes {
			return errNoSelect(id, fmt.Errorf("table.include.list names %s", id))
		}
	}
	if !patterns {
		return nil
	}
	// A query of a table that does not exist is denied unless the user may read the whole database.
	databases, err := c.databases(ctx)
	if err != nil {
		return err
	}
	var risks []connectors.Finding
	for _, name := range databases {
		if yes, err := hidden(cdc.TableID{Schema: name, Name: "troupe_probe"}); err != nil {
			return err
		} else if yes {
			risks = append(risks, connectors.Finding{Code: finding.SnapshotHindered, Subject: name,
				Message: "The snapshot misses any table of " + ddl.Quote(name) +
					" on which the connector has no privilege.",
				Cure: advice.Outside("Run GRANT SELECT ON " + ddl.Quote(name) + ".*, or name each table in " +
					"table.include.list.")})
		}
	}
	settings.SetRisks("snapshot-privileges", risks...)
	return nil
}

func errNoSelect(id cdc.TableID, cause error) error {
	cure := "Grant SELECT on " + tableName(id) + " to the connector's user, or exclude the table, and restart the task."
	return advice.With(connectors.ConfigError("the connector may not read a table: %w. %s", cause, cure),
		advice.Permission, advice.Restart(cure))
}
