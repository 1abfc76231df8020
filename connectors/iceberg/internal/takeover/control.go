package takeover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/iceberg/internal/settings"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/kafkajob"
	"github.com/troupeio/troupe/internal/kafkaprops"
	"github.com/troupeio/troupe/internal/retry"
)

const (
	kafkaPrefix = "iceberg.kafka."
	fetchBytes  = 4 << 20
	// stallTime is how long a read may make no progress before it fails.
	stallTime = 3 * time.Second
)

var errOpenTransaction = errors.New("a transaction is still open; Kafka ends it within transaction.timeout.ms")

// announcement is the last DATA_WRITTEN event of one table in one partition of the control topic.
type announcement struct {
	offset int64
	time   time.Time
}

// announcements are indexed by table and partition.
type announcements map[string]map[int32]announcement

// control reads the events of one consumer group from the control topic.
type control struct {
	topic, group string
	client       *kgo.Client
	found        announcements
}

// openClient connects as the jar did if the connector names its servers, and otherwise as the task's consumer does.
func openClient(config, connection map[string]string) (*kgo.Client, error) {
	c := kafkaprops.Client{Kind: kafkaprops.Consumer, Prefix: kafkaPrefix, Config: map[string]string{},
		Defaults: map[string]string{"isolation.level": "read_committed", "allow.auto.create.topics": "false"}}
	own := kafkaprops.Connection(settings.WithPrefix(config, kafkaPrefix))
	servers := own["bootstrap.servers"]
	if servers != "" && (len(own) > 1 || servers != connection["bootstrap.servers"]) {
		for name, value := range own {
			c.Config[kafkaPrefix+name] = value
		}
	}
	opts, err := c.OptionsFor(connection, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	return kgo.NewClient(opts...)
}

// read collects the announcements from the coordinator's offsets, or else from the start of the topic.
func (c *control) read(ctx context.Context) error {
	admin := kadm.NewClient(c.client)
	ends, err := admin.ListEndOffsets(ctx, c.topic)
	if err = cmp.Or(err, ends.Error()); errors.Is(err, kerr.UnknownTopicOrPartition) {
		return nil
	} else if err != nil {
		return kafkaError(err)
	}
	committed, err := admin.FetchOffsets(ctx, c.group+"-coord")
	if err != nil && !errors.Is(err, kerr.GroupAuthorizationFailed) && !errors.Is(err, kerr.GroupIDNotFound) {
		return kafkaError(err)
	}
	for partition, end := range ends[c.topic] {
		r := kafkajob.Range{TopicPartition: connectors.TopicPartition{Topic: c.topic, Partition: partition},
			To: end.Offset}
		if o, ok := committed.Lookup(c.topic, partition); ok && o.Err == nil && o.At <= end.Offset {
			r.From = max(o.At, 0)
		}
		if err := c.readRange(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

func (c *control) readRange(ctx context.Context, r kafkajob.Range) error {
	reader, moved := kafkajob.NewRangeReader(c.client), time.Now()
	for r.From < r.To {
		got := reader.Fetch(ctx, []kafkajob.Range{r}, fetchBytes)[0]
		switch {
		case got.Err != nil:
			return kafkaError(got.Err)
		case got.Next > r.From:
			r.From, moved = got.Next, time.Now()
		case time.Since(moved) > stallTime || !retry.Sleep(ctx, stallTime/20):
			return kafkaError(errOpenTransaction)
		}
		for _, record := range got.Records {
			table, err := announcedTable(record.Value, c.group)
			if err != nil {
				return connectors.ConfigError("offset %d of partition %d: %w", record.Offset, r.Partition, err)
			} else if table == "" {
				continue
			}
			if c.found[table] == nil {
				c.found[table] = make(map[int32]announcement)
			}
			c.found[table][r.Partition] = announcement{record.Offset, record.Timestamp}
		}
	}
	return nil
}

func kafkaError(err error) error {
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return fmt.Errorf("%w: %w", errDenied, err)
	}
	return advice.With(connectors.Retriable(err), advice.Kafka)
}
