package cluster

import (
	"context"

	"github.com/troupeio/troupe/cluster/series"
)

// Charts is the part of a [Watcher] that serves the charts and the flow view of the web UI.
type Charts interface {
	// Series returns the last hour of a connector.
	Series(ctx context.Context, name string) (Series, error)
	// Sparklines returns the throughput of all connectors in the last minutes.
	Sparklines(ctx context.Context, minutes int) (Sparklines, error)
	// SeriesSince returns the samples that another node lacks.
	SeriesSince(have series.Versions) []series.Delta
	// Flow returns the graph of the connectors that visible selects, and of their topics.
	Flow(ctx context.Context, visible func(connector string) bool) (Flow, error)
}

// Series is the last hour of a connector. Value i covers Step seconds from Start + i*Step, in Unix seconds. A nil
// value is unknown.
type Series struct {
	Name    string     `json:"name"`
	Start   int64      `json:"start"`
	Step    int64      `json:"step"`
	Rates   []*float64 `json:"records_per_second"`
	Written []*float64 `json:"written_per_second"`
	Lags    []*int64   `json:"lag_records"`
	Errors  []*int64   `json:"errors"`
	Marks   []Mark     `json:"marks"` // oldest first
	Silent  []string   `json:"silent_nodes"`
}

// Mark is an event on the time axis of a [Series]. It holds no trace and no value of a setting.
type Mark struct {
	At       int64  `json:"at"`
	What     string `json:"what"` // created, changed, deleted, paused, resumed, stopped, restarted, failed or moved
	Task     *int   `json:"task,omitempty"`
	User     string `json:"user,omitempty"`
	Settings string `json:"settings,omitempty"` // the names of the changed settings
	Node     string `json:"node,omitempty"`     // the destination of a move
}

// Sparklines are short series of all connectors that have a known value. Start and Step are as in [Series].
type Sparklines struct {
	Start      int64                `json:"start"`
	Step       int64                `json:"step"`
	Connectors map[string]Sparkline `json:"connectors"`
	Silent     []string             `json:"silent_nodes"`
}

// Sparkline is the throughput of one connector.
type Sparkline struct {
	Rates   []*float64 `json:"records_per_second"`
	Written []*float64 `json:"written_per_second"`
}

// Flow is the graph of connectors and topics, sorted by name. A nil rate or lag is unknown.
type Flow struct {
	Connectors []FlowConnector `json:"connectors"`
	Topics     []FlowTopic     `json:"topics"`
	Edges      []FlowEdge      `json:"edges"`
	Silent     []string        `json:"silent_nodes"`
}

// FlowConnector is a connector in a [Flow].
type FlowConnector struct {
	Name    string   `json:"name"`
	Type    string   `json:"type"`
	Class   string   `json:"class"`
	Pattern string   `json:"pattern,omitempty"` // topics.regex
	Rate    *float64 `json:"records_per_second"`
	Lag     *int64   `json:"lag_records"`
}

// FlowTopic is a topic in a [Flow].
type FlowTopic struct {
	Name string   `json:"name"`
	Rate *float64 `json:"records_per_second"` // written by the connectors of the graph
}

// The kinds of a [FlowEdge].
const (
	EdgeWrites      = "writes"
	EdgeReads       = "reads"
	EdgeDeadLetters = "dead_letters"
)

// FlowEdge connects a connector and a topic.
type FlowEdge struct {
	Connector string   `json:"connector"`
	Topic     string   `json:"topic"`
	Kind      string   `json:"kind"`
	Active    bool     `json:"active"` // false: no record is known to have passed
	Rate      *float64 `json:"records_per_second"`
	Lag       *int64   `json:"lag_records"`
}
