package history

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/kafkajob"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

const (
	// stepTimeout bounds each request, so that the task reports an unreachable cluster instead of hanging.
	stepTimeout = 30 * time.Second
	// entriesInFlight is the number of entries that one step produces.
	entriesInFlight = 200
	// shortRetention is the retention below which a topic is reported as one that loses entries.
	shortRetention = 5 * 365 * 24 * time.Hour
)

// topic stores entries in partition 0 of a Kafka topic.
type topic struct {
	name     string
	settings map[string]string
	tc       connectors.Context
	producer *kgo.Client // nil before the first Append and after a failed one
	checked  bool        // the topic's configuration was checked
}

func (t *topic) connect(kind kafkaprops.Kind, more ...kgo.Opt) (*kgo.Client, error) {
	options, err := client(t.settings, kind).Options(t.tc)
	if err != nil {
		return nil, connectors.ConfigError("%w", err)
	}
	return kgo.NewClient(append(options, more...)...)
}

func (t *topic) Read(ctx context.Context, visit func([]byte)) error {
	consumer, err := t.connect(kafkaprops.Consumer, kgo.KeepControlRecords(),
		kgo.FetchIsolationLevel(kgo.ReadUncommitted()))
	if err != nil {
		return err
	}
	defer consumer.Close()
	next, end, err := t.bounds(ctx, consumer)
	if err != nil {
		return t.failure(ctx, err)
	}
	if next < end {
		consumer.AddConsumePartitions(map[string]map[int32]kgo.Offset{t.name: {0: kgo.NewOffset().AtStart()}})
	}
	for next < end {
		step, cancel := context.WithTimeout(ctx, stepTimeout)
		fetches := consumer.PollFetches(step)
		cancel()
		if err := fetches.Err(); err != nil {
			return t.failure(ctx, err)
		}
		for r := range fetches.RecordsAll() {
			if next = r.Offset + 1; !r.Attrs.IsControl() && len(r.Value) > 0 {
				visit(r.Value)
			}
		}
	}
	return nil
}

// bounds returns the first offset and the end offset. Both are 0 if the topic does not exist.
func (t *topic) bounds(ctx context.Context, cl *kgo.Client) (start, end int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if exists, err := t.exists(ctx, cl); !exists {
		return 0, 0, err
	}
	admin := kadm.NewClient(cl)
	offset := func(listed kadm.ListedOffsets, err error) (int64, error) {
		o, found := listed.Lookup(t.name, 0)
		if err == nil && !found {
			err = kerr.LeaderNotAvailable
		}
		return o.Offset, errors.Join(err, o.Err)
	}
	if start, err = offset(admin.ListStartOffsets(ctx, t.name)); err != nil {
		return 0, 0, err
	}
	end, err = offset(admin.ListEndOffsets(ctx, t.name))
	return start, end, err
}

// exists reports whether the topic exists, and warns once if it would lose entries.
func (t *topic) exists(ctx context.Context, cl *kgo.Client) (bool, error) {
	// Unlike kadm's, this request never lets the broker create the topic with its default retention.
	request := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &t.name}}}
	response, err := request.RequestWith(ctx, cl)
	if err != nil || len(response.Topics) == 0 {
		return false, err
	}
	described := response.Topics[0]
	if described.ErrorCode == kerr.UnknownTopicOrPartition.Code {
		return false, nil
	}
	if err := kerr.ErrorForCode(described.ErrorCode); err != nil {
		return false, err
	}
	if !t.checked {
		t.checked = true
		t.checkConfiguration(ctx, kadm.NewClient(cl), len(described.Partitions))
	}
	return true, nil
}

