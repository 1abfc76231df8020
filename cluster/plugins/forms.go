package plugins

import (
	"maps"
	"slices"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/internal/mirroring"
)

// formOf returns the short form of a built-in connector, or the zero form. The caller may modify it.
func formOf(class string) form {
	switch class {
	case "io.debezium.connector.postgresql.PostgresConnector":
		return postgresForm()
	case "io.debezium.connector.mysql.MySqlConnector", "io.debezium.connector.mariadb.MariaDbConnector":
		return binlogForm()
	case "io.confluent.connect.jdbc.JdbcSourceConnector":
		return jdbcSourceForm()
	case "io.confluent.connect.jdbc.JdbcSinkConnector":
		return jdbcSinkForm()
	case debeziumSink:
		return debeziumSinkForm()
	case "io.confluent.connect.s3.S3SinkConnector":
		return s3SinkForm()
	case "io.confluent.connect.s3.source.S3SourceConnector":
		return s3SourceForm()
	case "io.aiven.kafka.connect.s3.AivenKafkaConnectS3SinkConnector":
		return aivenS3Form()
	case "io.confluent.connect.elasticsearch.ElasticsearchSinkConnector",
		"io.aiven.kafka.connect.opensearch.OpenSearchSinkConnector",
		"io.aiven.kafka.connect.opensearch.OpensearchSinkConnector":
		return searchForm()
	case "org.apache.iceberg.connect.IcebergSinkConnector":
		return icebergForm()
	case mongoPackage + "MongoSinkConnector":
		return mongoSinkForm()
	case mongoPackage + "MongoSourceConnector":
		return mongoSourceForm()
	case "io.debezium.connector.mongodb.MongoDbConnector":
		return mongoCaptureForm()
	case "io.aiven.kafka.connect.http.HttpSinkConnector":
		return httpForm()
	case "org.apache.kafka.connect.file.FileStreamSourceConnector":
		return form{keywords: "log tail", fields: []field{required("file", "The file to read."), topicField()}}
	case "troupe.csv.CsvSourceConnector":
		return rowSourceForm(csvFields("Names and types, such as id:int64,name. Without them, all values are text.")...)
	case "troupe.jsonlines.JsonLinesSourceConnector":
		return rowSourceForm(optional("fields", "Names and types, such as id:int64,name. They give records a schema."))
	case "org.apache.kafka.connect.file.FileStreamSinkConnector", "troupe.jsonlines.JsonLinesSinkConnector":
		return fileSinkForm()
	case "troupe.csv.CsvSinkConnector":
		return fileSinkForm(csvFields("The fields to write, in their order.")...)
	case mirroring.Package + mirroring.Source, mirroring.Package + mirroring.Checkpoint,
		mirroring.Package + mirroring.Heartbeat:
		return mirrorForm(simpleName(class))
	case "troupe.probe.ProbeSourceConnector":
		return form{keywords: "datagen demo", fields: []field{topicField(),
			optional("rate", "Records per second for each task."),
			optional("limit", "The number of records after which a task stops."), tasksField()}}
	case "troupe.probe.ProbeSinkConnector":
		return form{fields: []field{topicsField(), optional("report.file", "The file for the results."), tasksField()}}
	}
	return form{}
}

func topicsField() field {
	return offering(cluster.OffersTopics,
		required("topics", "The topics to read, separated by commas. For a pattern, use topics.regex instead."))
}

func topicField() field {
	return offering(cluster.OffersTopic, required("topic", "The topic to write."))
}
func tasksField() field { return optional("tasks.max", "The number of tasks that share the work.") }

func passwordField(name string) field {
	return optional(name, "The user's password, or a reference to a config provider.")
}

// captureForm returns the part that the captures of relational databases share, followed by their own fields.
func captureForm(database field, values settings, own ...field) form {
	maps.Copy(values, settings{"troupe.snapshot.new.tables": "true", "troupe.exact.values": "true",
		"troupe.fields.optional": "true", "event.converting.failure.handling.mode": "fail"})
	return form{
		keywords: "cdc change data capture database replication",
		fields: slices.Concat([]field{
			required("database.hostname", "The host of the database server."),
			optional("database.port", "Its port."),
			required("database.user", "A user who may read the tables and the replication log."),
			passwordField("database.password"),
			database,
			offering(cluster.OffersTables, optional("table.include.list",
				"Patterns of the qualified table names, separated by commas. Empty: all tables.")),
			required("topic.prefix", "The start of each topic's name. The table's qualified name follows."),
		}, own, []field{
			optional("snapshot.mode", "initial reads the existing rows first; no_data sends only later changes."),
			optional("skipped.operations", "none also sends TRUNCATE, which a sink must handle. t ignores it."),
		}),
		values:  values,
		listing: settings{"table.include.list": "", "table.exclude.list": "", "topic.prefix": "listing"},
	}
}

