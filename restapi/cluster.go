package restapi

import (
	"bufio"
	"context"
	"net/http"
	"time"

	"github.com/troupeio/troupe/cluster"
)

var errAlone = cluster.Errorf(http.StatusNotFound, "This worker is not part of a cluster: standalone and dev mode have one worker and no nodes")

// clusterAPI handles /cluster and the signed requests that nodes send each other.
type clusterAPI struct {
	runner     *runner
	nodes      func(context.Context) (cluster.Nodes, error) // nil: there is no cluster
	signer     *signer                                      // nil: there are no other nodes
	watch      *watchAPI
	standalone bool
	users      func() cluster.Users // may be nil
}

// ClusterView is the response of GET /cluster.
type ClusterView struct {
	Group       string     `json:"group"`
	Node        string     `json:"node"`
	Generation  int32      `json:"generation"`
	Leader      *string    `json:"leader"`
	LeaseMs     int64      `json:"lease_ms"`
	Nodes       []NodeView `json:"nodes"`
	Unreachable []string   `json:"unreachable"`
	Moves       []MoveView `json:"moves"`
	// BrokenLinks are the pairs of nodes between which REST requests fail.
	BrokenLinks []cluster.BrokenLink `json:"unreachable_nodes,omitempty"`
	// UsersDiffer are the nodes whose users or roles differ from the responding node's.
	UsersDiffer []string `json:"users_differ,omitempty"`
	// UsersDigest is sent only to other nodes.
	UsersDigest string `json:"users_digest,omitempty"`
	// Standstill is set while the responding node has no lease.
	Standstill *cluster.Standstill `json:"standstill,omitempty"`
	// Units is absent with units=false. The server leaves it nil and streams the units after the other members.
	Units []UnitView `json:"units,omitempty"`
}

// NodeView describes one node of the cluster.
type NodeView struct {
	ID         string            `json:"id"`
	Member     string            `json:"member"`
	Boot       string            `json:"boot"`
	URL        string            `json:"url"`
	Gossip     string            `json:"gossip"`
	Version    string            `json:"version"`
	State      string            `json:"state"`
	Capacity   float64           `json:"capacity"`
	Labels     map[string]string `json:"labels"`
	Connectors int               `json:"connectors"`
	Tasks      int               `json:"tasks"`
}

// UnitName names a task, or the connector instance if Task is nil.
type UnitName struct {
	Connector string `json:"connector"`
	Task      *int   `json:"task,omitempty"`
}

func nameOf(u cluster.Unit) UnitName {
	if u.Task < 0 {
		return UnitName{Connector: u.Connector}
	}
	return UnitName{u.Connector, &u.Task}
}

// UnitView describes the assignment of a task or connector instance.
type UnitView struct {
	UnitName
	Node   *string `json:"node"`
	Epoch  int64   `json:"epoch"`
	State  string  `json:"state"`
	Reason string  `json:"reason"`
	Since  *string `json:"since"`
}

// MoveView describes a change of an assignment.
type MoveView struct {
	UnitName
	From   *string `json:"from"`
	To     *string `json:"to"`
	Reason string  `json:"reason"`
	At     *string `json:"at"`
	Epoch  int64   `json:"epoch"`
}

// orNull is null for nobody.
func orNull(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

// instant is a time to the millisecond, as RFC 3339; null for none.
func instant(t time.Time) *string {
	if t.IsZero() {
		return nil
	}
	s := t.UTC().Format("2006-01-02T15:04:05.000Z07:00")
	return &s
}

// viewOf keeps the moves of one connector, "" for all.
func viewOf(v cluster.View, connector string) ClusterView {
	b := ClusterView{Group: v.Group, Node: v.Node, Generation: v.Generation, Leader: orNull(v.Leader),
		LeaseMs: v.Lease.Milliseconds(), Standstill: v.Standstill,
		Nodes: make([]NodeView, 0, len(v.Nodes)), Unreachable: append([]string{}, v.Unreachable...), Moves: []MoveView{}}
	for _, n := range v.Nodes {
		labels := n.Labels
		if labels == nil {
			labels = map[string]string{}
		}
		b.Nodes = append(b.Nodes,
			NodeView{n.ID, n.Member, n.Boot, n.URL, n.Gossip, n.Version, n.State, n.Capacity, labels, n.Connectors, n.Tasks})
	}
	for _, m := range v.Moves {
		if connector == "" || m.Unit.Connector == connector {
			b.Moves = append(b.Moves, MoveView{nameOf(m.Unit), orNull(m.From), orNull(m.To), m.Reason, instant(m.At), m.Epoch})
		}
	}
	return b
}

// view answers GET /cluster. Units are the part that grows with the cluster: they
// come last and are written as they are encoded.
func (a *clusterAPI) view(w http.ResponseWriter, r *request) {
	if a.nodes == nil {
		fail(w, errAlone)
		return
	}
	a.runner.within(w, r, func(ctx context.Context) error {
		nodes, err := a.nodes(ctx)
		if err != nil {
			return err
		}
		v, err := nodes.View(ctx)
		if err != nil {
			return err
		}
		connector := r.query.Get("connector")
		view := viewOf(v, connector)
		problems := a.watch.nodeProblems(ctx, r.query.Get("wait") != "false")
		view.BrokenLinks, view.UsersDiffer = problems.Links, problems.UsersDiffer
		if a.users != nil && cluster.Forwarded(ctx) {
			view.UsersDigest = a.users().Digest
		}
		head := encode(view)
		if r.query.Get("units") == "false" {
			w.Header().Set("Content-Type", "application/json")
			_, _ = w.Write(head)
			return nil
		}
		w.Header().Set("Content-Type", "application/json")
		out := bufio.NewWriterSize(w, 32<<10)
		_, _ = out.Write(head[:len(head)-1])
		_, _ = out.WriteString(`,"units":[`)
		first := true
		for _, u := range v.Units {
			if connector != "" && u.Unit.Connector != connector {
				continue
			}
			if !first {
				_ = out.WriteByte(',')
			}
			first = false
			if _, err := out.Write(encode(UnitView{nameOf(u.Unit), orNull(u.Node), u.Epoch, u.State, u.Reason,
				instant(u.Since)})); err != nil {
				return nil // the caller is gone
			}
		}
		_, _ = out.WriteString("]}")
		_ = out.Flush()
		return nil
	})
}

// drain answers POST /cluster/nodes/{node}/drain and undrain.
func (a *clusterAPI) drain(drain bool) handler {
	return func(w http.ResponseWriter, r *request) {
		if a.nodes == nil {
			fail(w, errAlone)
			return
		}
		a.runner.within(w, r, func(ctx context.Context) error {
			nodes, err := a.nodes(ctx)
			if err != nil {
				return err
			}
			if err := nodes.Drain(ctx, r.vars["node"], drain); err != nil {
				return err
			}
			w.WriteHeader(http.StatusAccepted)
			return nil
		})
	}
}
