package jdbc

import (
	"regexp"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/javaregex"
)

func (v vendor) sourceDef() *configdef.Def {
	return v.define(in("Database", sourceDatabase()...), in("Mode", sourceMode()...),
		in("Connector", sourceConnector()...), in("Troupe", sourceTypes()...))
}

func sourceDatabase() []setting {
	tables := &tableNames{}
	return []setting{
		{Key: configdef.Key{Name: urlKey, Type: configdef.String, Default: configdef.Required, Importance: configdef.High, Width: configdef.WidthLong,
			DisplayName: "JDBC URL", Dependents: []string{whitelistKey, blacklistKey},
			Doc: "The JDBC URL of the database, such as jdbc:postgresql://host/database."}, confluent: standard("")},
		{Key: configdef.Key{Name: userKey, Type: configdef.String, Importance: configdef.High, Width: configdef.WidthMedium,
			DisplayName: "JDBC User", Doc: "The user to log in as."}},
		{Key: configdef.Key{Name: passwordKey, Type: configdef.PasswordType, Importance: configdef.High, Width: configdef.WidthMedium,
			DisplayName: "JDBC Password", Doc: "The password of that user."}},
		providerSetting(),
		{Key: configdef.Key{Name: attemptsKey, Type: configdef.Int, Default: 3, Importance: configdef.Low, Width: configdef.WidthShort,
			DisplayName: "JDBC connection attempts", Doc: "How many connection attempts to make before a task fails."},
			confluent: func(k *configdef.Key) { k.Validator = configdef.AtLeast(1) }},
		{Key: configdef.Key{Name: backoffKey, Type: configdef.Long, Default: 10_000, Importance: configdef.Low, Width: configdef.WidthShort,
			DisplayName: "JDBC connection backoff in milliseconds", Doc: "The pause between two attempts, in milliseconds."}},
		{Key: configdef.Key{Name: whitelistKey, Type: configdef.List, Default: "", Importance: configdef.Medium, Width: configdef.WidthLong,
			DisplayName: "Table Whitelist", Recommender: tables,
			Doc: "The tables to read, with or without their schema, in the case that they have in the database. Not together with table.blacklist."}},
		{Key: configdef.Key{Name: blacklistKey, Type: configdef.List, Default: "", Importance: configdef.Medium, Width: configdef.WidthLong,
			DisplayName: "Table Blacklist", Recommender: tables,
			Doc: "The tables to exclude; all others are read. Not together with table.whitelist."}},
		{Key: configdef.Key{Name: includeKey, Type: configdef.List, Default: "", Importance: configdef.Medium, Width: configdef.WidthLong,
			DisplayName: "Table Include List", Validator: regexes,
			Doc: "Regular expressions for the full names of the tables to read, without quotes, such as inventory\\.orders.*. " +
				"Not together with table.whitelist and table.blacklist."}, of: confluent},
		{Key: configdef.Key{Name: excludeKey, Type: configdef.List, Default: "", Importance: configdef.Medium, Width: configdef.WidthLong,
			DisplayName: "Table Exclude List", Validator: regexes,
			Doc: "Regular expressions for the full names of tables to exclude from those that " +
				"table.include.list matches."}, of: confluent},
		{Key: configdef.Key{Name: catalogKey, Type: configdef.String, Importance: configdef.Medium, Width: configdef.WidthShort, DisplayName: "Catalog pattern",
			Doc: "The catalog (in MySQL and MariaDB, the database) to search for tables: a name, or a pattern " +
				"in which % matches any text. Empty: the URL's catalog. Not set: all except system catalogs."}},
		{Key: configdef.Key{Name: schemaKey, Type: configdef.String, Importance: configdef.Medium, Width: configdef.WidthShort, DisplayName: "Schema pattern",
			Doc: "The schemas to search for tables: a name, or a pattern in which % matches any text and _ one " +
				"character. Not set: all except system schemas."},
			confluent: func(k *configdef.Key) { k.Importance = configdef.High }},
		{Key: configdef.Key{Name: precisionKey, Type: configdef.Boolean, Default: false, Importance: configdef.Low, Width: configdef.WidthShort,
			DisplayName: "Map Numeric Values By Precision (deprecated)",
			Doc:         "If true, numeric.mapping defaults to precision_only."}},
		{Key: configdef.Key{Name: numericKey, Type: configdef.String, Importance: configdef.Low, Width: configdef.WidthShort,
			DisplayName: "Map Numeric Values, Integral or Decimal, By Precision and Scale",
			Validator:   enum{"none", "precision_only", "best_fit"}, Recommender: proposal{"none", "precision_only", "best_fit"},
			Doc: "How NUMERIC columns are mapped: none to Decimal, precision_only to an integer if they have no fraction, " +
				"best_fit also to float64 if they have one."},
			confluent: func(k *configdef.Key) {
				k.Validator = enum{"none", "precision_only", "best_fit", "best_fit_eager_double"}
				k.Recommender = proposal{"none", "precision_only", "best_fit", "best_fit_eager_double"}
				k.Doc += " best_fit_eager_double maps every column with a fraction to float64."
			}},
		{Key: configdef.Key{Name: qualifyKey, Type: configdef.Boolean, Default: true, Importance: configdef.Low, Width: configdef.WidthShort,
			DisplayName: "Qualify table names",
			Doc: "Whether statements and offsets qualify table names with catalog and schema. If " +
				"false, the database resolves the names, for example by its search path."}, of: aiven},
		zoneSetting(),
		{Key: dialectSetting()},
		quoteSetting(),
		confluentQuoteSetting(),
		calendarSetting(),
	}
}

