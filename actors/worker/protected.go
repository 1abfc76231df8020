package worker

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/actors/source"
	"github.com/troupeio/troupe/codec/javaregex"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/configprovider"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/topiclimit"
)

// topicGuard keeps a task from using internal topics, and topics outside its limit, whose names come from records,
// transforms or a pattern. No check of the configuration can foresee these names.
type topicGuard struct {
	refused []string
	limit   topiclimit.Limit
}

// guard returns the task's guard. Without a limit it exempts an internal topic that is the value of a setting, because
// only admins may store such a configuration.
func (b *builder) guard() topicGuard {
	g := topicGuard{slices.Clone(b.w.ProtectedTopics), topiclimit.Of(b.want.Connector)}
	if !g.limit.Active() {
		for _, value := range b.want.Connector {
			g.refused = slices.DeleteFunc(g.refused, func(t string) bool { return t == strings.TrimSpace(value) })
		}
	}
	return g
}

func (g topicGuard) check(topic string) error {
	if slices.Contains(g.refused, topic) {
		return connectors.ConfigError("a record is addressed to the internal topic %s; change the connector's "+
			"topic settings or routing transforms", topic)
	}
	return g.limit.Check(topic)
}

// guardedTopics checks each topic of a source before the topic is created or written.
type guardedTopics struct {
	topicGuard
	next source.TopicEnsurer // nil: the broker creates topics
}

// protect adds the task's guard to next.
func (b *builder) protect(next source.TopicEnsurer) source.TopicEnsurer {
	return guardedTopics{b.guard(), next}
}

// Ensure implements [source.TopicEnsurer].
func (g guardedTopics) Ensure(ctx context.Context, topics ...string) error {
	for _, topic := range topics {
		if err := g.check(topic); err != nil {
			return err
		}
	}
	if g.next == nil {
		return nil
	}
	return g.next.Ensure(ctx, topics...)
}

// matchTimeout bounds the listing of topics during a validation.
const matchTimeout = 5 * time.Second

// RefusedMatches returns a refusal if the topics.regex of a sink matches an existing topic outside the sink's limit.
// config is resolved. If Kafka does not respond, the check is left to the tasks.
func RefusedMatches(ctx context.Context, c Config, config map[string]string) []Refusal {
	limit, regex := topiclimit.Of(config), commonconfig.Parse(config).TopicsRegex
	if !limit.Active() || regex == "" {
		return nil
	}
	adm, err := (&Worker{Config: c}).admin(config["name"], config)
	if err != nil {
		return nil
	}
	defer adm.Close()
	ctx, cancel := context.WithTimeout(ctx, matchTimeout)
	defer cancel()
	topics, _ := matching(ctx, adm, regex)
	for _, topic := range topics {
		if err := limit.Check(topic); err != nil {
			return []Refusal{{"topics.regex", err}}
		}
	}
	return nil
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
