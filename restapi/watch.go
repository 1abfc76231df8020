package restapi

import (
	"context"
	"net/http"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/store"
)

// watchAPI handles the requests that inspect connectors: lag, audit, events, explanations and dead letters.
type watchAPI struct {
	runner    *runner
	watch     func(context.Context) (cluster.Watcher, error)
	redaction *redaction
	clustered bool
	serving   context.Context //nolint:containedctx // canceled when the server stops, which ends the event streams
}

// ConnectorMetrics is the result of expand=metrics: sums over a connector's tasks, and each task.
type ConnectorMetrics struct {
	Rate          float64              `json:"records_per_second"`
	Records       int64                `json:"records"`
	Written       *int64               `json:"written"` // nil while a node of an earlier release runs a task
	Read          int64                `json:"read"`
	Filtered      int64                `json:"filtered"`
	InFlight      int64                `json:"in_flight"`
	Skipped       int64                `json:"skipped"`
	Errors        int64                `json:"errors"`
	Restarts      int64                `json:"restarts"`
	LagRecords    *int64               `json:"lag_records"`
	LagSeconds    *float64             `json:"lag_seconds"`
	NewestSeconds *float64             `json:"newest_record_seconds"`
	Tasks         []cluster.TaskReport `json:"tasks"`
	// Silent are nodes that have not answered: their tasks are missing.
	Silent []string `json:"silent_nodes"`
}

func metricsOf(reports []cluster.TaskReport, silent []string) ConnectorMetrics {
	b := ConnectorMetrics{Written: new(int64(0)), Tasks: []cluster.TaskReport{}, Silent: silent}
	if len(silent) == 0 { // a silent node may run one of the tasks
		b.LagRecords, b.LagSeconds = cluster.TotalLag(reports)
	}
	for _, t := range reports {
		b.Rate += t.Rate
		b.Records += t.Records
		if t.Written == nil {
			b.Written = nil
		} else if b.Written != nil {
			*b.Written += *t.Written
		}
		if t.Read != nil {
			b.Read += *t.Read
		}
		b.Filtered += t.Filtered
		b.InFlight += t.InFlight
		b.Skipped += t.Skipped
		b.Errors += t.Errors
		b.Restarts += t.Restarts
		if t.NewestSeconds != nil && (b.NewestSeconds == nil || *t.NewestSeconds < *b.NewestSeconds) {
			b.NewestSeconds = t.NewestSeconds
		}
		t.Connector = ""
		b.Tasks = append(b.Tasks, t)
	}
	return b
}

// tell answers with what the watcher says.
func (a *watchAPI) tell(w http.ResponseWriter, r *request, ask func(context.Context, cluster.Watcher) (any, error)) {
	a.runner.within(w, r, func(ctx context.Context) error {
		watcher, err := a.watch(ctx)
		if err != nil {
			return err
		}
		out, err := ask(ctx, watcher)
		if err == nil {
			writeJSON(w, http.StatusOK, out)
		}
		return err
	})
}

// ownTasks answers GET /cluster/tasks: what this node knows of its tasks.
func (a *watchAPI) ownTasks(w http.ResponseWriter, r *request) {
	a.tell(w, r, func(ctx context.Context, c cluster.Watcher) (any, error) {
		return c.OwnReports(ctx, r.query.Get("connector"))
	})
}

// Lag is what GET /connectors/{connector}/lag answers.
type Lag struct {
	Name       string         `json:"name"`
	Type       string         `json:"type"`
	Records    *int64         `json:"records"`
	Seconds    *float64       `json:"seconds"`
	Partitions []PartitionLag `json:"partitions"`
}

// PartitionLag is that of one partition of a sink.
type PartitionLag struct {
	Topic     string   `json:"topic"`
	Partition int32    `json:"partition"`
	Committed *int64   `json:"committed"`
	At        *int64   `json:"at,omitempty"` // offset at the time that was asked for
	End       int64    `json:"end"`
	Records   *int64   `json:"records"` // nil: unknown
	Seconds   *float64 `json:"seconds"` // likewise
}

// lag answers GET /connectors/{connector}/lag.
func (a *watchAPI) lag(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		name := r.vars["connector"]
		watcher, err := a.watch(ctx)
		if err != nil {
			return err
		}
		l, err := watcher.Lag(ctx, name, r.query.Get("at"))
		if err != nil {
			return err
		}
		b := Lag{Name: name, Type: l.Type, Seconds: l.Newest, Partitions: []PartitionLag{}}
		for _, p := range l.Partitions {
			one := PartitionLag{Topic: p.Topic, Partition: p.Partition, End: p.End, Records: p.Records, Seconds: p.Seconds}
			if p.Committed >= 0 {
				one.Committed = &p.Committed
			}
			one.At = p.At
			b.Partitions = append(b.Partitions, one)
		}
		if l.Type == "sink" {
			b.Records, b.Seconds = l.Total()
		}
		writeJSON(w, http.StatusOK, b)
		return nil
	})
}

// Event is one of those that GET /connectors/{connector}/events answers.
type Event struct {
	Connector string  `json:"connector"`
	At        *string `json:"at"`
	Task      *int    `json:"task"`
	What      string  `json:"what"`
	Text      string  `json:"text"`
	Worker    string  `json:"worker_id,omitempty"`
	Node      string  `json:"node,omitempty"`
	User      string  `json:"user,omitempty"`
	From      string  `json:"from,omitempty"`
}

func eventOf(e *cluster.Event) Event {
	b := Event{Connector: e.Connector, At: instant(e.At), What: e.What, Text: e.Text, User: e.Cause.User, From: e.Cause.From}
	if e.Task >= 0 {
		b.Task = &e.Task
	}
	if e.What == store.Moved {
		b.Node = e.Where
	} else {
		b.Worker = e.Where
	}
	return b
}

// events answers GET /connectors/{connector}/events, the latest first.
func (a *watchAPI) events(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		watcher, err := a.watch(ctx)
		if err != nil {
			return err
		}
		list, err := watcher.Events(ctx, r.vars["connector"])
		if err != nil {
			return err
		}
		out := make([]Event, 0, len(list))
		for i := len(list) - 1; i >= 0; i-- {
			out = append(out, eventOf(&list[i]))
		}
		writeJSON(w, http.StatusOK, out)
		return nil
	})
}

// explain answers GET /connectors/{connector}/explain.
func (a *watchAPI) explain(w http.ResponseWriter, r *request) {
	a.tell(w, r, func(ctx context.Context, c cluster.Watcher) (any, error) { return c.Explain(ctx, r.vars["connector"]) })
}

// recentErrors answers GET /errors.
func (a *watchAPI) recentErrors(w http.ResponseWriter, r *request) {
	a.tell(w, r, func(ctx context.Context, c cluster.Watcher) (any, error) { return c.Errors(ctx) })
}
