package s3

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/connectors/internal/objects/aiven"
	"github.com/troupeio/troupe/connectors/internal/objects/sink"
	"github.com/troupeio/troupe/connectors/internal/s3/store"
	"github.com/troupeio/troupe/internal/awsauth"
	"github.com/troupeio/troupe/internal/retry"
)

const (
	// aivenPause is the pause during an outage if kafka.retry.backoff.ms is not set.
	aivenPause = 5 * time.Second
	globalSTS  = "https://sts.amazonaws.com"
)

var aivenRenames = aiven.Renames{
	{"aws.access.key.id", "aws_access_key_id"}, {"aws.secret.access.key", "aws_secret_access_key"},
	{"aws.s3.bucket.name", "aws_s3_bucket"}, {"aws.s3.endpoint", "aws_s3_endpoint"},
	{"aws.s3.region", "aws_s3_region"}, {"aws.s3.prefix", "aws_s3_prefix"},
}

// aivenPlugin returns Aiven's sink class.
func aivenPlugin() connectors.Plugin {
	const prefix = "io.aiven.kafka.connect.s3."
	d := aiven.Dialect{BucketSetting: "aws.s3.bucket.name", PrefixSetting: "aws.s3.prefix", Renamed: aivenRenames}
	c := &sink.Class{
		Name: prefix + "AivenKafkaConnectS3SinkConnector", TaskName: prefix + "S3SinkTask", MetricPrefix: metricPrefix,
		Def: sync.OnceValue(func() *configdef.Def {
			return d.Define(slices.Concat(awsKeys(), roleKeys(), retryKeys())...).SetClasses(keydef.AnyClass{})
		}),
		Connection: aivenConnection, Options: d.Options, Warnings: d.Warnings, Risks: d.Risks, Parts: aiven.Parts,
	}
	return c.Plugin()
}

func aivenConnection(v *configdef.Values) sink.Connection {
	either := aivenRenames.Either
	names := store.SettingNames{Bucket: either(v, "aws.s3.bucket.name"), Region: either(v, "aws.s3.region"),
		Endpoint: either(v, "aws.s3.endpoint"), AccessKey: either(v, "aws.access.key.id"),
		SecretKey: either(v, "aws.secret.access.key")}
	c := store.Config{
		Settings: names, Bucket: v.String(names.Bucket), Region: cmp.Or(v.String(names.Region), "us-east-1"),
		Endpoint: v.String(names.Endpoint), PathStyle: v.String(names.Endpoint) != "",
		Encryption: v.String("aws.s3.sse.algorithm"), PartSize: v.Long("aws.s3.part.size.bytes"),
		Attempts: v.Int("aws.s3.backoff.max.retries") + 1, Pause: aivenPause,
		Backoff: retry.Backoff{Initial: keydef.Millis(v.Long("aws.s3.backoff.delay.ms")),
			Max: keydef.Millis(v.Long("aws.s3.backoff.max.delay.ms")), Jitter: 0.2},
		Credentials: awsauth.Options{RoleARN: v.String("aws.sts.role.arn"),
			SessionName: v.String("aws.sts.role.session.name"), ExternalID: v.String("aws.sts.role.external.id"),
			RoleDuration: time.Duration(v.Long("aws.sts.role.session.duration")) * time.Second},
	}
	if pause, ok := v.NullableLong("kafka.retry.backoff.ms"); ok {
		c.Pause = keydef.Millis(pause)
	}
	if u, err := store.ParseURL(v.String("aws.sts.config.endpoint")); err == nil && u.String() != globalSTS {
		c.Credentials.STSEndpoint = u.String()
	}
	c.Credentials.Provider, _ = awsauth.ProviderOf(v.Class("aws.credentials.provider"))
	id, secret := v.Password(names.AccessKey).Reveal(), v.Password(names.SecretKey).Reveal()
	if id != "" && secret != "" {
		c.Credentials.AccessKeyID, c.Credentials.SecretAccessKey = id, secret
	}
	return connection(c)
}

func awsKeys() []key {
	return keydef.Group("AWS",
		key{Name: "aws.s3.bucket.name", Type: text, Importance: medium,
			Doc:       "The bucket. It is required and must exist.",
			Validator: keydef.Text("a valid bucket name", checkBucketName)},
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
			Validator: configdef.AtLeast(1), Doc: keydef.NoEffect},
		key{Name: "aws.s3.fetch.buffer.size", Type: integer, Default: 1000, Importance: medium,
			Validator: configdef.AtLeast(1), Doc: keydef.NoEffect},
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
