package inspect

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/diagnose"
	"github.com/troupeio/troupe/cluster/store"
)

// How long a request waits for the counts of dead-letter records and the database queries that it has started.
const (
	countWaitOne = 2 * time.Second
	countWaitAll = 300 * time.Millisecond
)

// Explain implements [cluster.Watcher].
func (in *Inspector) Explain(ctx context.Context, name string) (cluster.Explanation, error) {
	in.o.Herder.CatchUpIfUnknown(ctx, name)
	s := in.o.Configs.Snapshot()
	if !s.Contains(name) {
		return cluster.Explanation{}, cluster.Errorf(404, "Connector %s not found", name)
	}
	reports, silent, err := in.Reports(ctx, name)
	if err != nil {
		return cluster.Explanation{}, err
	}
	all, err := in.diagnose(ctx, s, []string{name}, reports, silent, countWaitOne)
	if err != nil {
		return cluster.Explanation{}, err
	}
	all[name].Warnings = append(all[name].Warnings, in.o.Plugins.Warnings(ctx, s.Config(name))...)
	if in.o.Notes != nil {
		all[name].Notes = append(all[name].Notes, in.o.Notes(name)...)
	}
	return *all[name], nil
}

// ExplainAll implements [cluster.Watcher].
func (in *Inspector) ExplainAll(ctx context.Context, reports []cluster.TaskReport,
	silent []string) (map[string]*cluster.Explanation, error) {
	s := in.o.Configs.Snapshot()
	in.letterCounts.retain(s.Contains)
	in.failedLags.retain(s.Contains)
	in.databases.retain(s.Contains)
	in.risks.retain(s.Contains)
	in.passed.retain(s.Contains)
	return in.diagnose(ctx, s, s.Connectors(), reports, silent, countWaitAll)
}

// diagnose gathers the facts of some connectors and diagnoses each one.
func (in *Inspector) diagnose(ctx context.Context, s *store.Snapshot, names []string, reports []cluster.TaskReport,
	silent []string, countWait time.Duration) (map[string]*cluster.Explanation, error) {
	shared, units := diagnose.Cluster{Silent: silent}, make(map[string][]cluster.UnitView)
	if in.o.Cluster != nil {
		view, err := in.o.Cluster.View(ctx)
		if err != nil {
			return nil, err
		}
		shared.Leader, shared.Standstill = view.Leader, view.Standstill
		shared.Links = in.NodeProblems(ctx, false).Links
		for _, u := range view.Units {
			units[u.Unit.Connector] = append(units[u.Unit.Connector], u)
		}
	}
	reportsOf := make(map[string][]cluster.TaskReport)
	for _, r := range reports {
		reportsOf[r.Connector] = append(reportsOf[r.Connector], r)
	}
	facts := make([]diagnose.Facts, len(names))
	var counts []<-chan struct{}
	risksOf := in.risks.of(in.o.Plugins, s)
	for i, name := range names {
		facts[i] = in.facts(ctx, s, name)
		facts[i].Risks = risksOf(name)
		facts[i].Reports, facts[i].Units, facts[i].Cluster = reportsOf[name], units[name], shared
		counts = append(counts, in.countLetters(s, name, reportsOf[name]),
			in.databases.examine(s, name, reportsOf[name]), in.readPassed(&facts[i]))
	}
	in.addInstances(ctx, facts, silent)
	await(ctx, countWait, counts...)
	out := make(map[string]*cluster.Explanation, len(names))
	for _, f := range facts {
		f.DeadLetters, f.Database = in.countedLetters(s, f.Name), in.databases.result(s, f.Name, f.Reports)
		f.HasPassed = in.hasPassed(&f)
		out[f.Name] = new(diagnose.Explain(f))
	}
	return out, nil
}

// facts returns the facts of a connector that this node has read from the internal topics.
func (in *Inspector) facts(ctx context.Context, s *store.Snapshot, name string) diagnose.Facts {
	config, applied := s.Config(name), s.AppliedConfig(name)
	f := diagnose.Facts{Name: name, Kind: in.o.Plugins.Kind(config), Config: config, Tasks: len(s.Tasks(name)),
		Outdated: applied != nil && !maps.Equal(applied, config), Changed: s.ConfigTime(name), Now: time.Now(),
		Events: sync.OnceValue(func() []cluster.Event { return in.o.History.Of(name) })}
	if at := s.TasksTime(name); at.After(f.Changed) {
		f.Changed = at
	}
	f.Target, _ = s.TargetState(name)
	f.Losses, f.Dismissals = in.o.Findings.Of(name)
	if status, err := in.o.Herder.Status(ctx, name); err == nil {
		f.Status = &status
	}
	return f
}
