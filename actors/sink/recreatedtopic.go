package sink

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
)

// A client never takes a topic that was deleted and made again for the one that it
// knew: it answers each poll at once with UNKNOWN_TOPIC_ID. A client of a new
// incarnation does, but the brokers may just be slow to tell each other of a topic,
// so the task is not restarted for it at once.
const (
	recreatedWait  = 2 * time.Second
	recreatedPause = 100 * time.Millisecond
)

// recreated reports whether to go on polling although a topic's id is unknown.
func (r *consumeLoop) recreated(topic string) bool {
	if r.goneSince.IsZero() {
		r.goneSince = time.Now()
		r.Log.Warn("a topic is not the one that the task began to read: it was deleted, and perhaps made again. The task is restarted to read the new one, unless the topic comes back", "topic", topic)
	}
	return time.Since(r.goneSince) < recreatedWait
}

// refuseRecreated returns an error if a topic was replaced and the plugin uses plans. Such a plugin names its output
// after offsets, so the new topic would overwrite the output of the deleted one.
func (r *consumeLoop) refuseRecreated(topic string) error {
	usesPlans, uncommitted := r.assigned.plannedUse(topic)
	if !usesPlans {
		return nil
	}
	exists, err := r.topicExists(topic)
	if exists {
		return recreatedError(topic, uncommitted)
	}
	if err == nil {
		r.deleted.topics.Store(topic, uncommitted)
	}
	if uncommitted > 0 {
		r.Log.Warn("records of a deleted topic were read but not committed, and may be missing from the target",
			"topic", topic, "records", uncommitted)
	}
	return nil
}

// deletedTopics has the topics that were deleted while a plugin with plans read them. It is safe for concurrent use.
type deletedTopics struct {
	topics sync.Map // from the name to the number of uncommitted records
}

// refuse returns an error if one of the partitions belongs to a topic that replaces a deleted one. It does
// so once for each topic: only a user restarts the task after that error.
func (d *deletedTopics) refuse(parts []connectors.TopicPartition) error {
	for _, tp := range parts {
		if uncommitted, ok := d.topics.LoadAndDelete(tp.Topic); ok {
			return recreatedError(tp.Topic, uncommitted.(int64))
		}
	}
	return nil
}

func recreatedError(topic string, uncommitted int64) error {
	return advice.With(connectors.ConfigError("the topic %s was deleted and created again. Its offsets repeat, so "+
		"the task would overwrite the deleted topic's output. Up to %d uncommitted records of the deleted topic were "+
		"not written", topic, uncommitted), advice.LostPosition,
		advice.Restart("Move the deleted topic's output, or give the connector another directory or prefix. "+
			"Then restart the task."))
}

// topicExists asks the brokers whether a topic has this name. It bypasses the client's cache.
func (r *consumeLoop) topicExists(topic string) (bool, error) {
	ctx, cancel := context.WithTimeout(r.run.ReadContext(), r.FlushTimeout)
	defer cancel()
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	response, err := request.RequestWith(ctx, r.member.client)
	if err != nil {
		return false, err
	}
	if len(response.Topics) != 1 {
		return false, errors.New("the response does not describe the topic")
	}
	if err = kerr.ErrorForCode(response.Topics[0].ErrorCode); errors.Is(err, kerr.UnknownTopicOrPartition) {
		return false, nil
	}
	return err == nil, err
}

// plannedUse reports whether the plugin uses plans, and returns the number of uncommitted records of a topic.
func (s *assignments) plannedUse(topic string) (usesPlans bool, uncommitted int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for tp, p := range s.partitions {
		if tp.Topic == topic {
			uncommitted += p.consumed.count()
		}
	}
	return s.usesPlans, uncommitted
}
