package restapi

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/troupeio/troupe/cluster"
)

// History is the response of GET /connectors/{connector}/history.
type History struct {
	Name      string     `json:"name"`
	Revisions []Revision `json:"revisions"` // newest first
}

// Revision is one configuration of a connector, or its deletion.
type Revision struct {
	Number  int               `json:"revision"`
	At      time.Time         `json:"at"`
	User    string            `json:"user,omitempty"`
	From    string            `json:"from,omitempty"`
	Deleted bool              `json:"deleted"`
	Config  map[string]string `json:"config,omitempty"`
}

// history handles GET /connectors/{connector}/history.
func (a *watchAPI) history(w http.ResponseWriter, r *request) {
	a.tell(w, r, func(ctx context.Context, c cluster.Watcher) (any, error) {
		out := History{Name: r.vars["connector"]}
		list, err := c.Revisions(ctx, out.Name)
		for _, one := range slices.Backward(list) {
			out.Revisions = append(out.Revisions, Revision{Number: one.Number, At: time.UnixMilli(one.At).UTC(),
				User: one.User, From: one.From, Deleted: one.Config == nil, Config: one.Config})
		}
		return out, err
	})
}
