package aiven

import (
	"errors"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/connectors/internal/objects/engine"
	"github.com/troupeio/troupe/connectors/internal/objects/sink"
	"github.com/troupeio/troupe/connectors/internal/objects/store"
)

const (
	medium, low = configdef.Medium, configdef.Low

	text, boolean, integer = configdef.String, configdef.Boolean, configdef.Int
	long, list, secret     = configdef.Long, configdef.List, configdef.PasswordType

	globalSTS    = "https://sts.amazonaws.com"
	listsSetting = "connect.parquet.avro.write-old-list-structure"
)

type key = configdef.Key

// renamed pairs each setting with its former name.
var renamed = [...][2]string{
	{"aws.access.key.id", "aws_access_key_id"}, {"aws.secret.access.key", "aws_secret_access_key"},
	{"aws.s3.bucket.name", "aws_s3_bucket"}, {"aws.s3.endpoint", "aws_s3_endpoint"},
	{"aws.s3.region", "aws_s3_region"}, {"aws.s3.prefix", "aws_s3_prefix"},
	{"format.output.fields", "output_fields"}, {"file.compression.type", "output_compression"},
	{"file.name.timestamp.timezone", "timestamp.timezone"}, {"file.name.timestamp.source", "timestamp.source"},
}

// either returns the name of a setting, or its former name if only that is given.
func either(v *configdef.Values, name string) string {
	for _, pair := range renamed {
		if pair[0] == name && (!v.Given(name) || v.IsNull(name)) && v.Given(pair[1]) {
			return pair[1]
		}
	}
	return name
}

func define() *configdef.Def {
	d := configdef.New(slices.Concat(awsKeys(), roleKeys(), retryKeys(), fileKeys(), formatKeys())...)
	for _, pair := range renamed {
		k := *d.Key(pair[0])
		if k.Name, k.Doc = pair[1], "The former name of "+pair[0]+"."; strings.Contains(k.Name, "_") {
			k.Group, k.Order = "", 0
		}
		d.Define(k)
	}
	for _, k := range engine.LimitKeys() {
		d.Define(k)
	}
	return d.SetClasses(store.AnyClass{}).TakePrefix("connect.parquet.").AddRule(check)
}

func awsKeys() []key {
	return keydef.Group("AWS",
		key{Name: "aws.s3.bucket.name", Type: text, Importance: medium,
			Doc:       "The bucket. It is required and must exist.",
			Validator: sink.Text("a valid bucket name", checkBucketName)},
		key{Name: "aws.s3.region", Type: text, Importance: medium,
			Doc: "The bucket's region; us-east-1 if it is not set."},
		key{Name: "aws.s3.endpoint", Type: text, Importance: low, Validator: store.URLValidator(),
			Doc: "The endpoint of a store other than AWS. A URL without a scheme uses https."},
		key{Name: "aws.access.key.id", Type: secret, Importance: medium,
			Doc: "The access key. It is used if aws.secret.access.key is set too."},
		key{Name: "aws.secret.access.key", Type: secret, Importance: medium, Doc: "The secret of aws.access.key.id."},
		key{Name: "aws.credentials.provider", Type: configdef.ClassType, Importance: medium,
			Validator: store.ProviderValidator(""), Doc: "The source of credentials if no keys are set."},
		key{Name: "aws.s3.sse.algorithm", Type: text, Importance: medium, Validator: configdef.NonEmpty(),
			Doc: "The server-side encryption, such as AES256 or aws:kms."},
		key{Name: "aws.s3.prefix", Type: text, Importance: medium, Validator: configdef.NonEmpty(),
			Doc: "Replaces file.name.template with this prefix, topic, partition, padded offset and extensions. It " +
				"may hold {{utc_date}}, {{local_date}} and the template's variables except key."},
		key{Name: "aws.s3.part.size.bytes", Type: integer, Default: store.MinPartSize, Importance: medium,
			Doc: "A larger object is uploaded in parts of this size, at least 5 MiB. It does not affect memory."},
		key{Name: "aws.s3.fetch.page.size", Type: integer, Default: 10, Importance: medium,
			Validator: configdef.AtLeast(1), Doc: sink.NoEffect},
		key{Name: "aws.s3.fetch.buffer.size", Type: integer, Default: 1000, Importance: medium,
			Validator: configdef.AtLeast(1), Doc: sink.NoEffect},
	)
}

func checkBucketName(name string) error {
	if len(name) < 3 || len(name) > 63 || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789.-_") != "" ||
		strings.Trim(name, ".-") != name || strings.Contains(name, "..") {
		return errors.New("a bucket's name has 3 to 63 lower-case letters, digits, and inner dots or dashes")
	}
	return nil
}

