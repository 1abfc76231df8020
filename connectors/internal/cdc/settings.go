package cdc

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/connectors/internal/unavailable"
)

// Release is a release of Debezium whose schemas the connector writes.
type Release uint8

// The supported releases.
const (
	Release37 Release = iota
	Release34
)

// Version returns the value of source.version.
func (r Release) Version() string {
	if r == Release34 {
		return "3.4.0.Final"
	}
	return "3.7.1.Final"
}

// DecimalMode is the value of decimal.handling.mode.
type DecimalMode uint8

// The decimal modes.
const (
	DecimalPrecise DecimalMode = iota
	DecimalDouble
	DecimalString
)

// TimeMode is the value of time.precision.mode.
type TimeMode uint8

// The time modes.
const (
	TimeAdaptive TimeMode = iota
	TimeAdaptiveMicros
	TimeConnect
	TimeISOString
	TimeMicros
	TimeNanos
)

// The values of the modes, in the order of their constants.
var (
	decimalModes = []string{"precise", "double", "string"}
	timeModes    = []string{"adaptive", "adaptive_time_microseconds", "connect", "isostring", "microseconds",
		"nanoseconds"}
)

// Settings is a parsed configuration. Its fields are never written after [Parse].
type Settings struct {
	Dialect *Dialect
	Raw     map[string]string
	Values  *configdef.Values

	Name, Prefix        string
	Release             Release
	Decimal             DecimalMode
	Binary              BinaryMode
	Time                TimeMode
	Placeholder         []byte
	SnapshotMode        string // in lower case, with older names translated
	QueryTimeout        time.Duration
	InitialStatements   []string
	SignalTables        []TableID
	TransactionMetadata bool
	Comments            bool

	schemas, tables, columns Filter
	skipped                  string // the letters of the skipped operations
	tombstones, skipSame     bool
	keyRules                 []keyRule
	masks                    []maskRule
	typedColumns, typedTypes Patterns
	reselect                 *reselectRule // nil without the post processor
	metrics                  *Metrics      // here, so that every table of a task counts in the same place

	taskContext connectors.SourceTaskContext // receives findings; nil outside a task
	losses      pendingLosses
}

// Parse checks and parses a configuration. Its error consists of [configdef.Error] values.
func Parse(d *Dialect, config map[string]string) (*Settings, error) {
	v, err := d.Def().Parse(config)
	if err != nil {
		return nil, err
	}
	s := &Settings{Dialect: d, Raw: config, Values: v, Name: config["name"], Prefix: v.String("topic.prefix"),
		TransactionMetadata: v.Bool("provide.transaction.metadata"), tombstones: v.Bool("tombstones.on.delete"),
		metrics: &Metrics{}}
	s.parseModes()
	s.parseFilters()
	if !d.Documents {
		err = s.parseRelational()
	}
	if err := errors.Join(err, unsupportedClasses(d, config)); err != nil {
		return nil, err
	}
	return s, nil
}

// parseRelational parses the settings of columns and SQL connections.
func (s *Settings) parseRelational() error {
	v := s.Values
	s.Comments, s.skipSame = v.Bool("include.schema.comments"), v.Bool("skip.messages.without.change")
	s.InitialStatements = splitStatements(v.String("database.initial.statements"))
	s.QueryTimeout = s.Millis("database.query.timeout.ms")
	index := func(name string, values []string) int { return max(slices.Index(values, s.Mode(name)), 0) }
	s.Decimal = DecimalMode(index("decimal.handling.mode", decimalModes))
	s.Binary = BinaryMode(index("binary.handling.mode", binaryModes))
	s.Time = TimeMode(index("time.precision.mode", timeModes))
	// The validators have accepted these two.
	s.Placeholder, _ = unavailable.Parse(v.String("unavailable.value.placeholder"))
	s.keyRules, _ = parseKeyRules(v.String("message.key.columns"))
	var maskErr, reselectErr error
	s.masks, maskErr = parseMasks(s.Raw)
	s.reselect, reselectErr = parseReselect(s.Raw)
	return errors.Join(maskErr, reselectErr)
}

func (s *Settings) parseModes() {
	if s.Mode(ReleaseSetting) == "3.4" {
		s.Release = Release34
	}
	switch s.SnapshotMode = s.Mode("snapshot.mode"); s.SnapshotMode {
	case "never", "schema_only":
		s.SnapshotMode = "no_data"
	case "schema_only_recovery":
		s.SnapshotMode = "recovery"
	}
	if ops := s.Values.List("skipped.operations"); !slices.Contains(ops, "none") {
		s.skipped = strings.ReplaceAll(strings.Join(ops, ""), "r", "")
	}
}

