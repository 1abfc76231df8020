// Package aiven is Aiven's S3 sink class on the engine: its settings, name templates, cut rules and contents.
package aiven

import (
	"cmp"
	"strings"
	"sync"
	"time"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/objects/engine"
	"github.com/troupeio/troupe/connectors/internal/objects/sink"
	"github.com/troupeio/troupe/connectors/internal/objects/store"
	"github.com/troupeio/troupe/internal/awsauth"
	"github.com/troupeio/troupe/internal/retry"
)

const (
	defaultPause = 5 * time.Second
	// quarterHour divides the hours and days of every time zone. It is in milliseconds.
	quarterHour = 15 * 60_000
)

// Plugin returns the class.
func Plugin() connectors.Plugin {
	const prefix = "io.aiven.kafka.connect.s3."
	c := &sink.Class{Name: prefix + "AivenKafkaConnectS3SinkConnector", TaskName: prefix + "S3SinkTask",
		Def: sync.OnceValue(define), Connection: connection, Options: options, Warnings: warnings}
	return c.Plugin()
}

func connection(v *configdef.Values) store.Config {
	names := store.SettingNames{Bucket: either(v, "aws.s3.bucket.name"), Region: either(v, "aws.s3.region"),
		Endpoint: either(v, "aws.s3.endpoint"), AccessKey: either(v, "aws.access.key.id"),
		SecretKey: either(v, "aws.secret.access.key")}
	c := store.Config{
		Settings: names, Bucket: v.String(names.Bucket), Region: cmp.Or(v.String(names.Region), "us-east-1"),
		Endpoint: v.String(names.Endpoint), PathStyle: v.String(names.Endpoint) != "",
		Encryption: v.String("aws.s3.sse.algorithm"), PartSize: v.Long("aws.s3.part.size.bytes"),
		Attempts: v.Int("aws.s3.backoff.max.retries") + 1, Pause: defaultPause,
		Backoff: retry.Backoff{Initial: store.Millis(v.Long("aws.s3.backoff.delay.ms")),
			Max: store.Millis(v.Long("aws.s3.backoff.max.delay.ms")), Jitter: 0.2},
		Credentials: awsauth.Options{RoleARN: v.String("aws.sts.role.arn"),
			SessionName: v.String("aws.sts.role.session.name"), ExternalID: v.String("aws.sts.role.external.id"),
			RoleDuration: time.Duration(v.Long("aws.sts.role.session.duration")) * time.Second},
	}
	if pause, ok := v.NullableLong("kafka.retry.backoff.ms"); ok {
		c.Pause = store.Millis(pause)
	}
	if u, err := store.ParseURL(v.String("aws.sts.config.endpoint")); err == nil && u.String() != globalSTS {
		c.Credentials.STSEndpoint = u.String()
	}
	c.Credentials.Provider, _ = awsauth.ProviderOf(v.Class("aws.credentials.provider"))
	id, secret := v.Password(names.AccessKey).Reveal(), v.Password(names.SecretKey).Reveal()
	if id != "" && secret != "" {
		c.Credentials.AccessKeyID, c.Credentials.SecretAccessKey = id, secret
	}
	return c
}

func options(v *configdef.Values, tc connectors.SinkTaskContext) engine.Options {
	l := newLayout(v, tc)
	o := engine.Options{Layout: l, CutAtCommit: true, Overwrite: !l.name.has(offsetVariable),
		Identity: l.name.text + "\n" + sink.Identity(v, either(v, "aws.s3.bucket.name"), "file.max.records",
			"format.output.type", either(v, "file.name.timestamp.timezone"), either(v, "file.name.timestamp.source"))}
	if l.name.has(timeVariable) && !l.eventTime || l.name.has(dateVariable) {
		o.ClockPeriod = func(clock int64) int64 { return clock / quarterHour }
	}
	return o
}

func outputType(v *configdef.Values) string { return strings.ToLower(v.String("format.output.type")) }

// compression returns the name of the compression, or "" if none is set.
func compression(v *configdef.Values) string {
	return strings.ToLower(v.String(either(v, "file.compression.type")))
}

// check is the rule for settings that depend on each other.
func check(v *configdef.Values) (errs []*configdef.Error) {
	if bucket := either(v, "aws.s3.bucket.name"); v.String(bucket) == "" {
		errs = append(errs, configdef.ErrorOn(bucket, "The setting %s is required", bucket))
	}
	if fields := either(v, "format.output.fields"); !v.Bool("format.output.envelope") && len(v.List(fields)) > 1 &&
		!v.IsNull("format.output.envelope") {
		errs = append(errs, configdef.ErrorOn(fields, "format.output.envelope=false needs exactly one field in %s",
			fields))
	}
	t, err := nameTemplate(v)
	if err != nil {
		errs = append(errs, err)
	} else if !t.has(offsetVariable) && v.Int("file.max.records") > 1 {
		errs = append(errs, configdef.ErrorOn("file.max.records",
			"file.max.records must be 0 or 1, because a name without {{start_offset}} holds one record"))
	}
	return errs
}

func warnings(v *configdef.Values) (out []string) {
	prefix := either(v, "aws.s3.prefix")
	if compression(v) == "" && outputType(v) != "parquet" && v.String(prefix) == "" {
		out = append(out, "file.compression.type is not set, so objects are compressed with gzip although their "+
			"names do not get the extension .gz; set it to gzip or none")
	}
	if v.String(prefix) != "" && v.String("file.name.template") != "" {
		out = append(out, "file.name.template has no effect, because "+prefix+" is set")
	}
	if t, _ := nameTemplate(v); !t.prefixed && t.ambiguous() {
		out = append(out, "file.name.template has no separator between two variables, so objects of different "+
			"partitions or keys can get one name and overwrite each other")
	}
	for _, name := range []string{"file.name.prefix", "file.prefix.template"} {
		if v.String(name) != "" {
			out = append(out, name+" has no effect; put the prefix into file.name.template")
		}
	}
	return out
}
