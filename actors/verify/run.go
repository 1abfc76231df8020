// Package verify compares a sink's destination with the tables of its sources while the pipeline runs.
//
// Each source row passes new instances of both connectors' transforms and converters, and the sink then checks the
// record instead of writing it. A row that is not equal is only a suspect, because its change may be in flight. It
// counts as a difference once Kafka's offsets prove that it was at rest: see [run.round] and [run.confirmExtras].
package verify

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/errtext"
	"github.com/troupeio/troupe/internal/retry"
	"github.com/troupeio/troupe/internal/rowcheck"
)

const (
	chunkRows = 2000
	// maxDifferences bounds the unrepaired rows of a run, and also the repaired and busy rows that its report names.
	maxDifferences = 10_000
	// outageTimeout is how long a call to an unreachable server is repeated.
	outageTimeout = time.Minute
)

var errTooMany = rowcheck.Refuse("the run stopped at %s differences; a snapshot of the tables corrects that many "+
	"missing or changed rows faster than a repair", errtext.Number(maxDifferences))

// Source is a source connector whose topics the sink reads.
type Source struct {
	Name   string
	Reader rowcheck.Reader
	Stages Stages
	// Tasks returns the number of its tasks.
	Tasks func() int
	// Signal sends a signal to one task. The run repeats it after any error but a [rowcheck.Refuse] or a
	// [capture.Refuse].
	Signal func(ctx context.Context, task int, s capture.Signal) (capture.Response, error)
}

// Sink is the connector whose destination is compared.
type Sink struct {
	Checker rowcheck.Checker
	Stages  Stages
	Log     Log
	Ignore  []string // columns
	Reads   func(topic string) bool
}

// Plan is the input of a run. The run calls its functions from one goroutine.
type Plan struct {
	Request
	Sources  []*Source
	Sink     *Sink
	SpillDir string
	// Foreign has the sink's topics to which a connector outside Sources writes.
	Foreign map[string]bool
	// Refused has a sentence about each such connector.
	Refused []string
	// Shared reports whether other sinks write to each of some targets.
	Shared func(ctx context.Context, targets []string) map[string]Sharing
	// Verified has the time of each target's last result. The oldest is compared first.
	Verified map[string]time.Time
	// Progress receives a report after each step.
	Progress func(Report)
	// Completed receives a target that is equal while others are still to be compared.
	Completed func(Target)
}

// run is the state of one call of [Run].
type run struct {
	Plan
	report    Report    // without Rows
	published time.Time // of report.Targets
	started   time.Time
	spill     spill
	tables    []*table
	targets   map[string]*target
	covered   map[string]bool // the topics of the tables that can be verified
	open      []*row          // the unrepaired differences
	closed    []*row          // repaired and busy rows

	followed  Offsets // the records from the run's start to here are in the targets' touched sets
	settled   Offsets // the ends at the last settle
	committed Offsets // the group's offsets at the last settle
}

// Run compares the copy, and repairs it on request. If the cause of ctx is a [rowcheck.Refuse], it becomes the reason
// of the incomplete report.
func Run(ctx context.Context, p Plan) Report {
	p.Foreign = maps.Collect(maps.All(p.Foreign))
	r := &run{Plan: p, report: Report{State: StateRunning}, started: time.Now().UTC(), spill: spill{dir: p.SpillDir},
		targets: map[string]*target{}, covered: map[string]bool{}}
	r.report.Refused = slices.Clone(p.Refused)
	defer r.spill.close()
	err := r.execute(ctx)
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return r.conclude(err)
}

func (r *run) execute(ctx context.Context) (err error) {
	defer func() {
		if v := recover(); v != nil { // of a plugin
			err = pipeline.Recovered(v)
		}
	}()
	if err := r.chooseTables(ctx); err != nil || len(r.tables) == 0 {
		return err
	}
	// Without this settle, every row of a backlog would become a suspect.
	if err := r.settle(ctx); err != nil {
		return err
	}
	r.followed = r.settled
	for _, t := range r.tables {
		if err := r.verifyTable(ctx, t); err != nil {
			return err
		}
	}
	if err := r.findExtras(ctx); err != nil {
		return err
	}
	return r.resolve(ctx)
}

// doing publishes the progress.
func (r *run) doing(activity string) {
	r.report.Activity = activity
	if time.Since(r.published) >= time.Duration(len(r.targets))*time.Millisecond { // there may be thousands
		r.report.Targets, r.published = r.results(StateRunning), time.Now()
	}
	r.Progress(r.report)
}

func (r *run) results(unfinished State) (out []Target) {
	for _, g := range r.sortedTargets() {
		out = append(out, g.result(unfinished))
	}
	return out
}

func (r *run) sortedTargets() []*target {
	return slices.SortedFunc(maps.Values(r.targets), func(a, b *target) int { return cmp.Compare(a.Name, b.Name) })
}

// conclude returns the final report of a run that ended with err.
func (r *run) conclude(err error) Report {
	out := r.report
	out.State, out.Activity, out.Finished = StateIncomplete, "", err == nil && len(r.tables) > 0
	switch {
	case rowcheck.Refused(err):
		out.Reason = err.Error()
	case err != nil:
		out.Reason, out.Error = "an error occurred while "+r.report.Activity, errtext.Line("", err)
	case len(out.Refused) > 0:
		out.Reason = "some tables cannot be verified"
	default:
		out.State = StateEqual
	}
	if len(r.open) > 0 && (err == nil || errors.Is(err, errTooMany)) {
		out.State = StateDifferent
	}
	out.Targets = r.results(StateIncomplete)
	for _, w := range slices.Concat(r.open, r.closed) {
		out.Rows = append(out.Rows, w.Row)
	}
	return out
}

// persist calls f, and repeats it while a server is unreachable.
func persist(ctx context.Context, f func() error) error {
	var since time.Time
	for {
		err := f()
		if err == nil || kafkaclient.ClassOfOwn(err) != connectors.Transient {
			return err
		}
		if since = cmp.Or(since, time.Now()); time.Since(since) > outageTimeout || !retry.Sleep(ctx, time.Second) {
			return err
		}
	}
}

// include appends the elements that list lacks.
func include[T comparable](list []T, elements ...T) []T {
	for _, e := range elements {
		if !slices.Contains(list, e) {
			list = append(list, e)
		}
	}
	return list
}
