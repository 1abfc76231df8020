package inspect

import (
	"maps"
	"sync"

	"github.com/troupeio/troupe/cluster/plugins"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/internal/finding"
)

// configRisks caches the risks of each connector's configuration, so that a list of all connectors parses none.
type configRisks struct {
	mu     sync.Mutex
	byName map[string]assessment
}

type assessment struct {
	resolved map[string]string // the configuration that was assessed
	risks    []finding.Entry
}

// of returns the risks of a connector's current configuration. References count as far as this node has resolved them.
func (c *configRisks) of(catalog *plugins.Catalog, s *store.Snapshot, name string) []finding.Entry {
	config := s.Config(name)
	resolved, all := catalog.Resolver.Known(config)
	if !all {
		resolved = config
	}
	c.mu.Lock()
	a, ok := c.byName[name]
	c.mu.Unlock()
	if ok && maps.Equal(a.resolved, resolved) {
		return a.risks
	}
	a = assessment{resolved, catalog.Risks(config, resolved)}
	for i := range a.risks {
		a.risks[i].First = s.ConfigTime(name).UTC()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byName == nil {
		c.byName = make(map[string]assessment)
	}
	c.byName[name] = a
	return a.risks
}

// retain forgets the connectors that no longer exist.
func (c *configRisks) retain(exists func(name string) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.byName, func(name string, _ assessment) bool { return !exists(name) })
}
