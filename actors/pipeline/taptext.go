package pipeline

import (
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/errtext"
	"github.com/troupeio/troupe/internal/preview"
)

// tapShows is how many bytes of a key, a value or all headers a sample shows.
const tapShows = 2000

func (t *Tap) printer() preview.Printer {
	return preview.Printer{Text: t.Text, Hide: t.Hide, Limit: tapShows}
}

func (t *Tap) ofRaw(stage string, r *Raw) SampleStage {
	p, key, value := t.printer(), preview.Take(r.Key), preview.Take(r.Value)
	out := SampleStage{Stage: stage, Topic: p.Cut(r.Topic), Key: p.Excerpt(key), Value: p.Excerpt(value)}
	if key.NeedsSchema() || value.NeedsSchema() {
		out.encoded = &encoded{strings.Clone(r.Topic), key, value}
	}
	out.Headers = t.headers(len(r.Headers), func(i int) string {
		return r.Headers[i].Key + ": " + p.Excerpt(preview.Take(r.Headers[i].Value))
	})
	return out
}

func (t *Tap) ofRecord(stage string, r *data.Record) SampleStage {
	p := t.printer()
	headers := t.headers(r.Headers.Len(), func(i int) string {
		h := r.Headers.At(i)
		return h.Key + ": " + p.Value(h.Schema, h.Value)
	})
	return SampleStage{Stage: stage, Topic: p.Cut(r.Topic), Key: p.Value(r.KeySchema, r.Key),
		Value: p.Value(r.ValueSchema, r.Value), Headers: headers}
}

// headers lists as many of n headers as a sample shows.
func (t *Tap) headers(n int, text func(i int) string) string {
	var b strings.Builder
	for i := 0; i < n && b.Len() <= tapShows; i++ {
		if i > 0 {
			b.WriteString(", ")
		}
		b.WriteString(text(i))
	}
	return t.printer().Cut(b.String())
}

func (t *Tap) ofError(err error) string {
	p := t.printer()
	return p.Cut(p.Message(errtext.Line("", err)))
}

// encoded is a record whose key or value can be read only with its schema.
type encoded struct {
	topic      string
	key, value preview.Excerpt
}

// Decoded returns a copy of a finished sample in which show has replaced the previews of keys and values that need
// a schema. It runs on the caller's goroutine, so show may wait for a schema registry.
func (s *Sample) Decoded(show func(p preview.Printer, e preview.Excerpt, topic string, isKey bool) string) *Sample {
	out := *s
	out.Stages = slices.Clone(s.Stages)
	for i := range out.Stages {
		if stage, e := &out.Stages[i], out.Stages[i].encoded; e != nil {
			stage.Key = show(s.tap.printer(), e.key, e.topic, true)
			stage.Value = show(s.tap.printer(), e.value, e.topic, false)
		}
	}
	return &out
}
