package manage

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"github.com/troupeio/troupe/internal/errtext"
)

func applyFlags(fs *pflag.FlagSet, c *call) {
	diffFlags(fs, c)
	waitFlags(fs, c)
	yesFlag(fs, c)
}

func apply(ctx context.Context, c *call) error {
	p, err := makePlan(ctx, c)
	if err != nil {
		return err
	}
	var started []*operation
	var unchanged []string
	var refused error
	for _, ch := range p.changes {
		printIndented(c, ch.Name+"  warning: ", ch.warnings)
		switch {
		case len(ch.errors) > 0:
			started, refused = append(started, notValid(ch.Name, ch.errors)), trouble
		case !ch.isNew() && !ch.reconfigures() && ch.newState == "":
			unchanged = append(unchanged, ch.Name)
		default:
			op, err := beginChange(ctx, c, &ch)
			if err != nil {
				refused = c.report(ctx, ch.Name, err)
			} else {
				started = append(started, op)
			}
		}
		if ctx.Err() != nil {
			break
		}
	}
	outcome := await(ctx, c, started...)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if len(unchanged) > 0 {
		outcome = cmp.Or(reportFailed(ctx, c, unchanged), outcome)
		fmt.Fprintf(c.Out, "%s as in the files already\n", errtext.Count(len(unchanged), "connector"))
	}
	if refused != nil && len(p.pruned) > 0 { // the refused connector may be the successor of a pruned one
		fmt.Fprintf(c.Out, "Not deleted, because a connector was refused: %s\n", strings.Join(p.pruned, ", "))
		return refused
	}
	for _, name := range p.pruned {
		outcome = cmp.Or(c.report(ctx, name, deleteConnector(ctx, c, name)), outcome)
	}
	return cmp.Or(outcome, refused)
}

// notValid returns a finished operation for a configuration that was not sent.
func notValid(name string, errors []string) *operation {
	result := "not valid, and left as it is: " + strings.Join(errors, "; ")
	return &operation{name: name, result: result, err: trouble}
}

// beginChange sends the requests that make a connector match its file. A connector is paused or stopped before it
// gets the new configuration, so that it does not start with it, and is resumed afterwards.
func beginChange(ctx context.Context, c *call, ch *change) (*operation, error) {
	switch {
	case ch.isNew():
		state := running
		if s := ch.StartState(); s != nil {
			state = stateName(*s)
		}
		return beginCreate(ctx, c, ch.Name, ch.Config, state, "created")
	case !ch.reconfigures():
		return beginState(ctx, c, ch.Name, ch.newState, stateRequests[ch.newState].done)
	case ch.newState == "":
		return beginConfig(ctx, c, ch.Name, ch.Config, "changed")
	}
	op := &operation{name: ch.Name, done: "changed and " + stateRequests[ch.newState].done, want: ch.newState,
		reconfigures: true}
	first := func() error { return c.requestState(ctx, ch.Name, ch.newState) }
	second := func() error { return c.requestConfig(ctx, ch.Name, ch.Config) }
	if ch.newState == running {
		first, second = second, first
	}
	return op, op.begin(ctx, c, func() error {
		if err := first(); err != nil {
			return err
		}
		return second()
	})
}

// reportFailed names the connectors that are FAILED, keep restarting or are blocked. Otherwise repeating a failed
// apply would succeed.
func reportFailed(ctx context.Context, c *call, names []string) (outcome error) {
	if c.nowait {
		return nil
	}
	all, err := c.all(ctx, "status", "health")
	if err != nil {
		return err
	}
	for _, name := range names {
		k := all[name]
		if k == nil {
			continue
		}
		if e := k.diagnosis(); e.Health == failed || e.Health == restarting || isBlocked(e) {
			fmt.Fprintf(c.Out, "%s  unchanged; %s: %s\n", name, e.Health, c.filter.line(e.Summary))
			outcome = trouble
		}
	}
	return outcome
}
