package herder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/commonconfig"
)

// SinkGroups reads and changes the committed offsets of sinks' consumer groups,
// with the clients that a connector's configuration asks for (KIP-875).
type SinkGroups interface {
	Offsets(ctx context.Context, name string, config map[string]string) ([]store.GroupOffset, error)
	// Alter sets offsets; a nil offset removes that partition's.
	Alter(ctx context.Context, name string, config map[string]string, offsets map[connectors.TopicPartition]*int64) error
	// Reset removes the whole group; it is not an error if the group does not exist.
	Reset(ctx context.Context, name string, config map[string]string) error
}

// The keys of sink offsets over REST.
const (
	keyTopic     = "kafka_topic"
	keyPartition = "kafka_partition"
	keyOffset    = "kafka_offset"
)

// Offsets implements [cluster.API].
func (h *Herder) Offsets(ctx context.Context, name string) ([]cluster.Offset, error) {
	s := h.o.Configs.Snapshot()
	if !s.Contains(name) {
		return nil, cluster.Errorf(404, "Connector %s not found", name)
	}
	config, _, err := h.o.Plugins.Resolver.Resolve(ctx, s.Config(name))
	if err != nil {
		return nil, err
	}
	if h.o.Plugins.Kind(config) == string(connectors.SinkKind) {
		offs, err := h.SinkOffsets(ctx, name, config)
		if err != nil {
			return nil, err
		}
		var out []cluster.Offset
		for _, o := range offs {
			out = append(out, SinkOffset(o))
		}
		return out, nil
	}
	all, err := h.SourceOffsets(name, config).All(ctx, name)
	if err != nil {
		return nil, cluster.Errorf(500, "Failed to retrieve offsets for connector %s: %v", name, err)
	}
	var out []cluster.Offset
	for _, o := range all {
		out = append(out, cluster.Offset{Partition: data.OfMap(o.Partition), Offset: data.OfMap(o.Offset)})
	}
	return out, nil
}

// SinkOffsets returns the offsets that a sink connector has committed. config is resolved.
func (h *Herder) SinkOffsets(ctx context.Context, name string, config map[string]string) ([]store.GroupOffset, error) {
	offs, err := h.o.Sinks.Offsets(ctx, name, config)
	if err != nil {
		return nil, cluster.Errorf(500, "Failed to retrieve consumer group offsets for connector %s: %v", name,
			h.o.Plugins.HideSecrets(err))
	}
	return offs, nil
}

// SinkOffset converts a committed offset of a sink to the form that REST shows.
func SinkOffset(o store.GroupOffset) cluster.Offset {
	return cluster.Offset{
		Partition: data.OfMap(data.NewStringMap(keyPartition, data.OfInt32(o.Partition.Partition), keyTopic, data.OfString(o.Partition.Topic))),
		Offset:    data.OfMap(data.NewStringMap(keyOffset, data.OfInt64(o.Offset))),
	}
}

// SourceOffsets returns the store of the offsets of a source connector. config is resolved.
func (h *Herder) SourceOffsets(name string, config map[string]string) store.Offsets {
	return store.OffsetsOf(h.o.Offsets, name, commonconfig.Parse(config).OffsetsTopic)
}

// offsetEditor alters and resets the offsets of stopped connectors.
type offsetEditor struct {
	o      *Options
	writes *writePath
}

// stopped checks what altering and resetting need: a connector that is STOPPED and
// has no tasks, as of the end of the config topic.
func (ed *offsetEditor) stopped(ctx context.Context, name string) (map[string]string, error) {
	if err := ed.o.Configs.Refresh(ctx); err != nil {
		return nil, err
	}
	s := ed.o.Configs.Snapshot()
	if !s.Contains(name) {
		return nil, cluster.Errorf(404, "Connector %s not found", name)
	}
	if target, _ := s.TargetState(name); target != connectors.Stopped || s.TaskCount(name) > 0 {
		return nil, cluster.Errorf(400, "Connectors must be in the STOPPED state before their offsets can be modified. This can be done for the specified connector by issuing a 'PUT' request to the '/connectors/%s/stop' endpoint", name)
	}
	ed.o.Cluster.AwaitTasksStopped(ctx, name)
	config, _, err := ed.o.Plugins.Resolver.Resolve(ctx, s.Config(name))
	return config, err
}

