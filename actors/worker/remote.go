package worker

import (
	"context"
	"errors"
	"strings"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/hosted"
)

// stage returns what parts that run outside of the worker have in common. It is closed with
// the others of the task.
func (b *builder) stage(p *parts) *connectors.Stage {
	s := &connectors.Stage{Task: b.id, Log: b.common.Log, Config: p.config}
	p.stages = append(p.stages, s)
	return s
}

// close ends what runs outside of the worker.
func (p *parts) close(ctx context.Context) error {
	var failed []error
	for _, s := range p.stages {
		failed = append(failed, s.Close(ctx))
	}
	return errors.Join(failed...)
}

// giveUp closes the parts of a task that could not be made.
func (b *builder) giveUp(p *parts) {
	ctx, cancel := context.WithTimeout(context.Background(), b.common.Grace)
	defer cancel()
	if err := p.close(ctx); err != nil {
		b.common.Log.Warn("closing the transforms and converters failed", "err", err)
	}
}

// openSteps makes the transforms and predicates ready that run outside of the worker.
func openSteps(ctx context.Context, s *connectors.Stage, steps []pipeline.Step) error {
	opened := make(map[connectors.Remote]bool)
	open := func(setting, alias string, part any) error {
		r, ok := part.(connectors.Remote)
		if !ok || opened[r] { // steps can have the same predicate
			return nil
		}
		opened[r] = true
		s.Alias = alias
		if err := openPart(ctx, s, part); err != nil {
			return configurationError(setting, err)
		}
		return nil
	}
	for _, step := range steps {
		if err := open("transforms."+step.Alias+".predicate", strings.TrimSpace(s.Config["transforms."+step.Alias+".predicate"]), step.Predicate); err != nil {
			return err
		}
		if err := open("transforms."+step.Alias, step.Alias, step.Transform); err != nil {
			return err
		}
	}
	return nil
}

// openPart makes a transform, predicate or converter ready if it runs outside of the worker. Those in a plugin host are
// opened later, together, by [builder.host].
func openPart(ctx context.Context, s *connectors.Stage, part any) error {
	if _, later := part.(hosted.Member); later {
		return nil
	}
	if r, ok := part.(connectors.Remote); ok {
		return r.Open(ctx, s)
	}
	return nil
}
