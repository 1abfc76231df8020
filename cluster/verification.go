package cluster

import (
	"context"
	"time"

	"github.com/troupeio/troupe/actors/verify"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/capture"
)

// Verification is a sink's current or last run of troupe verify.
type Verification struct {
	Name      string    `json:"name"`
	ID        string    `json:"id,omitempty"`
	Sources   []string  `json:"sources,omitempty"`
	Scheduled bool      `json:"scheduled,omitempty"`
	Started   time.Time `json:"started,omitzero"`
	Ended     time.Time `json:"ended,omitzero"`
	// LastCompleted is the end of the last run that compared all tables, which may be an earlier one.
	LastCompleted time.Time `json:"last_completed,omitzero"`
	verify.Request
	verify.Report
}

// TaskSignal is a signal of a run for a source task on another node.
type TaskSignal struct {
	Connector string         `json:"connector"`
	Task      int            `json:"task"`
	Signal    capture.Signal `json:"signal"`
}

// ID returns the task that receives the signal.
func (s TaskSignal) ID() connectors.TaskID {
	return connectors.TaskID{Connector: s.Connector, Task: s.Task}
}

// Verifier runs troupe verify. Start, Status and Cancel return an [Elsewhere] unless this node runs the sink's
// connector instance.
type Verifier interface {
	// Sources returns the source connectors that write to a sink's topics.
	Sources(ctx context.Context, sink string) ([]string, error)
	Start(ctx context.Context, sink string, r verify.Request) (Verification, error)
	Status(ctx context.Context, sink string) (Verification, error)
	// Cancel returns when no run is in progress.
	Cancel(ctx context.Context, sink string) error
	// Deliver passes a signal to a task on this node.
	Deliver(ctx context.Context, s TaskSignal) (capture.Response, error)
}
