package restore

import (
	"fmt"
	"hash/crc32"
	"strings"
	"time"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/connectors/internal/s3/store"
	"github.com/troupeio/troupe/internal/avrodata"
)

const (
	modeKey           = "mode"
	formatKey         = "format.class"
	topicsDirKey      = "topics.dir"
	directoryDelimKey = "directory.delim"
	fileDelimKey      = "file.delim"
	tombstoneKey      = "tombstone.encoded.partition"
	extensionKey      = "format.bytearray.extension"
	separatorKey      = "format.bytearray.separator"
	enhancedKey       = "enhanced.avro.schema.support"
	metadataKey       = "connect.meta.data"
	pollKey           = "s3.poll.interval.ms"
	batchKey          = "record.batch.max.size"
	onErrorKey        = "behavior.on.error"

	// shareKey is in the configuration of a task only. Its value is the task's number and the number of tasks.
	shareKey    = "troupe.restore.share"
	shareFormat = "%d/%d"
)

// encoding is the format of an object.
type encoding uint8

const (
	avroEncoding encoding = iota
	jsonEncoding
	parquetEncoding
	bytesEncoding
)

const formatPackage = "io.confluent.connect.s3.format."

var formatClasses = [...]string{
	avroEncoding: "avro.AvroFormat", jsonEncoding: "json.JsonFormat",
	parquetEncoding: "parquet.ParquetFormat", bytesEncoding: "bytearray.ByteArrayFormat",
}

func encodingOf(class string) (encoding, bool) {
	for e, name := range formatClasses {
		if class == formatPackage+name {
			return encoding(e), true
		}
	}
	return 0, false
}

// definition returns the settings, which are built on first use.
type definition = func() *configdef.Def

func define() *configdef.Def {
	const high, medium, low = configdef.High, configdef.Medium, configdef.Low
	def := configdef.New(store.ConfluentKeys()...).AddRule(store.ConfluentRule).SetClasses(keydef.AnyClass{})
	for _, k := range []configdef.Key{
		{Name: formatKey, Type: configdef.String, Default: configdef.Required, Importance: high,
			Validator: configdef.Lambda(checkFormat, "a format of the S3 sink"),
			Doc: "The format in which the sink wrote the values: " + formatPackage + " followed by " +
				strings.Join(formatClasses[:], ", ") + ". Keys and headers are recognized by their extensions."},
		{Name: modeKey, Type: configdef.String, Default: "RESTORE_BACKUP", Importance: medium,
			Validator: configdef.Lambda(checkMode, "[RESTORE_BACKUP]"),
			Doc:       "RESTORE_BACKUP reads the objects of the S3 sink. GENERIC needs the Java connector."},
		{Name: topicsDirKey, Type: configdef.String, Default: "topics", Importance: high,
			Doc: "The directory that holds the topics, as in the sink."},
		{Name: directoryDelimKey, Type: configdef.String, Default: "/", Importance: medium,
			Doc: "The text between the directories of an object's name, as in the sink."},
		{Name: fileDelimKey, Type: configdef.String, Default: "+", Importance: medium, Validator: configdef.NonEmpty(),
			Doc: "The text between the topic, the partition and the offset in an object's name, as in the sink."},
		{Name: tombstoneKey, Type: configdef.String, Default: "tombstone", Importance: low,
			Doc: "The directory whose keys are restored as tombstones, as in the sink."},
		{Name: extensionKey, Type: configdef.String, Default: ".bin", Importance: low,
			Doc: "The extension of objects in the bytes format, as in the sink."},
		{Name: separatorKey, Type: configdef.String, Importance: low,
			Doc: "The text after each record in the bytes format, as in the sink. Not set: a line feed. " +
				"If it is empty, each object is one record."},
		{Name: enhancedKey, Type: configdef.Boolean, Default: true, Importance: low,
			Doc: "Name the fields of an Avro union by the full names of their types, as in the sink."},
		{Name: metadataKey, Type: configdef.Boolean, Default: true, Importance: low,
			Doc: "Restore the details of Connect schemas from the properties of Avro schemas, as in the sink."},
		{Name: pollKey, Type: configdef.Long, Default: 60_000, Importance: medium,
			Validator: configdef.Between(1, float64(365*24*time.Hour/time.Millisecond)),
			Doc:       "The time between two listings of the bucket, in milliseconds."},
		{Name: batchKey, Type: configdef.Int, Default: 200, Importance: medium, Validator: configdef.AtLeast(1),
			Doc: "The maximum number of records in a batch."},
		{Name: onErrorKey, Type: configdef.String, Default: "fail", Importance: medium,
			Validator: configdef.OneOfAnyCase("fail", "log", "ignore"),
			Doc: "What to do about a record or an object that cannot be restored. fail ends the task. " +
				"log and ignore skip it and report a loss."},
	} {
		def.Define(k)
	}
	for _, name := range []string{"storage.class", "partitioner.class", "partition.field.name", "partition.duration.ms",
		"path.format", "locale", "timezone", "timestamp.extractor", "timestamp.field", "task.batch.size"} {
		def.Define(configdef.Key{Name: name, Type: configdef.String, Importance: low, Doc: keydef.NoEffect})
	}
	defineBackup(def)
	return def.TakePrefix(store.ConfluentPrefix).TakePrefix("confluent.").TakePrefix("bucket.")
}

