package source

import (
	"cmp"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/mirror/internal/flow"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/finding"
)

const (
	// deletionDelay is how long a partition must be missing before that is a loss. A broker's metadata can lag.
	deletionDelay = 5 * time.Second
	// readingSlack is the longest time between two fetches of a partition that is read without interruption.
	readingSlack = 3 * time.Second
	// startPassed replaces the start of a known log once its partition has a position.
	startPassed = -1
)

// errDeleted marks a partition whose deletion has been checked. It is no reason for a wait.
var errDeleted = errors.New("the source partition was deleted")

// logKeeper returns the worker's store of known logs, or one in memory.
func logKeeper(c connectors.Context) contract.LogKeeper {
	if keeper, ok := c.(contract.LogKeeper); ok {
		return keeper
	}
	return finding.NewKeeper(nil, nil, c.Log()).Recorder(connectors.TaskID{}, c.Log())
}

// extent remembers the offsets of a source partition, which Kafka forgets with its topic. It is safe for concurrent
// use.
type extent struct {
	keeper contract.LogKeeper
	name   string

	mu  sync.Mutex
	log finding.Log // guarded by mu; may be ahead of the stored one
}

func (e *extent) get() finding.Log {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.log
}

// replace stores a log. Report the losses of the old one first.
func (e *extent) replace(log finding.Log) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.log = log
	e.keeper.SetKnownLog(e.name, log)
}

// observe notes the offsets of a log, unless it belongs to another topic of the same name.
func (e *extent) observe(l flow.Log) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.log.ID == "" {
		e.log = l.Known()
		e.keeper.SetKnownLog(e.name, e.log)
	} else if !l.Replaces(e.log) {
		e.log.End = max(e.log.End, l.End)
	}
}

// storeBacklog stores the log if it ends after the copied offsets.
func (e *extent) storeBacklog(copied int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.log.End > copied {
		e.keeper.SetKnownLog(e.name, e.log)
	}
}

// noteFetch records the evidence that a response has about a later or a current deletion.
func (p *partition) noteFetch(f *fetch, c *chunk) {
	if c.err == nil {
		p.readUntil, p.missingSince, p.log.End = f.received.Add(f.maxWait()+readingSlack), time.Time{}, c.end
		p.extent.observe(p.log)
	} else if c.lacksTopic() {
		p.missingSince = f.received
	}
}

// closeDeleted checks a partition that the source lacks, and then lets the connector drop it. It reports a gap unless
// the task was reading the partition's end when it disappeared.
func (t *Task) closeDeleted(p *partition, missing error) error {
	p.missingSince = cmp.Or(p.missingSince, time.Now())
	known := p.extent.get()
	if complete := p.position.Next >= known.End && p.missingSince.Before(p.readUntil); known.ID != "" && !complete {
		if time.Since(p.missingSince) < deletionDelay {
			return missing
		}
		gap := p.lostTail(finding.TopicDeleted, known, "was deleted",
			"Have the missing records sent again. If the topic had none, dismiss this finding.")
		if err := t.report(gap); err != nil {
			return err
		}
	}
	p.extent.replace(finding.Log{})
	return connectors.Retriable(errDeleted)
}

// lostTail returns the finding for the uncopied records of a log that no longer exists.
func (p *partition) lostTail(code string, known finding.Log, event, cure string) connectors.Finding {
	first := max(known.Start, 0)
	if p.positioned {
		first = p.position.Next
	}
	gap := connectors.Finding{Code: code, Subject: p.String(), Cure: advice.Outside(cure),
		Message: fmt.Sprintf("The source topic %s. If the deleted %s had records from offset %d on, they were not copied.",
			event, p, first)}
	if first < known.End {
		gap.Count, gap.Offsets = known.End-first, &connectors.OffsetRange{First: first, Last: known.End - 1}
		gap.Message = fmt.Sprintf("The source topic %s. The offsets %d to %d of the deleted %s, and any later ones, were "+
			"not copied.", event, first, known.End-1, p)
	}
	return gap
}
