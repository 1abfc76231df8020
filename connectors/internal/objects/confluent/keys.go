package confluent

import (
	"math"
	"slices"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/connectors/internal/objects/engine"
	"github.com/troupeio/troupe/connectors/internal/objects/sink"
	"github.com/troupeio/troupe/connectors/internal/objects/store"
)

// The classes that settings name.
const (
	formatPackage = "io.confluent.connect.s3.format."
	jsonFormat    = "json.JsonFormat"
	avroFormat    = "avro.AvroFormat"
	parquetFormat = "parquet.ParquetFormat"
	bytesFormat   = "bytearray.ByteArrayFormat"

	partitionerPackage = "io.confluent.connect.storage.partitioner."
	defaultPartitioner = "DefaultPartitioner"
	fieldPartitioner   = "FieldPartitioner"
	timePartitioner    = "TimeBasedPartitioner"
	dailyPartitioner   = "DailyPartitioner"
	hourlyPartitioner  = "HourlyPartitioner"
)

const (
	high, medium, low = configdef.High, configdef.Medium, configdef.Low

	text, boolean, integer = configdef.String, configdef.Boolean, configdef.Int
	long, list, class      = configdef.Long, configdef.List, configdef.ClassType
)

type key = configdef.Key

func define() *configdef.Def {
	keys := slices.Concat(store.ConfluentKeys(), connectorKeys(), storageKeys(), partitionerKeys(), s3Keys(),
		recordKeys(), ignoredKeys(), engine.LimitKeys())
	return configdef.New(keys...).SetClasses(store.AnyClass{}).TakePrefix(store.ConfluentPrefix).
		AddRule(store.ConfluentRule).AddRule(checkContents).AddRule(checkPartitioner)
}

func formats() configdef.Validator {
	return sink.Classes(formatPackage, jsonFormat, avroFormat, parquetFormat, bytesFormat)
}

func connectorKeys() []key {
	return append(keydef.Group("Connector",
		key{Name: "format.class", Type: class, Default: configdef.Required, Importance: high, Validator: formats(),
			Doc: "The format of the values."},
		key{Name: "flush.size", Type: integer, Default: configdef.Required, Importance: high,
			Doc: "Rotate after this many records of a partition, counted over all its directories."},
		key{Name: "rotate.interval.ms", Type: long, Default: -1, Importance: high,
			Doc: "With a time-based partitioner, rotate before a record whose time is this much later than " +
				"the first open record's. It needs a further record to take effect."},
		key{Name: "rotate.schedule.interval.ms", Type: long, Default: -1, Importance: medium,
			Doc: "Rotate at multiples of this interval after midnight in timezone, even if no record arrives."},
		key{Name: "filename.offset.zero.pad.width", Type: integer, Default: 10, Importance: low,
			Validator: configdef.Between(0, store.MaxNameBytes),
			Doc:       "The least number of digits of the offset in a name."},
		key{Name: "avro.codec", Type: text, Default: "null", Importance: low,
			Validator: sink.Supported([]string{"null", "deflate", "snappy"}, "bzip2"),
			Doc:       "The compression of the blocks of Avro files."},
		key{Name: "parquet.codec", Type: text, Default: "snappy", Importance: low,
			Validator: sink.Supported([]string{"none", "snappy", "gzip", "zstd"}, "lz4", "lz4_raw", "brotli", "lzo"),
			Doc:       "The compression of the pages of Parquet files."},
		key{Name: "connect.meta.data", Type: boolean, Default: true, Importance: low,
			Doc: "Keep the Connect schema's names, versions and parameters in the Avro schema."},
		key{Name: "enhanced.avro.schema.support", Type: boolean, Default: true, Importance: low,
			Doc: "Keep Avro enums and the full names of union members."},
		key{Name: "allow.optional.map.keys", Type: boolean, Default: false, Importance: low,
			Doc: "Write a map with optional string keys as a map instead of a list of entries."},
	), keydef.Group("Schema",
		key{Name: "schema.compatibility", Type: text, Default: "NONE", Importance: high,
			Doc: "NONE rotates at every change of the schema. BACKWARD and FULL project older records onto the " +
				"object's schema, and FORWARD newer ones, which drops their new fields."},
	)...)
}

