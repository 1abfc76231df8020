package restapi

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"strconv"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/series"
	"github.com/troupeio/troupe/restapi/access"
)

// The default and the maximum of the parameter minutes of GET /series.
const (
	sparklineMinutes    = 15
	maxSparklineMinutes = 60
)

// series handles GET /connectors/{connector}/series.
func (a *watchAPI) series(w http.ResponseWriter, r *request) {
	a.tell(w, r, func(ctx context.Context, c cluster.Watcher) (any, error) {
		return c.Series(ctx, r.vars["connector"])
	})
}

// sparklines handles GET /series.
func (a *watchAPI) sparklines(w http.ResponseWriter, r *request) {
	a.tell(w, r, func(ctx context.Context, c cluster.Watcher) (any, error) {
		minutes := sparklineMinutes
		if text := r.query.Get("minutes"); text != "" {
			var err error
			if minutes, err = strconv.Atoi(text); err != nil || minutes < 1 || minutes > maxSparklineMinutes {
				return nil, cluster.Errorf(http.StatusBadRequest,
					"The parameter minutes must be an integer from 1 to %d, not %q", maxSparklineMinutes, text)
			}
		}
		out, err := c.Sparklines(ctx, minutes)
		maps.DeleteFunc(out.Connectors, func(name string, _ cluster.Sparkline) bool { return !visibleTo(r)(name) })
		return out, err
	})
}

// flow handles GET /flow.
func (a *watchAPI) flow(w http.ResponseWriter, r *request) {
	a.tell(w, r, func(ctx context.Context, c cluster.Watcher) (any, error) { return c.Flow(ctx, visibleTo(r)) })
}

// visibleTo returns a function that reports whether the user of r may see a connector.
func visibleTo(r *request) func(string) bool {
	return func(connector string) bool { return r.may(access.Viewer, connector) }
}

// seriesSince handles GET /cluster/series, by which nodes copy each other's samples.
func (a *api) seriesSince(w http.ResponseWriter, r *request) {
	a.tellPeer(w, r, func(_ context.Context, c cluster.Watcher) (any, error) {
		var have series.Versions
		if err := json.Unmarshal([]byte(r.query.Get("have")), &have); err != nil {
			return nil, cluster.Errorf(http.StatusBadRequest, "The parameter have must be a JSON object of steps")
		}
		return c.SeriesSince(have), nil
	})
}

// Series implements [series.Peers].
func (c *Client) Series(ctx context.Context, base string, have series.Versions) (out []series.Delta, err error) {
	err = c.get(ctx, base, "/cluster/series", url.Values{"have": {string(encode(have))}}.Encode(), &out)
	return out, err
}
