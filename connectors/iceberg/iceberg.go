// Package iceberg writes topics to Apache Iceberg tables, exactly once, with upserts and deletes. It takes the class
// name and the settings of Iceberg's own sink, for a REST catalog and S3 storage.
package iceberg

import (
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/iceberg/internal/settings"
	"github.com/troupeio/troupe/connectors/iceberg/internal/sink"
	"github.com/troupeio/troupe/connectors/iceberg/internal/takeover"
	"github.com/troupeio/troupe/connectors/internal/keydef"
)

// Plugins returns the sink.
func Plugins() []connectors.Plugin {
	return []connectors.Plugin{{
		Class: "org.apache.iceberg.connect.IcebergSinkConnector", TaskClass: "org.apache.iceberg.connect.IcebergSinkTask",
		Kind: connectors.SinkKind, Version: connectors.TroupeVersion,
		Def: settings.Def, Lacks: settings.Lacks, Takeover: takeover.Warnings, LongNumbers: true,
		Yields:       func(string, map[string]string) bool { return true },
		NewConnector: func() connectors.Connector { return &connector{keydef.Connector{Def: settings.Def}} },
		NewSinkTask:  func() connectors.SinkTask { return new(sink.Task) },
	}}
}
