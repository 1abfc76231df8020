package verifier

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/troupeio/troupe/actors/verify"
	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// allTables is the subject of a capture's losses that concern every table.
const allTables = "the captured tables"

// updateFindings clears the losses that a run has disproved, and raises one for each target that differs.
func (j *job) updateFindings(ctx context.Context, run cluster.Verification) error {
	if len(run.Targets) == 0 {
		return nil
	}
	errs := []error{j.v.o.Findings.Refresh(ctx),
		j.clear(ctx, j.name, func(f connectors.Finding) bool { return clearsSinkLoss(run.Report, f) })}
	for _, source := range run.Sources {
		errs = append(errs, j.clear(ctx, source, func(f connectors.Finding) bool {
			return clearsSourceLoss(run.Report, source, f, j.otherSinks(ctx))
		}))
	}
	losses := j.v.o.Findings.Recorder(connectors.TaskID{Connector: j.name, Task: -1},
		j.v.o.Log.With("connector", j.name))
	for _, t := range run.Targets {
		if t.State == verify.StateDifferent {
			raise(losses, t)
		}
	}
	return errors.Join(append(errs, losses.AwaitLosses(ctx))...)
}

// raise reports a target's differences. They replace those of earlier runs instead of adding to them.
func raise(losses *finding.Recorder, t verify.Target) {
	f := connectors.Finding{Code: finding.CopyDiffers, Subject: t.Name, Count: t.Counts.Sum(verify.Differences...),
		Message: "Rows of " + t.Name + " differ from the source: " + t.Counts.Describe(verify.Differences...) + ".",
		Cure:    advice.Cure{Action: advice.ActionRepair, Text: "Have the source send these rows again."}}
	if t.Counts.Sum(verify.Missing, verify.Changed, verify.Extra) == 0 {
		f.Cure = advice.Outside("Change the target's key or columns so that it can hold these rows, and verify again.")
	}
	if !slices.ContainsFunc(losses.Losses(), func(old connectors.Finding) bool { return old.Message == f.Message }) {
		losses.ResolveLoss(f.Code, f.Subject)
		losses.ReportLoss(f)
	}
}

func (j *job) clear(ctx context.Context, connector string, cured func(connectors.Finding) bool) error {
	var ids []string
	losses, _ := j.v.o.Findings.Of(connector)
	for _, e := range losses {
		if cured(e.Finding) {
			ids = append(ids, e.ID)
		}
	}
	return j.v.o.Findings.Dismiss(ctx, connector, ids, nil)
}

// otherSink is a further reader of a source's topics, with its stored results.
type otherSink struct {
	reads   func(topic string) bool
	targets []verify.Target
}

func (j *job) otherSinks(ctx context.Context) (sinks []otherSink) {
	s := j.v.o.Configs.Snapshot()
	for _, name := range s.Connectors() {
		if name == j.name || j.v.o.Plugins.Kind(s.Config(name)) == string(connectors.SourceKind) {
			continue
		}
		reads := worker.Subscription(s.Config(name))
		active, _ := j.v.o.Herder.Topics(ctx, name) // for a subscription behind a config provider
		sinks = append(sinks, otherSink{targets: j.v.Stored(name).Targets,
			reads: func(topic string) bool { return reads(topic) || slices.Contains(active, topic) }})
	}
	return sinks
}

// disproved reports whether a loss concerns some of the targets, and each of these was found equal afterwards.
func disproved(f connectors.Finding, targets []verify.Target, concerns func(verify.Target) bool) bool {
	return slices.ContainsFunc(targets, concerns) &&
		!slices.ContainsFunc(targets, func(t verify.Target) bool { return concerns(t) && !disproves(t, f) })
}

// disproves reports whether a target was equal after a loss, in every respect that the loss can affect.
func disproves(t verify.Target, f connectors.Finding) bool {
	switch {
	case t.State != verify.StateEqual:
		return false
	case f.Code == finding.CopyDiffers:
		return true
	case !f.Last.Before(t.AsOf):
		return false
	case f.Code == finding.DeletesMissed || f.Code == finding.ChangeDropped:
		return t.ExtrasSkipped == "" && t.Counts[verify.Kept] == 0
	case f.Code == finding.ValueUnavailable: // further updates do not restore the value of a busy row
		return t.ValuesSkipped == "" && t.Counts[verify.Busy] == 0
	case f.Code == finding.RowsMissing:
		return t.ValuesSkipped == ""
	}
	return t.ValuesSkipped == "" && t.ExtrasSkipped == "" // any change may have been lost
}

func clearsSinkLoss(r verify.Report, f connectors.Finding) bool {
	topic := f.Subject
	switch f.Code {
	case finding.CopyDiffers, finding.RowsMissing, finding.DeletesMissed:
		return disproved(f, r.Targets, func(t verify.Target) bool { return t.Name == f.Subject })
	case finding.ValueUnavailable: // a JDBC sink names its table and a partition, a search sink the source's table
		return disproved(f, r.Targets, func(t verify.Target) bool {
			return strings.HasPrefix(f.Subject, t.Name+" from ") ||
				slices.ContainsFunc(t.Tables, func(table verify.Table) bool { return table.Name == f.Subject })
		})
	case finding.RecordsDeleted, finding.LogTruncated, finding.RecordsSkipped, finding.DocumentsDropped:
		topic = topic[:max(0, strings.LastIndex(topic, "-"))]
	case finding.TopicRecreated, finding.ChangeDropped:
	default:
		return false
	}
	return r.Finished && disproved(f, r.Targets, func(t verify.Target) bool { return slices.Contains(t.Topics, topic) })
}

// clearsSourceLoss reports whether all sinks of the tables that a loss concerns are equal.
func clearsSourceLoss(r verify.Report, source string, f connectors.Finding, others []otherSink) bool {
	concerned := slices.DeleteFunc(slices.Clone(r.Captured), func(table verify.Table) bool {
		return table.Source != source || !concernsTable(f, table, r.Targets)
	})
	for _, table := range concerned {
		holds := func(t verify.Target) bool { return slices.Contains(t.Tables, table) }
		if !disproved(f, r.Targets, holds) {
			return false
		}
		for _, other := range others {
			if slices.ContainsFunc(topicsOf(table, r.Targets), other.reads) && !disproved(f, other.targets, holds) {
				return false
			}
		}
	}
	return r.Finished && len(concerned) > 0
}

// concernsTable reports whether a source's loss is about missing or stale rows of a table.
func concernsTable(f connectors.Finding, table verify.Table, targets []verify.Target) bool {
	switch f.Code {
	case finding.RowsMissing, finding.DeletesMissed, finding.RowsBelowPosition:
		return f.Subject == table.Name || f.Subject == allTables
	case finding.ChangeDropped:
		return slices.Contains(topicsOf(table, targets), f.Subject)
	}
	return f.Code == finding.RecordsSkipped // its subject is a stage, which all tables pass
}

func topicsOf(table verify.Table, targets []verify.Target) (topics []string) {
	for _, t := range targets {
		if slices.Contains(t.Tables, table) {
			topics = append(topics, t.Topics...)
		}
	}
	return topics
}
