package restapi

import (
	"context"
	"net/http"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/restapi/access"
)

// copyAPI handles /copies. A user needs a role on both connectors of a copy.
type copyAPI struct {
	runner *runner
	guard  *configGuard
	copier func(context.Context) (cluster.Copier, error)
}

// plan handles POST /copies/plan.
func (a *copyAPI) plan(w http.ResponseWriter, r *request) {
	note(r.Request, func(s *about) { s.isCheck = true })
	a.serve(w, r, cluster.Copier.Plan)
}

// start handles POST /copies. The audit record gets both configurations, masked as for a viewer.
func (a *copyAPI) start(w http.ResponseWriter, r *request) {
	response := &heldResponse{ResponseWriter: w}
	a.serve(response, r, cluster.Copier.Start)
	var plan cluster.CopyPlan
	if response.status == http.StatusOK && DecodeJSON(response.body.Bytes(), &plan) == nil {
		for i, config := range plan.Connectors {
			plan.Connectors[i] = a.guard.plugins.Mask(r.Context(), config).Config(config)
		}
		if body := encode(map[string]any{"connectors": plan.Connectors}); len(body) <= maxAuditBody {
			note(r.Request, func(s *about) { s.body = body })
		}
	}
	response.send(response.body.Bytes())
}

func (a *copyAPI) serve(w http.ResponseWriter, r *request,
	do func(cluster.Copier, context.Context, cluster.CopyRequest, cluster.Permit) (*cluster.CopyPlan, error)) {
	a.runner.within(w, r, func(ctx context.Context) error {
		body, err := readBody(r)
		if err != nil {
			return err
		}
		var c cluster.CopyRequest
		if _, err := decodeObject(body, map[string]any{"name": &c.Name, "source": &c.Source, "target": &c.Target,
			"source_password": &c.SourcePassword, "target_password": &c.TargetPassword, "tables": &c.Tables,
			"registry": &c.Registry, "allow_rows": &c.AllowRows, "source_settings": &c.SourceSettings,
			"sink_settings": &c.SinkSettings}); err != nil {
			return err
		}
		note(r.Request, func(s *about) { s.connector = c.Name + cluster.CopySourceSuffix })
		copier, err := a.copierFor(ctx, access.Editor, c.Name)
		if err != nil {
			return err
		}
		if err := a.guard.limitCopy(ctx, r, &c); err != nil {
			return err
		}
		plan, err := do(copier, ctx, c, a.permit)
		if err == nil {
			writeJSON(w, http.StatusOK, plan)
		}
		return err
	})
}

// permit is a [cluster.Permit].
func (a *copyAPI) permit(ctx context.Context, connector string, config map[string]string) error {
	if p := principalOf(ctx); p != nil && a.guard.hasRoles {
		return a.guard.checkWrite(ctx, p, connector, config)
	}
	return nil
}

func (a *copyAPI) copierFor(ctx context.Context, role access.Role, name string) (cluster.Copier, error) {
	if p := principalOf(ctx); p != nil {
		for _, suffix := range []string{cluster.CopySourceSuffix, cluster.CopySinkSuffix} {
			if err := requireOn(p, role, name+suffix); err != nil {
				return nil, err
			}
		}
	}
	return a.copier(ctx)
}

// progress handles GET /copies/{copy}/progress.
func (a *copyAPI) progress(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		copier, err := a.copierFor(ctx, access.Viewer, r.vars["copy"])
		if err != nil {
			return err
		}
		progress, err := copier.Progress(ctx, r.vars["copy"])
		if err == nil {
			writeJSON(w, http.StatusOK, progress)
		}
		return err
	})
}