func sourceMode() []setting {
	return []setting{
		{Key: configdef.Key{Name: modeKey, Type: configdef.String, Default: configdef.Required, Importance: configdef.High, Width: configdef.WidthMedium,
			DisplayName: "Table Loading Mode", Validator: configdef.OneOf(bulk, timestamp, incrementing, timestampIncrementing),
			Dependents: []string{incrementingKey, timestampKey, nonNullKey, firstMillisKey, firstIDKey},
			Doc: "How to detect new rows. bulk: read the whole table on each poll. incrementing: use a " +
				"strictly increasing column; updates are not detected. timestamp: use the last-modified " +
				"time. timestamp+incrementing: use both, which detects new and updated rows."},
			confluent: func(k *configdef.Key) {
				k.Default, k.Dependents = "", []string{incrementingKey, timestampKey, nonNullKey}
				k.Validator = configdef.OneOf("", bulk, timestamp, incrementing, timestampIncrementing)
			}},
		{Key: configdef.Key{Name: incrementingKey, Type: configdef.String, Default: "", Importance: configdef.Medium, Width: configdef.WidthMedium,
			DisplayName: "Incrementing Column Name", Recommender: ofMode{incrementing, timestampIncrementing},
			Doc: "The strictly increasing column. Empty: the table's auto-increment column."}},
		{Key: configdef.Key{Name: timestampKey, Type: configdef.List, Default: "", Importance: configdef.Medium, Width: configdef.WidthMedium,
			DisplayName: "Timestamp Column Name", Recommender: ofMode{timestamp, timestampIncrementing},
			Doc: "The columns with the last-modified time. The first that is not null is used."}},
		{Key: configdef.Key{Name: timestampMapKey, Type: configdef.List, Default: "", Importance: configdef.Medium, Width: configdef.WidthMedium,
			DisplayName: "Timestamp Columns Mapping", Validator: columnMapping,
			Doc: "The timestamp columns by table, as regex:[column1|column2]. Each table that table.include.list names has to match exactly one regex."}, of: confluent},
		{Key: configdef.Key{Name: incrementingMapKey, Type: configdef.List, Default: "", Importance: configdef.Medium, Width: configdef.WidthMedium,
			DisplayName: "Incrementing Column Mapping", Validator: columnMapping,
			Doc: "The incrementing column by table, as regex:column. Each table that table.include.list names has to match exactly one regex."}, of: confluent},
		{Key: configdef.Key{Name: nonNullKey, Type: configdef.Boolean, Default: true, Importance: configdef.Low, Width: configdef.WidthShort,
			DisplayName: "Validate Non Null", Recommender: ofMode{incrementing, timestamp, timestampIncrementing},
			Doc: "Whether to fail if the incrementing column, or every timestamp column, is nullable. Rows " +
				"with null are never read."}},
		{Key: configdef.Key{Name: queryKey, Type: configdef.String, Default: "", Importance: configdef.Medium, Width: configdef.WidthShort, DisplayName: "Query",
			Doc: "A query to read instead of tables. All modes except bulk add a WHERE clause, so a query with " +
				"its own WHERE, GROUP BY or UNION becomes a subquery."}},
		{Key: configdef.Key{Name: maskedQueryKey, Type: configdef.PasswordType, Default: "", Importance: configdef.Medium, Width: configdef.WidthShort, DisplayName: "Masked Query",
			Doc: "Like query, but hidden in logs and REST responses. Not together with query."}, of: confluent},
		{Key: configdef.Key{Name: suffixKey, Type: configdef.String, Default: "", Importance: configdef.Low, Width: configdef.WidthShort, DisplayName: "Query Suffix",
			Doc: "Text to append to each query, such as LIMIT 1000."}, of: confluent},
		{Key: configdef.Key{Name: queryRetriesKey, Type: configdef.Int, Default: -1, Importance: configdef.Low, Width: configdef.WidthShort, DisplayName: "Query Retry Attempts",
			Validator: configdef.AtLeast(-1),
			Doc:       "How many times to retry a failed query before the task fails. -1: retry forever."}, of: confluent},
		{Key: configdef.Key{Name: firstMillisKey, Type: configdef.Long, Default: 0, Importance: configdef.Medium, Width: configdef.WidthMedium,
			DisplayName: "Initial timestamp (ms since epoch, can be negative)",
			Doc:         "The first query finds rows that changed after this time, in milliseconds since 1970."}, of: aiven},
		{Key: configdef.Key{Name: firstIDKey, Type: configdef.Long, Default: -1, Importance: configdef.Medium, Width: configdef.WidthMedium,
			DisplayName: "Incrementing Column Initial Value",
			Doc:         "The first query finds rows whose incrementing column is above this."}, of: aiven},
		{Key: configdef.Key{Name: firstTimeKey, Type: configdef.Long, Importance: configdef.Low, Width: configdef.WidthMedium, DisplayName: "Initial timestamp",
			Doc: "The first query finds rows that changed after this time, in milliseconds since 1970. -1: after the connector started. Not set: 0."}, of: confluent},
	}
}

