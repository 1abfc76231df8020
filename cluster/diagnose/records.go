package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

const (
	// skipMemory is how long skipped records that no queue keeps make a connector unhealthy.
	skipMemory = time.Hour
	// QueueDelay is how long a skipped record may take to appear in the dead letter queue.
	QueueDelay = 2 * time.Second
)

// lastSkip returns the latest failure of a skipped record within skipMemory, and its task. Both are nil if there is
// none.
func (f *Facts) lastSkip() (last *cluster.FailureReport, task *cluster.TaskReport) {
	for i := range f.Reports {
		for _, failure := range f.Reports[i].Failures {
			recent := failure.Then == thenSkipped && f.Now.Sub(failure.At) < skipMemory
			if recent && (last == nil || failure.At.After(last.At)) {
				last, task = &failure, &f.Reports[i]
			}
		}
	}
	return last, task
}

// skipping explains records that await replay, or that were skipped recently and are not known to be replayed.
func (f *Facts) skipping(findings []finding.Entry) *cluster.Reason {
	last, task := f.lastSkip()
	letters, sum := f.DeadLetters, f.totals()
	replay := advice.Cure{Action: advice.ActionReplay,
		Text: "When the cause is fixed, replay the dead-letter records. Those that fail again stay in the queue."}
	// A source whose queue is unusable runs without it. A sink fails instead, so its queue is only not counted yet.
	queued := f.config().common().DeadLetters.Topic != "" && f.Kind == string(connectors.SinkKind)
	var r *cluster.Reason
	switch {
	case letters != nil && letters.Count > 0:
		count := counted(letters.Count, "dead-letter record awaits", "dead-letter records await")
		if letters.Capped {
			count = "At least " + count
		}
		if last != nil {
			r = f.ofFailure(cluster.HealthSkipping, *last)
			r.Cures = append(r.Cures, replay)
		} else { // the configuration may have been corrected since
			r = f.ofFailure(cluster.HealthSkipping, letters.Newest)
			r.Cures = slices.Insert(r.Cures, 0, replay)
		}
		if len(letters.FailedAgain) > 0 {
			r.Cures = append(r.Cures, advice.Cure{Action: advice.ActionDiscard, Letters: letters.FailedAgain,
				Text: "If the records that failed again at a replay are not needed, discard them. " +
					"They will never be written."})
		}
		r.What = strings.TrimSuffix(count+" replay: "+r.What, ": ")
	case last == nil:
		return nil
	case letters == nil && !queued && task.Written != nil && !slices.ContainsFunc(findings, isSkipLoss):
		return nil // the loss was dismissed; a node of an earlier release reports neither Written nor losses
	case letters != nil && letters.At.Sub(last.At) >= QueueDelay && sum.unqueued == 0:
		return nil
	default:
		r = f.ofFailure(cluster.HealthSkipping, *last)
		r.What = counted(max(sum.skipped, int64(last.Count)), "record was", "records were") + " skipped: " + r.What
		switch {
		case f.config().common().DeadLetters.Topic == "":
			r.Next = "errors.tolerance=all skips such records, and no dead letter queue keeps them."
		case sum.unqueued > 0:
			r.Next = counted(sum.unqueued, "record", "records") + " could not be written to the dead letter queue."
		default:
			r.Cures = append(r.Cures, replay)
		}
	}
	if !r.Of.At.IsZero() {
		r.Since = &r.Of.At
	}
	if task != nil {
		r.Task, r.Worker = &task.Task, task.Worker
	}
	return r
}

// manyRecords is the number of dropped records above which the records in flight no longer prevent a verdict.
const manyRecords = 10_000

// DropsAll reports whether the tasks have dropped every record that they have read since they started.
func (f *Facts) DropsAll() bool {
	sum := f.totals()
	open := sum.read - sum.filtered - sum.skipped
	return sum.filtered > 0 && sum.passed == 0 && sum.complete &&
		(open <= 0 || sum.filtered >= manyRecords && open <= sum.filtered/10)
}

// filtering explains a connector whose transforms have never passed a record.
func (f *Facts) filtering() *cluster.Reason {
	if f.HasPassed || !f.DropsAll() {
		return nil
	}
	sum := f.totals()
	var droppers, settings []string
	for _, alias := range f.config().common().Transforms {
		if len(sum.droppers) == 0 || slices.Contains(sum.droppers, alias) {
			droppers = append(droppers, "transforms."+alias)
			settings = append(settings, f.config().transformSettings("transforms."+alias)...)
		}
	}
	r := &cluster.Reason{State: "RUNNING", Health: cluster.HealthFiltering, Cause: advice.Filtered}
	subject := strings.Join(droppers, " and ") + " have"
	switch len(droppers) {
	case 0:
		subject, settings = "A consumer interceptor has", []string{"consumer.override.interceptor.classes"}
	case 1:
		subject, r.Stage = droppers[0]+" has", droppers[0]
	}
	r.What = fmt.Sprintf("%s dropped every record: %s read, %s filtered, none written.",
		subject, number(sum.read), number(sum.filtered))
	r.Cures = []advice.Cure{
		advice.Edit("If that is not intended, correct "+alternatives(settings)+
			". Dropped records are read again only after a reset of the offsets.", settings...),
		{Text: "Follow sample records through the transforms.", Action: advice.ActionTap}}
	return r
}

