package task

import (
	"cmp"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/retry"
	"github.com/troupeio/troupe/internal/seldom"
)

// Waits holds the reasons for which a run is waiting. It shows them as the trace of the running task and logs them
// at growing intervals. It is safe for concurrent use.
//
// The status is updated on a tick and not at each change, so a plugin that sets and clears a reason at every poll
// does not flood the status topic.
type Waits struct {
	log  *slog.Logger
	pace *seldom.Pace
	name string             // of the connector: another one's wait is another
	tell func(text string)  // has the status show it; "" when nothing is waited for any more
	look func() (idle bool) // finds out what nobody says by itself
	// history, if not nil, receives the reasons at every tick. Unlike the status, it costs no write to Kafka.
	history *stats.History
	// suspect, if not nil, returns a fault of the configuration that probably causes failures; "" if there is none.
	suspect func() (string, advice.Advice)

	mu      sync.Mutex
	now     [WaitKinds]reason
	shown   string
	next    time.Time // when something else may be shown
	changes int       // recent changes of the shown text; each doubles the time until the next
	ticks   Ticker
	looking bool
	ended   bool
	looks   sync.WaitGroup
}

// reason is what one of them waits for.
type reason struct {
	text   string // "": there is none
	since  time.Time
	advice *advice.Advice // not nil while text is set; a pointer keeps an idle task small
	logged bool
}

// WaitKind names the source of a wait. The status lists the reasons in the order of the kinds, the most specific
// first.
type WaitKind int

// The kinds of waits.
const (
	waitLease   WaitKind = iota // the node holds its tasks
	WaitOverdue                 // longer than max.poll.interval.ms
	waitPlugin                  // the plugin says so
	WaitRetry                   // poll or put failed and is tried again
	WaitFlush                   // a sink has failed to flush its records
	waitRecord                  // a transform or converter failed and is tried again
	waitBusy                    // a call takes long
	WaitKafka
	WaitTransaction // the transaction coordinator
	WaitDeadLetters // the dead letter queue
	waitFindings    // a loss cannot be stored
	waitThrottle
	waitStalled // whatever the reason
	WaitKinds
)

const (
	waitBeat = time.Second
	// restingLooks is the beat of a task that has nothing in flight and waits for nothing.
	restingLooks = 5 * time.Second
	// A reason that is shown stays for a while, longer after each change; only its end is
	// shown at once.
	leastShown = 2 * time.Second
	mostShown  = 5 * time.Minute
)

func newWaits(log *slog.Logger, name string, tell func(string)) *Waits {
	return &Waits{log: log, name: name, tell: tell}
}

// Set sets the reason of one kind; "" clears it. It is cheap if the reason is unchanged.
func (w *Waits) Set(kind WaitKind, text string) { w.SetSince(kind, text, time.Time{}) }

// SetSince is [Waits.Set] for a wait that began at an earlier time.
func (w *Waits) SetSince(kind WaitKind, text string, begun time.Time) {
	w.SetWithAdvice(kind, text, begun, advice.Advice{})
}

// SetRetry sets the reason for an operation that failed with err and is retried. how may be empty.
func (w *Waits) SetRetry(kind WaitKind, what, how string, err error) {
	w.SetWithAdvice(kind, RetryReason(what, how, err), time.Time{}, advice.Of(err))
}

