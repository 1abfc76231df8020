// Package rowcheck declares what troupe verify needs from connectors: a source reads its rows as records, and a sink
// checks records against its destination instead of writing them.
//
// Readers and checkers have their own connections, and serve one goroutine at a time. After an error of the class
// Transient, the next call connects again.
package rowcheck

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupeio/troupe/codec/data"
)

// ChunkBytes is the size of row data at which [Reader.Scan] ends a chunk.
const ChunkBytes = 4 << 20

// Key is a source row's primary key, as bytes that only its connector interprets.
type Key string

// Table is a source's table.
type Table struct {
	Name     string // as in the subjects of the source's findings
	Topic    string // before transforms
	Estimate int64  // of its rows; 0 if unknown
}

// SourceRow is a row in the two forms in which a source sends it. The forms also differ in their source positions and
// times. The records stay valid after later calls.
type SourceRow struct {
	Key                Key
	Snapshot, AsUpdate data.Record
	// First is the row in the source's first snapshot, if that has columns which all later records lack.
	First *data.Record
}

// Environment is what a source's task would get from its worker.
type Environment struct {
	Jar   string            // the version of the installed jar that the connector replaces, or ""
	Kafka map[string]string // the properties with which its producer selects the cluster and logs in
}

// Reader reads a source's tables. Each call uses a view of its own.
type Reader interface {
	Tables(ctx context.Context) ([]Table, error)
	// KeyColumns returns the columns of a table's key, or a refusal. Call it before the other methods for that table.
	KeyColumns(ctx context.Context, table string) ([]string, error)
	// Scan returns up to n rows that follow a key, or the first rows if after is "". next is "" at the table's end.
	Scan(ctx context.Context, table string, after Key, n int) (rows []SourceRow, next Key, err error)
	// Lookup returns the rows that have exactly these keys, in any order.
	Lookup(ctx context.Context, table string, keys []Key) ([]SourceRow, error)
	// Deletion returns the records that the source sends when a row is deleted, if it sends any.
	Deletion(table string, key Key) []data.Record
	// KeyOf builds a key from one [RowID] value for each key column. ok is false if they do not fit the columns.
	KeyOf(table string, values []string) (key Key, ok bool)
	// Describe formats a key for people.
	Describe(table string, key Key) string
	Close()
}

// RowID is the destination's text of a row's key. It comes from the stored row if there is one, because a collation
// can match different texts.
type RowID string

// Result is the outcome of checking one record.
type Result uint8

// The results of a [Check].
const (
	Equal   Result = iota // the row is as the record would write it
	Missing               // the row, or its whole target, does not exist
	Changed               // the row has other values
	Removal               // the record would delete the row; it has no id if its key does not fit
	Unfit                 // the sink would reject the record
	Skipped               // the sink would ignore the record
)

// Check is the comparison of a record with its destination.
type Check struct {
	Result  Result
	Target  string   // the table or index; may be "" if Unfit or Skipped
	ID      RowID    // may be "" if Unfit or Skipped
	Exists  bool     // the destination has the row
	Columns []string // if Changed, the columns that differ
	Reason  string   // if Unfit, a clause without record data
}

// Target describes a table or index, as far as the records checked so far have shown it.
type Target struct {
	KeyColumns    []string // in the order of [Checker.Values]
	Rounded       []string // columns that keep less precision than the records have
	ExistenceOnly string   // a clause: why values are not compared; usually ""
	InsertOnly    bool     // the sink cannot overwrite a row, so only missing rows may be sent again
}

// Shape is what a sink would write for a record.
type Shape struct {
	Target  string // "" if the sink would write no row
	Key     string
	Columns map[string]data.Value // by the names that [Checker.Check] reports and ignores
}

// Locator finds the tables or indices to which a sink writes. Only Storage contacts the destination.
type Locator interface {
	// System names the kind of destination. Sinks of different systems share no target.
	System() string
	// TargetOf returns the target of a record that has passed the sink's transforms, or "".
	TargetOf(ctx context.Context, record data.Record) string
	// TopicTarget returns the likely target of a topic's records, or "".
	TopicTarget(topic string) string
	// Storage returns an id for each physical table or index behind a target that has been returned. The ids are the
	// same through every address, login and alias, but may change when the server restarts.
	Storage(ctx context.Context, target string) ([]string, error)
	Close()
}

// Checker compares records with a sink's destination. It writes only to temporary tables.
type Checker interface {
	Locator
	// Check returns one result for each record, which has passed the sink's converters and transforms. Records may
	// have different targets and repeat keys. Columns in ignore are not compared.
	Check(ctx context.Context, records []data.Record, ignore []string) ([]Check, error)
	// Shape is for finding the columns that differ between two forms of one row.
	Shape(ctx context.Context, record data.Record) (Shape, error)
	// Target describes a target that Check has returned.
	Target(name string) Target
	// Rows lists the rows of a target that Check has returned. each must not call the checker.
	Rows(ctx context.Context, target string, each func(RowID) error) error
	// Values splits an id into the text of each key column.
	Values(target string, id RowID) []string
}

type refusal struct{ error }

// Refuse returns the error of a pipeline or table that cannot be verified. Its message holds no record data.
func Refuse(format string, a ...any) error { return refusal{fmt.Errorf(format, a...)} }

// Refused reports whether err comes from [Refuse].
func Refused(err error) bool {
	_, ok := errors.AsType[refusal](err)
	return ok
}
