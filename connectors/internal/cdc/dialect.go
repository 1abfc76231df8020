package cdc

import (
	"context"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/tablecopy"
)

// Dialect describes the connector of one kind of database.
type Dialect struct {
	Class, TaskClass string
	Name             string // source.connector
	Metric           string // the label "plugin" of the metrics
	Binlog           bool   // MySQL or MariaDB
	Documents        bool   // it has collections instead of tables, and a connection string instead of a host
	Port             int    // the default of database.port
	SourceMaker      string // the default of sourceinfo.struct.maker

	// Def returns all settings: the result of [Define] with the database's own rules.
	Def func() *configdef.Def
	// New parses the database's own settings. It opens no connection.
	New func(s *Settings) (Database, error)
	// Track returns the captured tables of an offset, which may be nil.
	Track func(s *Settings, offset *data.MapValue) ([]tablecopy.Tracked, error)
}

// terms are the names that differ between databases of tables and databases of documents.
type terms struct {
	unit           string // what a [TableID] names
	partitionKey   string // in the source partition
	address, login string // settings
}

func (d *Dialect) terms() terms {
	if d.Documents {
		return terms{"collection", "server_id", d.Name + ".connection.string", "the user"}
	}
	return terms{"table", "server", "database.hostname", "database.user"}
}

// includeSetting returns the setting that selects the tables or collections.
func (d *Dialect) includeSetting() string { return d.terms().unit + ".include.list" }

// hasSchemas reports whether the first part of a [TableID] is a schema. Otherwise it is a database.
func (d *Dialect) hasSchemas() bool { return !d.Binlog && !d.Documents }

// Database opens sessions. It may also implement the optional interfaces below.
type Database interface {
	// Connect is called when the task starts and after each outage.
	Connect(ctx context.Context, r *Run) (Session, error)
}

// Optional methods of a [Database].
type (
	// validator connects and returns error messages by setting.
	validator interface {
		Validate(ctx context.Context) map[string][]string
	}
	// warner returns warnings about the settings without connecting. Each begins with its setting.
	warner interface{ Warnings() []string }
	// assessor returns the risks of the settings without connecting.
	assessor interface{ Risks() []connectors.Finding }
	// inspector queries the database and changes nothing. stored is the connector's offset, or nil.
	inspector interface {
		Inspect(ctx context.Context, stored *data.MapValue) (capture.Findings, error)
	}
	// stopper is called once when the task stops, after its last session is closed.
	stopper interface {
		Stop(ctx context.Context) error
	}
	// storedListener is notified of each durable offset, on any goroutine. It must not block.
	storedListener interface{ Stored(offset *data.MapValue) }
)

// Migrator is the optional method of a [Database] whose older releases had other source partitions.
type Migrator interface {
	// FormerOffset selects the offset at which to resume among all offsets of the connector. It may return nil.
	FormerOffset(all []connectors.PartitionOffset) (*data.MapValue, error)
}

// Session is one connection to the database. One goroutine calls its methods, in the order below. An error of class
// Transient is an outage, after which the task connects again; any other error fails the task.
type Session interface {
	// Inspect compares [Run.Offset] with the server. It changes nothing.
	Inspect(ctx context.Context) (State, error)
	// Tables lists at least the captured tables. It may be called at any time.
	Tables(ctx context.Context) ([]TableID, error)
	// Prepare creates or loads what the plan needs, such as a slot or the schema history.
	Prepare(ctx context.Context, p Plan) error
	// Snapshot is called if the plan has Data or Schema. It gives the emitter the offset that ends the snapshot.
	Snapshot(ctx context.Context, p Plan) error
	// Stream is called if the plan has Stream. It runs until ctx ends or it fails.
	Stream(ctx context.Context) error
	Close()
}

// Optional methods of a [Session]. The caller holds the emitter.
type (
	// executor runs heartbeat.action.query.
	executor interface {
		Execute(ctx context.Context, sql string) error
	}
	// reselector reads the given columns of the row with the same key into row.
	reselector interface {
		Reselect(ctx context.Context, t *Table, row []data.Value, columns []int) (found bool, err error)
	}
)