func storageKeys() []key {
	return keydef.Group("Storage",
		key{Name: "storage.class", Type: class, Default: configdef.Required, Importance: high,
			Validator: sink.Classes("io.confluent.connect.s3.storage.", "S3Storage"), Doc: "The kind of store."},
		key{Name: "topics.dir", Type: text, Default: "topics", Importance: high,
			Doc: "The first directory of every name. It may be empty."},
		key{Name: "directory.delim", Type: text, Default: "/", Importance: medium,
			Doc: "The separator of the directories in a name."},
		key{Name: "file.delim", Type: text, Default: "+", Importance: medium,
			Doc: "The separator of topic, partition and offset in a name."},
	)
}

func partitionerKeys() []key {
	return keydef.Group("Partitioner",
		key{Name: "partitioner.class", Type: class, Default: partitionerPackage + defaultPartitioner, Importance: high,
			Validator: sink.Classes(partitionerPackage, defaultPartitioner, fieldPartitioner, timePartitioner,
				dailyPartitioner, hourlyPartitioner), Doc: "How a record's directory is chosen."},
		key{Name: "partition.field.name", Type: list, Default: "", Importance: medium,
			Doc: "The fields of FieldPartitioner. A dot selects a nested field."},
		key{Name: "partition.duration.ms", Type: long, Default: -1, Importance: medium,
			Doc: "TimeBasedPartitioner rounds a record's local time down to a multiple of this."},
		key{Name: "path.format", Type: text, Default: "", Importance: medium,
			Doc: "The directory of TimeBasedPartitioner as a Joda-Time pattern, such as 'dt'=YYYY-MM-dd/'hour'=HH."},
		key{Name: "locale", Type: text, Default: "", Importance: medium,
			Doc: "The language of month and day names. Time-based partitioners need it. Only en gives long names."},
		key{Name: "timezone", Type: text, Default: "", Importance: medium,
			Validator: sink.Zone(),
			Doc:       "The time zone of time-based partitioners and of rotate.schedule.interval.ms."},
		key{Name: "timestamp.extractor", Type: text, Default: wallclock, Importance: medium,
			Doc: "The source of a record's time: Wallclock, Record (its timestamp) or RecordField."},
		key{Name: "timestamp.field", Type: text, Default: "timestamp", Importance: medium,
			Doc: "The field of RecordField: a Timestamp, milliseconds since the epoch, or an ISO 8601 string."},
	)
}