func (s *Settings) parseFilters() {
	s.schemas = s.Filter("schema.include.list", "schema.exclude.list")
	if !s.Dialect.hasSchemas() {
		s.schemas = s.Filter("database.include.list", "database.exclude.list")
	}
	s.tables = s.Filter(s.Dialect.includeSetting(), s.Dialect.terms().unit+".exclude.list")
	s.columns = s.Filter("column.include.list", "column.exclude.list")
	s.typedColumns = s.Patterns("column.propagate.source.type")
	s.typedTypes = s.Patterns("datatype.propagate.source.type")
	for _, name := range s.Values.List("signal.data.collection") {
		if parts := splitName(name); len(parts) > 1 {
			s.SignalTables = append(s.SignalTables, TableID{parts[len(parts)-2], parts[len(parts)-1]})
		}
	}
}

// splitName splits a qualified name at the dots outside double quotes and backticks, and removes those quotes.
func splitName(name string) []string {
	parts := []string{""}
	var quote rune
	for _, r := range name {
		switch {
		case quote != 0 && r == quote:
			quote = 0
		case quote == 0 && (r == '"' || r == '`'):
			quote = r
		case quote == 0 && r == '.':
			parts = append(parts, "")
		default:
			parts[len(parts)-1] += string(r)
		}
	}
	return parts
}

// splitStatements splits at single semicolons. Two semicolons stand for one within a statement.
func splitStatements(text string) (out []string) {
	for statement := range strings.SplitSeq(strings.ReplaceAll(text, ";;", "\x00"), ";") {
		if statement = strings.TrimSpace(statement); statement != "" {
			out = append(out, strings.ReplaceAll(statement, "\x00", ";"))
		}
	}
	return out
}

// Mode returns a STRING setting in lower case, or its default if it is empty.
func (s *Settings) Mode(name string) string {
	text := s.Values.String(name)
	if text == "" {
		text, _ = s.Dialect.Def().Key(name).Default.(string)
	}
	return strings.ToLower(text)
}

// Millis returns a setting that counts milliseconds.
func (s *Settings) Millis(name string) time.Duration { return keydef.Millis(s.Values.Long(name)) }

// Patterns returns a setting that has the validator [PatternList], or nil if it is not set.
func (s *Settings) Patterns(name string) Patterns {
	p, _ := ParsePatterns(strings.Join(configdef.SplitList(s.Raw[name]), ","))
	return p
}

// Filter returns the filter of two pattern lists.
func (s *Settings) Filter(include, exclude string) Filter {
	if s.LiteralFilters() {
		return Filter{s.literals(include), s.literals(exclude)}
	}
	return Filter{s.Patterns(include), s.Patterns(exclude)}
}

// Captures reports whether the filters select a table. They always select a signal table.
func (s *Settings) Captures(id TableID) bool {
	if s.IsSignalTable(id) {
		return true
	}
	if s.Dialect.hasSchemas() && id.Name == "spatial_ref_sys" && s.Values.Bool("table.ignore.builtin") { // of PostGIS
		return false
	}
	return s.CapturesSchema(id.Schema) && s.tables.Allows(id.String())
}

// CapturesSchema reports whether the filters select a schema of PostgreSQL or a database of another server.
func (s *Settings) CapturesSchema(name string) bool {
	ignoreBuiltIn := s.Dialect.Documents || s.Values.Bool("table.ignore.builtin")
	return !(ignoreBuiltIn && s.isBuiltIn(name)) && s.schemas.Allows(name)
}

func (s *Settings) isBuiltIn(schema string) bool {
	if s.Dialect.Documents {
		return schema == "admin" || schema == "config" || schema == "local"
	}
	if s.Dialect.Binlog {
		return slices.Contains([]string{"mysql", "performance_schema", "sys", "information_schema"},
			strings.ToLower(schema))
	}
	return schema == "information_schema" || strings.HasPrefix(schema, "pg_") // PostgreSQL reserves the prefix
}

// IsSignalTable reports whether signal.data.collection names the table.
func (s *Settings) IsSignalTable(id TableID) bool { return slices.Contains(s.SignalTables, id) }

// Skips reports whether skipped.operations lists the operation.
func (s *Settings) Skips(op Op) bool { return strings.IndexByte(s.skipped, byte(op)) >= 0 }

// unsupportedClasses returns an error if a converter or a post processor needs Debezium's jar.
func unsupportedClasses(d *Dialect, config map[string]string) error {
	for _, alias := range configdef.SplitList(config["converters"]) {
		class := strings.TrimSpace(config[alias+".type"])
		if class == "" {
			return configdef.ErrorOn("converters", "The converter %s requires the setting %s.type", alias, alias)
		}
		if !d.Binlog || class != "io.debezium.connector.binlog.converters.TinyIntOneToBooleanConverter" &&
			class != "io.debezium.connector.mysql.converters.TinyIntOneToBooleanConverter" {
			return notBuilt("converters", alias+" ("+class+")")
		}
	}
	for _, alias := range configdef.SplitList(config["post.processors"]) {
		class := processorSetting(config, alias, "type")
		if class == "" {
			return configdef.ErrorOn("post.processors",
				"The post processor %s requires the setting post.processors.%s.type", alias, alias)
		}
		if class != reselectClass {
			return notBuilt("post.processors", alias+" ("+class+")")
		}
	}
	return nil
}
