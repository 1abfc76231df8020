package node

import (
	"github.com/troupeio/troupe/actors/telemetry"
	"github.com/troupeio/troupe/cluster/verifier"
)

// startVerifier starts the verifier of a core. [Core.Stop] closes it before the tasks that its runs wait for.
func (n *Node) startVerifier(c *Core) {
	o := verifier.Options{Herder: c.herder, Configs: c.stores.configs, Offsets: c.stores.offsets,
		Findings: c.stores.findings, Plugins: n.Plugins, Worker: c.worker, Log: n.Logs.Logger(telemetry.LogHerder)}
	if c.member != nil {
		o.Peers = c.member.peers
	}
	c.verifier = verifier.New(o)
}

// withVerified adds the results of troupe verify to the connectors' metrics.
func (c *Core) withVerified(all []telemetry.Health) []telemetry.Health {
	for i, h := range all {
		run := c.verifier.Stored(h.Connector)
		all[i].Verified = telemetry.Verified{Targets: run.Targets, LastCompleted: run.LastCompleted,
			Interval: c.verifier.Interval(h.Connector)}
	}
	return all
}
