package worker

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/commonconfig"
)

// deadLetterTopicError returns the error for a dead letter queue that cannot be created.
func deadLetterTopicError(err error, topic string, replicas int16) error {
	err = connectors.Errorf("Could not initialize dead letter queue with topic=%s: %w", topic, err)
	switch {
	case errors.Is(err, kerr.InvalidReplicationFactor):
		return replicationError(err, advice.DeadLetterQueue, commonconfig.DeadLetterReplicas, replicas)
	case errors.Is(err, kerr.TopicAuthorizationFailed), errors.Is(err, kerr.ClusterAuthorizationFailed):
		return advice.With(err, advice.DeadLetterQueue, advice.Restart(
			"Create the topic "+topic+" or allow the connector's Kafka user to create it, then restart the task."))
	case errors.Is(err, kerr.InvalidTopicException):
		return advice.With(err, advice.DeadLetterQueue,
			advice.Edit("Correct "+commonconfig.DeadLetterTopic+".", commonconfig.DeadLetterTopic))
	}
	return err
}

// replicationError puts the setting first in the error of a replication factor that Kafka refuses.
func replicationError(err error, cause advice.Cause, setting string, replicas int16) error {
	text := fmt.Sprintf("%s is %d, but Kafka has fewer brokers", setting, replicas)
	if replicas < 1 {
		text = fmt.Sprintf("%s is %d, which Kafka refuses", setting, replicas)
	}
	cure := advice.Set("Set "+setting+"=-1 to use the brokers' default, or start more brokers.", setting, "-1")
	if replicas == -1 {
		cure = advice.Edit("Set "+setting+" to at most the number of brokers.", setting)
	}
	return advice.With(&connectors.Error{JavaClass: connectors.ConnectException, Class: connectors.ClassOf(err),
		Msg: text, Cause: err}, cause, cure)
}
