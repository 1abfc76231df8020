// Package source publishes change events as they are. It has the class name, the settings and the offsets of MongoDB's
// source.
package source

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/connectors/mongodb/internal/changes"
	"github.com/troupeio/troupe/connectors/mongodb/internal/server"
)

const (
	formatterPackage = server.JavaPackage + "source.json.formatter."
	mapperPackage    = server.JavaPackage + "source.topic.mapping."

	documentOnly     = "publish.full.document.only"
	fullDocument     = "change.stream.full.document"
	startTime        = "startup.mode.timestamp.start.at.operation.time"
	partitionSetting = "offset.partition.name"
)

// Plugin returns the connector.
func Plugin() connectors.Plugin {
	return connectors.Plugin{
		Class: server.JavaPackage + "MongoSourceConnector", TaskClass: server.JavaPackage + "source.MongoSourceTask",
		Kind: connectors.SourceKind, Version: connectors.TroupeVersion, Def: def, Takeover: takeover,
		Yields:        func(string, map[string]string) bool { return true },
		NewSourceTask: func() connectors.SourceTask { return &task{} },
		NewConnector: func() connectors.Connector {
			return &connector{server.Connector{Connector: keydef.Connector{Def: def}, Check: checkStream}}
		},
	}
}

// connector has one task, whatever tasks.max is.
type connector struct{ server.Connector }

// TaskConfigs implements [connectors.Connector].
func (c *connector) TaskConfigs(ctx context.Context, _ int) ([]map[string]string, error) {
	return c.Connector.TaskConfigs(ctx, 1)
}

// ExactlyOnceSupport implements [connectors.ExactlyOnceSupport].
func (*connector) ExactlyOnceSupport(map[string]string) bool { return true }

// CanDefineTransactionBoundaries implements [connectors.ExactlyOnceSupport].
func (*connector) CanDefineTransactionBoundaries(map[string]string) bool { return false }

func checkStream(ctx context.Context, c *server.Client, v *configdef.Values) error {
	_, err := (&changes.Reader{Client: c, Options: streamOptions(v)}).Now(ctx)
	return err
}

func takeover(_ context.Context, config map[string]string) map[string]string {
	v, err := def().Parse(config)
	if err != nil {
		return nil
	}
	notes := map[string]string{}
	if v.Long("heartbeat.interval.ms") == 0 {
		notes["heartbeat.interval.ms"] = "without heartbeats, the jar's position in a quiet collection may have left " +
			"the oplog; write to the collection before the jar stops"
	}
	if tolerates(v) && !v.Given("mongo.errors.tolerance") {
		notes["errors.tolerance"] = "the jar skips to the present when its position is lost; Troupe fails unless " +
			"mongo.errors.tolerance=all is set"
	}
	return notes
}

func tolerates(v *configdef.Values) bool {
	return strings.EqualFold(server.ErrorSetting(v, "tolerance"), "all")
}

var def = sync.OnceValue(func() *configdef.Def {
	return configdef.New(slices.Concat(server.Keys(), keydef.Group("Change stream", streamKeys()...),
		keydef.Group("Records", recordKeys()...), keydef.Group("Startup", startupKeys()...))...).AddRule(scopeRule)
})

func scopeRule(v *configdef.Values) []*configdef.Error {
	if v.String("database") != "" || v.String("collection") == "" {
		return nil
	}
	return keydef.ErrorOnEach("collection needs database; without it every collection would be published", "database")
}

func streamKeys() []configdef.Key {
	return []configdef.Key{
		server.Text("database", "", nil, "Database to watch; all by default."),
		server.Text("collection", "", nil, "Collection to watch; all by default."),
		server.Text("pipeline", "[]", server.DocumentList(),
			"Stages that filter or change events and copied documents."),
		server.Text("collation", "", server.Parsed("a JSON object", parseCollation), "Collation of the stream."),
		server.Text(fullDocument, "", configdef.OneOf("", "default", "updateLookup", "whenAvailable", "required"),
			"Adds the document to updates: as it is now (updateLookup), or its stored post-image."),
		server.Text(fullDocument+".before.change", "",
			configdef.OneOf("", "default", "off", "whenAvailable", "required"),
			"Adds the stored pre-image to updates and deletes."),
		server.Flag("change.stream.show.expanded.events", false, "Adds events such as create and createIndexes."),
		server.Number("batch.size", configdef.Int, 0, "Largest number of events in a response; 0 for no own limit."),
		server.Number("poll.max.batch.size", configdef.Int, 1000, "Largest number of records in a batch."),
		server.Number("poll.await.time.ms", configdef.Long, 5000,
			"Wait of one request for events; at most 500 applies."),
		server.Number("heartbeat.interval.ms", configdef.Long, 0,
			"Interval of heartbeat records; 0 for none. The offset advances without them."),
		server.Text("heartbeat.topic.name", "__mongodb_heartbeats", configdef.NonEmpty(), "Topic of heartbeats."),
		server.Text(partitionSetting, "", nil,
			"Identifies the stored offset. The default consists of the hosts, the database and the collection."),
		server.Text("mongo.errors.tolerance", "none", configdef.OneOfAnyCase("none", "all"),
			"With all, skips events that do not fit the output schema, and the changes after a lost position."),
		server.Flag("mongo.errors.log.enable", false, "Logs the errors of skipped events."),
		server.Text("mongo.errors.deadletterqueue.topic.name", "", nil, "Topic that gets skipped events as JSON."),
		server.Text("errors.deadletterqueue.topic.name", "", nil,
			"Default of mongo.errors.deadletterqueue.topic.name."),
	}
}

