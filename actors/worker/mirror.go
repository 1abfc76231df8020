package worker

import (
	"strings"

	"github.com/troupeio/troupe/actors/source"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/kafkaprops"
	"github.com/troupeio/troupe/internal/mirroring"
	"github.com/troupeio/troupe/internal/recordbatch"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	compressionProperty = "compression.type"
	requestSizeProperty = "max.request.size"
	// copiedRecordBytes is the producer's limit for a copied record. The topic's max.message.bytes is usually lower.
	copiedRecordBytes = 64 << 20
)

// copyingDefaults gives the producer of a [mirroring.Copier] its compression. It reports whether the size of a record
// is left to the brokers.
func (p *parts) copyingDefaults(task connectors.SourceTask, props map[string]string) (anySize bool) {
	if _, copies := task.(mirroring.Copier); !copies {
		return false
	}
	if props[compressionProperty] == "" {
		props[compressionProperty] = "lz4"
	}
	if props[compressionProperty] == "lz4" && props["compression.lz4.level"] == "" {
		p.producerOpts = append(p.producerOpts, kgo.WithCompressor(recordbatch.LZ4{}))
	}
	return props[requestSizeProperty] == ""
}

// setDelivery informs a task of MirrorMaker how its records are written, and decides whether batches pass through.
func (b *builder) setDelivery(p *parts, out *source.Parts) {
	task, ok := out.Task.(mirroring.Task)
	if !ok {
		return
	}
	props := kafkaprops.ProducerProps(b.w.Props, p.config, "")
	d := mirroring.Delivery{Protected: b.guard().refused, Tolerant: p.settings.Errors.TolerateAll,
		Transformed:  len(p.settings.Transforms) > 0 || out.Plugins != nil,
		Acknowledged: strings.TrimSpace(props["acks"]) != "0"}
	for setting, class := range map[string]string{"key.converter": p.converters.Key.Class,
		"value.converter": p.converters.Value.Class, "header.converter": p.converters.HeaderClass} {
		if class != mirroring.Converter {
			d.Converted = append(d.Converted, setting)
		}
	}
	if _, copies := task.(mirroring.Copier); copies {
		names, obstacle := *b.info.Parts.Load(), b.batchObstacle(d, props, out)
		note := "It passes batches through without decoding them"
		if d.Batches = obstacle == ""; !d.Batches {
			note = "It decodes every batch, because " + obstacle
		}
		names.ClassNote = strings.TrimPrefix(strings.TrimSuffix(names.ClassNote, ".")+". "+note, ". ")
		b.info.Parts.Store(&names)
		out.Mirrors, out.Batches = true, d.Batches
	}
	task.SetDelivery(d)
}

// batchObstacle returns the reason why a task must copy single records, or "".
func (b *builder) batchObstacle(d mirroring.Delivery, props map[string]string, out *source.Parts) string {
	switch {
	case d.Transformed:
		return "it has transforms, interceptors or a partitioner"
	case len(d.Converted) > 0:
		return "not all three converters are ByteArrayConverter"
	case b.w.ExactlyOnce != nil:
		return "the worker has exactly.once.source.support"
	case d.Tolerant:
		return "errors.tolerance is all"
	case props[compressionProperty] != "":
		return "its producer has a " + compressionProperty
	case !strings.EqualFold(strings.TrimSpace(props["enable.idempotence"]), "true"):
		return "its producer is not idempotent"
	case out.Delivery > 0 || out.MaxBlock > 0:
		return "its producer has a delivery.timeout.ms or a max.block.ms"
	}
	return ""
}
