package diagnose

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/finding"
)

func TestAppliedCureIsNotOfferedAgain(t *testing.T) {
	const keep = "value.converter.replace.null.with.default"
	at := time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC)
	nulls := connectors.Finding{Code: finding.NullReplaced, Subject: "shop.public.orders.status in value.converter",
		Cure: finding.KeepNulls(keep, "false"), First: at, Last: at}
	text := connectors.Finding{Code: finding.TextReplaced, Cure: advice.Edit("Set encoding.", "encoding"), First: at,
		Last: at}
	for name, c := range map[string]struct {
		loss     connectors.Finding
		value    string // of keep
		captures bool
		changed  time.Duration // when encoding was changed, after the loss
		action   advice.Action
		tables   []string
	}{
		"not applied":       {loss: nulls, value: "true", action: advice.ActionSet},
		"applied in a sink": {loss: nulls, value: "false "},
		"applied in a capture": {loss: nulls, value: "false", captures: true, action: advice.ActionSnapshot,
			tables: []string{"public.orders"}},
		"edited before the loss": {loss: text, changed: -time.Minute, action: advice.ActionEdit},
		"edited after the loss":  {loss: text, changed: time.Minute},
	} {
		f := Facts{Name: "c", Kind: "source", Target: connectors.Paused, Now: at.Add(time.Hour),
			Changed: at.Add(time.Minute),
			Config:  map[string]string{"topic.prefix": "shop", keep: c.value},
			Losses:  []finding.Entry{finding.NewEntry(finding.Loss, c.loss)},
			Events: func() []cluster.Event {
				return []cluster.Event{{What: "changed", Text: "encoding, file", At: at.Add(c.changed)}}
			}}
		if c.captures {
			f.Reports = []cluster.TaskReport{{Capture: &capture.Report{Signals: true}}}
		}
		e := Explain(f)
		cure, applied := e.Findings[0].Cure, c.action != c.loss.Cure.Action
		if e.Healthy || cure.Action != c.action || !slices.Equal(cure.Tables, c.tables) ||
			strings.Contains(cure.Text, "then dismiss") != applied {
			t.Errorf("%s: %s, with the cure %+v", name, e.Health, cure)
		}
	}
}
