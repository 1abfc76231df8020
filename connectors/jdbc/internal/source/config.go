package source

import (
	"time"

	"github.com/troupeio/troupe/connectors/internal/database"
)

// Mode says which rows a poll asks for.
type Mode uint8

// The modes, as the setting mode names them.
const (
	Bulk Mode = iota
	Timestamp
	Incrementing
	TimestampIncrementing
)

// Config is what a task is told: the settings, read and checked, and its tables.
type Config struct {
	Server *database.Server
	// Attempts and Backoff are connection.attempts and connection.backoff.ms.
	Attempts int
	Backoff  time.Duration
	// Confluent says that Confluent's rules count where its connector and Aiven's differ.
	Confluent bool

	// Tables are the task's, none with a query.
	Tables      []database.Name
	Query       string // query or query.masked
	Masked      bool   // Query is query.masked, which no message may show
	QuerySuffix string
	// QueryRetries is query.retry.attempts, −1 for ever.
	QueryRetries int
	Isolation    string // transaction.isolation.mode

	// OtherTasks reports whether the connector can have tables in other tasks.
	OtherTasks bool

	Mode Mode
	// Incrementing is the column's name by the unquoted full name of its table, or under
	// "" for all tables; none means the table's own counter.
	Incrementing map[string]string
	// Timestamps are the columns in the order of COALESCE, by table in the same way.
	Timestamps map[string][]string
	// IncrementingInitial and TimestampInitial are the values that the first query
	// leaves behind. TimestampNow begins with the database's clock instead.
	IncrementingInitial int64
	TimestampInitial    time.Time
	TimestampNow        bool
	NonNull             bool // validate.non.null
	Delay               time.Duration

	PollInterval time.Duration
	BatchRows    int

	TopicPrefix string
	// FixedTopics reports that no transform can change a record's topic.
	FixedTopics bool
	// Unquoted and Unqualified write the names in statements without quotes, and
	// tables without their schema.
	Unquoted, Unqualified bool

	Numeric     string // none, precision_only, best_fit or best_fit_eager_double
	Granularity string // timestamp.granularity
	Gregorian   bool   // date.calendar.system=PROLEPTIC_GREGORIAN

	Complex bool   // sql.complex.types.enable
	Hstore  string // hstore.handling.mode; empty means map
	// ReportSkipped reports whether skipped columns are a loss: the user has not asked to omit them.
	ReportSkipped bool
}
