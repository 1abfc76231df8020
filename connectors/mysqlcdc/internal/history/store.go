// Package history stores a connector's schema history in a Kafka topic or a file, in the format that Debezium reads
// and writes.
package history

import (
	"context"
	"errors"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// The settings.
const (
	classSetting   = "schema.history.internal"
	fileSetting    = classSetting + ".file.filename"
	topicSetting   = classSetting + ".kafka.topic"
	serversSetting = classSetting + ".kafka.bootstrap.servers"
)

// Store holds encoded entries in the order in which they were appended. It is not safe for concurrent use.
type Store interface {
	// Read passes each entry to visit. A store that does not exist is empty.
	Read(ctx context.Context, visit func(entry []byte)) error
	// Append returns once the entries are durable. After an error, any of them may have been stored.
	Append(ctx context.Context, entries ...[]byte) error
	Close() error
}

// UsesFile reports whether the history is a file on the node of the task.
func UsesFile(settings map[string]string) bool {
	return strings.HasSuffix(strings.TrimSpace(settings[classSetting]), ".FileSchemaHistory")
}

func client(settings map[string]string, kind kafkaprops.Kind) kafkaprops.Client {
	c := kafkaprops.Client{Kind: kind, Config: settings, Prefix: classSetting + ".consumer.", Servers: serversSetting,
		Defaults: map[string]string{"client.id": settings["topic.prefix"] + "-schemahistory"}}
	if kind == kafkaprops.Producer {
		c.Prefix = classSetting + ".producer."
	}
	return c
}

// Validate checks a connector's history settings. Its error joins values of type *configdef.Error.
func Validate(settings map[string]string) error {
	required := topicSetting
	if UsesFile(settings) {
		required = fileSetting
	}
	if strings.TrimSpace(settings[required]) == "" {
		return configdef.ErrorOn(required, "%s is required: the connector stores table definitions there", required)
	}
	if UsesFile(settings) {
		return nil
	}
	return errors.Join(client(settings, kafkaprops.Producer).Validate(),
		client(settings, kafkaprops.Consumer).Validate())
}

// Open returns the store that the settings name. It opens no file and no connection yet.
func Open(settings map[string]string, tc connectors.Context) (Store, error) {
	if err := Validate(settings); err != nil {
		return nil, err
	}
	if UsesFile(settings) {
		return &file{path: strings.TrimSpace(settings[fileSetting])}, nil
	}
	return &topic{name: strings.TrimSpace(settings[topicSetting]), settings: settings, tc: tc}, nil
}
