// Package mirror copies topics and consumer groups between Kafka clusters. It has the class names, the settings and the
// stored formats of Apache Kafka's MirrorMaker 2.
package mirror

import (
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/mirror/internal/flow"
	"github.com/troupeio/troupe/connectors/mirror/internal/groups"
	"github.com/troupeio/troupe/connectors/mirror/internal/heartbeat"
	"github.com/troupeio/troupe/connectors/mirror/internal/migration"
	"github.com/troupeio/troupe/connectors/mirror/internal/source"
	"github.com/troupeio/troupe/internal/mirroring"
)

type sourceConnector struct {
	*source.Connector
	migration.Operator
}

var _ mirroring.Operator = sourceConnector{}

// Plugins returns the source, checkpoint and heartbeat connectors.
func Plugins() []connectors.Plugin {
	return []connectors.Plugin{
		plugin(mirroring.Source, flow.SourceDef,
			func() connectors.Connector { return sourceConnector{Connector: source.NewConnector()} },
			func() connectors.SourceTask { return &source.Task{} }),
		plugin(mirroring.Checkpoint, flow.CheckpointDef, groups.NewConnector,
			func() connectors.SourceTask { return &groups.Task{} }),
		plugin(mirroring.Heartbeat, flow.HeartbeatDef, heartbeat.NewConnector,
			func() connectors.SourceTask { return &heartbeat.Task{} }),
	}
}

func plugin(name string, def func() *configdef.Def, connector func() connectors.Connector,
	task func() connectors.SourceTask) connectors.Plugin {
	class := mirroring.Package + name
	return connectors.Plugin{Class: class, TaskClass: strings.TrimSuffix(class, "Connector") + "Task",
		Kind: connectors.SourceKind, Version: connectors.KafkaVersion, Def: def, Lacks: flow.Lacks,
		Yields:       func(string, map[string]string) bool { return true },
		NewConnector: connector, NewSourceTask: task}
}
