// Package mongodb has the connectors for MongoDB. They have the class names, settings, records and offsets of MongoDB's
// sink and source, and of Debezium's source.
package mongodb

import (
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/mongodb/internal/debezium"
	"github.com/troupeio/troupe/connectors/mongodb/internal/sink"
	"github.com/troupeio/troupe/connectors/mongodb/internal/source"
)

// Plugins returns the sink and the two sources.
func Plugins() []connectors.Plugin {
	return []connectors.Plugin{sink.Plugin(), source.Plugin(), debezium.Plugin()}
}
