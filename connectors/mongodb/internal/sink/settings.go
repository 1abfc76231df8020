// Package sink writes records to collections. It has the class name and the settings of MongoDB's sink.
//
// The settings of each topic become a [plan], which turns a record into writes. The task groups the writes of a batch
// by collection, and returns from Put when the server has acknowledged them.
package sink

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/connectors/mongodb/internal/server"
	"github.com/troupeio/troupe/internal/contract"
)

// The Java packages of the built-in classes.
const (
	processorPackage = server.JavaPackage + "sink.processor."
	idPackage        = processorPackage + "id.strategy."
	modelPackage     = server.JavaPackage + "sink.writemodel.strategy."
	mapperPackage    = server.JavaPackage + "sink.namespace.mapping."
	handlerPackage   = server.JavaPackage + "sink.cdc."
)

const (
	overridePrefix = "topic.override."
	idSetting      = "document.id.strategy"
	handlerSetting = "change.data.capture.handler"
)

// Plugin returns the connector.
func Plugin() connectors.Plugin {
	return connectors.Plugin{
		Class: server.JavaPackage + "MongoSinkConnector", TaskClass: server.JavaPackage + "sink.MongoSinkTask",
		Kind: connectors.SinkKind, Version: connectors.TroupeVersion, Def: def, Lacks: lacks, Takeover: takeover,
		LongNumbers: true,
		Yields:      func(string, map[string]string) bool { return true },
		NewSinkTask: func() connectors.SinkTask { return &task{} },
		NewConnector: func() connectors.Connector {
			return &connector{server.Connector{Connector: keydef.Connector{Def: def}}}
		},
	}
}

type connector struct{ server.Connector }

var (
	_ contract.Explainer      = (*connector)(nil)
	_ contract.PublicSettings = (*connector)(nil)
)

// Explain implements [contract.Explainer].
func (c *connector) Explain(_ map[string]string, setting string) (read bool, why string) {
	return c.IsPublicSetting(setting), ""
}

// IsPublicSetting implements [contract.PublicSettings].
func (*connector) IsPublicSetting(name string) bool { return overriddenTopic(name) != "" }

var def = sync.OnceValue(func() *configdef.Def {
	return configdef.New(slices.Concat(server.Keys(), topicKeys())...).TakePrefix("timeseries.").AddRule(topicsRule)
})

var topicDef = sync.OnceValue(func() *configdef.Def { return configdef.New(topicKeys()...) })

func classesOf[T any](prefix string, byName map[string]T) configdef.Validator {
	return server.Classes(prefix, slices.Sorted(maps.Keys(byName))...)
}

// topicKeys returns the settings that a topic can override.
func topicKeys() []configdef.Key {
	return slices.Concat(keydef.Group("Namespace", namespaceKeys()...), keydef.Group("Writes", writeKeys()...),
		keydef.Group("Documents", documentKeys()...))
}

func namespaceKeys() []configdef.Key {
	keys := []configdef.Key{
		server.Text("database", configdef.Required, configdef.NonEmpty(), "Database to write to."),
		server.Text("collection", "", nil, "Collection to write to. The default is the name of the topic."),
		server.Text("namespace.mapper", mapperPackage+"DefaultNamespaceMapper",
			server.Classes(mapperPackage, "DefaultNamespaceMapper", fieldMapper), "Chooses each record's collection."),
		server.Flag("namespace.mapper.error.if.invalid", false,
			"Rejects a record that lacks the mapper's field, instead of using database and collection."),
	}
	for _, side := range sideNames {
		for _, part := range namespaceParts {
			keys = append(keys, server.Text("namespace.mapper."+side+"."+part+".field", "", nil,
				"Field of the "+side+" from which "+fieldMapper+" takes the "+part+"."))
		}
	}
	return keys
}

func writeKeys() []configdef.Key {
	return []configdef.Key{
		server.Text("writemodel.strategy", modelPackage+"DefaultWriteModelStrategy", classesOf(modelPackage, models),
			"The write for a record. The default replaces or inserts the document with the same _id."),
		server.Flag("delete.on.null.values", false,
			"Deletes the document of a tombstone, which is otherwise an error."),
		server.Text("delete.writemodel.strategy", modelPackage+defaultDelete, classesOf(modelPackage, models),
			"The write for a tombstone."),
		server.Text(handlerSetting, "", classesOf(handlerPackage, handlers),
			"Applies records as change events, without post processors and write models."),
		server.Flag(handlerSetting+".remove.null.values", false, "Omits null fields from a handler's writes."),
		server.Number("max.batch.size", configdef.Int, 0, "Largest number of writes in a request; 0 for no limit."),
		server.Flag("bulk.write.ordered", true,
			"Applies the writes of a request in their order. Deletes and update descriptions always keep it."),
		server.Number("rate.limiting.every.n", configdef.Int, 0, "Number of requests between two pauses; 0 for none."),
		server.Number("rate.limiting.timeout", configdef.Int, 0, "Length of such a pause in milliseconds."),
		server.Text("mongo.errors.tolerance", "none", configdef.OneOfAnyCase("none", "data", "all"),
			"Overrides errors.tolerance for documents that cannot be written. An outage is always a wait."),
		server.Flag("mongo.errors.log.enable", false, "Logs the errors of skipped documents."),
		server.JarOnly("timeseries.timefield", configdef.String, ""),
	}
}

