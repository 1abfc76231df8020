package connectors

// Waiter is implemented by the worker's task and connector contexts, but not by every context.
type Waiter interface {
	// Waiting says what the task waits for and where that is set, such as "the file
	// /data/in.csv (setting file) is not there". The worker logs it once, then seldom, and
	// shows it as the task's trace while the state stays RUNNING. "" ends the wait; the
	// same reason again costs nothing. It can be called from any goroutine.
	Waiting(reason string)
}

// Waiting says what a task waits for, if its context takes that: see [Waiter].
func Waiting(tc any, reason string) {
	if w, ok := tc.(Waiter); ok {
		w.Waiting(reason)
	}
}

// Finisher is a [SourceTask] that can say whether it has read what there is at the moment.
// A worker that is to end with its connectors' work (troupe standalone --until-done) asks
// after each Poll without records, from the same goroutine.
type Finisher interface {
	// Finished reports whether all that is there was returned. An error says why nothing
	// will come, such as a file that is missing.
	Finished() (bool, error)
}
