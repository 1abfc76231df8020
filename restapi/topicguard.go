package restapi

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/topiclimit"
	"github.com/troupeio/troupe/restapi/access"
)

// A connector's topic limit is written into the request's body, so that a leader of any release stores it, although it
// does not know the user. Validation and the tasks then read the limit from the configuration.

// configUse is the purpose of the settings in a request.
type configUse int

const (
	toValidate configUse = iota
	toStore
	toPatch
)

// rewriting returns a handler that calls next after edit, which may replace the request's body.
func (g *configGuard) rewriting(next handler, edit func(context.Context, *request) error) handler {
	return func(w http.ResponseWriter, r *request) {
		ctx, cancel := context.WithTimeout(r.Context(), g.timeout)
		defer cancel()
		if err := edit(ctx, r); err != nil {
			fail(w, err)
			return
		}
		next(w, r)
	}
}

// limitCreate adds the topic limit to the body of POST /connectors.
func (g *configGuard) limitCreate(next handler) handler {
	return g.rewriting(next, func(ctx context.Context, r *request) error {
		body, err := readCreate(r)
		if err != nil {
			return err
		}
		config := body.Config.plain()
		limited, err := g.addLimit(ctx, body.name(), config, toStore)
		if limited != nil {
			r.body = encode(map[string]any{"name": body.Name, "config": config, "initial_state": body.Initial})
		}
		return err
	})
}

// limitConfig adds the topic limit to a body of settings.
func (g *configGuard) limitConfig(use configUse, next handler) handler {
	return g.rewriting(next, func(ctx context.Context, r *request) error {
		body, err := configBody(r)
		if err != nil {
			return err
		}
		name := r.vars["connector"]
		if use == toValidate {
			name = configdef.WithoutNulls(body)["name"]
		}
		limited, err := g.addLimit(ctx, name, body, use)
		if limited == nil {
			return err
		}
		r.body = encode(body)
		if use == toPatch && g.nodes != nil && !cluster.Forwarded(ctx) && limited["name"] != "" {
			// Otherwise only the leader validates a patch, and an earlier release ignores the limit.
			_, err = g.plugins.Check(ctx, nullable(limited))
		}
		return err
	})
}

// limitCopy adds the topic limits to the settings of both connectors of a copy.
func (g *configGuard) limitCopy(ctx context.Context, r *request, c *cluster.CopyRequest) error {
	for suffix, settings := range map[string]*map[string]string{cluster.CopySourceSuffix: &c.SourceSettings,
		cluster.CopySinkSuffix: &c.SinkSettings} {
		patch := nullable(*settings)
		if limited, err := g.addLimit(ctx, c.Name+suffix, patch, toPatch); err != nil {
			return err
		} else if limited != nil {
			*settings = configdef.WithoutNulls(patch)
			r.body = encode(c)
		}
	}
	return nil
}

// addLimit writes a connector's limit into body: the user's, or else the limit in body, or else the stored limit. It
// returns the whole resulting configuration, or nil if no limit is involved.
func (g *configGuard) addLimit(ctx context.Context, name string, body map[string]*string,
	use configUse) (map[string]string, error) {
	_, named := body[topiclimit.Setting]
	if !named && !g.hasRoles {
		return nil, nil
	}
	stored, err := storedConfig(ctx, g.herder, name)
	if err != nil && cluster.StatusOf(err) != http.StatusNotFound {
		return nil, err
	}
	own, wasLimited := principalOf(ctx).TopicLimit(access.Editor, name), topiclimit.Of(stored).Active()
	if !named && !own.Active() && !wasLimited {
		return nil, nil
	}
	config := topiclimit.Keep(stored, configdef.WithoutNulls(body))
	if use == toPatch {
		config = topiclimit.Keep(nil, patched(stored, body))
	}
	if own.Active() {
		config = own.Apply(config)
	}
	if use != toValidate && !wasLimited && topiclimit.Of(config).Active() {
		if err := g.checkUpgraded(ctx, name, stored != nil); err != nil {
			return nil, err
		}
	}
	for _, key := range topiclimit.Settings() {
		if value, ok := config[key]; ok {
			body[key] = &value
		} else if body[key] = nil; use != toPatch {
			delete(body, key)
		}
	}
	return config, nil
}

// checkUpgraded refuses to limit an existing connector while a node of an earlier release is a member. That node
// could start the new configuration before the leader has moved the connector away.
func (g *configGuard) checkUpgraded(ctx context.Context, name string, isStored bool) error {
	if g.nodes == nil {
		return nil
	}
	nodes, err := g.nodes(ctx)
	if err != nil {
		return err
	}
	view, err := nodes.View(ctx)
	if err != nil {
		return err
	}
	for _, n := range view.Nodes {
		// A connector that has just been deleted may still be assigned.
		assigned := func(u cluster.UnitView) bool { return u.Unit.Connector == name && u.Node == n.ID }
		if !n.LimitsTopics && (isStored || slices.ContainsFunc(view.Units, assigned)) {
			return cluster.Errorf(http.StatusConflict, "The existing connector %s cannot get a topic limit while a "+
				"node of an earlier release could run it. Upgrade the node %s first", name, n.ID)
		}
	}
	return nil
}

// withinTopics guards the routes that show or move a connector's records.
func (g *configGuard) withinTopics(next handler) handler {
	return g.checking(next, func(ctx context.Context, _ *access.Principal, r *request) error {
		return checkCovered(ctx, g.herder, r.vars["connector"])
	})
}

// checkCovered returns a 403 if a connector may use topics outside the patterns that the user has as its operator.
func checkCovered(ctx context.Context, herder func(context.Context) (cluster.API, error), name string) error {
	limit := principalOf(ctx).TopicLimit(access.Operator, name)
	if !limit.Active() {
		return nil
	}
	api, err := herder(ctx)
	if err != nil {
		return err
	}
	info, err := api.Connector(ctx, name)
	if err != nil || limit.Covers(info.Config, connectors.Kind(info.Type)) {
		return err
	}
	return cluster.Errorf(http.StatusForbidden, "Connector %s may use topics outside the topic patterns of the "+
		"role %s (%s). An admin can limit it with the setting %s", name, limit.Role,
		strings.Join(limit.Patterns, ","), topiclimit.Setting)
}

// patched returns the result of a patch, in which nil removes a setting.
func patched(config map[string]string, patch map[string]*string) map[string]string {
	merged := nullable(config)
	maps.Copy(merged, patch)
	return configdef.WithoutNulls(merged)
}

func nullable(config map[string]string) map[string]*string {
	out := make(map[string]*string, len(config))
	for key, value := range config {
		out[key] = &value
	}
	return out
}
