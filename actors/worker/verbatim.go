package worker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/retry"
)

// verbatim reports whether a connector copies records byte for byte. config is resolved.
func (w *Worker) verbatim(config map[string]string) bool {
	p, ok := w.Registry.Choose(connectors.ConnectorChoice(config))
	if !ok || p.Location != "" || p.NewConnector == nil {
		return false
	}
	c, ok := p.NewConnector().(contract.Verbatim)
	return ok && c.Verbatim(config)
}

// withVerbatim returns a resolved configuration with the settings that [contract.Verbatim] implies.
func (w *Worker) withVerbatim(config map[string]string) map[string]string {
	if !w.verbatim(config) {
		return config
	}
	config = maps.Clone(config)
	for _, key := range converterKeys {
		config[key] = "org.apache.kafka.connect.converters.ByteArrayConverter"
	}
	config["consumer.override.isolation.level"] = "read_committed"
	return config
}

const (
	timestampTypeConfig = "message.timestamp.type"
	retentionConfig     = "retention.ms"
	// metadataDelay is how long a broker may take to learn of a new topic.
	metadataDelay = 10 * time.Second
)

// restoreTarget implements source.Destination. The produce loop owns it.
type restoreTarget struct {
	creator topicCreator
	guard   topicGuard
	losses  *finding.Recorder
	metrics *stats.Metrics
	task    contract.Restorer
	client  *kgo.Client // the task's producer
	topics  map[string]*targetTopic
}

type targetTopic struct {
	partitions int32
	expiry     int64 // retention deletes records with an earlier timestamp
}

func (b *builder) newRestoreTarget(config map[string]string, task contract.Restorer, client *kgo.Client,
) *restoreTarget {
	groups, _ := parseTopicGroups(b.w.TopicCreation, config) // newTopicCreator has returned the error
	groups = append(groups, topicGroup{replicas: -1, replicasSetting: "topic.creation.default.replication.factor"})
	return &restoreTarget{creator: topicCreator{w: b.w, id: b.id, config: config, groups: groups, log: b.common.Log},
		guard: b.guard(), losses: b.common.Losses, metrics: b.info.Metrics, task: task, client: client,
		topics: make(map[string]*targetTopic)}
}

// Admit implements source.Destination.
func (t *restoreTarget) Admit(ctx context.Context, r *data.Record) (err error) {
	topic := t.topics[r.Topic]
	if topic == nil || r.Partition >= topic.partitions {
		if topic, err = t.prepare(ctx, r); err != nil {
			return err
		}
		t.topics[r.Topic] = topic
	}
	if r.Timestamp >= 0 && r.Timestamp < topic.expiry {
		topic.expiry = math.MinInt64
		t.losses.ReportLoss(connectors.Finding{Code: finding.RestoreExpires, Subject: r.Topic,
			Message: fmt.Sprintf("Restored records are older than the %s of the topic %s, so Kafka can delete them "+
				"at once.", retentionConfig, r.Topic),
			Cure: advice.Outside("Raise the topic's " + retentionConfig + ". If records are already gone, restore " +
				"into a new topic with a new connector.")})
	}
	return nil
}

