package plugins

import (
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/finding"
)

// Risks returns the risks that a built-in connector finds in its configuration. It contacts no server.
func (p *Catalog) Risks(config, resolved map[string]string) (out []finding.Entry) {
	pl, ok := p.Registry.Choose(connectors.ConnectorChoice(resolved))
	if !ok || pl.Location != "" {
		return nil
	}
	_ = recovered(func() error { // a plugin that panics here also fails its start
		if assessor, ok := pl.NewConnector().(connectors.RiskAssessor); ok {
			hide := p.Resolver.HideOf(config)
			for _, f := range assessor.Risks(resolved) {
				out = append(out, finding.NewEntry(finding.Risk, finding.Normalize(f, nil)).Hide(hide))
			}
		}
		return nil
	})
	return out
}