func documentKeys() []configdef.Key {
	keys := []configdef.Key{
		server.Text(idSetting, idPackage+"BsonOidStrategy", classesOf(idPackage, idStrategies),
			"Gives a document its _id. The default derives an ObjectId from the record's time and offset."),
		server.Flag(idSetting+".overwrite.existing", false, "Replaces the _id that a value already has."),
		server.Text(idSetting+".uuid.format", "string", configdef.OneOfAnyCase("string", "binary"),
			"Type of the ids of UuidStrategy."),
		keydef.Key("post.processor.chain", configdef.List, processorPackage+idAdder, configdef.Medium,
			server.Classes(processorPackage, processorNames()...), "Steps that change each document."),
		server.Text("field.renamer.mapping", "[]", server.Parsed("a JSON array", mappingRenamer),
			`Rules of RenameByMapping, such as [{oldName: "value.a", newName: "b"}].`),
		server.Text("field.renamer.regexp", "[]", server.Parsed("a JSON array", patternRenamer),
			`Rules of RenameByRegExp, such as [{regexp: "value.+", pattern: "-", replace: "_"}].`),
		server.JarOnly("field.value.transformer", configdef.String, ""),
		server.Flag(keydef.NullSetting, true,
			"Writes a field's default in place of null. Unless it is set, it follows value.converter."),
	}
	types := configdef.OneOfAnyCase("", "none", "allowlist", "blocklist", "whitelist", "blacklist")
	for _, side := range sideNames {
		name := side + ".projection."
		keys = append(keys,
			server.Text(name+"list", "", nil, "Fields that a projector keeps in the "+side+" or removes from it."),
			server.Text(name+"type", "none", types, "Default of "+idSetting+".partial."+name+"type."),
			server.Text(idSetting+".partial."+name+"list", "", nil, "Fields of the "+side+" for a partial id."),
			server.Text(idSetting+".partial."+name+"type", "", types, "Whether the id has or omits these fields."))
	}
	return keys
}

// overriddenTopic returns the topic of a setting topic.override.TOPIC.SETTING, or "". A topic's name may have dots.
func overriddenTopic(setting string) string {
	rest, ok := strings.CutPrefix(setting, overridePrefix)
	for i := range len(rest) {
		name := rest[i+1:]
		if ok && rest[i] == '.' && (topicDef().Key(name) != nil || topicDef().Key("mongo."+name) != nil) {
			return rest[:i]
		}
	}
	return ""
}

// topicConfig applies the overrides of a topic.
func topicConfig(config map[string]string, topic string) map[string]string {
	out := maps.Clone(config)
	for setting, value := range config {
		if name, ok := strings.CutPrefix(setting, overridePrefix+topic+"."); ok {
			out[name] = value
		}
	}
	return out
}

// checkTopics returns the errors in the settings of each topic that has overrides, and of the other topics.
func checkTopics(config map[string]string) (found []*configdef.Error) {
	topics := []string{""}
	for setting := range config {
		topics = append(topics, overriddenTopic(setting))
	}
	slices.Sort(topics)
	listed := configdef.SplitList(config["topics"])
	if len(listed) > 0 && !slices.ContainsFunc(listed, func(t string) bool { return !slices.Contains(topics, t) }) {
		topics = listed // no topic has only the common settings
	}
	for _, topic := range slices.Compact(topics) {
		_, err := newPlan(config, topic)
		for _, e := range configdef.Errors(err) {
			if topic != "" {
				e.Message += " (with " + overridePrefix + topic + ")"
			}
			found = append(found, e)
		}
	}
	return found
}

func topicsRule(v *configdef.Values) []*configdef.Error { return checkTopics(v.Originals()) }

// lacks returns the error of an override that needs the jar.
func lacks(config map[string]string) (err error) {
	for setting, value := range config {
		if topic := overriddenTopic(setting); topic != "" {
			err = errors.Join(err, topicDef().NotBuilt(topicConfig(map[string]string{setting: value}, topic)))
		}
	}
	return err
}

func takeover(_ context.Context, config map[string]string) map[string]string {
	if p, err := newPlan(config, ""); err != nil || !p.id.derived || p.handler != nil {
		return nil
	}
	return map[string]string{idSetting: "the jar's generated ids are random, so records that it wrote without " +
		"committing their offsets get a second document; stop it gracefully"}
}