func postgresForm() form {
	f := captureForm(required("database.dbname", "The database to capture."),
		settings{"publication.autocreate.mode": "filtered", "publish.via.partition.root": "true",
			"troupe.publish.without.identity": "false", "troupe.reselect.generated.columns": "true"},
		required("slot.name", "A replication slot for this connector alone: lower-case letters, digits and _."),
		required("publication.name", "A publication for this connector alone. Both are created if they are missing."),
		optional("troupe.exact.values", "true loses no value, but sends numeric, timestamp and arrays as text."))
	f.inert = []string{"database.include.list", "database.exclude.list"}
	return f
}

func binlogForm() form {
	const id, history = "database.server.id", "schema.history.internal.kafka.topic"
	f := captureForm(optional("database.include.list", "Patterns of the databases to capture. Empty: all."),
		settings{"troupe.column.types": "stored"},
		required(id, "A number that no other replica or connector of this server uses."),
		required(history, "A topic for this connector alone, which keeps the tables' definitions."))
	f.keywords += " binlog"
	f.listing[id], f.listing[history] = "1", "listing-history"
	return f
}

func jdbcFields(user string) []field {
	return []field{
		required("connection.url", "The JDBC URL, such as jdbc:postgresql://host:5432/database."),
		optional(user, "The database user."),
		passwordField("connection.password"),
	}
}

func jdbcSourceForm() form {
	return form{keywords: "database poll", fields: append(jdbcFields("connection.user"),
		offering(cluster.OffersRecommended, optional("table.whitelist", "The tables to read, separated by commas.")),
		required("mode", "How new rows are found: incrementing, timestamp, timestamp+incrementing or bulk."),
		optional("incrementing.column.name", "A column that grows with each new row, such as an id."),
		optional("timestamp.column.name", "A column with the time of the row's last change."),
		required("topic.prefix", "The start of each topic's name. The table's name follows."),
		optional("poll.interval.ms", "The time between two queries of a table, in milliseconds."))}
}

func jdbcSinkForm() form {
	return form{keywords: "database", keepsNulls: true, values: settings{"replace.null.with.default": "false"},
		fields: slices.Concat([]field{topicsField()}, jdbcFields("connection.user"), []field{
			optional("table.name.format", "The name of the table, in which ${topic} stands for the topic."),
			optional("insert.mode", "insert, upsert or update. With upsert, a repeated record adds no second row."),
			optional("pk.mode", "The source of the primary key: none, record_key, record_value or kafka."),
			optional("pk.fields", "The fields of the primary key, separated by commas."),
			optional("delete.enabled", "Whether a tombstone deletes its row. It needs pk.mode=record_key."),
			optional("auto.create", "Whether missing tables are created."),
			optional("auto.evolve", "Whether missing columns are added."),
		})}
}

func debeziumSinkForm() form {
	return form{keywords: "cdc change data capture database", keepsNulls: true,
		values: settings{"insert.mode": "upsert", "primary.key.mode": "record_key", "delete.enabled": "true"},
		fields: slices.Concat([]field{topicsField()}, jdbcFields("connection.username"), []field{
			optional("collection.name.format", "The name of the table, such as ${topic} or ${source.table}."),
			optional("schema.evolution", "basic creates missing tables and columns; none expects them. "+
				"For tables with the source's column types, use troupe copy."),
			optional("truncate.enabled", "Whether TRUNCATE is applied. The source needs skipped.operations=none."),
		})}
}

const bucketKeywords = "bucket object storage archive aws minio"

func bucketFields(bucket, region, endpoint string) []field {
	return []field{
		required(bucket, "The name of an existing bucket."),
		optional(region, "The bucket's region."),
		optional(endpoint, "The URL of a store other than Amazon S3."),
		optional("aws.access.key.id", "The access key. Empty: the worker's own AWS credentials."),
		optional("aws.secret.access.key", "Its secret, or a reference to a config provider."),
	}
}

