package stats

import "testing"

func TestNoProgress(t *testing.T) {
	var source, sink Metrics
	for i, step := range []struct {
		m    *Metrics
		do   func(m *Metrics)
		want bool
	}{
		{&source, func(m *Metrics) { m.Written.Add(5) }, false},
		{&source, (*Metrics).MarkFailure, true},
		{&source, func(m *Metrics) { m.Polled.Add(1) }, true},
		{&source, func(m *Metrics) { m.Written.Add(1) }, false},

		{&sink, func(m *Metrics) { m.Read.Add(5); m.MarkFailure() }, true},
		{&sink, func(m *Metrics) { m.Read.Add(5); m.Sent.Add(5); m.Active.Store(5) }, true}, // only buffered
		{&sink, func(m *Metrics) { m.Active.Store(4) }, false},
	} {
		if step.do(step.m); step.m.NoProgress() != step.want {
			t.Errorf("step %d: NoProgress is %t", i, !step.want)
		}
	}
}
