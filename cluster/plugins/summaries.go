package plugins

import (
	"context"
	"slices"
	"strings"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/connectors"
)

// Summaries describes each installed plugin once.
func (p *Catalog) Summaries(ctx context.Context) []cluster.PluginSummary {
	p.Registry.Await(ctx)
	out := []cluster.PluginSummary{}
	all := p.Registry.All()
	for _, pl := range all {
		isConverterToo := func(s cluster.PluginSummary) bool { return s.Class == pl.Class }
		if strings.HasPrefix(pl.Class, toolsPackage) || slices.ContainsFunc(all, func(o *connectors.Plugin) bool {
			return isAlias(pl, o)
		}) || pl.Kind == connectors.HeaderConverterKind && slices.ContainsFunc(out, isConverterToo) {
			continue
		}
		s := cluster.PluginSummary{Class: pl.Class, Name: p.shortName(pl), Type: string(pl.Kind), Version: pl.Version,
			BuiltIn: pl.Location == "", Also: []string{}}
		if s.Version == undefined {
			s.Version = ""
		}
		if s.BuiltIn {
			s.Description = describe(pl.Class)
			p.addForm(&s)
		}
		for _, other := range all {
			if isAlias(other, pl) {
				s.Also = append(s.Also, other.Class)
			}
		}
		for _, d := range [...][2]string{{"key.converter", p.Worker.KeyConverter},
			{"value.converter", p.Worker.ValueConverter}, {"header.converter", p.Worker.HeaderConverter}} {
			if found, ok := p.Registry.Find(d[1], classKind(d[0])); ok && found.Class == pl.Class {
				s.DefaultFor = append(s.DefaultFor, d[0])
			}
		}
		out = append(out, s)
	}
	return out
}

// isAlias reports whether a built-in plugin is another vendor's name for the built-in plugin main. Debezium's
// JDBC sink shares only the name.
func isAlias(pl, main *connectors.Plugin) bool {
	return main.First && !pl.First && pl.Location == "" && main.Location == "" && pl.Kind == main.Kind &&
		simpleName(pl.Class) == simpleName(main.Class) && pl.Class != debeziumSink
}

const debeziumSink = "io.debezium.connector.jdbc.JdbcSinkConnector"

func simpleName(class string) string { return class[strings.LastIndexByte(class, '.')+1:] }

func (p *Catalog) shortName(pl *connectors.Plugin) string {
	simple := simpleName(pl.Class)
	for _, name := range []string{strings.TrimSuffix(simple, "Connector"), simple} {
		if found, ok := p.Registry.Find(name, pl.Kind); ok && found.Class == pl.Class {
			return name
		}
	}
	return pl.Class
}

// describe returns the sentence about a built-in class, or "" if it has none.
func describe(class string) string {
	if class == debeziumSink {
		return "Applies change events to tables of PostgreSQL, MySQL, MariaDB or SQLite, as Debezium's sink does."
	}
	name, side, _ := strings.Cut(simpleName(class), "$")
	if name == "Filter" && side != "" {
		name = "Filter$"
	}
	return strings.ReplaceAll(descriptions[name], "SIDE", strings.ToLower(side))
}

