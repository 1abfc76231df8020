// Package snapshot reads the rows that a change data capture connector does not get from the log: in the first
// snapshot, and in the incremental and blocking snapshots that signals request. It is independent of any database.
//
// The first snapshot is resumable. Its offsets keep the position P at which it began, and record which key ranges
// were read in which view. After a stop, the remaining ranges are read in a new view and the stream starts at P.
// Until the stream passes the last view, it carries changes that some rows already reflect. By default they are sent
// again, which leaves every key with its final value. Where the offset is known to record every row that Kafka holds
// (exactly once), or where records have no key, those changes are dropped instead.
//
// An incremental snapshot reads one chunk at a time in a view that sees everything that the stream has sent. It holds
// the chunk until the stream has passed that view, removes the rows that change meanwhile, and sends the rest.
package snapshot

import (
	"context"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/cdc"
)

// Database is the part that each database implements. Its methods are called while holding the emitter.
type Database interface {
	// Connect opens a connection without statement or idle timeouts.
	Connect(ctx context.Context) (Conn, error)
	// ParseView restores a view from [View.String].
	ParseView(text string) (View, error)
	// Source returns the source struct for rows of the table with the given marker.
	Source(t *cdc.Table, marker string) data.Value
	// Observe is called for every streamed change, so that [View.Current] can know the stream's transactions.
	Observe()
	// Poke asks the server to report its position to the stream. It does not block.
	Poke()
}

// View is a consistent state of the database, compared with the stream. Its methods are called while holding the
// emitter.
type View interface {
	String() string
	// Includes reports whether the view sees the transaction that the stream is dispatching.
	Includes() bool
	// Reached reports whether the stream has dispatched every transaction that the view sees.
	Reached() bool
	// Current reports whether the view sees every transaction that the stream has dispatched. A commit can be in the
	// log before queries see it.
	Current() bool
}

// Conn is a connection for one goroutine at a time. Errors of the class Transient are worth a new connection.
type Conn interface {
	// Tables lists the captured tables. Call it at the start of a long view: Open may need it to notice a table that
	// was replaced since.
	Tables(ctx context.Context) ([]Table, error)
	// Begin opens a read-only view, which lasts until End.
	Begin(ctx context.Context) (View, error)
	End(ctx context.Context) error
	// Open prepares to read a table in the view. It fails rather than show fewer rows than the view had. It invalidates
	// the connection's previous Scan.
	Open(ctx context.Context, id cdc.TableID, s Selection) (Scan, error)
	// InsertMark and DeleteMark change the signal table, outside a view.
	InsertMark(ctx context.Context, table cdc.TableID, id, kind, body string) error
	DeleteMark(ctx context.Context, table cdc.TableID, id string) error
	Close()
}

// Table is a captured table.
type Table struct {
	ID       cdc.TableID
	Estimate int64 // of its rows; 0 if unknown
}

// Selection restricts the rows of a [Scan]. Statement and Condition are the user's SQL.
type Selection struct {
	Statement string // replaces the whole query; the Scan then has no order
	Condition string
	KeyColumn string // replaces the primary key as the order
	First     bool   // includes the columns that only the first snapshot sends
}

// Key is the value of a row's order columns, in a form that only the database's part interprets. It comes back from
// offsets, which users can edit.
type Key []byte

// Range is the rows after one key, through another. A nil key is an open end.
type Range struct{ After, Through Key }

// Order is the sort order of a [Scan].
type Order struct {
	// Signature changes whenever keys would compare differently. It is "" if the table cannot be read in ranges.
	Signature string
	Columns   []int // indexes into the table's columns
	Primary   []int // the primary key, which differs from Columns under Selection.KeyColumn
}

// Row is a converted row.
type Row struct {
	Table  *cdc.Table
	Values []data.Value
	Key    Key // valid only during the call that passes the row
	Size   int
}

// Scan reads one table. Keys are compared only by the server, so that its types and collations apply.
type Scan interface {
	Table() *cdc.Table
	Order() Order
	// Read passes the rows of the range to each, in order. An error makes the connection unusable.
	Read(ctx context.Context, r Range, a *cdc.Arena, each func(*Row) error) error
	// KeyAt returns the key of the range's nth row, counted from 1, or nil if the range has fewer rows.
	KeyAt(ctx context.Context, r Range, n int) (Key, error)
	// Last returns the highest key, or nil if there are no rows.
	Last(ctx context.Context) (Key, error)
	// Count counts up to limit rows.
	Count(ctx context.Context, limit int) (int64, error)
	// HasNull reports whether an order column is NULL in any row.
	HasNull(ctx context.Context) (bool, error)
	// Rank returns how many of the ascending bounds are below the key of the change that the stream is dispatching,
	// in the row before or after that change. It returns -1 if it cannot tell. It also works after the view has ended.
	Rank(ctx context.Context, c *cdc.Change, before bool, bounds []Key) (int, error)
	// Describe formats a key for people.
	Describe(k Key) string
}