// prepare creates a record's topic if it is missing, and checks it.
func (t *restoreTarget) prepare(ctx context.Context, r *data.Record) (*targetTopic, error) {
	if err := t.guard.check(r.Topic); err != nil {
		return nil, err
	}
	want := max(t.task.OriginalPartitions(r.SourcePartition), r.Partition+1)
	have, err := t.countPartitions(ctx, r.Topic)
	if err == nil && have == 0 && t.creator.w.TopicCreation {
		have, err = t.create(ctx, r.Topic, want)
	}
	switch {
	case err != nil:
		return nil, err
	case have == 0:
		return nil, unfitTopic(r.Topic, "does not exist, and topic.creation.enable or Kafka's ACLs forbid creating it",
			fmt.Sprintf("Create it with %d partitions", want))
	case have <= r.Partition:
		return nil, unfitTopic(r.Topic, fmt.Sprintf("has only %d of the original's %d partitions", have, want),
			"Add the partitions")
	}
	configs, err := t.configs(ctx, r.Topic)
	if err != nil {
		return nil, err
	}
	if configs[timestampTypeConfig] == "LogAppendTime" {
		return nil, unfitTopic(r.Topic, "has "+timestampTypeConfig+"=LogAppendTime, which would replace the timestamps",
			"Set the topic's "+timestampTypeConfig+" to CreateTime for the restore")
	}
	topic := &targetTopic{partitions: have, expiry: math.MinInt64}
	if ms, err := strconv.ParseInt(configs[retentionConfig], 10, 64); err == nil && ms >= 0 &&
		strings.Contains(configs["cleanup.policy"], "delete") {
		topic.expiry = time.Now().UnixMilli() - ms
	}
	return topic, nil
}

func unfitTopic(topic, problem, cure string) error {
	return advice.With(connectors.ConfigError("the topic %s %s", topic, problem), advice.Configuration,
		advice.Restart(cure+", then restart the task."))
}

// create returns the number of partitions that the topic has afterwards.
func (t *restoreTarget) create(ctx context.Context, topic string, partitions int32) (int32, error) {
	g := t.creator.groupOf(topic)
	// Retention counts from the records' timestamps, so the brokers' default could delete them at once.
	configs := map[string]*string{timestampTypeConfig: new("CreateTime"), retentionConfig: new("-1")}
	maps.Copy(configs, g.configs)
	g.partitions, g.configs = max(g.partitions, partitions), configs
	if err := t.creator.create(ctx, topic, g); err != nil {
		return 0, err
	}
	for deadline := time.Now().Add(metadataDelay); ; retry.Sleep(ctx, 50*time.Millisecond) {
		if have, err := t.countPartitions(ctx, topic); err != nil || have > 0 || time.Now().After(deadline) {
			return have, err
		}
	}
}

// countPartitions returns 0 for a missing topic. Unlike the producer's own requests, it lets no broker create it.
func (t *restoreTarget) countPartitions(ctx context.Context, topic string) (n int32, err error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	response, err := request.RequestWith(ctx, t.client)
	if err != nil {
		return 0, kafkaclient.RequestError("describing topic "+topic, err)
	}
	for _, described := range response.Topics {
		if err := kerr.ErrorForCode(described.ErrorCode); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
			return 0, kafkaclient.RequestError("describing topic "+topic, err)
		}
		n = int32(len(described.Partitions))
	}
	return n, nil
}

// configs returns a topic's settings, or none and a risk if the broker withholds them.
func (t *restoreTarget) configs(ctx context.Context, topic string) (map[string]string, error) {
	described, err := kadm.NewClient(t.client).DescribeTopicConfigs(ctx, topic)
	var risks []connectors.Finding
	if _, denied := errors.AsType[*kadm.AuthError](err); denied {
		risks = append(risks, connectors.Finding{Code: finding.RestoreUnchecked, Subject: topic,
			Message: fmt.Sprintf("The restore may not read the settings of the topic %s, whose %s could replace the "+
				"timestamps, and whose %s could delete the records.", topic, timestampTypeConfig, retentionConfig),
			Cure: advice.Restart("Allow DescribeConfigs on the topic, then restart the task.")})
	} else if err != nil {
		return nil, kafkaclient.RequestError("describing the settings of topic "+topic, err)
	}
	if published := t.metrics.Published.Load(); published != nil {
		published.Risks.Set(t.creator.log, finding.RestoreUnchecked+" "+topic, risks)
	}
	configs := make(map[string]string)
	for _, resource := range described {
		for _, c := range resource.Configs {
			configs[c.Key] = c.MaybeValue()
		}
	}
	return configs, nil
}
