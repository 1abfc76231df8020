package worker

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/actors/source"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// ExactlyOnce is what source tasks need of the cluster to write their offsets in the
// transactions of their records.
type ExactlyOnce struct {
	// Holds asks whether a task is still this node's in that epoch; nil: there is no other node.
	Holds func(ctx context.Context, id connectors.TaskID, epoch int64) (bool, error)
	// OffsetsTopic is the worker's topic of offsets.
	OffsetsTopic string
	// KafkaID returns the cluster id of the Kafka that has this topic.
	KafkaID func() string
}

// recorder is an [source.OffsetStore] that gives the records that it would write.
type recorder interface {
	Records(ctx context.Context, offsets []source.PartitionOffset) ([]*kgo.Record, error)
}

// TransactionalID is that of a source task's producer: Kafka Connect's.
func TransactionalID(group string, id connectors.TaskID) string { return group + "-" + id.String() }

// transactions are those of a source task; nil where it delivers at least once.
func (w *Worker) transactions(id connectors.TaskID, epoch int64, own string, offsets source.OffsetStore) *source.Transactions {
	once := w.ExactlyOnce
	if once == nil {
		return nil
	}
	t := &source.Transactions{OffsetsTopic: cmp.Or(own, once.OffsetsTopic), Records: offsets.(recorder).Records}
	if once.Holds != nil {
		t.Holds = func(ctx context.Context) (bool, error) { return once.Holds(ctx, id, epoch) }
	}
	return t
}

// transactionEnds says when a transaction ends: where the plugin says, or after an interval, which
// is 0 for "when what was polled is written".
func transactionEnds(config map[string]string, flush time.Duration) (byPlugin bool, after time.Duration, err error) {
	if err := commonconfig.Check(config, commonconfig.Boundary); err != nil {
		return false, 0, err
	}
	s := commonconfig.Parse(config)
	if s.Boundary != "interval" {
		return s.Boundary == "connector", 0, nil
	}
	if err := commonconfig.Check(config, commonconfig.BoundaryInterval); err != nil {
		return false, 0, err
	}
	if s.BoundaryInterval == nil {
		return false, flush, nil
	}
	return false, *s.BoundaryInterval, nil
}

// CheckInterval returns an error if a source's transactions would time out before their interval ends. flush is the
// worker's offset.flush.interval.ms. Values that don't parse are left to other checks.
func CheckInterval(workerProps, config map[string]string, flush time.Duration) error {
	const name = "transaction.timeout.ms"
	_, interval, _ := transactionEnds(config, flush) // 0 after an error
	props, _ := kafkaprops.TransactionalProducerProps(workerProps, config, "", "")
	known, _ := kafkaprops.Lookup(kafkaprops.Producer, name)
	timeout, _ := strconv.ParseInt(cmp.Or(strings.TrimSpace(props[name]), known.Default), 10, 32)
	if timeout < 1 || interval.Milliseconds() <= timeout {
		return nil
	}
	setting := commonconfig.BoundaryInterval
	if commonconfig.Parse(config).BoundaryInterval == nil {
		setting += ", by default the worker's offset.flush.interval.ms,"
	}
	return fmt.Errorf("%s is %d, which is above the producer's %s of %d: Kafka would abort the transactions "+
		"before they are committed. Lower the interval, or raise producer.override.%[3]s",
		setting, interval.Milliseconds(), name, timeout)
}

// transactional makes the producer of a source task that writes in transactions, and what
// makes its topics.
func (b *builder) transactional(ctx context.Context, p *parts, task connectors.SourceTask,
	topics source.TopicEnsurer) (kafkaclient.SenderConfig, source.TopicEnsurer, error) {
	clientID := "connector-producer-" + b.id.String()
	props, warnings := kafkaprops.TransactionalProducerProps(b.w.Props, p.config, clientID, TransactionalID(b.w.Group, b.id))
	for _, w := range warnings {
		b.common.Log.Warn(w)
	}
	if err := CheckInterval(b.w.Props, p.config, b.w.FlushInterval); err != nil {
		b.common.Log.Warn(err.Error()) // a stored configuration still runs
	}
	sizes := &batchSizes{next: topics, most: make(map[string]int32)}
	anySize := p.copyingDefaults(task, props)
	if anySize {
		props[requestSizeProperty] = strconv.Itoa(copiedRecordBytes)
	}
	producer, err := b.producer(ctx, p, props, clientID, &b.info.Metrics.Traffic, func(s kafkaprops.Settings) kgo.Opt {
		sizes.ceiling = int32(s.MaxRequestSize) //nolint:gosec // an int32 setting
		if sizes.usual = sizes.ceiling; anySize {
			sizes.usual = 1 << 20 // the brokers' default
		}
		return kgo.ProducerBatchMaxBytesFn(sizes.of)
	})
	if err == nil && props["bootstrap.servers"] != b.w.Props["bootstrap.servers"] {
		if err = b.w.ExactlyOnce.sameKafka(ctx, producer.Client); err != nil {
			producer.Client.Close()
		}
	}
	sizes.client = producer.Client
	return producer, sizes, err
}

// sameKafka refuses a producer for another Kafka than the worker's. Its transactions would put the
// offsets where no task reads them.
func (e *ExactlyOnce) sameKafka(ctx context.Context, producer *kgo.Client) error {
	theirs, err := kadm.NewClient(producer).BrokerMetadata(ctx)
	if err != nil {
		return &connectors.Error{JavaClass: connectors.ConnectException, Class: connectors.Transient, Msg: "asking the producer's brokers for their cluster id", Cause: err}
	}
	if ours := e.KafkaID(); theirs.Cluster != ours {
		return connectors.ConfigError("The producer's bootstrap.servers lead to Kafka cluster %s, but the offsets are in the worker's, %s. A transaction can't span both: run this connector on workers without exactly.once.source.support", theirs.Cluster, ours)
	}
	return nil
}

// batchSizes keeps batches within what their topics take. The client of a transaction can't be
// replaced by one with smaller batches.
type batchSizes struct {
	next    source.TopicEnsurer // nil: topics are left to the broker
	client  *kgo.Client
	usual   int32 // for a topic whose limit is unknown
	ceiling int32

	mu   sync.Mutex
	most map[string]int32
}

// Ensure implements [source.TopicEnsurer]. A topic whose configuration this client may not read
// gets batches of the usual size.
func (s *batchSizes) Ensure(ctx context.Context, topics ...string) error {
	if s.next != nil {
		if err := s.next.Ensure(ctx, topics...); err != nil {
			return err
		}
	}
	configs, err := kadm.NewClient(s.client).DescribeTopicConfigs(ctx, topics...)
	if err != nil {
		return nil //nolint:nilerr // see above
	}
	for _, c := range configs {
		for _, k := range c.Configs {
			if n, err := strconv.ParseInt(k.MaybeValue(), 10, 32); k.Key == "max.message.bytes" && err == nil {
				s.mu.Lock()
				s.most[c.Name] = int32(n)
				s.mu.Unlock()
			}
		}
	}
	return nil
}

// of is the most bytes of a batch for a topic.
func (s *batchSizes) of(topic string) int32 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n, ok := s.most[topic]; ok {
		return min(n, s.ceiling)
	}
	return s.usual
}
