package node

import (
	"context"
	"sync"

	"github.com/troupeio/troupe/actors/telemetry"
	"github.com/troupeio/troupe/cluster/history"
	"github.com/troupeio/troupe/cluster/store"
)

// newHistory returns the configuration history of a core, or nil if it is turned off.
func (n *Node) newHistory(c *Core, client store.NewClient) *history.History {
	s, log := n.Settings, n.Logs.Logger(telemetry.LogStore)
	if !s.Values.Bool("config.history.enable") {
		return nil
	}
	var storage history.Storage = history.File(s.Props["offset.storage.file.filename"] + ".history")
	if !n.standalone() {
		topics := InternalTopics(s)
		storage = &history.Topic{Topic: topics.History, ConfigTopic: topics.Configs.Name,
			Options: store.Options{Client: client, Log: log,
				KeepTopics: !s.Values.Bool("internal.topics.automatic.creation.enable")}}
	}
	h := history.New(storage, log)
	c.stores.configs.Observe(h.Observe)
	return h
}

// startHistory stores the changes of configurations until the core closes.
func (c *Core) startHistory() {
	if c.history == nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { c.history.Run(ctx) })
	c.closers = append(c.closers, func() { cancel(); running.Wait() })
}
