package contract

import (
	"context"

	"github.com/troupeio/troupe/codec/data"
)

// OfflineValidator is a built-in connector that can check a configuration without contacting any server.
type OfflineValidator interface {
	// ValidateOffline returns errors by setting.
	ValidateOffline(config map[string]string) map[string][]string
}

// Warner is a built-in connector that can find probable mistakes in a valid configuration.
type Warner interface {
	// Warnings returns messages that each begin with the name of a setting. It contacts no server.
	Warnings(config map[string]string) []string
}

// Archiver is a built-in sink connector that stores parts of records whole. The worker reports a converter that
// changes the text of such a part.
type Archiver interface {
	ArchivedParts(config map[string]string) (keys, values, headers bool)
}

// JarReplacement is a built-in connector whose valid settings depend on the installed jar that it replaces.
type JarReplacement interface {
	// ValidateReplacing returns errors by setting, or nil. jar is the jar's version, or "" if there is none.
	ValidateReplacing(jar string, config map[string]string) map[string][]string
}

// Successor is a built-in sink connector that cannot take over from its jar at every moment.
type Successor interface {
	// CheckTakeover returns the reason why its tasks would refuse to start now, or nil. The connector is not started,
	// config is resolved, and connection is as in [Connected].
	CheckTakeover(ctx context.Context, config, connection map[string]string) error
}

// NullableSupport is the connector of a jar, whose responses about exactly-once delivery can be null.
type NullableSupport interface {
	// Silent reports whether exactlyOnceSupport returns null.
	Silent(config map[string]string) bool
	// SilentOnBoundaries reports whether canDefineTransactionBoundaries returns null.
	SilentOnBoundaries(config map[string]string) bool
}

// Explainer is a built-in connector that knows settings outside its definition.
type Explainer interface {
	// Explain reports whether the connector reads such a setting of config. If not, why may be a clause with the reason.
	Explain(config map[string]string, setting string) (read bool, why string)
}

// GroupResumer is a built-in sink task that chooses its offsets, but keeps them only in its consumer group. The worker
// may therefore commit the offset at which it starts.
type GroupResumer interface {
	ResumesFromGroup()
}

// Verbatim is a built-in connector that can copy Kafka's records byte for byte.
type Verbatim interface {
	// Verbatim reports whether a configuration asks for that. The worker then uses ByteArrayConverter throughout, and
	// a sink reads only committed records. The tasks of a source must be [Restorer]s.
	Verbatim(config map[string]string) bool
}

// Restorer is a source task whose records come from Kafka topics, and keep their partitions and timestamps.
type Restorer interface {
	// OriginalPartitions returns the number of partitions of the topic that a polled record comes from. Any goroutine
	// may call it.
	OriginalPartitions(sourcePartition *data.MapValue) int32
}
