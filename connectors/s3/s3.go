// Package s3 writes topics to S3 and compatible object stores, and restores them. It takes the class names and the
// settings of Confluent's and Aiven's connectors, and writes the same objects.
package s3

import (
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/objects/aiven"
	"github.com/troupeio/troupe/connectors/internal/objects/confluent"
	"github.com/troupeio/troupe/connectors/s3/internal/restore"
)

// Plugins returns the connectors.
func Plugins() []connectors.Plugin {
	return []connectors.Plugin{confluent.Plugin(), aiven.Plugin(), restore.Plugin()}
}
