// Package debezium is MongoDB's dialect of package cdc. It has the class name, the settings, the envelopes and the
// offsets of Debezium's connector.
package debezium

import (
	"slices"
	"sync"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/connectors/mongodb/internal/server"
)

const (
	javaPackage    = "io.debezium.connector.mongodb."
	uriSetting     = "mongodb.connection.string"
	queriesSetting = "snapshot.collection.filter.overrides"
)

// Plugin returns the connector.
func Plugin() connectors.Plugin {
	d := &cdc.Dialect{Class: javaPackage + "MongoDbConnector", TaskClass: javaPackage + "MongoDbConnectorTask",
		SourceMaker: javaPackage + "MongoDbSourceInfoStructMaker", Name: "mongodb", Metric: "mongodb", Documents: true,
		New: func(s *cdc.Settings) (cdc.Database, error) { return newDatabase(s) }}
	d.Def = sync.OnceValue(func() *configdef.Def {
		return cdc.DefineDocuments(d, slices.Concat(cdc.Group("CONNECTION", connectionKeys()...),
			cdc.Group("FILTERS", filterKeys()...), cdc.Group("CONNECTOR", captureKeys()...),
			cdc.Group("ADVANCED", omittedKeys()...))...).TakePrefix(queriesSetting + ".")
	})
	return cdc.Plugin(d)
}

// mode returns a setting whose first value is its default.
func mode(name, doc string, values ...string) configdef.Key {
	return server.Text(name, values[0], cdc.OneOf(values), doc)
}

func connectionKeys() []configdef.Key {
	keys := []configdef.Key{
		server.URIKey(uriSetting, configdef.Required),
		server.Text("mongodb.user", nil, nil, "User to log in as, unless the connection string has one."),
		server.Secret("mongodb.password", nil, "Password of mongodb.user."),
		server.Text("mongodb.authsource", "admin", nil, "Database that defines mongodb.user."),
		server.Number("mongodb.connect.timeout.ms", configdef.Int, 10000, "Time limit of opening a connection."),
		server.Number("mongodb.heartbeat.frequency.ms", configdef.Int, 10000, "Interval of the checks of each member."),
		server.Number("mongodb.server.selection.timeout.ms", configdef.Int, nil,
			"Wait for a member before the task reports an outage; 5000 by default."),
		server.Flag("mongodb.ssl.enabled", false, "Connects with TLS."),
		server.Flag("mongodb.ssl.invalid.hostname.allowed", false, "Accepts a trusted certificate of another host."),
	}
	for _, store := range [][2]string{{"truststore", "the trusted authorities"},
		{"keystore", "the client's certificate"}} {
		name := "mongodb.ssl." + store[0]
		keys = append(keys, server.Text(name, nil, nil, "JKS or PKCS12 file with "+store[1]+"."),
			server.Secret(name+".password", nil, "Password of "+name+"."),
			server.Text(name+".type", "PKCS12", cdc.OneOf([]string{"PKCS12", "JKS"}), "The file's content decides."))
	}
	return keys
}

func filterKeys() []configdef.Key {
	list := func(name, doc string) configdef.Key {
		return keydef.Key(name, configdef.List, nil, configdef.High, cdc.PatternList(), doc)
	}
	return []configdef.Key{
		list("database.include.list", "Patterns of the databases to capture."),
		list("database.exclude.list", "Patterns of the databases to ignore."),
		list("collection.include.list", "Patterns of the collections to capture, as database.collection."),
		list("collection.exclude.list", "Patterns of the collections to ignore."),
		mode("filters.match.mode", "Whether these four lists have patterns or exact names.", "regex", "literal"),
		server.Text("field.exclude.list", nil, server.Parsed("database.collection.path,...", parseExclusions),
			"Fields to omit. The database and the collection may contain *."),
		server.Text("field.renames", nil, server.Parsed("database.collection.path:name,...", parseRenames),
			"Fields to rename."),
		server.Text(queriesSetting, nil, nil,
			"Collections that snapshots read with the query in "+queriesSetting+".DATABASE.COLLECTION."),
	}
}

func captureKeys() []configdef.Key {
	return []configdef.Key{
		mode("capture.mode", "Whether updates have the whole document, and whether events have its pre-image.",
			"change_streams_update_full", "change_streams", "change_streams_with_pre_image",
			"change_streams_update_full_with_pre_image"),
		mode("capture.mode.full.update.type", "Takes that document as it is now, or from the stored post-image.",
			"lookup", "post_image"),
		mode("capture.scope", "Extent of the stream. A smaller one needs fewer privileges.",
			"deployment", "database", "collection"),
		server.Text("capture.target", nil, nil, "The database or database.collection of capture.scope."),
		keydef.Key("capture.start.op.time", configdef.Long, -1, configdef.Low, nil,
			"BSON timestamp, as a number, at which a connector without an offset or a snapshot starts."),
		server.Text("cursor.pipeline", nil, server.DocumentList(), "Stages that filter or change the streamed events."),
		mode("cursor.pipeline.order", "Position of these stages relative to the connector's own.",
			"internal_first", "user_first", "user_only"),
		server.Number("cursor.max.await.time.ms", configdef.Int, nil, "Wait of one request for events; at most 500."),
		mode("cursor.oversize.handling.mode",
			"With skip, omits events whose document exceeds the threshold. The other "+
				"modes deliver events of any size.", "fail", "skip", "split"),
		server.Number("cursor.oversize.skip.threshold", configdef.Int, 0, "That threshold in bytes."),
		server.Number("snapshot.fetch.size", configdef.Int, nil,
			"Documents or events in one response; 1000 by default."),
	}
}

// omittedKeys returns the settings that need the jar or have no effect.
func omittedKeys() []configdef.Key {
	only := func(name string, t configdef.Type, def string) configdef.Key {
		return keydef.Key(name, t, def, configdef.Low, cdc.OnlyDefault(def), "Only the default is built in.")
	}
	return []configdef.Key{
		server.JarOnly("mongodb.hosts", configdef.List, nil),
		server.JarOnly("signal.data.collection", configdef.List, nil),
		server.JarOnly("provide.transaction.metadata", configdef.Boolean, false),
		server.JarOnly("converters", configdef.String, nil),
		server.JarOnly("post.processors", configdef.String, nil),
		server.JarOnly("internal.mongodb.allow.offset.invalidation", configdef.Boolean, false),
		only("signal.enabled.channels", configdef.List, "source"),
		only("json.serialization.mode", configdef.String, "legacy"),
		only("mongodb.authentication.class", configdef.ClassType, javaPackage+"connection.DefaultMongoDbAuthProvider"),
		cdc.Inert("mongodb.socket.timeout.ms", configdef.Int, 0, configdef.Low),
		cdc.Inert("mongodb.poll.interval.ms", configdef.Long, 30000, configdef.Low),
		cdc.Inert("snapshot.max.threads", configdef.Int, 1, configdef.Low),
		cdc.Inert("incremental.snapshot.chunk.size", configdef.Int, 1024, configdef.Low),
		cdc.Inert("incremental.snapshot.watermarking.strategy", configdef.String, "INSERT_INSERT", configdef.Low),
	}
}
