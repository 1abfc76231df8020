package restapi

import (
	"context"
	"net/http"
	"strings"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/redact"
)

// Plugins is what the gateway asks about plugins: their list, their settings and
// the validation of a configuration. Answers are ready to be encoded.
type Plugins interface {
	List(ctx context.Context, connectorsOnly bool) any
	Config(ctx context.Context, name, version string) (any, error)
	// Validate answers PUT .../config/validate for the plugin named in the path.
	// order has the configuration's keys as they were sent.
	Validate(ctx context.Context, plugin string, config map[string]*string, order []string) (any, error)
	// Check validates a configuration before it is stored and returns what will be
	// stored, or the 400 of Kafka Connect.
	Check(ctx context.Context, config map[string]*string) (map[string]string, error)
	// Resolve returns a configuration with its references to config providers replaced.
	Resolve(ctx context.Context, config map[string]string) (map[string]string, error)
	// Mask returns the view of a connector for readers below the editor role.
	Mask(ctx context.Context, config map[string]string) *redact.Mask
	// Review returns the errors and the warnings of a configuration.
	Review(ctx context.Context, config map[string]*string) cluster.ConfigCheck
	// Remainders lists the objects that a connector has in its database, and with drop it drops them.
	Remainders(ctx context.Context, name string, config map[string]string, drop bool) ([]capture.Remainder, error)
	Summaries(ctx context.Context) []cluster.PluginSummary
	// Tables lists the tables that a capture could select.
	Tables(ctx context.Context, config map[string]string) ([]cluster.Choice, error)
}

// pluginAPI handles /connector-plugins.
type pluginAPI struct {
	runner  *runner
	plugins Plugins
}

func (a *pluginAPI) listPlugins(w http.ResponseWriter, r *request) {
	only := true
	if v := r.query.Get("connectorsOnly"); v != "" {
		only = strings.EqualFold(v, "true")
	}
	a.runner.within(w, r, func(ctx context.Context) error {
		writeJSON(w, http.StatusOK, a.plugins.List(ctx, only))
		return nil
	})
}

func (a *pluginAPI) pluginConfig(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		out, err := a.plugins.Config(ctx, r.vars["plugin"], r.query.Get("version"))
		if err != nil {
			return err
		}
		writeJSON(w, http.StatusOK, out)
		return nil
	})
}

func (a *pluginAPI) validate(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		config, order, err := orderedConfigBody(r)
		if err != nil {
			return err
		}
		out, err := a.plugins.Validate(ctx, r.vars["plugin"], config, order)
		if err == nil {
			writeJSON(w, http.StatusOK, out)
		}
		return err
	})
}

// check serves POST /config/check.
func (a *pluginAPI) check(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		config, _, err := orderedConfigBody(r)
		if err == nil {
			writeJSON(w, http.StatusOK, a.plugins.Review(ctx, config))
		}
		return err
	})
}

// tables serves POST /config/tables.
func (a *pluginAPI) tables(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		config, err := configBody(r)
		if err != nil {
			return err
		}
		tables, err := a.plugins.Tables(ctx, configdef.WithoutNulls(config))
		if err == nil {
			writeJSON(w, http.StatusOK, tables)
		}
		return err
	})
}

// summaries serves GET /plugins.
func (a *pluginAPI) summaries(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		writeJSON(w, http.StatusOK, a.plugins.Summaries(ctx))
		return nil
	})
}