// AlterOffsets implements [cluster.API].
func (h *Herder) AlterOffsets(ctx context.Context, name string, offsets []cluster.Offset) (string, error) {
	return h.editor.modifyOffsets(ctx, name, "altered",
		func(ctx context.Context, p *connectors.Plugin, config map[string]string) (bool, error) {
			if p.Kind == connectors.SinkKind {
				parsed, err := parseSinkOffsets(offsets)
				if err != nil {
					return false, err
				}
				return h.editor.alterSink(ctx, name, p, config, parsed)
			}
			pairs := make([]connectors.PartitionOffset, len(offsets))
			for i, o := range offsets {
				pairs[i] = connectors.PartitionOffset{Partition: o.Partition.Map(), Offset: o.Offset.Map()}
			}
			return h.editor.alterSource(ctx, name, p, config, pairs)
		})
}

// ResetOffsets implements [cluster.API].
func (h *Herder) ResetOffsets(ctx context.Context, name string) (string, error) {
	return h.editor.modifyOffsets(ctx, name, "reset",
		func(ctx context.Context, p *connectors.Plugin, config map[string]string) (bool, error) {
			if p.Kind == connectors.SinkKind {
				all, err := h.editor.resetSink(ctx, name, p, config)
				if err == nil {
					h.forgetTopicIDs(ctx, name)
				}
				return all, err
			}
			all, err := h.SourceOffsets(name, config).All(ctx, name)
			if err != nil {
				return false, err
			}
			for i := range all {
				all[i].Offset = nil
			}
			altered, err := h.editor.alterSource(ctx, name, p, config, all)
			if err == nil {
				h.forgetTopicIDs(ctx, name)
			}
			return altered, err
		})
}

// forgetTopicIDs lets a connector that starts over read a topic that was created again, without a finding.
func (h *Herder) forgetTopicIDs(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second) // other writes wait meanwhile
	defer cancel()
	if err := h.o.Findings.ForgetTopics(ctx, name); err != nil {
		h.o.Log.Warn("The stored ids of the connector's topics were not removed", "connector", name, "error", err)
	}
}

func (ed *offsetEditor) modifyOffsets(ctx context.Context, name, verb string,
	f func(context.Context, *connectors.Plugin, map[string]string) (bool, error)) (string, error) {
	msg := ""
	err := ed.writes.write(ctx, name, func(ctx context.Context) error {
		config, err := ed.stopped(ctx, name)
		if err != nil {
			return err
		}
		choice := connectors.ConnectorChoice(config)
		ed.o.Plugins.Registry.Await(ctx, choice)
		p, ok := ed.o.Plugins.Registry.Choose(choice)
		if !ok {
			return cluster.Errorf(500, "Failed to find any class that implements Connector and which name matches %s",
				config["connector.class"])
		}
		all, err := f(ctx, p, config)
		if err != nil {
			return ed.o.Plugins.HideSecrets(err)
		}
		if all {
			msg = fmt.Sprintf("The offsets for this connector have been %s successfully", verb)
		} else {
			msg = fmt.Sprintf("The Connect framework-managed offsets for this connector have been %s successfully. However, if this connector manages offsets externally, they will need to be manually %s in the system that the connector uses.", verb, verb)
		}
		return nil
	})
	return msg, err
}

// alterSource lets the plugin check and take the offsets, then stores them.
func (ed *offsetEditor) alterSource(ctx context.Context, name string, p *connectors.Plugin, config map[string]string,
	offsets []connectors.PartitionOffset) (bool, error) {
	if err := store.CheckOffsets(offsets); err != nil {
		return false, err
	}
	all := false
	if alterer, ok := p.NewConnector().(connectors.OffsetAlterer); ok {
		var err error
		if all, err = alterer.AlterOffsets(ctx, config, offsets); err != nil {
			return false, err
		}
	}
	if len(offsets) == 0 {
		return all, nil
	}
	to := store.OffsetsOf(ed.o.Offsets, name, commonconfig.Parse(config).OffsetsTopic)
	return all, ed.o.Cluster.PutOffsets(ctx, name, to, offsets)
}

func (ed *offsetEditor) alterSink(ctx context.Context, name string, p *connectors.Plugin, config map[string]string,
	offsets map[connectors.TopicPartition]*int64) (bool, error) {
	all := false
	if alterer, ok := p.NewConnector().(connectors.SinkOffsetAlterer); ok {
		var err error
		if all, err = alterer.AlterSinkOffsets(ctx, config, offsets); err != nil {
			return false, err
		}
	}
	for _, off := range offsets {
		if off != nil && *off < 0 { // what Kafka's client refuses
			return false, cluster.Errorf(500, "Failed to modify offsets for sink connector %s", name)
		}
	}
	return all, groupError(name, "alter",
		ed.emptied(ctx, name, config, func() error { return ed.o.Sinks.Alter(ctx, name, config, offsets) }))
}