func sourceConnector() []setting {
	return []setting{
		{Key: configdef.Key{Name: typesKey, Type: configdef.List, Default: "TABLE", Importance: configdef.Low, Width: configdef.WidthMedium, DisplayName: "Table Types",
			Doc: "The types of tables to look for: TABLE, VIEW, or others that the database has, such as PARTITIONED TABLE in PostgreSQL."}},
		{Key: configdef.Key{Name: pollKey, Type: configdef.Int, Default: 5000, Importance: configdef.High, Width: configdef.WidthShort, DisplayName: "Poll Interval (ms)",
			Doc: "The pause between two queries of a table, in milliseconds."}},
		{Key: configdef.Key{Name: rowsKey, Type: configdef.Int, Default: 100, Importance: configdef.Low, Width: configdef.WidthShort, DisplayName: "Max Rows Per Batch",
			Doc: "The maximum number of rows in one batch."}, confluent: standard(1000)},
		{Key: configdef.Key{Name: bufferKey, Type: configdef.Int, Default: 0, Importance: configdef.Low, Width: configdef.WidthShort, DisplayName: "Max Buffer Size",
			Doc: "Accepted without effect: rows are read as fast as Kafka takes them."}, of: confluent},
		{Key: configdef.Key{Name: lingerKey, Type: configdef.Long, Default: 5000, Importance: configdef.Low, Width: configdef.WidthShort, DisplayName: "Poll Linger (ms)",
			Doc: "Accepted without effect: rows are sent immediately."}, of: confluent},
		{Key: configdef.Key{Name: tablePollKey, Type: configdef.Long, Default: 60_000, Importance: configdef.Low, Width: configdef.WidthShort,
			DisplayName: "Metadata Change Monitoring Interval (ms)",
			Doc:         "How often to look for new and dropped tables, in milliseconds."}},
		{Key: configdef.Key{Name: prefixKey, Type: configdef.String, Default: configdef.Required, Importance: configdef.High, Width: configdef.WidthMedium, DisplayName: "Topic Prefix",
			Doc: "The prefix of each table's topic name. With a query it is the whole topic name."},
			confluent: func(k *configdef.Key) { k.Default, k.Validator = "", topicPrefix }},
		{Key: configdef.Key{Name: delayKey, Type: configdef.Long, Default: 0, Importance: configdef.High, Width: configdef.WidthMedium, DisplayName: "Delay Interval (ms)",
			Doc: "How old a timestamp must be before its row is read, in milliseconds. Set it above the " +
				"longest transaction, so that rows that commit late are not missed."}},
		{Key: configdef.Key{Name: isolationKey, Type: configdef.String, Default: "DEFAULT", Importance: configdef.Low, Width: configdef.WidthMedium,
			DisplayName: "Transaction Isolation Mode", Validator: exactly(isolations), Recommender: proposal(isolations),
			Doc: "The isolation level for reads. DEFAULT: the database's setting."}, of: confluent},
		{Key: configdef.Key{Name: granularityKey, Type: configdef.String, Default: "connect_logical", Importance: configdef.Low, Width: configdef.WidthMedium,
			DisplayName: "Timestamp Granularity", Validator: enum(granularities), Recommender: proposal(granularities),
			Doc: "The type of timestamp fields: Connect's Timestamp, with milliseconds, or a number or string " +
				"with micro- or nanoseconds."}, of: confluent},
	}
}

