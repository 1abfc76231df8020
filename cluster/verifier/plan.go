package verifier

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/actors/verify"
	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/rowcheck"
)

// Sources implements [cluster.Verifier].
func (v *Verifier) Sources(ctx context.Context, sink string) ([]string, error) {
	writers, err := v.writers(ctx, sink)
	return slices.Sorted(maps.Keys(writers)), err
}

// writers returns a sink's topics by the source connectors that write to them.
func (v *Verifier) writers(ctx context.Context, sink string) (map[string][]string, error) {
	config, err := v.sinkConfig(ctx, sink)
	if err != nil {
		return nil, err
	}
	if config, err = v.o.Plugins.Resolve(ctx, config); err != nil {
		return nil, v.o.Plugins.HideSecrets(err)
	}
	s, reads, out := v.o.Configs.Snapshot(), worker.Subscription(config), map[string][]string{}
	for _, name := range s.Connectors() {
		if v.o.Plugins.Kind(s.Config(name)) != string(connectors.SourceKind) {
			continue
		}
		active, _ := v.o.Herder.Topics(ctx, name) // fails without topic tracking
		if topics := slices.DeleteFunc(active, func(t string) bool { return !reads(t) }); len(topics) > 0 {
			out[name] = topics
		} else if subscribesToPrefix(config, strings.TrimSpace(s.Config(name)["topic.prefix"])) {
			out[name] = nil
		}
	}
	return out, nil
}

// subscribesToPrefix reports whether a sink reads the topics of a source's topic.prefix. It finds the sources that
// have sent it no record yet, or whose topics are not tracked.
func subscribesToPrefix(sink map[string]string, prefix string) bool {
	if prefix == "" {
		return false
	}
	if !strings.ContainsAny(prefix[len(prefix)-1:], ".-_") {
		prefix += "."
	}
	settings := commonconfig.Parse(sink)
	names := append(settings.Topics, strings.ReplaceAll(settings.TopicsRegex, `\`, ""))
	return slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, prefix) }) ||
		worker.Reads(sink, prefix+"schema.table")
}

// plan builds the input of the run.
func (j *job) plan(ctx context.Context, parts *worker.VerifyParts) (p verify.Plan, err error) {
	p = verify.Plan{Request: j.status().Request, SpillDir: j.v.o.Worker.SinkBuffers.SpillDir(),
		Foreign: map[string]bool{}, Verified: map[string]time.Time{},
		Progress:  func(r verify.Report) { j.update(func(run *cluster.Verification) { run.Report = r }) },
		Completed: func(t verify.Target) { j.store(ctx, j.entry(targetKey, t.Name, t)) }}
	for _, t := range j.v.Stored(j.name).Targets {
		p.Verified[t.Name] = t.AsOf
	}
	if p.Sink, err = parts.Sink(ctx, j.name, j.configs.Config(j.name)); err != nil {
		return p, err
	}
	p.Shared = neighbors{j, p.Sink.Checker}.sharing
	err = j.addSources(ctx, parts, &p)
	return p, err
}

// addSources adds the sources that can be verified, and notes the topics of the others.
func (j *job) addSources(ctx context.Context, parts *worker.VerifyParts, p *verify.Plan) error {
	writers, err := j.v.writers(ctx, j.name)
	if err != nil {
		return err
	}
	var refusal error
	for _, name := range slices.Sorted(maps.Keys(writers)) {
		source, err := parts.Source(ctx, name, j.configs.Config(name))
		if rowcheck.Refused(err) {
			refusal = fmt.Errorf("source %s: %w", name, err)
			for _, topic := range writers[name] {
				p.Foreign[topic] = true
			}
			if len(writers[name]) > 0 && len(p.Tables) == 0 {
				p.Refused = append(p.Refused, fmt.Sprintf("The rows of %s cannot be verified: %v.", name, err))
			}
			continue
		}
		j.update(func(run *cluster.Verification) { run.Sources = append(slices.Clip(run.Sources), name) })
		if err != nil {
			return fmt.Errorf("source %s: %w", name, err)
		}
		source.Tasks = func() int { return j.v.o.Configs.Snapshot().TaskCount(name) }
		source.Signal = func(ctx context.Context, task int, s capture.Signal) (capture.Response, error) {
			return j.v.signal(ctx, cluster.TaskSignal{Connector: name, Task: task, Signal: s})
		}
		p.Sources = append(p.Sources, source)
	}
	if len(p.Sources) == 0 {
		return cmp.Or(refusal, rowcheck.Refuse("no source connector of this cluster is known to write to its topics"))
	}
	return nil
}
