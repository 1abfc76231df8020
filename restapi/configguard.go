package restapi

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/internal/redact"
	"github.com/troupeio/troupe/restapi/access"
)

// configGuard wraps the handlers that take a connector's configuration. It applies the roles to the request's body
// before any plugin or config provider sees it, and notes each change for the audit log. It passes on the requests of
// other nodes, which have done both.
type configGuard struct {
	herder           func(context.Context) (cluster.API, error)
	nodes            func(context.Context) (cluster.Nodes, error) // nil: there is no cluster
	plugins          Plugins
	limits           access.Limits
	hasRoles, audits bool
	timeout          time.Duration
}

func newConfigGuard(o Options) *configGuard {
	return &configGuard{herder: o.Herder, nodes: o.Nodes, plugins: o.Plugins, limits: o.Limits, hasRoles: o.HasRoles(),
		audits: o.Audit != nil, timeout: cmp.Or(o.RequestTimeout, requestTimeout)}
}

// create guards POST /connectors, whose body names the connector.
func (g *configGuard) create(next handler) handler {
	next = g.limitCreate(next)
	checked := g.checking(g.record(next), func(ctx context.Context, p *access.Principal, r *request) error {
		body, err := readCreate(r)
		if err != nil {
			return err
		}
		if err := requireOn(p, access.Editor, body.name()); err != nil {
			return err
		}
		return g.checkWrite(ctx, p, body.name(), body.Config.given())
	})
	return func(w http.ResponseWriter, r *request) {
		if body, err := readCreate(r); err == nil {
			r.vars["connector"] = body.name()
			note(r.Request, func(s *about) { s.connector = body.name() })
		}
		checked(w, r)
	}
}

// put guards PUT /connectors/{connector}/config.
func (g *configGuard) put(next handler) handler {
	next = g.limitConfig(toStore, next)
	return g.checking(g.record(next), func(ctx context.Context, p *access.Principal, r *request) error {
		config, err := configBody(r)
		if err != nil {
			return err
		}
		return g.checkWrite(ctx, p, r.vars["connector"], configdef.WithoutNulls(config))
	})
}

// patch guards PATCH /connectors/{connector}/config. The limits apply to the merged configuration: otherwise an
// editor could send a secret that an admin has referenced to a host of the editor's choice.
func (g *configGuard) patch(next handler) handler {
	next = g.limitConfig(toPatch, next)
	return g.checking(g.record(next), func(ctx context.Context, p *access.Principal, r *request) error {
		patch, err := configBody(r)
		if err != nil {
			return err
		}
		name, changes := r.vars["connector"], configdef.WithoutNulls(patch)
		if err := checkUnmasked(changes); err != nil {
			return err
		}
		stored, err := storedConfig(ctx, g.herder, name)
		if err != nil {
			return err
		}
		return g.checkLimits(ctx, p, name, patched(stored, patch))
	})
}

// validate guards the endpoints that check a configuration. They resolve its references and may connect to its hosts.
func (g *configGuard) validate(next handler) handler {
	next = g.limitConfig(toValidate, next)
	checked := g.checking(next, func(ctx context.Context, p *access.Principal, r *request) error {
		body, err := configBody(r)
		if err != nil {
			return err
		}
		config := configdef.WithoutNulls(body)
		name := config["name"]
		note(r.Request, func(s *about) { s.connector = name })
		if name != "" { // a form validates its settings before it has a name
			if err := requireOn(p, access.Editor, name); err != nil {
				return err
			}
		}
		err = g.checkLimits(ctx, p, name, config)
		if cluster.StatusOf(err) == http.StatusBadRequest {
			return nil // a permitted reference cannot be resolved, which the endpoint reports in its own format
		}
		return err
	})
	return func(w http.ResponseWriter, r *request) {
		note(r.Request, func(s *about) { s.isCheck = true })
		checked(w, r)
	}
}

// checking returns a handler that calls next only if check accepts the request.
func (g *configGuard) checking(next handler, check func(context.Context, *access.Principal, *request) error) handler {
	return func(w http.ResponseWriter, r *request) {
		if p := principalOf(r.Context()); p != nil && g.hasRoles {
			ctx, cancel := context.WithTimeout(r.Context(), g.timeout)
			defer cancel()
			if err := check(ctx, p, r); err != nil {
				fail(w, err)
				return
			}
		}
		next(w, r)
	}
}