func recordKeys() []configdef.Key {
	formats := configdef.OneOfAnyCase("json", "bson", "schema")
	return []configdef.Key{
		server.Flag(documentOnly, false, "Publishes the current document instead of the event, and omits deletes."),
		server.Flag(documentOnly+".tombstone.on.delete", false, "Publishes those deletes as tombstones."),
		server.Flag("change.stream.document.key.as.key", true, "Uses documentKey as the key, instead of the token."),
		server.Text("topic.prefix", "", nil,
			"First part of each topic's name, before the database and the collection."),
		server.Text("topic.suffix", "", nil, "Last part of each topic's name."),
		server.Text("topic.separator", ".", nil, "Separates the parts of a topic's name."),
		server.Text("topic.namespace.map", "", server.Parsed("a JSON object", parseTopicMap),
			"Topics by database, by database.collection, by /pattern, or for all others (*)."),
		server.Text("topic.mapper", mapperPackage+"DefaultTopicMapper",
			server.Classes(mapperPackage, "DefaultTopicMapper"),
			"Only the default is built in."),
		server.Text("output.format.key", "json", formats, "Type of keys: a string, bytes or a struct."),
		server.Text("output.format.value", "json", formats, "Type of values: a string, bytes or a struct."),
		server.Text("output.json.formatter", formatterPackage+"DefaultJson",
			server.Classes(formatterPackage, "DefaultJson", "ExtendedJson", "SimplifiedJson"),
			"Form of JSON. SimplifiedJson omits the types."),
		server.Text("output.schema.key", "", schemaValidator(),
			"Avro schema of struct keys, applied to the event. The default has the token as the string _id."),
		server.Text("output.schema.value", "", schemaValidator(),
			"Avro schema of struct values. The default describes an event, with its documents as strings."),
		server.JarOnly("output.schema.infer.value", configdef.Boolean, false),
	}
}

func startupKeys() []configdef.Key {
	keys := []configdef.Key{
		server.Text("startup.mode", "", configdef.OneOfAnyCase("", "latest", "timestamp", "copy_existing"),
			"Where a connector without an offset starts. The default is latest."),
		server.Text(startTime, "", server.Parsed("a time", parseTime),
			"Start of the mode timestamp: epoch seconds, an ISO time, or a BSON timestamp in JSON."),
		server.Flag("copy.existing", false, "Older form of startup.mode=copy_existing."),
	}
	for _, old := range []configdef.Key{
		server.Text("copy.existing.pipeline", "", server.DocumentList(),
			"Stages that the copy runs on each collection."),
		server.Text("copy.existing.namespace.regex", "", configdef.Regex(), "Pattern of the collections to copy."),
		server.Flag("copy.existing.allow.disk.use", true, "Lets the server use temporary files for the copy."),
		server.Number("copy.existing.max.threads", configdef.Int, nil, keydef.NoEffect),
		server.Number("copy.existing.queue.size", configdef.Int, 16000, keydef.NoEffect),
	} {
		current := old
		if current.Name = "startup.mode." + old.Name; old.Doc != keydef.NoEffect {
			old.Doc = "Older name of " + current.Name + "."
		}
		keys = append(keys, current, old)
	}
	return keys
}

func startupMode(v *configdef.Values) string {
	if v.String("startup.mode") == "" && v.Bool("copy.existing") {
		return "copy_existing"
	}
	return strings.ToLower(v.String("startup.mode"))
}

// copySetting returns the current name of a setting of the copy if it is set, and otherwise the older name.
func copySetting(v *configdef.Values, name string) string {
	if current := "startup.mode.copy.existing." + name; v.Given(current) {
		return current
	}
	return "copy.existing." + name
}

// streamOptions reads settings that their validators have accepted.
func streamOptions(v *configdef.Values) changes.Options {
	limit := max(v.Int("poll.max.batch.size"), 1)
	o := changes.Options{Scope: server.Namespace{Database: v.String("database"), Collection: v.String("collection")},
		FullDocument: strings.TrimPrefix(v.String(fullDocument), "default"),
		PreImage:     strings.TrimPrefix(v.String(fullDocument+".before.change"), "default"),
		Expanded:     v.Bool("change.stream.show.expanded.events"),
		BatchSize:    min(cmp.Or(v.Int("batch.size"), limit), limit),
		Await:        cmp.Or(keydef.Millis(v.Long("poll.await.time.ms")), changes.MaxAwait)}
	if v.Bool(documentOnly) {
		o.FullDocument = "updateLookup"
	}
	o.Pipeline, _ = document.ParseList(v.String("pipeline"))
	if len(o.Pipeline) > 0 {
		o.PipelineSetting = "pipeline"
	}
	if text := v.String("collation"); text != "" {
		o.Collation, _ = parseCollation(text)
	}
	return o
}

func parseCollation(text string) (*options.Collation, error) {
	d, err := document.Parse(text)
	if d.Empty() {
		return nil, err
	}
	c := &options.Collation{}
	return c, bson.Unmarshal(d, c)
}

// parseTime returns a cluster time.
func parseTime(text string) (int64, error) {
	if seconds, err := strconv.ParseUint(text, 10, 31); err == nil {
		return max(int64(seconds)<<32, 1), nil
	}
	if t, err := time.Parse(time.RFC3339, text); err == nil {
		return parseTime(strconv.FormatInt(t.Unix(), 10))
	}
	if v, _ := document.ParseValue(text); v.Type == document.Timestamp {
		return v.Int(), nil
	}
	return 0, errors.New(`write 1700000000, 2023-11-14T22:13:20Z or {"$timestamp": {"t": 1700000000, "i": 0}}`)
}
