package node

import (
	"context"
	"slices"

	"github.com/troupeio/troupe/cluster/group"
	"github.com/troupeio/troupe/connectors"
)

// builtIns returns the built-in connectors that other nodes may lack. These are the classes that yield to a jar: every
// connector that was added after the first release does.
func (n *Node) builtIns() (classes []string) {
	for _, p := range n.Plugins.Registry.All() {
		if p.Location == "" && p.Yields != nil && (p.Kind == connectors.SourceKind || p.Kind == connectors.SinkKind) {
			classes = append(classes, p.Class)
		}
	}
	return classes
}

// addedTransforms are the built-in transforms and converters that the first release lacks.
var addedTransforms = []string{"io.debezium.transforms.outbox.EventRouter",
	"io.debezium.transforms.ByLogicalTableRouter", "io.debezium.transforms.ToLogicalTopicRouter",
	"io.debezium.transforms.TimezoneConverter", "io.debezium.connector.mysql.transforms.ReadToInsertEvent",
	"io.debezium.transforms.partitions.PartitionRouting", "io.debezium.transforms.ExtractChangedRecordState",
	"io.debezium.transforms.HeaderToValue", "io.debezium.transforms.SchemaChangeEventFilter",
	"io.debezium.converters.BinaryDataConverter", "io.debezium.connector.mongodb.transforms.ExtractNewDocumentState"}

// builtInsAsJars returns the entries for [group.Node.Jars] that make a leader of an earlier release place built-in
// connectors on this node. There are none without such a member. A class that a member runs from a real jar is left
// out, because that leader would otherwise move the connector away from its jar.
func builtInsAsJars(classes []string, st *group.State) (entries []string) {
	if st.AllCan(group.PlacesBuiltIns) {
		return nil
	}
	for _, class := range classes {
		if !slices.ContainsFunc(st.Peers, func(p group.Peer) bool { return slices.Contains(p.Jars, class) }) {
			entries = append(entries, group.BothHave+class)
		}
	}
	return entries
}

// followMembers rejoins the group whenever the result of [builtInsAsJars] changes.
func (k *member) followMembers(ctx context.Context) {
	var last []string
	for {
		select {
		case <-ctx.Done():
			return
		case <-k.membersChanged:
		}
		if entries := builtInsAsJars(k.n.builtIns(), k.group.State()); !slices.Equal(entries, last) {
			last = entries
			k.asJars.Store(&entries)
			k.group.Rejoin()
		}
	}
}