func s3Keys() []key {
	return append(keydef.Group("S3",
		key{Name: "s3.part.size", Type: integer, Default: 25 << 20, Importance: high,
			Validator: configdef.AtLeast(store.MinPartSize),
			Doc:       "A larger object is uploaded in parts of this size. It does not affect memory."},
		key{Name: "s3.compression.type", Type: text, Default: "none", Importance: low,
			Validator: configdef.OneOf("none", "gzip"), Doc: "The compression of JSON and bytes."},
		key{Name: "s3.compression.level", Type: integer, Default: -1, Importance: low,
			Validator: configdef.Between(-1, 9), Doc: "The level of gzip; -1 is its default."},
		key{Name: "json.decimal.format", Type: text, Default: "BASE64", Importance: medium,
			Validator: configdef.OneOfAnyCase("BASE64", "NUMERIC"), Doc: "How JSON holds the decimals of a struct."},
		key{Name: "format.bytearray.extension", Type: text, Default: ".bin", Importance: low,
			Doc: "The extension of ByteArrayFormat."},
		key{Name: "format.bytearray.separator", Type: text, Importance: low,
			Doc: "What ByteArrayFormat writes after each record, without escapes. The default is a line feed."},
		key{Name: "s3.acl.canned", Type: text, Importance: low, Validator: configdef.NullOr(configdef.OneOf("private",
			"public-read", "public-read-write", "authenticated-read", "aws-exec-read", "bucket-owner-read",
			"bucket-owner-full-control")), Doc: "The canned ACL of new objects."},
		key{Name: "s3.send.digest", Type: boolean, Default: false, Importance: low,
			Doc: "Send Content-MD5 with each upload."},
		key{Name: "s3.object.tagging", Type: boolean, Default: false, Importance: low,
			Doc: "Tag each object of values with startOffset, endOffset and recordCount."},
		key{Name: "s3.object.tagging.key.value.pairs", Type: list, Default: "", Importance: low,
			Doc: "Further tags, each as key:value."},
		key{Name: "s3.object.behavior.on.tagging.error", Type: text, Default: "ignore", Importance: low,
			Validator: configdef.OneOfAnyCase("ignore", "fail"),
			Doc:       "Whether a refused tagging request fails the task."},
		key{Name: "behavior.on.null.values", Type: text, Default: "fail", Importance: low,
			Validator: configdef.OneOfAnyCase("ignore", "fail", "write"),
			Doc:       "What a tombstone does: fail the task, get skipped, or have its key and headers written."},
		key{Name: "report.null.values.to.dlq", Type: boolean, Default: true, Importance: low,
			Doc: "Send skipped tombstones to the dead-letter queue."},
		key{Name: "tombstone.encoded.partition", Type: text, Default: "tombstone", Importance: low,
			Doc: "The directory of written tombstones."},
		key{Name: "rotate.file.on.partition.change", Type: boolean, Default: true, Importance: low,
			Doc: "With rotate.interval.ms, also rotate when a record's directory differs from the previous record's."},
		key{Name: "s3.schema.partition.affix.type", Type: text, Default: "NONE", Importance: low,
			Validator: configdef.OneOf("NONE", "PREFIX", "SUFFIX"),
			Doc:       "Add the directory schema_name=NAME before or after the partitioner's directory."},
	), key{Name: "partitioner.max.open.files", Type: integer, Default: -1, Importance: low,
		Doc: "Rotate before a partition would have more open directories than this; -1 is no limit."})
}

func recordKeys() []key {
	return keydef.Group("Keys and Headers",
		key{Name: "store.kafka.keys", Type: boolean, Default: false, Importance: low,
			Doc: "Write the keys to objects of their own."},
		key{Name: "store.kafka.headers", Type: boolean, Default: false, Importance: low,
			Doc: "Write the headers to objects of their own."},
		key{Name: "keys.format.class", Type: class, Default: formatPackage + avroFormat, Importance: low,
			Validator: formats(), Doc: "The format of the keys."},
		key{Name: "headers.format.class", Type: class, Default: formatPackage + avroFormat, Importance: low,
			Validator: formats(), Doc: "The format of the headers."},
	)
}

func ignoredKeys() []key {
	keys := []key{
		{Name: "schemas.cache.config", Type: integer, Default: 1000, Group: "Connector"},
		{Name: "shutdown.timeout.ms", Type: long, Default: 3000, Group: "Connector"},
		{Name: "s3.http.send.expect.continue", Type: boolean, Default: true, Group: "S3"},
		{Name: "max.write.duration.ms", Type: long, Default: int64(math.MaxInt64), Group: "S3"},
		{Name: "enable.conditional.writes", Type: boolean, Default: true, Group: "S3"},
		{Name: "max.files.scan.limit", Type: integer, Default: 100},
		{Name: "s3.elastic.buffer.enable", Type: boolean, Default: false, Group: "Keys and Headers"},
		{Name: "s3.elastic.buffer.init.capacity", Type: integer, Default: 128 << 10, Group: "Keys and Headers",
			Validator: configdef.AtLeast(4096)},
	}
	for i := range keys {
		keys[i].Importance, keys[i].Doc = low, sink.NoEffect
	}
	return keys
}
