package signal

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/kafkaprops"
	"github.com/troupeio/troupe/internal/retry"
)

const topicSetting = "signal.kafka.topic"

// Bookmark is a position in the signal topic. It is kept in the source offset, together with the signals' effects.
type Bookmark struct {
	Topic string `json:"topic"`
	Since int64  `json:"since"`          // in Unix milliseconds; older records are not signals for this connector
	Next  int64  `json:"next,omitempty"` // 0: no record has been read
}

// Start returns the bookmark from which to read the configured topic: stored if it belongs to that topic, and
// otherwise the present time.
func Start(s *cdc.Settings, stored *Bookmark) *Bookmark {
	topic := strings.TrimSpace(s.Raw[topicSetting])
	if topic == "" {
		topic = s.Prefix + "-signal"
	}
	if stored != nil && stored.Topic == topic {
		return stored
	}
	return &Bookmark{Topic: topic, Since: time.Now().UnixMilli()}
}

// Consume passes the signals in the topic's first partition to handle until ctx ends or handle fails. A record is a
// signal for this connector if its key is the topic prefix.
func Consume(ctx context.Context, s *cdc.Settings, tc connectors.Context, from Bookmark,
	handle func(capture.Signal, Bookmark) error) error {
	options, err := kafkaprops.Client{Kind: kafkaprops.Consumer, Config: s.Raw, Prefix: "signal.consumer.",
		Servers:  "signal.kafka.bootstrap.servers",
		Defaults: map[string]string{"client.id": s.Prefix + "-signals"}}.Options(tc)
	if err != nil {
		return err
	}
	// The same position applies when Next is out of range, as in a topic that was created again.
	since := kgo.NewOffset().AfterMilli(from.Since)
	start := since
	if from.Next > 0 {
		start = kgo.NewOffset().At(from.Next)
	}
	client, err := kgo.NewClient(append(options, kgo.ConsumeResetOffset(since),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{from.Topic: {0: start}}))...)
	if err != nil {
		return connectors.ConfigError("cannot create the consumer of %s: %v", topicSetting, err)
	}
	defer client.Close()
	var reported string
	for {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			return nil
		}
		for r := range fetches.RecordsAll() {
			if string(r.Key) != s.Prefix || r.Value == nil {
				continue
			}
			var signal capture.Signal
			if err := json.Unmarshal(r.Value, &signal); err != nil {
				tc.Log().Warn("Skipped a record of the signal topic that is not a signal", "offset", r.Offset,
					"error", err)
				continue
			}
			if signal.ID == "" {
				signal.ID = "kafka-" + strconv.FormatInt(r.Offset, 10)
			}
			next := Bookmark{Topic: from.Topic, Since: r.Timestamp.UnixMilli() + 1, Next: r.Offset + 1}
			if err := handle(signal, next); err != nil {
				return err
			}
		}
		if err := fetches.Err(); err != nil {
			if err.Error() != reported {
				reported = err.Error()
				connectors.SetRisks(tc, topicSetting, []connectors.Finding{{Code: finding.SnapshotHindered,
					Subject: from.Topic, Message: fmt.Sprintf("Cannot read the signal topic %s: %v.", from.Topic, err),
					Cure: advice.Edit("Create the topic and grant access to it, or correct "+topicSetting+".",
						topicSetting)}})
			}
			retry.Sleep(ctx, time.Second)
		} else if reported != "" {
			reported = ""
			connectors.SetRisks(tc, topicSetting, nil)
		}
	}
}
