// Package restore is the source connector that restores topics from the objects of Confluent's S3 sink class.
//
// Each task lists the bucket, and reads the objects of its own partitions in the order of their first offsets. The
// type progress explains how a source offset describes the objects that are done. The type backupTask reads the
// objects of an exact backup.
package restore

import (
	"context"
	"fmt"
	"sync"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/connectors/internal/objects/backup"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/contract"
)

// Plugin returns the source connector.
func Plugin() connectors.Plugin {
	const prefix = "io.confluent.connect.s3.source."
	def := sync.OnceValue(define)
	return connectors.Plugin{
		Class: prefix + "S3SourceConnector", TaskClass: prefix + "S3SourceTask",
		Kind: connectors.SourceKind, Version: connectors.TroupeVersion, Def: def,
		Yields:        func(_ string, config map[string]string) bool { return !backup.Enabled(config) },
		NewConnector:  func() connectors.Connector { return &connector{keydef.Connector{Def: def}} },
		NewSourceTask: func() connectors.SourceTask { return &task{def: def} },
	}
}

type connector struct{ keydef.Connector }

var _ contract.Verbatim = (*connector)(nil)

// Verbatim implements [contract.Verbatim].
func (*connector) Verbatim(config map[string]string) bool { return backup.Enabled(config) }

// Start refuses the offsets of the Java class. Ignoring them would restore every record a second time.
func (c *connector) Start(ctx context.Context, cc connectors.ConnectorContext, config map[string]string) error {
	if _, err := c.Configure(config); err != nil {
		return err
	}
	lister, ok := cc.Offsets().(contract.OffsetLister)
	if !ok {
		return nil
	}
	stored, err := lister.All(ctx)
	if err != nil {
		return err
	}
	for _, o := range stored {
		if err := checkOffset(o); err != nil {
			return foreignOffset(o.Partition, err)
		}
	}
	return nil
}

func foreignOffset(partition *data.MapValue, cause error) error {
	err := connectors.ConfigError("the stored offset of %s probably comes from the Java connector, whose offsets "+
		"Troupe cannot continue from: %v", data.OfMap(partition), cause)
	return advice.With(err, advice.LostPosition, advice.Restart("Finish the restore with the Java connector's jar, "+
		"or stop the connector and reset its offsets, which restores all objects again."))
}

// TaskConfigs gives each task a share of the partitions, including those that have no objects yet.
func (c *connector) TaskConfigs(ctx context.Context, maxTasks int) ([]map[string]string, error) {
	configs, err := c.Connector.TaskConfigs(ctx, maxTasks)
	for i := range configs {
		configs[i][shareKey] = fmt.Sprintf(shareFormat, i, maxTasks)
	}
	return configs, err
}

// AlterOffsets implements [connectors.OffsetAlterer].
func (*connector) AlterOffsets(_ context.Context, _ map[string]string, offsets []connectors.PartitionOffset,
) (bool, error) {
	for _, o := range offsets {
		if err := checkOffset(o); err != nil {
			return false, connectors.ConfigError("invalid offset for %s: %v", data.OfMap(o.Partition), err)
		}
	}
	return true, nil
}

// ExactlyOnceSupport implements [connectors.ExactlyOnceSupport].
func (*connector) ExactlyOnceSupport(map[string]string) bool { return true }

// CanDefineTransactionBoundaries implements [connectors.ExactlyOnceSupport].
func (*connector) CanDefineTransactionBoundaries(map[string]string) bool { return false }

var _ contract.PublicOffsets = (*connector)(nil)

// PublicOffsetMembers implements [contract.PublicOffsets]. An object's name can contain fields of its records.
func (*connector) PublicOffsetMembers() []string {
	return []string{nextMember, "startOffset", "records", "done", "floor", "older", "modified"}
}
