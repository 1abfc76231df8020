package s3

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/connectors/internal/objects/backup"
	"github.com/troupeio/troupe/connectors/internal/objects/confluent"
	"github.com/troupeio/troupe/connectors/internal/objects/engine"
	"github.com/troupeio/troupe/connectors/internal/objects/sink"
	"github.com/troupeio/troupe/connectors/internal/s3/store"
)

// confluentPlugin returns Confluent's sink class.
func confluentPlugin() connectors.Plugin {
	const prefix = "io.confluent.connect.s3."
	d := confluent.Dialect{Prefix: "s3.", BucketSetting: "s3.bucket.name", FormatPackage: prefix + "format.",
		StoragePackage: prefix + "storage.", Storage: "S3Storage"}
	c := &sink.Class{
		Name: prefix + "S3SinkConnector", TaskName: prefix + "S3SinkTask", MetricPrefix: metricPrefix,
		Def:   sync.OnceValue(func() *configdef.Def { return confluentDef(d) }),
		Lacks: confluent.Lacks, Connection: confluentConnection, Warnings: confluentWarnings, Verbatim: backup.Enabled,
		Parts: confluent.Parts,
		Options: func(v *configdef.Values, tc connectors.SinkTaskContext) engine.Options {
			o := d.Options(v, tc)
			if v.Bool(backup.Setting) {
				o = backup.Options(o, v, tc)
			}
			return withTags(o, v)
		},
	}
	return c.Plugin()
}

func confluentConnection(v *configdef.Values) sink.Connection {
	c := store.ParseConfluent(v)
	c.PartSize, c.ACL, c.SendDigest = v.Long("s3.part.size"), v.String("s3.acl.canned"), v.Bool("s3.send.digest")
	return connection(c)
}

func confluentDef(d confluent.Dialect) *configdef.Def {
	partSize := []key{{Name: "s3.part.size", Type: integer, Default: 25 << 20, Importance: high,
		Validator: configdef.AtLeast(store.MinPartSize),
		Doc:       "A larger object is uploaded in parts of this size. It does not affect memory."}}
	own := keydef.Group("S3", slices.Concat(partSize, d.ContentKeys(), uploadKeys(), d.RoutingKeys())...)
	def := configdef.New(slices.Concat(store.ConfluentKeys(), d.Keys(own), ignoredKeys(), engine.LimitKeys())...).
		SetClasses(keydef.AnyClass{}).TakePrefix(store.ConfluentPrefix).
		AddRule(store.ConfluentRule).AddRule(d.Check).AddRule(checkTags)
	return backup.DefineSink(def, d.Keys(slices.Concat(d.ContentKeys(), d.RoutingKeys())),
		d.FormatPackage+"avro.AvroFormat", d.StoragePackage+d.Storage)
}

func uploadKeys() []key {
	return []key{
		{Name: "s3.acl.canned", Type: text, Importance: low, Validator: configdef.NullOr(configdef.OneOf("private",
			"public-read", "public-read-write", "authenticated-read", "aws-exec-read", "bucket-owner-read",
			"bucket-owner-full-control")), Doc: "The canned ACL of new objects."},
		{Name: "s3.send.digest", Type: boolean, Default: false, Importance: low,
			Doc: "Send Content-MD5 with each upload."},
		{Name: "s3.object.tagging", Type: boolean, Default: false, Importance: low,
			Doc: "Tag each object of values with startOffset, endOffset and recordCount."},
		{Name: "s3.object.tagging.key.value.pairs", Type: list, Default: "", Importance: low,
			Doc: "Further tags, each as key:value."},
		{Name: "s3.object.behavior.on.tagging.error", Type: text, Default: "ignore", Importance: low,
			Validator: configdef.OneOfAnyCase("ignore", "fail"),
			Doc:       "Whether a refused tagging request fails the task."},
	}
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
		keys[i].Importance, keys[i].Doc = low, keydef.NoEffect
	}
	return keys
}

func checkTags(v *configdef.Values) (errs []*configdef.Error) {
	const pairs = "s3.object.tagging.key.value.pairs"
	for _, pair := range v.List(pairs) {
		if strings.IndexByte(pair, ':') < 1 && v.Bool("s3.object.tagging") {
			errs = append(errs, configdef.InvalidValue(pairs, pair, "a tag has the form key:value"))
		}
	}
	return errs
}

// withTags adds the settings of tags to a task's options.
func withTags(o engine.Options, v *configdef.Values) engine.Options {
	o.IgnoreTagErrors = strings.EqualFold(v.String("s3.object.behavior.on.tagging.error"), "ignore")
	if v.Bool("s3.object.tagging") {
		o.Tags = tagger(v.List("s3.object.tagging.key.value.pairs"))
	}
	return o
}

func tagger(pairs []string) func(first, last, records int64) []engine.Tag {
	return func(first, last, records int64) []engine.Tag {
		tags := []engine.Tag{{Key: "startOffset", Value: strconv.FormatInt(first, 10)},
			{Key: "endOffset", Value: strconv.FormatInt(last, 10)},
			{Key: "recordCount", Value: strconv.FormatInt(records, 10)}}
		for _, pair := range pairs {
			name, value, _ := strings.Cut(pair, ":")
			tags = slices.DeleteFunc(tags, func(t engine.Tag) bool { return t.Key == name })
			tags = append(tags, engine.Tag{Key: name, Value: value})
		}
		return tags
	}
}

func confluentWarnings(v *configdef.Values) []string {
	out := confluent.Warnings(v)
	warn := func(when bool, message string) {
		if when {
			out = append(out, message)
		}
	}
	c := store.ParseConfluent(v)
	warn(c.KMSKey != "" && !strings.HasPrefix(c.Encryption, "aws:kms"),
		"s3.sse.kms.key.id has no effect without s3.ssea.name=aws:kms")
	warn(c.CustomerKey.Reveal() != "" && c.Encryption != "AES256",
		"s3.sse.customer.key has no effect without s3.ssea.name=AES256")
	warn((v.String("aws.access.key.id") == "") != (v.Password("aws.secret.access.key").Reveal() == ""),
		"aws.access.key.id and aws.secret.access.key have no effect unless both are set")
	return out
}