// descriptions are keyed by simple class name. SIDE stands for the key, value or header that a transform works on.
var descriptions = map[string]string{
	"FileStreamSourceConnector": "Reads the lines of a text file, and follows it as it grows.",
	"FileStreamSinkConnector":   "Appends the value of each record to a text file as one line.",
	"CsvSourceConnector":        "Reads the rows of a CSV file, or of the CSV files in a directory.",
	"CsvSinkConnector":          "Appends records to a CSV file.",
	"HttpSinkConnector":         "Posts records to a web service.",
	"IcebergSinkConnector":      "Writes records or change events to Iceberg tables, exactly once.",
	"MongoSinkConnector":        "Writes records or change events to MongoDB collections.",
	"MongoSourceConnector":      "Publishes the change stream of MongoDB, and its existing documents.",
	"MongoDbConnector":          "Captures the changes of MongoDB collections as Debezium events.",
	"JsonLinesSourceConnector":  "Reads a JSON Lines file, or the JSON Lines files in a directory.",
	"JsonLinesSinkConnector":    "Appends records to a JSON Lines file.",
	"JdbcSourceConnector":       "Reads tables or a query from PostgreSQL, MySQL, MariaDB, SQL Server or SQLite.",
	"JdbcSinkConnector":         "Writes records to tables of PostgreSQL, MySQL, MariaDB, SQL Server or SQLite.",
	"PostgresConnector":         "Streams the changes of PostgreSQL tables, as Debezium does.",
	"MySqlConnector":            "Streams the changes of MySQL tables, as Debezium does.",
	"MariaDbConnector":          "Streams the changes of MariaDB tables, as Debezium does.",

	"S3SinkConnector":                  "Writes topics to S3 as JSON, Avro, Parquet or bytes, as Confluent's sink does.",
	"S3SourceConnector":                "Restores topics from the objects that Confluent's S3 sink writes.",
	"AivenKafkaConnectS3SinkConnector": "Writes topics to S3 as CSV, JSON, Avro or Parquet, as Aiven's sink does.",
	"ProbeSourceConnector":             "Generates numbered test records, and fails on demand.",
	"ProbeSinkConnector":               "Checks test records for gaps and duplicates, and fails on demand.",

	"MirrorSourceConnector":     "Copies topics from another Kafka cluster, as MirrorMaker 2 does.",
	"MirrorCheckpointConnector": "Translates the offsets of consumer groups for the topics that MirrorSource copies.",
	"MirrorHeartbeatConnector":  "Writes MirrorMaker's heartbeats, which show that a flow is running.",

	"ElasticsearchSinkConnector": "Writes records as documents to Elasticsearch or OpenSearch, with Confluent's settings.",
	"OpenSearchSinkConnector":    "Writes records as documents to OpenSearch or Elasticsearch, with Aiven's settings.",
	"OpensearchSinkConnector":    "The older name of OpenSearchSinkConnector, with the settings of Aiven's version 3.",

	"BinaryDataConverter":       "Passes bytes through unchanged, and writes other values with a second converter.",
	"ExtractChangedRecordState": "Lists the columns that an update changed in a header.",
	"HeaderToValue":             "Copies or moves headers to fields of the value.",
	"PartitionRouting":          "Chooses the partition of a change event by some of its fields.",
	"ReadToInsertEvent":         "Marks the events of a snapshot as inserts.",
	"ExtractNewDocumentState":   "Replaces a Debezium change event with its MongoDB document.",
	"SchemaChangeEventFilter":   "Drops some kinds of schema change events.",
	"TimezoneConverter":         "Converts the times in a change event to one time zone.",

	"ByLogicalTableRouter":   "Sends the changes of several tables to one topic; the older name of ToLogicalTopicRouter.",
	"EventRouter":            "Turns each new row of an outbox table into a message.",
	"ToLogicalTopicRouter":   "Sends the changes of several tables to one topic.",
	"Cast":                   "Converts the SIDE, or some of its fields, to another primitive type.",
	"Drop":                   "Replaces the SIDE with null.",
	"DropHeaders":            "Removes the named headers.",
	"Expr":                   "Filters, routes and changes records with CEL expressions.",
	"ExtractField":           "Replaces the SIDE with one of its fields.",
	"ExtractNewRecordState":  "Replaces a Debezium change event with the row after the change.",
	"ExtractTopic":           "Takes the topic name from the SIDE.",
	"Filter":                 "Drops each record that it is applied to; use it with a predicate.",
	"Filter$":                "Keeps or drops records by a JSONPath condition on the SIDE.",
	"Flatten":                "Turns the nested fields of the SIDE into top-level fields.",
	"HeaderFrom":             "Copies or moves fields of the SIDE to headers.",
	"HoistField":             "Wraps the SIDE in a struct or map with one field.",
	"InsertField":            "Adds the topic, partition, offset, timestamp or a constant to the SIDE as a field.",
	"InsertHeader":           "Adds a header with a constant value.",
	"MaskField":              "Replaces fields of the SIDE with an empty or a constant value.",
	"MessageTimestampRouter": "Adds a time from a field of the value to the topic name.",
	"RegexRouter":            "Changes the topic name with a regular expression.",
	"ReplaceField":           "Removes, keeps or renames fields of the SIDE.",
	"SetSchemaMetadata":      "Sets the name and the version of the SIDE's schema.",
	"TimestampConverter":     "Converts a time in the SIDE between strings, Unix times and date types.",
	"TimestampRouter":        "Adds the record's timestamp to the topic name.",
	"TombstoneHandler":       "Drops records with a null value, or fails on them.",
	"ValueToKey":             "Builds the key from fields of the value.",

	"HasHeaderKey":      "Matches records that have the named header.",
	"RecordIsTombstone": "Matches records whose value is null.",
	"TopicNameMatches":  "Matches records whose topic matches a regular expression.",

	"AvroConverter":         "Reads and writes Avro, with a schema registry.",
	"BooleanConverter":      "Reads and writes a boolean as one byte.",
	"ByteArrayConverter":    "Passes bytes through unchanged.",
	"DoubleConverter":       "Reads and writes a floating-point number as 8 bytes.",
	"FloatConverter":        "Reads and writes a floating-point number as 4 bytes.",
	"IntegerConverter":      "Reads and writes an integer as 4 bytes.",
	"JsonConverter":         "Reads and writes JSON, with or without a schema in each record.",
	"JsonSchemaConverter":   "Reads and writes JSON, with a JSON Schema in a schema registry.",
	"LongConverter":         "Reads and writes an integer as 8 bytes.",
	"ProtobufConverter":     "Reads and writes Protobuf, with a schema registry.",
	"ShortConverter":        "Reads and writes an integer as 2 bytes.",
	"SimpleHeaderConverter": "Writes headers as strings, and infers their types when it reads them.",
	"StringConverter":       "Reads and writes text.",
}
