package sink

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/rowcheck"
)

// NewLocator returns a locator for any configuration. It does not connect.
func NewLocator(c Config) (rowcheck.Locator, error) { return newChecker(c) }

func (k *checker) System() string { return k.c.dialect().name }

func (k *checker) TargetOf(ctx context.Context, record data.Record) string {
	d, _, _, _ := k.plan(ctx, &record) // a record without a key also has a target
	if d == nil {
		return ""
	}
	return d.name.String()
}

// TopicTarget takes the ${source.…} placeholders from a topic name of the form PREFIX.SCHEMA.TABLE.
func (k *checker) TopicTarget(topic string) string {
	name, err := k.c.tableName(topic)
	if parts := strings.Split(topic, "."); k.c.Debezium != nil && len(parts) >= 3 {
		n := len(parts) - 2
		source := map[string]string{"name": strings.Join(parts[:n], "."), "db": parts[n], "schema": parts[n],
			"table": parts[n+1]}
		name, err = k.c.collectionName(topic, func(field string) string { return source[field] })
	}
	if err == nil {
		_, err = k.tables.targetNamed(name, topic)
	}
	if err != nil {
		return ""
	}
	return name.String()
}

func (k *checker) Storage(ctx context.Context, target string) ([]string, error) {
	for _, d := range k.tables.targets {
		if k.session != nil && d.name.String() == target {
			ids, err := k.session.storageIDs(ctx, d)
			return ids, k.failed(d, err)
		}
	}
	return nil, errors.ErrUnsupported
}

// storageIDs follows partitions, inheritance and views. The start time identifies the server, because a restored
// backup has the system identifier and the OIDs of its original.
func (p *postgres) storageIDs(ctx context.Context, d *target) ([]string, error) {
	if err := p.connect(ctx); err != nil {
		return nil, err
	}
	t, err := p.table(ctx, d.name)
	if err != nil || t == nil {
		return nil, err
	}
	return p.texts(ctx, `WITH RECURSIVE parts(id) AS (SELECT `+t.id+`::oid UNION SELECT part FROM parts, LATERAL (
		SELECT inhrelid AS part FROM pg_catalog.pg_inherits WHERE inhparent = id UNION ALL
		SELECT d.refobjid FROM pg_catalog.pg_rewrite r JOIN pg_catalog.pg_depend d ON d.objid = r.oid
		WHERE r.ev_class = id AND d.classid = r.tableoid AND d.refclassid = 'pg_catalog.pg_class'::regclass) below)
		SELECT concat_ws('/', extract(epoch FROM pg_postmaster_start_time()), current_database(), id) FROM parts`)
}

// storageIDs identifies the server by several variables, because MariaDB has no server_uuid.
func (s *mySQL) storageIDs(ctx context.Context, d *target) ([]string, error) {
	if err := s.connect(ctx); err != nil {
		return nil, err
	}
	var server, name string
	err := s.rows(ctx, "SELECT DATABASE(), @@lower_case_table_names", func(row []sql.NullString) {
		if name = cmp.Or(d.name.Schema, d.name.Catalog, row[0].String) + "." + d.name.Table; row[1].String != "0" {
			name = strings.ToLower(name)
		}
	})
	if err != nil {
		return nil, err
	}
	err = s.rows(ctx, "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('server_uuid', 'server_uid', 'server_id', "+
		"'hostname', 'port', 'datadir')", func(row []sql.NullString) { server += row[1].String + "/" })
	return []string{server + name}, err
}

// storageIDs does not connect, which would create the file of a sink that runs on another node.
func (s *sqLite) storageIDs(_ context.Context, d *target) ([]string, error) {
	path, err := filepath.Abs(s.c.Server.Address)
	if err == nil {
		path, err = filepath.EvalSymlinks(path)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return []string{path + "/" + strings.ToLower(d.name.Table)}, err
}
