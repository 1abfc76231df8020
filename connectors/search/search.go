// Package search writes records to Elasticsearch and OpenSearch. It takes the class names and the settings of
// Confluent's Elasticsearch sink and of Aiven's OpenSearch sinks, and each class works with either server.
package search

import (
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/search/internal/settings"
	"github.com/troupeio/troupe/connectors/search/internal/sink"
)

// Plugins returns the three sink connectors.
func Plugins() []connectors.Plugin {
	return []connectors.Plugin{
		plugin(settings.Confluent, "io.confluent.connect.elasticsearch.ElasticsearchSink"),
		plugin(settings.Aiven3, "io.aiven.kafka.connect.opensearch.OpensearchSink"),
		plugin(settings.Aiven4, "io.aiven.kafka.connect.opensearch.OpenSearchSink"),
	}
}

func plugin(class settings.Class, name string) connectors.Plugin {
	return connectors.Plugin{
		Class: name + "Connector", TaskClass: name + "Task", Kind: connectors.SinkKind,
		Version:      connectors.TroupeVersion,
		Def:          class.Def,
		Yields:       func(string, map[string]string) bool { return true },
		NewConnector: func() connectors.Connector { return sink.NewConnector(class) },
		NewSinkTask:  func() connectors.SinkTask { return &sink.Task{Class: class} },
	}
}