func checkFormat(name string, value any) error {
	class, _ := value.(string)
	if _, ok := encodingOf(class); ok {
		return nil
	}
	return configdef.NotBuilt(configdef.InvalidValue(name, value,
		"Troupe reads "+formatPackage+" followed by "+strings.Join(formatClasses[:], ", ")))
}

func checkMode(name string, value any) error {
	switch mode, _ := value.(string); strings.ToUpper(mode) {
	case "RESTORE_BACKUP":
		return nil
	case "GENERIC":
		return configdef.NotBuilt(configdef.InvalidValue(name, value, "This mode needs the Java connector"))
	}
	return configdef.InvalidValue(name, value, "The mode must be RESTORE_BACKUP")
}

type settings struct {
	store     store.Config
	names     *naming
	separator []byte
	avro      avrodata.Options
	interval  time.Duration
	batch     int
	tolerant  bool
	backup    *selection // nil for the objects of other formats
}

func parseSettings(def *configdef.Def, config map[string]string) (*settings, error) {
	v, err := keydef.Parse(def, config)
	if err != nil {
		return nil, err
	}
	values, _ := encodingOf(v.String(formatKey))
	separator, ok := config[separatorKey] // the parsed value is trimmed
	if !ok {
		separator = "\n"
	}
	return &settings{
		store: store.ParseConfluent(v),
		names: newNaming(v.String(topicsDirKey), v.String(directoryDelimKey), v.String(fileDelimKey),
			v.String(tombstoneKey), v.String(extensionKey), values),
		separator: []byte(separator),
		avro:      avrodata.Options{Enhanced: v.Bool(enhancedKey), Metadata: v.Bool(metadataKey), FlattenSingle: true},
		interval:  keydef.Millis(v.Long(pollKey)),
		batch:     v.Int(batchKey),
		backup:    parseSelection(v),
		tolerant:  !strings.EqualFold(v.String(onErrorKey), "fail"),
	}, nil
}

// share selects the partitions of one task.
type share struct{ index, count uint32 }

func parseShare(config map[string]string) (s share, err error) {
	if _, err := fmt.Sscanf(config[shareKey], shareFormat, &s.index, &s.count); err != nil || s.index >= s.count {
		return s, connectors.ConfigError("the task's configuration lacks %s, so it comes from the Java connector; "+
			"see the status of the connector", shareKey)
	}
	return s, nil
}

func (s share) owns(topic string, partition int32) bool {
	return (crc32.ChecksumIEEE([]byte(topic))%s.count+uint32(partition))%s.count == s.index
}
