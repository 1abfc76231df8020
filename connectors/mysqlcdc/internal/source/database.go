// Package source is the database of the binlog connectors, as package cdc sees it. It decides where to resume, and
// turns the committed transactions of the binlog into changes.
package source

import (
	"context"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/internal/database"
	"github.com/troupeio/troupe/connectors/internal/database/mysqldb"
	"github.com/troupeio/troupe/connectors/mysqlcdc/internal/binlog"
	"github.com/troupeio/troupe/connectors/mysqlcdc/internal/history"
	"github.com/troupeio/troupe/connectors/mysqlcdc/internal/offset"
	"github.com/troupeio/troupe/connectors/mysqlcdc/internal/server"
	"github.com/troupeio/troupe/internal/capture"
)

// Database is a configured server. One task or one validation uses it.
type Database struct {
	settings *cdc.Settings
	server   server.Config
	readerID uint32
	sources  cdc.Filter // of GTIDs
	stored   atomic.Pointer[data.MapValue]
	metrics  metrics
	trouble  trouble // owned by the reading goroutine
}

// New reads the settings of the binlog connectors. It opens no connection.
func New(s *cdc.Settings) (cdc.Database, error) {
	endpoint, err := endpointOf(s)
	if err = errors.Join(err, history.Validate(s.Raw)); err != nil {
		return nil, err
	}
	id := s.Values.Long("database.server.id")
	if id < 1 || id > math.MaxUint32 {
		return nil, configdef.ErrorOn("database.server.id", "The setting database.server.id is required: a number from 1 "+
			"to 4294967295 that no server, replica or other connector of this database has")
	}
	return &Database{settings: s, readerID: uint32(id), sources: s.Filter("gtid.source.includes", "gtid.source.excludes"),
		server: server.Config{Endpoint: endpoint, InitialStatements: s.InitialStatements, QueryTimeout: s.QueryTimeout,
			Silence: max(s.Millis("connect.timeout.ms"), 5*server.HeartbeatPeriod)}}, nil
}

// zoneParameters tell a JDBC driver the server's time zone. Sessions here are in UTC, so they need none.
var zoneParameters = []string{"connectiontimezone", "servertimezone", "timezone", "forceconnectiontimezonetosession"}

// driverParameters returns the settings that Debezium passes to its JDBC driver.
func driverParameters(d *cdc.Dialect, config map[string]string) []database.Parameter {
	own := func(setting string) bool {
		_, name, _ := strings.Cut(strings.ToLower(setting), ".")
		return d.Def().Key(setting) != nil || slices.Contains(zoneParameters, name)
	}
	return database.Prefixed(config, own, "database.", "driver.")
}

// tlsMode returns database.ssl.mode as parameters. Its default yields to a driver's older parameters that request TLS,
// and those never fall back to a plain connection.
func tlsMode(s *cdc.Settings) (implied []database.Parameter) {
	const setting = "database.ssl.mode"
	for _, p := range driverParameters(s.Dialect, s.Raw) {
		off := []string{"false", "no", "off", "0", "disable", "disabled"}
		if slices.Contains(off, strings.ToLower(strings.TrimSpace(p.Value))) {
			continue
		}
		switch strings.ToLower(p.Name) {
		case "verifyservercertificate":
			implied = append(implied, database.Parameter{Name: "useSSL", Value: "true", Setting: p.Setting})
		case "ssl", "usessl", "requiressl":
			implied = append(implied, database.Parameter{Name: "requireSSL", Value: "true", Setting: p.Setting})
		}
	}
	if implied != nil && strings.TrimSpace(s.Raw[setting]) == "" {
		return implied
	}
	return []database.Parameter{{Name: "sslMode", Value: s.Values.String(setting), Setting: setting}}
}

