package engine

import (
	"cmp"
	"sync"

	"github.com/troupeio/troupe/internal/advice"
)

// wait is a kind of obstacle. The task reports the first kind that applies.
type wait int

const (
	waitStore wait = iota
	waitPlan
	waitDisk
	waitRebuild
	waitRewind
	waitRecords
	waitKinds
)

// waits merges the task's reasons to wait into the one that the worker shows. It is safe for concurrent use.
type waits struct {
	tc any

	mu      sync.Mutex // guards the remaining fields
	reasons [waitKinds]string
	advice  [waitKinds]advice.Advice
}

// set replaces a reason. An empty reason ends the wait.
func (w *waits) set(kind wait, reason string, a advice.Advice) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.reasons[kind] == reason {
		return
	}
	w.reasons[kind], w.advice[kind] = reason, a
	reason, a = w.first(waitKinds)
	advice.Waiting(w.tc, reason, a)
}

// obstacle returns the advice for a task that cannot take records.
func (w *waits) obstacle() advice.Advice {
	w.mu.Lock()
	defer w.mu.Unlock()
	_, a := w.first(waitRebuild)
	a.Cause = cmp.Or(a.Cause, advice.Slow)
	return a
}

func (w *waits) first(before wait) (string, advice.Advice) {
	for kind, reason := range w.reasons[:before] {
		if reason != "" {
			return reason, w.advice[kind]
		}
	}
	return "", advice.Advice{}
}
