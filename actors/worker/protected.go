package worker

import (
	"context"
	"slices"
	"strings"

	"github.com/troupeio/troupe/actors/source"
	"github.com/troupeio/troupe/codec/javaregex"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/configprovider"
	"github.com/troupeio/troupe/internal/commonconfig"
)

// topicGuard keeps a source from writing to internal topics whose names come from its records or transforms, which no
// check of the configuration can foresee. A task calls it once for each topic.
type topicGuard struct {
	refused []string
	next    source.TopicEnsurer // nil: the broker creates topics
}

// protect adds a [topicGuard] to next. It exempts a topic that is the value of a setting, because only admins may
// store such a configuration.
func (b *builder) protect(next source.TopicEnsurer) source.TopicEnsurer {
	refused := slices.Clone(b.w.ProtectedTopics)
	for _, value := range b.want.Connector {
		refused = slices.DeleteFunc(refused, func(topic string) bool { return topic == strings.TrimSpace(value) })
	}
	if len(refused) == 0 {
		return next
	}
	return topicGuard{refused, next}
}

// Ensure implements [source.TopicEnsurer].
func (g topicGuard) Ensure(ctx context.Context, topic string) error {
	if slices.Contains(g.refused, topic) {
		return connectors.ConfigError("a record is addressed to the internal topic %s; change the connector's "+
			"topic settings or routing transforms", topic)
	}
	if g.next == nil {
		return nil
	}
	return g.next.Ensure(ctx, topic)
}

// checkSubscription refuses a sink that reaches a protected topic through a config provider, whose value may have
// changed since the configuration was checked. resolved are the connector's settings.
func (b *builder) checkSubscription(resolved commonconfig.Settings) error {
	for _, key := range []string{"topics", "topics.regex"} {
		if !configprovider.HasReference(b.want.Connector[key]) {
			continue
		}
		selects := func(topic string) bool { return slices.Contains(resolved.Topics, topic) }
		if key == "topics.regex" {
			pattern, err := javaregex.Compile(resolved.TopicsRegex)
			if err != nil {
				continue // the subscription reports it
			}
			selects = func(topic string) bool {
				matches, err := pattern.Match(topic)
				return matches || err != nil
			}
		}
		if i := slices.IndexFunc(b.w.ProtectedTopics, selects); i >= 0 {
			return connectors.ConfigError("%s selects the internal topic %s through a config provider; to read "+
				"that topic, an admin must name it in the configuration", key, b.w.ProtectedTopics[i])
		}
	}
	return nil
}