func confluentBucketFields() []field {
	return append(bucketFields("s3.bucket.name", "s3.region", "store.url"),
		optional("topics.dir", "The directory in the bucket."))
}

func formatField() field {
	return required("format.class", "The format. The name can also end in avro.AvroFormat or parquet.ParquetFormat.")
}

func ageField() field {
	return optional("troupe.rotate.age.ms", "The longest time until a record is in an object, in milliseconds.")
}

const jsonFormat = "io.confluent.connect.s3.format.json.JsonFormat"

func s3SinkForm() form {
	return form{keywords: bucketKeywords + " backup", keepsNulls: true,
		values: settings{"format.class": jsonFormat, "storage.class": "io.confluent.connect.s3.storage.S3Storage",
			"flush.size": "100000", "troupe.rotate.age.ms": "60000", "replace.null.with.default": "false"},
		fields: slices.Concat([]field{topicsField()}, confluentBucketFields(), []field{
			required("flush.size", "The most records in one object."),
			ageField(),
			optional("troupe.backup", "true stores records byte for byte. Then remove all the following settings."),
			formatField(),
		})}
}

func s3SourceForm() form {
	return form{keywords: bucketKeywords + " backup", values: settings{"format.class": jsonFormat},
		fields: append(confluentBucketFields(), formatField(),
			optional("troupe.backup", "true restores a backup. Then remove format.class."),
			optional("troupe.restore.topics", "The topics of the backup to restore. Empty: all."))}
}

func aivenS3Form() form {
	return form{keywords: bucketKeywords, keepsNulls: true,
		values: settings{"format.output.type": "jsonl", "format.output.fields": "key,value,offset,timestamp,headers",
			"file.compression.type": "gzip", "replace.null.with.default": "false"},
		fields: slices.Concat([]field{topicsField()},
			bucketFields("aws.s3.bucket.name", "aws.s3.region", "aws.s3.endpoint"), []field{
				optional("format.output.type", "The format: jsonl, json, csv, avro or parquet."),
				optional("format.output.fields", "The parts of each record to store."),
				optional("file.compression.type", "The compression: none, gzip, snappy or zstd."),
				ageField(),
			})}
}

func searchForm() form {
	return form{keywords: "index", keepsNulls: true,
		values: settings{"troupe.date.unit": "milliseconds", "replace.null.with.default": "false",
			"behavior.on.null.values": "delete"},
		fields: []field{
			topicsField(),
			required("connection.url", "The URLs of the servers, such as https://search:9200, separated by commas."),
			optional("connection.username", "The user of the search server."),
			passwordField("connection.password"),
			optional("key.ignore", "With false, a record's key is the document's id. With true, each record is new."),
			optional("schema.ignore", "With true, the server infers the mapping. Records without a schema need that."),
			optional("behavior.on.null.values", "The effect of a tombstone: delete, ignore or fail."),
			tasksField(),
		}}
}

func httpForm() form {
	return form{keywords: "webhook rest api", keepsNulls: true,
		values: settings{"http.authorization.type": "none", "http.headers.content.type": "application/json"},
		fields: []field{
			topicsField(),
			required("http.url", "The URL that receives the records."),
			required("http.authorization.type", "none, static (the header below) or oauth2."),
			optional("http.headers.authorization", "The Authorization header, or a reference to a config provider."),
			optional("http.headers.content.type", "The Content-Type header."),
			optional("batching.enabled", "Whether one request carries several records."),
			optional("troupe.idempotency.header", "A header by which the server can recognize a repeated request."),
			tasksField(),
		}}
}

func csvFields(columnsHelp string) []field {
	return []field{
		optional("delimiter", "The character between two values."),
		optional("header", "Whether the first row names the columns."),
		optional("columns", columnsHelp),
	}
}

func rowSourceForm(own ...field) form {
	return form{keywords: "import folder", fields: append([]field{
		required("file", "The file to read. For several files, use dir instead."),
		optional("dir", "A directory whose files are read."),
		optional("pattern", "The pattern of the file names in dir."),
		topicField(),
	}, own...)}
}

func fileSinkForm(own ...field) form {
	return form{keywords: "export", keepsNulls: true, fields: append([]field{
		topicsField(),
		required("file", "The file to append to."),
		optional("exactly.once", "Whether the sink keeps its offsets with the file, so that no record is repeated."),
	}, own...)}
}
