// Package sqlitedb opens SQLite files, with the parameters of SQLite's JDBC driver.
package sqlitedb

import (
	"database/sql/driver"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"modernc.org/sqlite"

	"github.com/troupeio/troupe/connectors/internal/database"
	"github.com/troupeio/troupe/connectors/internal/database/internal/jdbcurl"
	"github.com/troupeio/troupe/internal/confine"
)

// sqliteOptions are what a URL says about a file of SQLite.
type sqliteOptions struct {
	server  *database.Server
	pragmas []string
	mode    string
	shared  bool
}

// Parse implements [database.Driver].
func (plugin) Parse(s *database.Server, rest string, settings database.Settings) error {
	path, query, _ := strings.Cut(rest, "?")
	if err := jdbcurl.CheckPath(path); err != nil {
		return err
	}
	parameters, err := jdbcurl.SplitQuery(query, jdbcurl.Lenient)
	if err != nil {
		return err
	}
	o := &sqliteOptions{server: s, mode: "rw"}
	if settings.Writes {
		o.mode = "rwc" // what a sink writes to is created
	}
	// The first of them counts for the others, too.
	o.pragmas = append(o.pragmas, "busy_timeout(3000)")
	if s.Warnings, err = Meanings.Apply(o, settings.Parameters(parameters)); err != nil {
		return err
	}
	if strings.HasPrefix(path, ":resource:") {
		return jdbcurl.Parameter{Name: ":resource:", Value: "", Setting: jdbcurl.Setting}.NotBuilt(jdbcurl.NeedsJava)
	}
	if inner, ok := strings.CutPrefix(path, "file:"); ok {
		if path, err = url.PathUnescape(inner); err != nil {
			return jdbcurl.Parameter{Name: "file:", Value: "", Setting: jdbcurl.Setting}.Fail("is followed by a path with a %% that no two digits follow")
		}
		if strings.HasPrefix(path, "///") {
			path = path[2:]
		}
	}
	s.Address = path
	var c driver.Connector
	if confine.Active() {
		c, err = newConfinedSQLite(*o, path, settings.Writes)
	} else {
		c, err = o.connector(path)
	}
	if s.Config = c; o.mode == "rwc" && path != "" && path != ":memory:" {
		s.Config = creating{c}
	}
	return err
}

// connector writes the name under which the driver opens the file. It names no parameter
// but those of the table, each with a plain word as its value.
func (o *sqliteOptions) connector(path string) (driver.Connector, error) {
	query := url.Values{"_pragma": o.pragmas}
	if path != "" && path != ":memory:" {
		query.Set("mode", o.mode)
	}
	if o.shared {
		query.Set("cache", "shared")
	}
	escaped := strings.NewReplacer("%", "%25", "?", "%3f", "#", "%23").Replace(path)
	return sqlite.NewConnector("file:" + escaped + "?" + query.Encode())
}

var plainWord = regexp.MustCompile(`^-?\w+$`)

// pragma runs one on each connection.
func (o *sqliteOptions) pragma(p jdbcurl.Parameter) error {
	if !plainWord.MatchString(p.Value) {
		return p.Fail("is a word or a number")
	}
	o.pragmas = append(o.pragmas, strings.ToLower(p.Name)+"("+p.Value+")")
	return nil
}

// openMode reads the flags of sqlite3_open_v2.
func (o *sqliteOptions) openMode(p jdbcurl.Parameter) error {
	const readOnly, create = 1, 4
	flags, err := strconv.ParseUint(p.Value, 10, 32)
	switch {
	case err != nil:
		return p.Fail("is a whole number, 0 or more")
	case flags&readOnly != 0:
		o.mode = "ro"
	case flags&create == 0:
		o.mode = "rw"
	}
	return nil
}

// Meanings are the parameters of SQLite's JDBC driver, and those of SQLite's own
// URLs.
var Meanings = jdbcurl.Meanings[*sqliteOptions]{
	Does: map[string]func(*sqliteOptions, jdbcurl.Parameter) error{
		"busy_timeout": (*sqliteOptions).pragma, "journal_mode": (*sqliteOptions).pragma, "foreign_keys": (*sqliteOptions).pragma,
		"synchronous": (*sqliteOptions).pragma, "cache_size": (*sqliteOptions).pragma, "mmap_size": (*sqliteOptions).pragma,
		"locking_mode": (*sqliteOptions).pragma, "read_uncommitted": (*sqliteOptions).pragma, "temp_store": (*sqliteOptions).pragma,
		"recursive_triggers": (*sqliteOptions).pragma, "secure_delete": (*sqliteOptions).pragma, "case_sensitive_like": (*sqliteOptions).pragma,
		"encoding": (*sqliteOptions).pragma, "page_size": (*sqliteOptions).pragma, "journal_size_limit": (*sqliteOptions).pragma,
		"defer_foreign_keys": (*sqliteOptions).pragma, "legacy_alter_table": (*sqliteOptions).pragma,
		"max_page_count": (*sqliteOptions).pragma, "full_column_names": (*sqliteOptions).pragma,
		"short_column_names": (*sqliteOptions).pragma,
		"open_mode":          (*sqliteOptions).openMode,
		"mode": func(o *sqliteOptions, p jdbcurl.Parameter) (err error) {
			o.mode, err = p.OneOf("ro", "rw", "rwc", "memory")
			return err
		},
		"cache": func(o *sqliteOptions, p jdbcurl.Parameter) error {
			kind, err := p.OneOf("shared", "private")
			o.shared = kind == "shared"
			return err
		},
		"shared_cache": func(o *sqliteOptions, p jdbcurl.Parameter) (err error) { o.shared, err = p.Bool(); return err },
		"date_class": func(o *sqliteOptions, p jdbcurl.Parameter) (err error) {
			o.server.Values.DateClass, err = p.OneOf("INTEGER", "REAL", "TEXT")
			return err
		},
		"date_precision": func(o *sqliteOptions, p jdbcurl.Parameter) (err error) {
			o.server.Values.DatePrecision, err = p.OneOf("MILLISECONDS", "SECONDS")
			return err
		},
		"date_string_format": func(o *sqliteOptions, p jdbcurl.Parameter) error { o.server.Values.DateFormat = p.Value; return nil },
	},
	Ignored: "user transaction_mode count_changes jdbc.explicit_readonly jdbc.get_generated_keys",
	Refused: map[string]string{
		"enable_load_extension": "it runs code from local files", "vfs": "Troupe has only SQLite's own", "temp_store_directory": "SQLite has given it up",
	},
	Lacking: map[string]string{
		"password": "Troupe can't read encrypted files", "key": "Troupe can't read encrypted files", "cipher": "Troupe can't read encrypted files",
	},
}