func roleKeys() []key {
	return keydef.Group("AWS STS",
		key{Name: "aws.sts.role.arn", Type: text, Importance: medium, Validator: configdef.NonEmpty(),
			Doc: "A role to assume with the other credentials."},
		key{Name: "aws.sts.role.session.name", Type: text, Importance: medium, Validator: configdef.NonEmpty(),
			Doc: "The name of the role's session."},
		key{Name: "aws.sts.role.session.duration", Type: integer, Default: 3600, Importance: medium,
			Validator: configdef.Between(900, 43200), Doc: "The lifetime of the role's credentials in seconds."},
		key{Name: "aws.sts.role.external.id", Type: text, Importance: medium, Validator: configdef.NonEmpty(),
			Doc: "The external id that the role's trust policy requires."},
		key{Name: "aws.sts.config.endpoint", Type: text, Default: globalSTS, Importance: medium,
			Validator: configdef.Composite(configdef.NonEmpty(), store.URLValidator()),
			Doc:       "The endpoint of STS. The default selects the endpoint in the bucket's region."},
	)
}

func retryKeys() []key {
	return keydef.Group("S3 retry backoff policy",
		key{Name: "aws.s3.backoff.delay.ms", Type: long, Default: 100, Importance: medium,
			Validator: configdef.AtLeast(1),
			Doc:       "The pause before a request's first retry. It doubles with each retry."},
		key{Name: "aws.s3.backoff.max.delay.ms", Type: long, Default: 20000, Importance: medium,
			Validator: configdef.AtLeast(1), Doc: "The longest pause before a retry."},
		key{Name: "aws.s3.backoff.max.retries", Type: integer, Default: 3, Importance: medium,
			Validator: configdef.Between(1, 30), Doc: "The retries of one request before the task reports an outage."},
		key{Name: "kafka.retry.backoff.ms", Type: long, Importance: medium,
			Validator: configdef.NullOr(configdef.Between(0, 86_400_000)),
			Doc:       "The pause after all retries of a request have failed; 5 s if it is not set."},
	)
}

func fileKeys() []key {
	return keydef.Group("File",
		key{Name: "file.name.template", Type: text, Importance: medium,
			Doc: "The name of an object, with {{topic}}, {{partition}}, {{start_offset}}, {{key}} and " +
				"{{timestamp:unit=yyyy}} (or MM, dd, HH). Partition and offset take :padding=true. The default is " +
				defaultTemplate + " with extensions."},
		key{Name: "file.compression.type", Type: text, Importance: medium,
			Validator: configdef.NullOr(configdef.OneOfAnyCase("none", "gzip", "snappy", "zstd")),
			Doc: "The compression of an object, or of Parquet's pages. If it is not set, Parquet is uncompressed, " +
				"and other formats use gzip without the extension .gz."},
		key{Name: "file.max.records", Type: integer, Default: 0, Importance: medium, Validator: configdef.AtLeast(0),
			Doc: "The most records in an object; 0 is no limit."},
		key{Name: "file.name.timestamp.timezone", Type: text, Default: "Z", Importance: low,
			Validator: configdef.Composite(configdef.NonEmpty(), sink.Zone()), Doc: "The time zone of {{timestamp}}."},
		key{Name: "file.name.timestamp.source", Type: text, Default: "WALLCLOCK", Importance: low,
			Validator: configdef.OneOfAnyCase("WALLCLOCK", "EVENT"),
			Doc:       "Whether {{timestamp}} is the worker's clock or the record's timestamp."},
		key{Name: "file.prefix.template", Type: text, Importance: medium, Doc: sink.NoEffect},
		key{Name: "file.name.prefix", Type: text, Importance: medium, Doc: sink.NoEffect},
	)
}

func formatKeys() []key {
	return keydef.Group("Format",
		key{Name: "format.output.type", Type: text, Default: "csv", Importance: medium,
			Validator: configdef.OneOfAnyCase("csv", "json", "jsonl", "avro", "parquet"),
			Doc:       "The format of the objects."},
		key{Name: "format.output.fields", Type: list, Importance: medium,
			Validator: configdef.Lambda(func(name string, value any) error {
				names, _ := value.([]string)
				if _, err := parseFields(names); err != nil {
					return configdef.InvalidValue(name, value, err.Error())
				}
				return nil
			}, strings.Join(fieldNames[:], ", ")), Doc: "The parts of a record to write; only value if it is not set."},
		key{Name: "format.output.fields.value.encoding", Type: text, Default: "base64", Importance: medium,
			Validator: configdef.OneOfAnyCase("base64", "none"), Doc: "The encoding of the value in CSV."},
		key{Name: "format.output.envelope", Type: boolean, Default: true, Importance: medium,
			Doc: "Wrap the fields in an object or record. With false there must be exactly one field."},
		key{Name: "avro.codec", Type: text, Default: "null", Importance: low,
			Validator: sink.Supported([]string{"null", "deflate", "snappy", "zstandard"}, "bzip2", "xz"),
			Doc:       "The compression of the blocks of Avro files."},
		key{Name: listsSetting, Type: boolean, Default: true, Importance: low,
			Doc: "Write Parquet lists with two levels, which cannot hold null. With false they have three levels."},
	)
}
