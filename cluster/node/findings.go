package node

import (
	"context"
	"sync"

	"github.com/troupeio/troupe/actors/telemetry"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/internal/finding"
)

// newFindings creates the keeper of a core's findings, and stores their changes until the core closes.
func (n *Node) newFindings(c *Core) error {
	var storage interface {
		finding.Storage
		Open(*finding.Keeper, *store.Events) error
	} = &store.FileFindings{Path: n.Settings.Props["offset.storage.file.filename"] + ".findings"}
	if t := c.stores.topics; t != nil {
		storage = store.TopicFindings{Statuses: t.statuses}
	}
	c.stores.findings = finding.NewKeeper(storage, n.Plugins.Resolver.Hide, n.Logs.Logger(telemetry.LogStore))
	if err := storage.Open(c.stores.findings, c.stores.history); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { c.stores.findings.Run(ctx) })
	c.closers = append(c.closers, func() { cancel(); running.Wait() })
	return nil
}