// sourceTypes are settings that only some builds of Confluent's connector have. Troupe offers them in both classes.
func sourceTypes() []setting {
	return []setting{
		{Key: configdef.Key{Name: complexKey, Type: configdef.Boolean, Default: false, Importance: configdef.Medium,
			Width: configdef.WidthShort, DisplayName: "Complex SQL Types",
			Doc: "Whether to send the columns that are skipped otherwise: PostgreSQL's arrays as arrays, hstore as a map, " +
				"and types such as citext, inet and interval as strings. It also marks json and jsonb as JSON. " +
				"Unless it is false, skipped columns are reported as a loss."}},
		{Key: configdef.Key{Name: hstoreKey, Type: configdef.String, Default: "map", Importance: configdef.Low,
			Width: configdef.WidthShort, DisplayName: "Hstore Handling Mode",
			Validator: enum{"map", "json", "none"}, Recommender: proposal{"map", "json", "none"},
			Doc: "What hstore becomes with sql.complex.types.enable: a map, a string with a JSON object, or nothing."}},
	}
}

var (
	isolations    = []string{"DEFAULT", "READ_UNCOMMITTED", "READ_COMMITTED", "REPEATABLE_READ", "SERIALIZABLE", "SQL_SERVER_SNAPSHOT"}
	granularities = []string{"connect_logical", "micros_long", "micros_string", "micros_iso_datetime_string", "nanos_long", "nanos_string", "nanos_iso_datetime_string"}
)

// regexes accepts a list of regular expressions.
var regexes = configdef.Lambda(func(name string, value any) error {
	list, _ := value.([]string)
	if err := checkTotalSize(name, list); err != nil {
		return err
	}
	for _, text := range list {
		if _, err := javaregex.Compile(text); err != nil {
			return configdef.InvalidValue(name, value, "Invalid regex: "+err.Error())
		}
	}
	return nil
}, "regular expressions")

var columnMapping = configdef.Lambda(func(name string, value any) error {
	list, _ := value.([]string)
	patterns := make([]string, len(list))
	for i, entry := range list {
		patterns[i] = entry[:max(0, strings.LastIndexByte(entry, ':'))]
	}
	if err := checkTotalSize(name, patterns); err != nil {
		return err
	}
	if _, err := parseColumns(list); err != nil {
		return configdef.InvalidValue(name, value, err.Error())
	}
	return nil
}, "regex:column or regex:[column1|column2]")

var topicName = regexp.MustCompile(`^[a-zA-Z0-9._-]{0,249}$`)

// topicPrefix accepts what a topic's name can begin with.
var topicPrefix = configdef.Lambda(func(name string, value any) error {
	if text, ok := value.(string); ok && !topicName.MatchString(strings.TrimSpace(text)) {
		return configdef.InvalidValue(name, value, "A topic's name has at most 249 letters, digits, dots, underscores and hyphens")
	}
	return nil
}, "letters, digits, dots, underscores and hyphens, at most 249")
