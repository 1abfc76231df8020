package plugins

import (
	"context"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/finding"
)

// inspector returns the connector of a configuration if it is built in and can examine its database, or else nil.
func (p *Catalog) inspector(config map[string]string) (inspector capture.Inspector) {
	choice := connectors.ConnectorChoice(config)
	// An installed jar may still take over, and a class that is not built in cannot be an inspector.
	if pl, ok := p.Registry.Choose(choice); ok && pl.Location == "" && p.Registry.Settled(choice) {
		_ = recovered(func() error { // a plugin that panics here also fails its start
			inspector, _ = pl.NewConnector().(capture.Inspector)
			return nil
		})
	}
	return inspector
}

// CanInspect reports whether [Catalog.Inspect] would contact a database.
func (p *Catalog) CanInspect(config map[string]string) bool { return p.inspector(config) != nil }

// Inspect has a change data capture connector examine its database. The result is empty for any other connector.
func (p *Catalog) Inspect(ctx context.Context, config map[string]string,
	offsets []connectors.PartitionOffset) (found capture.Findings, err error) {
	inspector := p.inspector(config)
	if inspector == nil {
		return found, nil
	}
	resolved, _, err := p.Resolver.Resolve(ctx, config)
	if err == nil {
		err = recovered(func() (err error) {
			found, err = inspector.Inspect(ctx, resolved, offsets...)
			return err
		})
	}
	if err != nil {
		return capture.Findings{}, p.HideSecrets(err)
	}
	hide := p.Resolver.HideOf(config)
	for i, f := range found.Risks {
		found.Risks[i] = finding.Normalize(f, hide)
	}
	return found, nil
}
