package pipeline_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
)

// TestTap: a sample shows the record after each transform, or what ended it.
func TestTap(t *testing.T) {
	fails := step(func(*data.Record) (bool, error) { return false, errors.New("no sesame") })
	drops := step(func(*data.Record) (bool, error) { return false, nil })
	nests := step(func(r *data.Record) (bool, error) {
		r.ValueSchema, r.Value = nil, data.OfMap(data.NewStringMap("ada", data.OfInt64(1815)))
		return true, nil
	})
	jvm := &elsewhere{}
	for _, tt := range []struct {
		name           string
		text, tolerant bool
		step           connectors.Transformation
		want           string
	}{
		{"text", true, false, add("2"), `read "v1" transforms.a "v12" transforms.b "v12!"`},
		{"form", false, false, add("2"), `read "x9" transforms.a "x99" transforms.b "x99!"`},
		{"field names", false, false, nests, `read "x9" transforms.a {"ada": 9999} transforms.b "!"`},
		{"a secret", true, false, add("sesame"), `read "v1" transforms.a "v1${s}" transforms.b "v1${s}!"`},
		{"filtered", true, false, drops, `read "v1" transforms.a filtered`},
		{"skipped", true, true, fails, `read "v1" transforms.a skipped no ${s}`},
		{"failed", true, false, fails, `read "v1" transforms.a failed no ${s}`},
		{"elsewhere", true, false, stepThere{add("2"), jvm}, `read "v1" transforms.a "v12" transforms.b "v12!"`},
		{"filtered elsewhere", true, false, stepThere{drops, jvm}, `read "v1" transforms.a filtered`},
		{"skipped elsewhere", true, true, stepThere{fails, jvm}, `read "v1" transforms.a skipped no ${s}`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			tap := &pipeline.Tap{Text: tt.text, Hide: strings.NewReplacer("sesame", "${s}").Replace}
			tap.Look()
			chain := &pipeline.Chain{Errors: &pipeline.Errors{Counters: &pipeline.Counters{}, TolerateAll: tt.tolerant},
				Steps: []pipeline.Step{{Alias: "a", Transform: tt.step}, {Alias: "b", Transform: add("!")}}}
			b := source("v1")
			tap.Begin(b, 0, false)
			if chain.Apply(t.Context(), b) == nil {
				b.EndSample()
			}
			var words []string
			for _, sample := range tap.Look() {
				for _, s := range sample.Stages {
					words = append(words, s.Stage, s.Value+strings.TrimSpace(string(s.Then)+" "+s.Error))
				}
			}
			if got := strings.Join(words, " "); got != tt.want {
				t.Errorf("got  %s\nwant %s", got, tt.want)
			}
		})
	}
}

// TestTapIsBounded: it takes few and short samples while somebody looks, and none otherwise.
func TestTapIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tap, b := &pipeline.Tap{}, source(strings.Repeat("long", 1<<20))
		batch := func() { tap.Begin(b, 0, false); b.EndSample() }
		after := func(d time.Duration) []*pipeline.Sample {
			for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
				batch()
			}
			return tap.Look()
		}
		for i, step := range []struct{ seconds, want int }{{1, 0}, {1, 4}, {4, 20}, {4, 20}, {6, 0}} {
			got := after(time.Duration(step.seconds) * time.Second)
			if len(got) != step.want || len(got) > 0 && len(got[0].Stages[0].Value) > 2010 {
				t.Errorf("look %d: %d samples, want %d short ones", i, len(got), step.want)
			}
		}
	})
}
