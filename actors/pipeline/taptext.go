package pipeline

import (
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/preview"
)

// tapShows is how many bytes of a key, a value or all headers a sample shows.
const tapShows = 2000

func (t *Tap) printer(unmask bool) preview.Printer {
	return preview.Printer{Text: t.Text || unmask, Hide: t.Hide, Limit: tapShows}
}

// add appends a stage in both forms, because requests with different rights share the sample.
func (s *Sample) add(render func(preview.Printer) SampleStage) {
	s.Stages = append(s.Stages, render(s.tap.printer(false)))
	s.unmasked = append(s.unmasked, render(s.tap.printer(true)))
}

func rawStage(p preview.Printer, stage string, r *Raw) SampleStage {
	key, value := preview.Take(r.Key), preview.Take(r.Value)
	out := SampleStage{Stage: stage, Topic: p.Cut(r.Topic), Key: p.Excerpt(key), Value: p.Excerpt(value)}
	if key.NeedsSchema() || value.NeedsSchema() {
		out.encoded = &encoded{strings.Clone(r.Topic), key, value}
	}
	out.Headers = sampleHeaders(p, len(r.Headers), func(i int) string {
		return r.Headers[i].Key + ": " + p.Excerpt(preview.Take(r.Headers[i].Value))
	})
	return out
}

func recordStage(p preview.Printer, stage string, r *data.Record) SampleStage {
	headers := sampleHeaders(p, r.Headers.Len(), func(i int) string {
		h := r.Headers.At(i)
		return h.Key + ": " + p.Value(h.Schema, h.Value)
	})
	return SampleStage{Stage: stage, Topic: p.Cut(r.Topic), Key: p.Value(r.KeySchema, r.Key),
		Value: p.Value(r.ValueSchema, r.Value), Headers: headers}
}

// sampleHeaders lists as many of n headers as a sample shows.
func sampleHeaders(p preview.Printer, n int, text func(i int) string) string {
	var b strings.Builder
	for i := 0; i < n && b.Len() <= tapShows; i++ {
		if i > 0 {
			b.WriteString(", ")
		}
		b.WriteString(text(i))
	}
	return p.Cut(b.String())
}

// encoded is a record whose key or value can be read only with its schema.
type encoded struct {
	topic      string
	key, value preview.Excerpt
}

// Decoded returns a copy of a finished sample in which show has replaced the previews of keys and values that need
// a schema. It runs on the caller's goroutine, so show may wait for a schema registry.
func (s *Sample) Decoded(unmask bool,
	show func(p preview.Printer, e preview.Excerpt, topic string, isKey bool) string) *Sample {
	out := *s
	if unmask {
		out.Stages = s.unmasked
	}
	out.Stages = slices.Clone(out.Stages)
	for i := range out.Stages {
		if stage, e := &out.Stages[i], out.Stages[i].encoded; e != nil {
			stage.Key = show(s.tap.printer(unmask), e.key, e.topic, true)
			stage.Value = show(s.tap.printer(unmask), e.value, e.topic, false)
		}
	}
	return &out
}
