package cmd

import (
	"context"
	"fmt"
	"time"

	"github.com/troupeio/troupe/cluster/node"
)

// The bound on failures of a node's core: so many within such a time and the process
// ends, since making it again does not help.
const (
	maxFailures   = 3
	failureWindow = time.Minute
)

// exitGaveUp is the exit code of a process whose core failed too often.
const exitGaveUp = 1

// wait returns when the process is told to end, or with the error that ends it. Until
// then it makes the core again when a part of it fails.
func (p *process) wait(ctx context.Context) error {
	p.notify(serviceReady)
	defer p.notify(serviceStopping)
	defer p.feedWatchdog(ctx, p.responds)()
	for {
		select {
		case <-ctx.Done():
			return nil
		case err := <-p.failed:
			return err
		case err := <-p.core.Load().Failed():
			if err := p.rebuild(ctx, err); err != nil || ctx.Err() != nil {
				return err
			}
		}
	}
}

// rebuild stops the core and makes it again, from what its topics hold. REST requests
// wait meanwhile. The error ends the process; there is none when ctx ends first.
func (p *process) rebuild(ctx context.Context, cause error) error {
	for {
		if node.Hopeless(cause) {
			return cause
		}
		now := time.Now()
		if p.failures.add(now) {
			return &fatal{exitGaveUp, fmt.Errorf("a part of the worker failed %d times within %s, so the worker gives up; the last failure: %w", maxFailures, failureWindow, cause)}
		}
		p.log.Error("A part of the worker failed; stores, herder and worker are made again from the internal topics", "err", cause)
		p.gate.Shut()
		if c := p.core.Swap(nil); c != nil {
			if err := c.Stop(time.Second); err != nil {
				p.log.Warn("stopping what failed left something undone", "err", err)
			}
		}
		err := p.startCore(ctx)
		if err == nil {
			p.log.Info("The worker runs again", "after", time.Since(now).Round(time.Millisecond))
			return nil
		}
		if ctx.Err() != nil {
			return nil
		}
		cause = err
	}
}

// failures are the times of the latest failures, oldest first.
type failures []time.Time

// add counts a failure and reports whether it is one too many.
func (f *failures) add(now time.Time) bool {
	recent := (*f)[:0]
	for _, t := range *f {
		if now.Sub(t) < failureWindow {
			recent = append(recent, t)
		}
	}
	*f = append(recent, now)
	return len(*f) >= maxFailures
}