func (ed *offsetEditor) resetSink(ctx context.Context, name string, p *connectors.Plugin,
	config map[string]string) (bool, error) {
	have, err := ed.o.Sinks.Offsets(ctx, name, config)
	if err != nil {
		return false, groupError(name, "reset", err)
	}
	none := make(map[connectors.TopicPartition]*int64, len(have))
	for _, o := range have {
		none[o.Partition] = nil
	}
	if resetter, ok := p.NewConnector().(connectors.SinkOffsetResetter); ok {
		if err := resetter.ResetSinkOffsets(ctx, config); err != nil {
			return false, err
		}
	}
	all := false
	if alterer, ok := p.NewConnector().(connectors.SinkOffsetAlterer); ok {
		if all, err = alterer.AlterSinkOffsets(ctx, config, none); err != nil {
			return false, err
		}
	}
	return all, groupError(name, "reset",
		ed.emptied(ctx, name, config, func() error { return ed.o.Sinks.Reset(ctx, name, config) }))
}

// emptied changes a sink's group. If the group is not empty, it evicts the static members that dead nodes left
// there and tries once more.
func (ed *offsetEditor) emptied(ctx context.Context, name string, config map[string]string, change func() error) error {
	err := change()
	if !errors.Is(err, store.ErrGroupNotEmpty) {
		return err
	}
	if evicted, evictErr := ed.o.Cluster.EvictSinkTasks(ctx, name, config); !evicted {
		return cmp.Or(evictErr, err)
	}
	return change()
}

// groupError words the broker's refusals as Kafka Connect does.
func groupError(name, verb string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, store.ErrGroupNotEmpty):
		return cluster.Errorf(500, "Failed to %s consumer group offsets for connector %s either because its tasks haven't stopped completely yet or the connector was resumed before the request to %s its offsets could be successfully completed. If the connector is in a stopped state, this operation can be safely retried. If it doesn't eventually succeed, the Connect cluster may need to be restarted to get rid of the zombie sink tasks.", verb, name, verb)
	}
	return cluster.Errorf(500, "Failed to %s consumer group offsets for connector %s", verb, name)
}

// parseSinkOffsets reads {"kafka_topic","kafka_partition"} → {"kafka_offset"}; numbers may
// be given as text.
func parseSinkOffsets(offsets []cluster.Offset) (map[connectors.TopicPartition]*int64, error) {
	out := make(map[connectors.TopicPartition]*int64, len(offsets))
	for _, o := range offsets {
		p := o.Partition.Map()
		if p.Len() == 0 {
			return nil, cluster.Errorf(400, "The partition for a sink connector offset cannot be null or missing")
		}
		topic, hasTopic := p.Get(keyTopic)
		part, hasPart := p.Get(keyPartition)
		switch {
		case !hasTopic || !hasPart:
			return nil, cluster.Errorf(400, "The partition for a sink connector offset must contain the keys '%s' and '%s'", keyTopic, keyPartition)
		case topic.IsNull():
			return nil, cluster.Errorf(400, "Kafka topic names must be valid strings and may not be null")
		case part.IsNull():
			return nil, cluster.Errorf(400, "Kafka partitions must be valid numbers and may not be null")
		}
		n, err := strconv.ParseInt(part.String(), 10, 32)
		if err != nil {
			return nil, cluster.Errorf(400, "Failed to parse the following Kafka partition value in the provided offsets: '%s'. Partition values for sink connectors need to be integers.", part)
		}
		tp := connectors.TopicPartition{Topic: topic.String(), Partition: int32(n)}
		if o.Offset.IsNull() {
			out[tp] = nil
			continue
		}
		off, ok := o.Offset.Map().Get(keyOffset)
		if !ok {
			return nil, cluster.Errorf(400,
				"The offset for a sink connector should either be null or contain the key '%s'", keyOffset)
		}
		v, err := strconv.ParseInt(off.String(), 10, 64)
		if err != nil {
			return nil, cluster.Errorf(400, "Failed to parse the following Kafka offset value in the provided offsets: '%s'. Offset values for sink connectors need to be integers.", off)
		}
		out[tp] = &v
	}
	return out, nil
}
