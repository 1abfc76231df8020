// Package confluent is Confluent's S3 sink class on the engine: its settings, directories, cut rules and contents.
package confluent

import (
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/format/evolve"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/connectors/internal/objects/engine"
	"github.com/troupeio/troupe/connectors/internal/objects/joda"
	"github.com/troupeio/troupe/connectors/internal/objects/sink"
	"github.com/troupeio/troupe/connectors/internal/objects/store"
)

// Plugin returns the class.
func Plugin() connectors.Plugin {
	c := &sink.Class{
		Name: "io.confluent.connect.s3.S3SinkConnector", TaskName: "io.confluent.connect.s3.S3SinkTask",
		Def: sync.OnceValue(define), Lacks: lacks, Connection: connection, Options: options, Warnings: warnings,
	}
	return c.Plugin()
}

func connection(v *configdef.Values) store.Config {
	c := store.ParseConfluent(v)
	c.PartSize, c.ACL, c.SendDigest = v.Long("s3.part.size"), v.String("s3.acl.canned"), v.Bool("s3.send.digest")
	return c
}

func options(v *configdef.Values, tc connectors.SinkTaskContext) engine.Options {
	l := newLayout(v, tc)
	o := engine.Options{Layout: l, Identity: identity(v, l),
		FlushSize: max(v.Int("flush.size"), 1), MaxObjects: v.Int("partitioner.max.open.files"),
		IgnoreTagErrors: strings.EqualFold(v.String("s3.object.behavior.on.tagging.error"), "ignore")}
	if interval := v.Long("rotate.schedule.interval.ms"); interval > 0 {
		zone, _ := joda.LoadZone(v.String("timezone")) // checked by the definition
		o.Schedule = func(now int64) int64 { return zone.Next(now, interval) }
	}
	if p, ok := l.partitioner.(*byTime); ok && p.extractor == wallclock {
		o.ClockPeriod = p.period
	}
	if v.Bool("s3.object.tagging") {
		o.Tags = tagger(v.List("s3.object.tagging.key.value.pairs"))
	}
	return o
}

// identity describes the settings that decide which object a record belongs to. A plan survives a change of the
// others, such as flush.size.
func identity(v *configdef.Values, l *layout) string {
	id := sink.Identity(v, "s3.bucket.name", "topics.dir", "directory.delim", "file.delim",
		"filename.offset.zero.pad.width", "partitioner.class", "partition.field.name", "partition.duration.ms",
		"path.format", "locale", "timestamp.extractor", "timestamp.field", "s3.schema.partition.affix.type",
		"tombstone.encoded.partition", "schema.compatibility")
	if _, ok := l.partitioner.(*byTime); ok {
		id += v.String("timezone")
	}
	for _, f := range l.forms {
		if f != nil {
			id += "\n" + f.extension
		}
	}
	return id
}

func tagger(pairs []string) func(first, last, records int64) []store.Tag {
	return func(first, last, records int64) []store.Tag {
		tags := []store.Tag{{Key: "startOffset", Value: strconv.FormatInt(first, 10)},
			{Key: "endOffset", Value: strconv.FormatInt(last, 10)},
			{Key: "recordCount", Value: strconv.FormatInt(records, 10)}}
		for _, pair := range pairs {
			name, value, _ := strings.Cut(pair, ":")
			tags = slices.DeleteFunc(tags, func(t store.Tag) bool { return t.Key == name })
			tags = append(tags, store.Tag{Key: name, Value: value})
		}
		return tags
	}
}

// checkContents is the rule for formats, tombstones and tags.
func checkContents(v *configdef.Values) (errs []*configdef.Error) {
	if v.String("s3.compression.type") == "gzip" {
		for _, p := range parts {
			f := strings.TrimPrefix(v.Class(p.format), formatPackage)
			if p.stored(v) && (f == avroFormat || f == parquetFormat) {
				names := slices.DeleteFunc([]string{"s3.compression.type", p.format, p.enable},
					func(name string) bool { return name == "" })
				errs = append(errs, keydef.ErrorOnEach("s3.compression.type=gzip applies only to JSON and bytes, but "+
					p.format+" is "+f+". Avro and Parquet use avro.codec and parquet.codec", names...)...)
			}
		}
	}
	if strings.EqualFold(v.String("behavior.on.null.values"), "write") && !v.Bool("store.kafka.keys") {
		errs = append(errs, keydef.ErrorOnEach("behavior.on.null.values=write needs store.kafka.keys=true",
			"behavior.on.null.values", "store.kafka.keys")...)
	}
	const pairs = "s3.object.tagging.key.value.pairs"
	for _, pair := range v.List(pairs) {
		if strings.IndexByte(pair, ':') < 1 && v.Bool("s3.object.tagging") {
			errs = append(errs, configdef.InvalidValue(pairs, pair, "a tag has the form key:value"))
		}
	}
	return errs
}

func warnings(v *configdef.Values) (out []string) {
	warn := func(when bool, message string) {
		if when {
			out = append(out, message)
		}
	}
	warn(v.Long("rotate.schedule.interval.ms") <= 0 && engine.ParseLimits(v).Age <= 0 && v.Int("flush.size") > 1,
		"troupe.rotate.age.ms and rotate.schedule.interval.ms are not set, so the last records of a quiet partition "+
			"are not written until more arrive")
	warn(v.Long("rotate.interval.ms") > 0 && !isTimeBased(v.Class("partitioner.class")),
		"rotate.interval.ms has no effect without a time-based partitioner; use troupe.rotate.age.ms")
	_, known := evolve.ParseMode(v.String("schema.compatibility"))
	warn(!known, "schema.compatibility is not NONE, BACKWARD, FORWARD or FULL in upper case, so NONE applies")
	c := store.ParseConfluent(v)
	warn(c.KMSKey != "" && !strings.HasPrefix(c.Encryption, "aws:kms"),
		"s3.sse.kms.key.id has no effect without s3.ssea.name=aws:kms")
	warn(c.CustomerKey.Reveal() != "" && c.Encryption != "AES256",
		"s3.sse.customer.key has no effect without s3.ssea.name=AES256")
	warn((v.String("aws.access.key.id") == "") != (v.Password("aws.secret.access.key").Reveal() == ""),
		"aws.access.key.id and aws.secret.access.key have no effect unless both are set")
	return out
}
