package worker

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/codec/javaregex"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/kafkajob"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// Ends are where the topics of a sink connector end.
type Ends struct {
	Offsets map[connectors.TopicPartition]int64
	Missing []string // topics that its configuration names and Kafka hasn't
}

// Ends asks Kafka where the topics of a sink connector end at present. config is the
// connector's, as it was given. It is safe to call from any goroutine.
func (w *Worker) Ends(ctx context.Context, name string, config map[string]string) (Ends, error) {
	out := Ends{Offsets: make(map[connectors.TopicPartition]int64)}
	config, _, err := w.Resolver.Resolve(ctx, config)
	if err != nil {
		return out, err
	}
	adm, err := w.admin(name, config)
	if err != nil {
		return out, err
	}
	defer adm.Close()
	config = w.withVerbatim(config)
	settings := commonconfig.Parse(config)
	topics := settings.Topics
	if len(topics) == 0 {
		if topics, err = matching(ctx, adm, settings.TopicsRegex); err != nil || len(topics) == 0 {
			return out, err
		}
	}
	committed := strings.EqualFold(kafkaprops.ConsumerProps(w.Props, config, name, "")["isolation.level"], "read_committed")
	ends, err := kafkaclient.EndOffsets(ctx, adm, committed, topics...)
	if err != nil {
		return out, kafkaclient.RequestError("asking where topics end", err)
	}
	for _, t := range topics {
		for p, o := range ends[t] {
			switch {
			case errors.Is(o.Err, kerr.UnknownTopicOrPartition):
				out.Missing = append(out.Missing, t)
			case o.Err != nil:
				return out, kafkaclient.RequestError("asking where topic "+t+" ends", o.Err)
			default:
				out.Offsets[connectors.TopicPartition{Topic: t, Partition: p}] = o.Offset
			}
		}
	}
	return out, nil
}

// admin makes an admin client for a sink connector. config is the connector's, resolved.
func (w *Worker) admin(name string, config map[string]string) (*kadm.Client, error) {
	cl, err := w.adminClient(config, "connector-ends-adminclient-"+name)
	if err != nil {
		return nil, err
	}
	return kadm.NewClient(cl), nil
}

// adminClient creates a client with a connector's admin properties. The caller closes it.
func (w *Worker) adminClient(config map[string]string, clientID string) (*kgo.Client, error) {
	cl, err := kafkajob.Open(kafkaprops.Admin, kafkaprops.AdminProps(w.Props, config, clientID),
		kafkaprops.Env{Logger: w.Log, ClientID: clientID})
	if err != nil {
		return nil, configurationError("configuring the admin client", err)
	}
	return cl, nil
}

// matching returns the topics whose names a Java pattern matches, but internal ones.
func matching(ctx context.Context, adm *kadm.Client, regex string) ([]string, error) {
	pattern, err := javaregex.Compile(regex)
	if err != nil {
		return nil, connectors.ConfigError("Invalid value %s for configuration topics.regex: Invalid regex: %v", regex, err)
	}
	topics, err := adm.ListTopics(ctx)
	if err != nil {
		return nil, kafkaclient.RequestError("listing topics", err)
	}
	return slices.DeleteFunc(topics.Names(), func(t string) bool {
		ok, err := pattern.Match(t)
		return err != nil || !ok
	}), nil
}

// Reads reports whether a sink connector with a configuration reads a topic.
func Reads(config map[string]string, topic string) bool {
	settings := commonconfig.Parse(config)
	if slices.Contains(settings.Topics, topic) {
		return true
	}
	pattern, err := javaregex.Compile(settings.TopicsRegex)
	return err == nil && settings.TopicsRegex != "" && pattern.MatchString(topic)
}
