package node

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/telemetry"
	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/inspect"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/finding"
)

// local implements [inspect.Local] on this node's worker.
type local struct {
	work   *worker.Worker
	states *telemetry.States
	rates  *telemetry.Rates
	hide   func(string) string
}

var _ inspect.Local = local{}

// Reports implements [inspect.Local].
func (h local) Reports(connector string) []cluster.TaskReport {
	now := time.Now()
	out := []cluster.TaskReport{}
	for _, t := range h.work.Tasks() {
		if connector == "" || t.ID.Connector == connector {
			out = append(out, h.report(t, now))
		}
	}
	return out
}

// Instances implements [inspect.Local].
func (h local) Instances() []cluster.InstanceReport {
	out := []cluster.InstanceReport{}
	for _, c := range h.work.Connectors() {
		if p := c.Problem.Load(); p != nil && p.Advice.Cause != "" {
			out = append(out, cluster.InstanceReport{Connector: c.Name, State: p.State,
				Text: h.hide(p.Advice.Short(p.Text)), Advice: h.hideAdvice(p.Advice)})
		}
	}
	return out
}

// Tap implements [inspect.Local].
func (h local) Tap(ctx context.Context, connector string, unmask bool) []*pipeline.Sample {
	return h.work.Tap(ctx, connector, unmask)
}

// Previews implements [inspect.Local].
func (h local) Previews(config map[string]string) *worker.Previews { return h.work.Previews(config) }

func (h local) report(t *worker.TaskInfo, now time.Time) cluster.TaskReport {
	m := t.Metrics
	state, since := h.states.Since(t.ID)
	r := cluster.TaskReport{Connector: t.ID.Connector, Task: t.ID.Task, State: strings.ToUpper(state), Since: instant(since),
		Rate: h.rates.Of(m), Records: telemetry.Done(m), InFlight: m.Active.Load(), Skipped: m.Skipped.Load(), Errors: m.Errors.Load(),
		Retries: m.Retries.Load() + m.PutRetries.Load(), Restarts: m.Restarts.Load(), Failures: []cluster.FailureReport{}}
	r.Waiting = h.hide(h.states.Waiting(t.ID))
	for _, w := range t.History.Waits() {
		r.Waits = append(r.Waits,
			cluster.WaitReport{Text: h.hide(w.Advice.Short(w.Text)), Since: w.Since.UTC(), Advice: h.hideAdvice(w.Advice)})
	}
	// The outcomes are read before the input, so that they never exceed it.
	r.Written, r.Filtered, r.FilteredBy = new(m.Delivered()), m.Filtered.Load(), m.Droppers()
	r.Read, r.DeadLetterFailures = new(m.Polled.Load()+m.Read.Load()), m.DLQFailures.Load()
	r.NoProgress = m.NoProgress()
	if ms := m.StalledSince.Load(); ms > 0 {
		r.StalledAt = instant(time.UnixMilli(ms))
	}
	if n := m.BatchTime.Count.Load(); n > 0 {
		r.BatchMs = float64(m.BatchTime.Sum.Load()) / float64(n) / 1e6
	}
	switch t.Kind {
	case connectors.SinkKind:
		r.Partitions = int(m.Partitions.Load())
		r.LagRecords, r.LagSeconds = m.Lag.Total()
		r.EmptyTopics = m.Lag.Empty()
		if topics := commonconfig.Parse(t.Config).Topics; len(topics) != 1 || strings.Contains(topics[0], "$") {
			r.TopicLags = m.Lag.ByTopic()
		}
	case connectors.SourceKind:
		if ms := m.Newest.Load(); ms > 0 {
			seconds := max(0, now.Sub(time.UnixMilli(ms)).Seconds())
			r.NewestSeconds = &seconds
		}
	}
	failures, next := t.History.Last()
	for _, f := range failures {
		r.Failures = append(r.Failures, cluster.FailureReport{First: f.First.UTC(), At: f.At.UTC(), Count: f.Count, Then: string(f.Then), Exception: f.Exception, Message: h.hide(f.Advice.Short(f.Text)), Setting: f.Setting,
			Stage: string(f.Stage), Class: f.Class, Record: h.hide(f.Record), Sample: f.Sample,
			Advice: h.hideAdvice(f.Advice)})
	}
	r.RestartAt = instant(next)
	if parts := t.Parts.Load(); parts != nil {
		r.ClassNote = h.hide(parts.ClassNote)
	}
	if published := m.Published.Load(); published != nil {
		for _, risk := range published.Risks.List() {
			r.Risks = append(r.Risks, risk.Hide(h.hide))
		}
		r.Capture = captureReport(&published.Board, r.Risks)
		r.LastCommit = instant(published.Board.LastCommit())
	}
	return r
}

// captureReport returns the report of a change data capture task with its risks as warnings, or nil for another task.
func captureReport(board *capture.Board, risks []finding.Entry) *capture.Report {
	report := board.Report()
	if report == nil {
		return nil
	}
	for _, risk := range risks {
		w := cluster.WarningOf(risk)
		report.Warnings = append(report.Warnings, capture.Warning{Setting: w.Setting, Message: w.Message})
	}
	return report
}

// hideAdvice removes the values of config providers.
func (h local) hideAdvice(a advice.Advice) advice.Advice {
	a.Cures = slices.Clone(a.Cures)
	for i, c := range a.Cures {
		a.Cures[i] = c.Hide(h.hide)
	}
	return a
}

func instant(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	t = t.UTC()
	return &t
}

// At implements [inspect.Local].
func (h local) At(ctx context.Context, name string, config map[string]string, list []cluster.PartitionLag,
	when time.Time) error {
	parts := make([]connectors.TopicPartition, len(list))
	for i, p := range list {
		parts[i] = p.TopicPartition
	}
	offsets, err := h.work.At(ctx, name, config, parts, when)
	if err != nil {
		return err
	}
	for i := range list {
		if at, ok := offsets[list[i].TopicPartition]; ok {
			list[i].At = &at
		}
	}
	return nil
}

// Behind implements [inspect.Local].
func (h local) Behind(ctx context.Context, name string, config map[string]string,
	committed map[connectors.TopicPartition]int64) ([]cluster.PartitionLag, error) {
	list, err := h.work.Behind(ctx, name, config, committed)
	if err != nil {
		return nil, err
	}
	out := make([]cluster.PartitionLag, len(list))
	for i, b := range list {
		out[i] = cluster.PartitionLag{TopicPartition: b.TopicPartition, Committed: -1, End: b.End,
			Records: b.Records, Seconds: b.Seconds}
		if at, ok := committed[b.TopicPartition]; ok {
			out[i].Committed = at
		}
	}
	return out, nil
}