func endpointOf(s *cdc.Settings) (*database.Server, error) {
	v := s.Values
	var parameters []database.Parameter
	add := func(name, setting, value string) {
		if value != "" {
			parameters = append(parameters, database.Parameter{Name: name, Value: value, Setting: setting})
		}
	}
	add("connectTimeout", "connect.timeout.ms", strconv.Itoa(v.Int("connect.timeout.ms")))
	parameters = append(parameters, tlsMode(s)...)
	for _, store := range []string{"keystore", "truststore"} {
		setting := "database.ssl." + store
		add(store, setting, v.String(setting))
		add(store+"Password", setting+".password", v.Password(setting+".password").Reveal())
	}
	return mysqldb.New(database.Endpoint{
		Host: v.String("database.hostname"), Port: v.Int("database.port"), User: v.String("database.user"),
		Password:   v.Password("database.password").Reveal(),
		Parameters: append(parameters, driverParameters(s.Dialect, s.Raw)...),
		Names:      database.SettingNames{TLS: "database.ssl.mode"},
	}, s.Dialect.Name == "mariadb")
}

// open connects to a server whose binlog has what capturing needs.
func (d *Database) open(ctx context.Context, resuming bool) (*server.Server, error) {
	srv, err := server.Open(ctx, d.server)
	if err != nil {
		return nil, err
	}
	if err := srv.Check(resuming); err != nil {
		srv.Close()
		return nil, err
	}
	return srv, nil
}

// Validate checks the connection, the server's settings, and the right to read the binlog.
func (d *Database) Validate(ctx context.Context) map[string][]string {
	if err := d.probe(ctx); err != nil {
		return map[string][]string{"database.hostname": {withCure(err)}}
	}
	return nil
}

func (d *Database) probe(ctx context.Context) error {
	srv, err := d.open(ctx, false)
	if err != nil {
		return err
	}
	defer srv.Close()
	files, err := srv.Files(ctx)
	if err != nil || d.settings.SnapshotMode == "initial_only" {
		return err
	}
	_, err = fileCreated(ctx, srv, files[len(files)-1].Name)
	return err
}

// fileCreated returns the time of the first event in a file of the binlog.
func fileCreated(ctx context.Context, srv *server.Server, file string) (created uint32, err error) {
	request := server.Request{}
	request.From.File, request.From.Pos = file, server.FirstEvent
	err = srv.Read(ctx, request, func(r *binlog.Reader, e *binlog.Event) (bool, error) {
		created = r.Created
		return e.Type != binlog.FormatEvent, nil
	})
	return created, err
}

// Warnings returns warnings about the settings. It does not connect.
func (d *Database) Warnings() []string {
	out := slices.Clone(d.server.Endpoint.Warnings)
	if d.settings.Values.String("post.processors") != "" {
		out = append(out, "post.processors has no effect: the binlog has every column of a changed row")
	}
	return out
}

// Inspect returns the risks of the server and its tables, and the state of the binlog that a stored offset needs.
func (d *Database) Inspect(ctx context.Context, stored *data.MapValue) (capture.Findings, error) {
	srv, err := d.open(ctx, false)
	if err != nil {
		return capture.Findings{}, err
	}
	defer srv.Close()
	risks, err := srv.Risks(ctx, d.needs())
	if err != nil {
		return capture.Findings{}, err
	}
	ofTables, err := d.inspectTables(ctx, srv)
	found := capture.Findings{Risks: append(risks, ofTables...)}
	at, invalid := offset.Parse(stored)
	if err != nil || stored == nil || invalid != nil {
		return found, err
	}
	files, err := srv.Files(ctx)
	if err == nil {
		found.Log = &capture.Log{File: at.File,
			PurgeAt: purgeTime(at.File, at.Seconds, files, srv.Retention(), time.Now())}
	}
	return found, err
}

func (d *Database) needs() server.Needs {
	return server.Needs{Database: d.settings.CapturesSchema, Queries: d.settings.Values.Bool("include.query")}
}

// Stored notes the latest durable offset.
func (d *Database) Stored(offset *data.MapValue) { d.stored.Store(offset) }

// purgeTime returns the earliest time at which the server may purge a file that has an event of the given time.
func purgeTime(file string, seconds int64, files []server.File, retention time.Duration, now time.Time) time.Time {
	switch {
	case retention == 0:
		return time.Time{}
	case file == files[len(files)-1].Name: // it is still being written
		return now.Add(retention)
	case seconds == 0:
		return time.Time{}
	}
	return time.Unix(seconds, 0).Add(retention)
}
