package flow

import (
	"strings"

	"github.com/troupeio/troupe/internal/topiclimit"
)

// limitErrors returns, by setting, the topics outside the connector's topic limit that are known without a cluster.
// The running connector checks the matches of patterns.
func (c *Connector) limitErrors(config map[string]string) map[string][]string {
	out := make(map[string][]string)
	if !topiclimit.Of(config).Active() {
		return out
	}
	def := c.Def()
	s, err := Parse(def, config)
	if err != nil || !s.Bool("enabled") {
		return out // the definition reports the error
	}
	report := func(setting string, err error) {
		if err != nil {
			out[setting] = append(out[setting], err.Error())
		}
	}
	for setting, topic := range map[string]string{"emit.offset-syncs.enabled": s.SyncsTopic(),
		"emit.checkpoints.enabled": s.CheckpointsTopic(), "emit.heartbeats.enabled": Heartbeats} {
		if def.Key(setting) != nil && s.Bool(setting) {
			report(setting, s.Limit.Check(topic))
		}
	}
	if def.Key("refresh.topics.enabled") == nil {
		return out // the connector copies no topics
	}
	for _, topic := range s.List("topics") {
		if !strings.ContainsAny(topic, `*?+|\[({^$`) && s.CopiesTopic(topic) {
			report("topics", s.CheckLimit(topic))
		}
	}
	return out
}
