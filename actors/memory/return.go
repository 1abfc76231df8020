package memory

import (
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"
)

const (
	// calm is how long after a collection a process is taken for idle. One that moves
	// records collects many times a second.
	calm = 5 * time.Second
	// longCalm is the runtime's own time between two collections of an idle process.
	longCalm = 2 * time.Minute
	// worthReturning is the least that is given back: a collection costs something, too.
	worthReturning = 16 << 20
	// pausePerMiB spaces our own collections by what they have to scan: a MiB takes about 2 ms. The
	// time that one took is no measure, since it grows with the pages returned and the machine's load.
	pausePerMiB = time.Second
	// heldByFew is what a process with little to do holds. One that holds more may have let go of it since.
	heldByFew = 96 << 20
)

// returner gives memory back to the system after a burst. The runtime does so by itself
// only at its next collection, which an idle process has every two minutes.
type returner struct {
	wait time.Duration

	mu    sync.Mutex
	timer *time.Timer
	next  time.Duration // until memory is looked at again after our own collection
	own   bool          // the next collection that is told of is our own
	kept  uint64        // what the process held after the last time
	last  time.Time     // of our own collection
}

// collected is called after each collection.
func (r *returner) collected() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.own {
		r.next = r.wait
	}
	r.own = false
	if r.timer == nil {
		r.timer = time.AfterFunc(r.next, r.giveBack)
		return
	}
	r.timer.Reset(r.next)
}

// giveBack collects and returns what is free, when the process holds more than after
// the last time, or still much: then it is looked at again after twice the time or more.
func (r *returner) giveBack() {
	r.mu.Lock()
	defer r.mu.Unlock()
	have := held()
	if have < r.kept+r.kept/4+worthReturning && have < heldByFew {
		return
	}
	if early := time.Until(r.last.Add(pause())); early > 0 && have < 2*r.kept { // a heap doubles without a burst too
		r.timer.Reset(early)
		return
	}
	debug.FreeOSMemory()
	r.own, r.next = true, min(2*r.next, longCalm)
	r.kept, r.last = held(), time.Now()
	r.timer.Reset(r.next) // a collection is not reported if it begins while the one before is
}

// pause is how long after our own collection only a burst is worth another.
func pause() time.Duration {
	s := []metrics.Sample{{Name: "/gc/scan/total:bytes"}}
	metrics.Read(s)
	return min(time.Duration(s[0].Value.Uint64()>>20)*pausePerMiB, longCalm)
}

// held is how much memory the process has from the system, in bytes.
func held() uint64 {
	s := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(s)
	return s[0].Value.Uint64() - s[1].Value.Uint64()
}