// totals are sums over the reports of a connector's tasks.
type totals struct {
	read, filtered, skipped, inFlight int64
	passed                            int64 // records that a sink's plugin or Kafka has received
	written                           int64 // records that the destination has accepted
	unqueued                          int64 // skipped records that the dead letter queue refused
	rate                              float64
	droppers                          []string
	complete                          bool // every task has reported all counts
}

func (f *Facts) totals() totals {
	sum := totals{complete: f.allReported()}
	for _, r := range f.Reports {
		if r.Read == nil {
			sum.complete = false
		} else {
			sum.read += *r.Read
		}
		sum.passed += r.Records
		sum.written += *cmp.Or(r.Written, &r.Records)
		sum.filtered += r.Filtered
		sum.skipped += r.Skipped
		sum.inFlight += r.InFlight
		sum.unqueued += r.DeadLetterFailures
		sum.rate += r.Rate
		sum.droppers = append(sum.droppers, r.FilteredBy...)
	}
	return sum
}

// flow describes a connector without problems. It states only what was measured. quoted is the error in it, if any.
func (f *Facts) flow() (text, quoted string) {
	sum := f.totals()
	if f.Kind == string(connectors.SinkKind) {
		text = f.sinkFlow(sum)
	} else {
		text = f.sourceFlow(sum)
	}
	if sum.filtered > 0 {
		text += " Transforms have dropped " + counted(sum.filtered, "record", "records") + "."
	}
	for i := range f.Reports {
		failure := lastFailure(&f.Reports[i])
		if f.Reports[i].NoProgress && failure != nil && failure.Then == thenRestarts {
			return fmt.Sprintf("%s Task %d has moved no record since it failed %s ago: %s", text, f.Reports[i].Task,
				duration(f.Now.Sub(failure.At)), sentence(failure.Message)), clause(failure.Message)
		}
	}
	return text, ""
}

func (f *Facts) hasPartitions() bool {
	return slices.ContainsFunc(f.Reports, func(r cluster.TaskReport) bool { return r.Partitions > 0 })
}

// joining reports whether a sink has no partitions yet, so that it has not shown that it works.
func (f *Facts) joining(sum totals) bool {
	lag, _ := cluster.TotalLag(f.Reports)
	return f.Kind == string(connectors.SinkKind) && lag == nil && !f.hasPartitions() && sum.complete && sum.rate == 0
}

func (f *Facts) sinkFlow(sum totals) string {
	lag, _ := cluster.TotalLag(f.Reports)
	switch {
	case f.joining(sum):
		return "It runs, and is joining its consumer group."
	case lag == nil || !f.allReported():
		return "It runs at " + rate(sum.rate) + ". Its lag is unknown."
	case *lag > 0:
		text := "It runs at " + rate(sum.rate) + ", " + counted(*lag, "record", "records") + " behind."
		if limits := f.config().settingsLike(throttleSettings, ""); len(limits) > 0 {
			text += " " + alternatives(limits) + " limits its rate."
		}
		return text
	case sum.rate > 0:
		return "It runs at " + rate(sum.rate) + " and is caught up."
	case sum.inFlight > 0: // such as an S3 sink that waits for a rotation
		return "It runs and has read its topics to the end, but has not committed " +
			counted(sum.inFlight, "record", "records") + " yet."
	case f.hasPartitions() && !slices.ContainsFunc(f.Reports, func(r cluster.TaskReport) bool {
		return r.Partitions > 0 && !r.EmptyTopics
	}):
		// Brokers may have created a misspelled topic when the consumer asked for it.
		return "It runs, but its topics have never had a record. If that is unexpected, check their names."
	}
	return "It runs and is caught up with its topics."
}

// sourceFlow never claims that the source system has no new data: only the plugin could know that.
func (f *Facts) sourceFlow(sum totals) string {
	var newest *float64
	for _, r := range f.Reports {
		if r.NewestSeconds != nil && (newest == nil || *r.NewestSeconds < *newest) {
			newest = r.NewestSeconds
		}
	}
	switch {
	case sum.rate > 0:
		return "It runs at " + rate(sum.rate) + "."
	case sum.inFlight > 0:
		return "It runs, and Kafka has not acknowledged " + counted(sum.inFlight, "record", "records") + " yet."
	case newest != nil:
		return "It runs. Its newest record is " + duration(time.Duration(*newest*float64(time.Second))) + " old."
	}
	return "It runs. Its tasks have returned no record since they started."
}
