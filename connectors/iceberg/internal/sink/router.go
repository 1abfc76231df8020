package sink

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/iceberg/internal/copied"
	"github.com/troupeio/troupe/connectors/iceberg/internal/settings"
	"github.com/troupeio/troupe/connectors/iceberg/internal/table"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// maxRoutes bounds the cache of routes, and with it the names of missing tables.
const maxRoutes = 10_000

// router finds the tables of records.
type router struct {
	config    *settings.Config
	shared    *table.Shared
	losses    *finding.Stage
	targets   map[string]*target   // by name
	routes    map[string][]*target // by topic or by the value of the route field
	originals map[copied.Source]*original
	unchecked map[string]bool // the tables for checkDropped
}

func newRouter(c *settings.Config, shared *table.Shared, losses *finding.Stage) router {
	return router{c, shared, losses, make(map[string]*target), make(map[string][]*target),
		make(map[copied.Source]*original), make(map[string]bool)}
}

// expect notes the tables of opened partitions, as far as they are known without a record.
func (r *router) expect(parts []connectors.TopicPartition) {
	for _, name := range r.config.Tables {
		r.unchecked[name] = true
	}
	if r.config.TableFormat != "" {
		for _, tp := range parts {
			r.unchecked[r.config.TableOf(tp.Topic)] = true
		}
	}
}

// checkDropped loads the expected tables that an earlier run has written, so that an idle one is found dropped too.
func (r *router) checkDropped(ctx context.Context) error {
	for name := range r.unchecked {
		if t := r.target(name); t.formerUUID() != "" {
			if _, err := t.fetch(ctx); err != nil {
				return fmt.Errorf("the table %s: %w", name, err)
			}
		}
		delete(r.unchecked, name)
	}
	return nil
}

// route returns the tables of an event, and reports a loss if there is none.
func (r *router) route(e *event) (targets []*target, err error) {
	switch value := member(e.Value, r.config.RouteField); {
	case r.config.Copy:
		return r.routeCopy(e)
	case len(r.config.RouteField) == 0:
		return r.lookup(e.Topic)
	case e.redundant:
		return nil, nil
	case e.Value.IsNull():
		return nil, data.Errorf("a tombstone has no value for %s, so its table is unknown", settings.RouteField)
	case !value.IsNull():
		targets, err = r.lookup(value.String())
	}
	if len(targets) == 0 && err == nil {
		r.losses.Add(lossOf(e.Record, finding.RecordsUnrouted, "their route field is missing or matches no table",
			advice.Edit("Correct the route field or the tables' route-regex, and send the records again.",
				settings.RouteField)))
	}
	return targets, err
}

func (r *router) lookup(route string) ([]*target, error) {
	targets, ok := r.routes[route]
	if ok {
		return targets, nil
	}
	if len(r.routes) >= maxRoutes {
		clear(r.routes)
		maps.DeleteFunc(r.targets, func(_ string, t *target) bool { return t.table == nil })
	}
	route, names := strings.Clone(route), r.config.Tables
	if r.config.Dynamic {
		names = []string{strings.ToLower(route)}
	} else if r.config.TableFormat != "" {
		names = []string{r.config.TableOf(route)}
	}
	for _, name := range names {
		if err := settings.CheckName(name); err != nil {
			return nil, data.Errorf("the record's table is invalid: %v", err)
		}
		t := r.target(name)
		if r.config.Dynamic || len(r.config.RouteField) == 0 || t.Route != nil && t.Route.MatchString(route) {
			targets = append(targets, t)
		}
	}
	r.routes[route] = targets
	return targets, nil
}

func (r *router) target(name string) *target {
	if r.targets[name] == nil {
		own := r.config.Table(name)
		r.targets[name] = &target{Table: own, config: r.config, losses: r.losses, writer: r.shared.Writer(own)}
	}
	return r.targets[name]
}
