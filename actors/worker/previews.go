package worker

import (
	"context"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/internal/preview"
)

// Previews shows the serialized keys and values of one connector, with the schema registries of its converters.
type Previews struct {
	schemas    *preview.Schemas
	key, value map[string]string // the converters' settings
}

// Previews returns the previews of a connector. config is the connector's, resolved. It is safe to call from any
// goroutine.
func (w *Worker) Previews(config map[string]string) *Previews {
	_, key := w.converterSettings(config, "key.converter")
	_, value := w.converterSettings(config, "value.converter")
	return &Previews{&w.schemas, key, value}
}

// Show returns the preview of a key or value of a topic. It may wait for the registry until ctx ends.
func (v *Previews) Show(ctx context.Context, p preview.Printer, e preview.Excerpt, topic string, isKey bool) string {
	from := preview.Origin{Converter: v.value, Subject: topic + "-value"}
	if isKey {
		from = preview.Origin{Converter: v.key, Subject: topic + "-key"}
	}
	if topic == "" || from.Converter["key.subject.name.strategy"]+from.Converter["value.subject.name.strategy"] != "" {
		from.Subject = ""
	}
	return v.schemas.Show(ctx, p, e, from)
}

// Tap opens the taps of a connector's tasks on this node, and returns their latest samples. It decodes Avro on the
// caller's goroutine, which may be any.
func (w *Worker) Tap(ctx context.Context, connector string, unmask bool) []*pipeline.Sample {
	ctx, cancel := context.WithTimeout(ctx, preview.RegistryTimeout)
	defer cancel()
	out := []*pipeline.Sample{}
	for _, t := range w.Tasks() {
		if t.ID.Connector != connector {
			continue
		}
		show := func(p preview.Printer, e preview.Excerpt, topic string, isKey bool) string {
			return t.previews.Load().Show(ctx, p, e, topic, isKey) // a task with samples has its previews
		}
		for _, s := range t.Tap.Look() {
			out = append(out, s.Decoded(unmask, show))
		}
	}
	return out
}
