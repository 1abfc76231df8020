package source

import (
	"context"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/database"
)

// link is a connection to a server of some kind. It has one result open at a time.
type link interface {
	// now reads the server's clock.
	now(ctx context.Context, c *clock) (instant, error)
	// table describes the columns of a table.
	table(ctx context.Context, name database.Name) ([]tableColumn, error)
	// primaryKey returns no columns if the table has no such key.
	primaryKey(ctx context.Context, name database.Name) ([]keyColumn, error)
	// compile has the server check a statement without running it. It returns the names of the
	// result's columns, or none if the driver does not report them.
	compile(ctx context.Context, sql string, args []any) ([]string, error)
	// query runs a statement. The result is read under the same context.
	query(ctx context.Context, of *reader, sql string, args []any) (rows, error)
	// scalar returns the only value of a query in JDBC's syntax, in a form that can be an argument; nil for NULL. ok is
	// false after an error.
	scalar(ctx context.Context, c *clock, query string, args []any) (v any, ok bool)
	// use runs f, which reads rows, when the connection is free for that.
	use(f func() error) error
	// lost reports whether the connection can't be used any more.
	lost() bool
	// close returns a channel that is closed when nothing of the connection is left.
	close() <-chan struct{}
}

// tableColumn is what decides whether a table can be read by a column.
type tableColumn struct {
	name          string
	notNull, auto bool // auto: the database counts it up
}

// rows is an open result. One that is not read to its end goes with its link.
type rows interface {
	// next goes to the next row; false after the last.
	next() (bool, error)
	// schema is known once there is a row.
	schema() *data.Schema
	// read makes the row's values and puts each into its field's slot, which is null. It
	// returns how long they were, or errReshaped.
	read(m *maker, slots []data.Value) (int, error)
	// value reads one field, and leaves the schema unchanged. It returns null if the field can't hold the value.
	value(m *maker, field int) data.Value
	// trailing returns the last n columns of the row, which are text.
	trailing(n int) []string
	// instant reads a field as an instant; ok is false if it is null.
	instant(m *maker, field int) (i instant, ok bool, err error)
}

// dial connects to the server.
func (c *Config) dial(ctx context.Context) (link, error) {
	switch c.Server.Kind {
	case database.PostgreSQL:
		return dialPostgres(ctx, c)
	default:
		return dialSQL(ctx, c)
	}
}
