package restapi

import (
	"context"
	"maps"
	"net/http"
	"net/netip"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/internal/mirroring"
)

// Mirrors is the [Options.Mirrors] of a gate.
func (g *Gate) Mirrors(ctx context.Context) (cluster.Mirrors, error) {
	s, err := g.await(ctx)
	return s.Mirrors, err
}

// mirrorAPI handles the routes of MirrorMaker.
type mirrorAPI struct {
	runner  *runner
	mirrors func(context.Context) (cluster.Mirrors, error)
	ports   map[string]int
}

// status handles GET /connectors/{connector}/mirror.
func (a *mirrorAPI) status(w http.ResponseWriter, r *request) {
	a.serve(w, r, func(ctx context.Context, m cluster.Mirrors) (any, error) { return m.Status(ctx, r.vars["connector"]) })
}

// cutover handles POST /connectors/{connector}/mirror/cutover.
func (a *mirrorAPI) cutover(w http.ResponseWriter, r *request) {
	a.serve(w, r, func(ctx context.Context, m cluster.Mirrors) (any, error) {
		body, err := readBody(r)
		if err != nil {
			return nil, err
		}
		var c mirroring.CutoverRequest
		fields := map[string]any{"groups": &c.Groups, "dry_run": &c.DryRun, "force": &c.Force}
		if _, err := decodeObject(body, fields); err != nil {
			return nil, err
		}
		return m.Cutover(ctx, r.vars["connector"], c)
	})
}

func (a *mirrorAPI) serve(w http.ResponseWriter, r *request, do func(context.Context, cluster.Mirrors) (any, error)) {
	a.runner.within(w, r, func(ctx context.Context) error {
		mirrors, err := a.mirrors(ctx)
		if err != nil {
			return err
		}
		result, err := do(ctx, mirrors)
		if err == nil {
			writeJSON(w, http.StatusOK, result)
		}
		return err
	})
}

// flows handles GET /mirror/flows.
func (a *mirrorAPI) flows(w http.ResponseWriter, _ *request) {
	ports := make(map[string]int)
	maps.Copy(ports, a.ports)
	writeJSON(w, http.StatusOK, ports)
}

// limitFlowClients refuses clients on other machines if a node of troupe mirror run has no logins. On the same
// listeners, Java's MirrorMaker serves only the signed requests of its nodes.
func limitFlowClients(o Options, next http.Handler) http.Handler {
	if o.FlowPorts == nil || o.HasRoles() || o.Passwords != nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if client, err := netip.ParseAddr(hostOf(r.RemoteAddr)); err != nil || !client.IsLoopback() {
			writeError(w, http.StatusForbidden, "Without rest.users.file, troupe mirror run serves only clients on its machine")
			return
		}
		next.ServeHTTP(w, r)
	})
}