// SetWithAdvice is [Waits.SetSince] for a wait whose cause and cures are known. A zero time means now.
func (w *Waits) SetWithAdvice(kind WaitKind, text string, begun time.Time, a advice.Advice) {
	if w.suspect != nil && text != "" && (kind == waitPlugin || kind == WaitRetry || kind == waitRecord) {
		if cause, cures := w.suspect(); cause != "" {
			text, a = cause+": "+text, cures
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	at := &w.now[kind]
	if at.text == text {
		return
	}
	if text == "" {
		if at.logged {
			w.log.Info("the task continues", "waited", time.Since(at.since).Round(time.Second))
		}
		*at = reason{}
		w.publish()
		return
	}
	at.advice = new(a)
	if at.text != "" { // in other words, which the next look takes over
		at.text = text
		return
	}
	at.text, at.since = text, begun
	if begun.IsZero() {
		at.since = time.Now()
	}
	w.ticks.Wake()
	w.say(kind)
}

// say logs a reason if it is due. The lock is held.
func (w *Waits) say(kind WaitKind) {
	if w.pace == nil { // few tasks ever wait
		w.pace = cmp.Or(seldom.Of(w.log), &seldom.Pace{})
	}
	if at := &w.now[kind]; w.pace.Due(w.key(at.text)) {
		at.logged = true
		w.log.Warn("the task waits: " + at.text)
	}
}

// Destination reports whether a sink waits for the system that it writes to.
func (w *Waits) Destination() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc([]WaitKind{WaitOverdue, waitPlugin, WaitRetry, WaitFlush, waitBusy, waitStalled},
		func(kind WaitKind) bool { return w.now[kind].text != "" })
}

// Watch calls look at every tick until [Waits.Close]. look sets the reasons that must be polled, and reports whether
// the task is idle.
func (w *Waits) Watch(look func() (idle bool)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.look = look
	if !w.ended {
		w.ticks.startFunc(waitBeat, restingLooks, w.beat)
	}
}

// Close stops the ticks and waits for a running check. Cancel the requests of that check first.
func (w *Waits) Close() {
	w.mu.Lock()
	w.ended = true
	if w.history != nil {
		w.history.SetWaits(nil)
	}
	w.ticks.Stop()
	w.mu.Unlock()
	w.looks.Wait()
}

func (w *Waits) beat() {
	w.mu.Lock()
	if w.ended || w.looking { // woken during a look, which sets the next tick
		w.mu.Unlock()
		return
	}
	w.looking = true
	w.looks.Add(1)
	defer w.looks.Done()
	w.mu.Unlock()
	var idle bool
	if err := supervise.Guard(func() error { idle = w.look(); return nil }); err != nil {
		w.log.Error("finding out what the task waits for failed", "err", err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ended {
		return
	}
	w.looking = false
	w.publish()
	w.show(time.Now())
	w.ticks.Next(idle && !slices.ContainsFunc(w.now[:], func(r reason) bool { return r.text != "" }))
}

// publish passes the reasons to the task's history. The lock is held.
func (w *Waits) publish() {
	if w.history == nil || w.ended {
		return
	}
	var waits []stats.Wait
	for _, at := range w.now {
		if at.text != "" {
			waits = append(waits, stats.Wait{Text: at.text, Since: at.since, Advice: *at.advice})
		}
	}
	w.history.SetWaits(waits)
}

// show has the status show what has changed, and logs what is due. The lock is held.
func (w *Waits) show(now time.Time) {
	var lines []string
	var since time.Time
	for _, at := range w.now {
		if at.text != "" {
			lines = append(lines, at.text)
			if since.IsZero() || at.since.Before(since) {
				since = at.since
			}
		}
	}
	if len(lines) == 0 {
		if w.shown != "" {
			w.shown = ""
			w.tell("")
		}
		return
	}
	text := "Waiting: " + strings.Join(lines, "\n") + "\nThe task is running. It has waited since " + since.UTC().Format(time.RFC3339) + " and continues by itself once that has changed."
	if text != w.shown {
		if now.Before(w.next) {
			return
		}
		w.changes++
		if now.Sub(w.next) > mostShown {
			w.changes = 0
		}
		w.shown, w.next = text, now.Add(retry.Backoff{Initial: leastShown, Max: mostShown}.Delay(w.changes))
		w.tell(text)
	}
	for kind := range w.now {
		if w.now[kind].text != "" {
			w.say(WaitKind(kind))
		}
	}
}

// key is what counts as the same reason for the log. Of Kafka's brokers all tasks say the
// same, so that it is said once for all.
func (w *Waits) key(text string) string {
	if strings.HasPrefix(text, "Kafka ") || strings.HasPrefix(text, holdPrefix) {
		return text
	}
	return w.name + "\x00" + text
}

// RetryReason returns the wait reason for an operation that failed with err and is retried. how may be empty.
func RetryReason(what, how string, err error) string {
	return strings.TrimSuffix(seldom.Reason(supervise.Cause(err)), ".") + "; " +
		strings.TrimSuffix(what+" is retried "+how, " ")
}

// SetRecordRetry sets the reason for which a transform or converter is retried on a record; "" clears it.
func (w *Waits) SetRecordRetry(reason string) { w.Set(waitRecord, reason) }