func (g *configGuard) checkWrite(ctx context.Context, p *access.Principal, name string,
	config map[string]string) error {
	if err := checkUnmasked(config); err != nil {
		return err
	}
	return g.checkLimits(ctx, p, name, config)
}

// checkUnmasked refuses a configuration that was copied from a masked response.
func checkUnmasked(config map[string]string) error {
	for _, key := range slices.Sorted(maps.Keys(config)) {
		if redact.IsMasked(key + config[key]) {
			return cluster.Errorf(http.StatusBadRequest, "%s contains %s, which stands for a masked secret. "+
				"Send the real value, or leave the setting out of a PATCH", key, redact.Hidden)
		}
	}
	return nil
}

// checkLimits returns a 403 for a configuration that only admins may use, and a 400 if a config provider fails.
func (g *configGuard) checkLimits(ctx context.Context, p *access.Principal, name string,
	config map[string]string) error {
	if p.RoleOnAll() == access.Admin {
		return nil
	}
	err := g.limits.CheckReferences(name, config)
	if err == nil {
		resolved, lookupErr := g.plugins.Resolve(ctx, config)
		if lookupErr != nil {
			return cluster.Errorf(http.StatusBadRequest, "A reference cannot be resolved: %v", lookupErr)
		}
		err = g.limits.CheckResolved(p, name, resolved)
	}
	if err != nil {
		return cluster.Errorf(http.StatusForbidden, "This configuration needs the role admin: %v", err)
	}
	return nil
}

// offsets guards PATCH /connectors/{connector}/offsets against offsets that were copied from a masked response.
func (g *configGuard) offsets(next handler) handler {
	return g.checking(next, func(_ context.Context, _ *access.Principal, r *request) error {
		var body Offsets
		text, _ := readBody(r) // next reports an unreadable body
		if json.Unmarshal(text, &body) == nil && slices.ContainsFunc(body.Offsets, Offset.IsMasked) {
			return cluster.Errorf(http.StatusBadRequest, "An offset contains %s, which stands for a masked value. "+
				"Read the offsets as an editor", redact.Hidden)
		}
		return nil
	})
}

// beforeTimeout bounds the wait for the configuration that a request is about to replace.
const beforeTimeout = 5 * time.Second

// record notes a connector's configuration before and after next for the audit log.
func (g *configGuard) record(next handler) handler {
	return func(w http.ResponseWriter, r *request) {
		if !g.audits || cluster.Forwarded(r.Context()) {
			next(w, r)
			return
		}
		ctx, cancel := context.WithTimeout(r.Context(), beforeTimeout)
		defer cancel()
		before, _ := storedConfig(ctx, g.herder, r.vars["connector"]) // a new connector has none
		response := &heldResponse{ResponseWriter: w}
		next(response, r)
		var info ConnectorInfo
		if response.status/100 == 2 {
			_ = json.Unmarshal(response.body.Bytes(), &info) // a deletion has no body
		}
		response.send(response.body.Bytes())

		ctx, cancel = context.WithTimeout(context.WithoutCancel(r.Context()), beforeTimeout)
		defer cancel()
		note(r.Request, func(s *about) {
			s.before = g.plugins.Mask(ctx, before).Config(before)
			s.after = g.plugins.Mask(ctx, info.Config).Config(info.Config)
			s.changed = maskNames(changedSettings(before, info.Config))
		})
	}
}

// changedSettings names the settings that differ between two configurations, including secrets.
func changedSettings(before, after map[string]string) (keys []string) {
	if before == nil || after == nil {
		return nil
	}
	all := maps.Clone(before)
	maps.Copy(all, after)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		old, had := before[key]
		if now, has := after[key]; had != has || old != now {
			keys = append(keys, key)
		}
	}
	return keys
}

// storedConfig returns a connector's configuration, which the caller must not change.
func storedConfig(ctx context.Context, herder func(context.Context) (cluster.API, error),
	name string) (map[string]string, error) {
	api, err := herder(ctx)
	if err != nil {
		return nil, err
	}
	info, err := api.Connector(ctx, name)
	return info.Config, err
}
