package series

import "time"

// Window is a range of steps.
type Window struct {
	first uint32
	steps int
}

// samplingTime is how long after the end of a step the nodes may take to sample it.
const samplingTime = time.Second

// Last returns the window of the latest steps that all nodes have sampled.
func Last(steps int, now time.Time) Window {
	return Window{first: stepAt(now.Add(-samplingTime)) - uint32(steps), steps: steps}
}

// Start returns the time at which the window begins.
func (w Window) Start() time.Time { return time.Unix(int64(w.first)*stepSeconds, 0) }

// Value is the sum of a connector's tasks in one step.
type Value struct {
	// Known reports whether every task was sampled. A sum over some of the tasks would look like a drop.
	Known        bool
	Records      int64
	Errors       int64
	WrittenKnown bool
	Written      int64
	LagKnown     bool
	Lag          int64
	// Restarted reports that a task was restarted on request. It is valid even if the value is not known.
	Restarted bool
}

// total adds up the points of one step.
type total struct {
	records, errors, lag           int64
	stayed, arrived, left, wanted  int
	sampled, isNew, hasLag, lagGap bool
	written                        int64
	restarted, writtenGap          bool
	wholeLag                       *int64 // replaces lag
}

func (t *total) add(p Point) {
	t.sampled, t.isNew, t.restarted = true, t.isNew || p.New, t.restarted || p.Restarted
	t.records += int64(p.Records)
	t.written, t.writtenGap = t.written+int64(p.Written), t.writtenGap || !p.HasWritten
	t.errors += int64(p.Errors)
	t.stayed += int(p.Stayed)
	t.arrived += int(p.Arrived)
	t.left += int(p.Left)
	t.wanted = max(t.wanted, int(p.Wanted))
	switch {
	case p.WholeLag:
		t.wholeLag = new(p.Lag)
	case p.Lag == noPartitions:
	case p.Lag == unknownLag:
		t.lagGap = true
	default:
		t.lag, t.hasLag = t.lag+p.Lag, true
	}
}

// value requires a sample of each task at both ends of the step. A task that arrived from a dead node, or from a
// node that takes no samples, has moved an unknown number of records before.
func (t *total) value() Value {
	atStart, atEnd := t.isNew || t.stayed+t.left >= t.wanted, t.stayed+t.arrived >= t.wanted
	if !t.sampled || !atStart || !atEnd {
		return Value{Restarted: t.restarted}
	}
	v := Value{Known: true, Records: t.records, Errors: t.errors, Restarted: t.restarted}
	if !t.writtenGap {
		v.WrittenKnown, v.Written = true, t.written
	}
	if t.wholeLag != nil {
		v.LagKnown, v.Lag = true, *t.wholeLag
	} else if t.hasLag && !t.lagGap {
		v.LagKnown, v.Lag = true, t.lag
	}
	return v
}

// Read returns a connector's value for each step of w.
func (s *Store) Read(connector string, w Window) []Value {
	totals := make([]total, w.steps)
	end := w.first + uint32(w.steps)
	s.mu.Lock()
	for _, l := range s.logs {
		track := l.tracks[connector]
		for i, p := range track {
			until := l.through + 1
			if i+1 < len(track) {
				until = track[i+1].Step
			}
			for step := max(p.Step, w.first); p.Sampled && step < min(until, end); step++ {
				totals[step-w.first].add(p)
			}
		}
	}
	s.mu.Unlock()
	out := make([]Value, w.steps)
	for i := range totals {
		out[i] = totals[i].value()
	}
	return out
}
