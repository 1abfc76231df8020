// Package tablecopy describes the tables of a database copy. A capture puts their definitions into its records, the
// JDBC sink creates and migrates tables from them, and the node's planner calls both before a copy starts.
package tablecopy

import "context"

// The boolean settings with which a capture sends definitions, and a sink follows them.
const (
	SourceSetting = "troupe.table.definitions"
	TargetSetting = "troupe.copy.tables"
)

// StateTable is the table in which a sink notes the definitions that it has applied.
const StateTable = "troupe_copy_state"

// Source is a capture's connector. It need not be started, and config is resolved.
type Source interface {
	// SourceTables returns the tables that the filters select. It changes nothing.
	SourceTables(ctx context.Context, config map[string]string) ([]Table, error)
}

// Target is a sink's connector. It need not be started, and config is resolved.
type Target interface {
	// CheckTarget changes nothing. An error means that the database could not be queried.
	CheckTarget(ctx context.Context, config map[string]string, tables []Table) (Plan, error)
	// CreateTables creates the tables that do not exist, with their schemas and types.
	CreateTables(ctx context.Context, config map[string]string, tables []Table) error
}

// Table is a table of a source.
type Table struct {
	Schema, Name string // MySQL's schema is the database
	Rows         int64  // an estimate
	Definition   Definition
	Problem      *Problem // why it cannot be copied, or nil
}

// Problem is an obstacle to a copy.
type Problem struct {
	Message string // a sentence that names its subject
	Fix     string // SQL, or a sentence
}

// Plan is the result of checking a target.
type Plan struct {
	Tables   []TargetTable // one for each source table, in the same order
	DDL      []string      // the statements of CreateTables, without semicolons
	Problems []Problem     // existing rows are not among them
}

// TargetTable is the state of a table in the target.
type TargetTable struct {
	Name            string
	Exists, HasRows bool
	Foreign         bool   // its rows are known not to be from this copy of the source's table
	Empty           string // the SQL that removes its rows
}
