package engine

import (
	"runtime"
	"sync"
)

// encoders limits the files that all tasks of the process compress at once. An encoder needs megabytes, and more
// encoders than cores are not faster.
var encoders coreLimit

// coreLimit is a first-in, first-out semaphore with one permit for each core. It blocks on mutexes, because a channel
// cannot be shared between the bubbles of package synctest.
type coreLimit struct {
	mu      sync.Mutex // guards the remaining fields
	running int
	waiters []*sync.Mutex // each is locked until its waiter gets a permit
}

func (l *coreLimit) acquire() {
	var turn sync.Mutex
	l.mu.Lock()
	if l.running < runtime.GOMAXPROCS(0) {
		l.running++
	} else {
		turn.Lock()
		l.waiters = append(l.waiters, &turn)
	}
	l.mu.Unlock()
	turn.Lock()
}

func (l *coreLimit) release() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.waiters) == 0 {
		l.running--
		return
	}
	l.waiters[0].Unlock()
	l.waiters = l.waiters[1:]
}