func (t *topic) checkConfiguration(ctx context.Context, admin *kadm.Client, partitions int) {
	var risks []connectors.Finding
	warn := func(setting string, found any, wanted string) {
		risks = append(risks, connectors.Finding{Code: finding.PositionAtRisk, Subject: setting + " of " + t.name,
			Message: fmt.Sprintf("The schema history can lose entries, because the value for %s of %s is %v.", setting,
				t.name, found),
			Cure: advice.Outside("Give the topic " + setting + "=" + wanted + ".")})
	}
	if partitions > 1 {
		warn("partitions", partitions, "1")
	}
	described, _ := admin.DescribeTopicConfigs(ctx, t.name) // the connector works without the right to describe
	for _, resource := range described {
		for _, c := range resource.Configs {
			n, _ := strconv.ParseInt(c.MaybeValue(), 10, 64)
			switch {
			case c.Key == "cleanup.policy" && c.MaybeValue() != "delete":
				warn(c.Key, c.MaybeValue(), "delete")
			case c.Key == "retention.ms" && n >= 0 && n < shortRetention.Milliseconds(),
				c.Key == "retention.bytes" && n >= 0:
				warn(c.Key, n, "-1")
			}
		}
	}
	connectors.SetRisks(t.tc, "history", risks)
}

// create creates the topic unless it exists.
func (t *topic) create(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if exists, err := t.exists(ctx, t.producer); exists || err != nil {
		return err
	}
	return kafkajob.Topic{Name: t.name, Partitions: 1, Replicas: -1, Configs: map[string]*string{
		"cleanup.policy": new("delete"), "retention.ms": new("-1"), "retention.bytes": new("-1")},
	}.Create(ctx, t.producer)
}

func (t *topic) Append(ctx context.Context, entries ...[]byte) (err error) {
	if t.producer == nil {
		t.producer, err = t.connect(kafkaprops.Producer, kgo.RecordPartitioner(kgo.ManualPartitioner()))
		if err != nil {
			return err
		}
		err = t.create(ctx)
	}
	for chunk := range slices.Chunk(entries, entriesInFlight) {
		if err == nil {
			err = t.produce(ctx, chunk)
		}
	}
	if err != nil {
		t.disconnect()
		return t.failure(ctx, err)
	}
	return nil
}

func (t *topic) produce(ctx context.Context, entries [][]byte) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	// An idempotent producer ignores the context of a record in flight, so ProduceSync could outlast it.
	results := make(chan error, len(entries))
	for _, entry := range entries {
		record := &kgo.Record{Topic: t.name, Value: entry}
		t.producer.Produce(ctx, record, func(_ *kgo.Record, err error) { results <- err })
	}
	for range entries {
		select {
		case err := <-results:
			if err != nil {
				return err
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

func (t *topic) Close() error {
	t.disconnect()
	return nil
}

func (t *topic) disconnect() {
	if t.producer != nil {
		t.producer.Close()
		t.producer = nil
	}
}

// failure classifies an error of the cluster, and adds its cure.
func (t *topic) failure(ctx context.Context, cause error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	err := fmt.Errorf("the schema history topic %s cannot be used: %w", t.name, cause)
	refusal, _ := errors.AsType[*kerr.Error](cause)
	switch refusal {
	case kerr.TopicAuthorizationFailed, kerr.ClusterAuthorizationFailed:
		return advice.With(connectors.ConfigError("%w", err), advice.Permission,
			advice.Restart("Allow the connector to create, describe, read and write the topic, then restart it."))
	case kerr.SaslAuthenticationFailed:
		return advice.With(connectors.ConfigError("%w", err), advice.Authentication, advice.Edit("Fix the login.",
			classSetting+".producer.sasl.jaas.config", classSetting+".consumer.sasl.jaas.config"))
	case kerr.MessageTooLarge, kerr.RecordListTooLarge:
		return advice.With(connectors.ConfigError("%w", err), advice.Kafka, advice.Edit(
			"Raise the producer's limit and the topic's max.message.bytes.", classSetting+".producer.max.request.size"))
	}
	if refusal != nil && !refusal.Retriable {
		return advice.With(connectors.ConfigError("%w", err), advice.Kafka, advice.Edit("Name a topic with one "+
			"partition, cleanup.policy=delete and unlimited retention.", topicSetting))
	}
	return advice.With(connectors.Retriable(err), advice.Kafka,
		advice.Edit("Check that the history's brokers are running and reachable.", serversSetting))
}
