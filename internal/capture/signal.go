package capture

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
)

// The types of a [Signal]. They are Debezium's.
const (
	ExecuteSnapshot = "execute-snapshot"
	StopSnapshot    = "stop-snapshot"
	PauseSnapshot   = "pause-snapshot"
	ResumeSnapshot  = "resume-snapshot"
	LogMessage      = "log"
)

// Signal is a request to a running task. It has the columns of a row in Debezium's signal table.
type Signal struct {
	// ID is never empty when a task receives the signal. A client that retries may repeat it.
	ID   string          `json:"id,omitempty"`
	Type string          `json:"type"`
	Data json.RawMessage `json:"data,omitempty"` // a JSON object, or empty
}

// Response is the result of a signal that a task has accepted.
type Response struct {
	ID      string   `json:"id"`      // set by the worker
	Message string   `json:"message"` // one sentence for the user
	Tables  []string `json:"tables"`  // the tables to which the signal applies
	// Pending reports that a [Settle] or [Resend] signal must be repeated.
	Pending bool `json:"pending,omitempty"`
}

// Handler handles a signal. It succeeds only after an offset that contains the request has been stored, and it returns
// when ctx is done. The worker calls it for one signal at a time, concurrently with Poll.
type Handler func(ctx context.Context, s Signal) (Response, error)

// OnSignal sets the handler of a task's signals.
func OnSignal(tc any, h Handler) { update(tc, func(b *Board) { b.handler = h }) }

// Handler returns the task's handler, or nil.
func (b *Board) Handler() Handler {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.handler
}

// rejection is the error of a signal that had no effect.
type rejection struct {
	error
	status int
}

func (r *rejection) Unwrap() error { return r.error }

// Refuse returns the error of a signal that is invalid.
func Refuse(format string, a ...any) error {
	return &rejection{fmt.Errorf(format, a...), http.StatusBadRequest}
}

// Conflict returns the error of a valid signal that the task cannot accept in its current state.
func Conflict(format string, a ...any) error {
	return &rejection{fmt.Errorf(format, a...), http.StatusConflict}
}

// StatusOf returns the HTTP status of an error from [Refuse] or [Conflict], and 0 for any other.
func StatusOf(err error) int {
	if r, ok := errors.AsType[*rejection](err); ok {
		return r.status
	}
	return 0
}
