package sink

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/deadletter"
	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/internal/advice"
)

// monitor finds out why a sink waits for Kafka. Only the ticks of the run's waits use it.
type monitor struct {
	*shared
	member *member

	idle task.StallTimer // without partitions, at all or of some topic
	mute task.StallTimer // dead-letter records are not acknowledged

	topics topicList
	bounds boundsWatch
}

// checkWaits finds out what the sink waits for. It reports whether the task is idle.
func (r *monitor) checkWaits() bool {
	if r.run.Progress().CheckHold() {
		return false
	}
	r.run.Progress().Check("the sink, which waits to put them again")
	r.Metrics.Lag.SetBlocked(r.run.Waits().Destination())
	parts := r.parts.Load()
	if parts == nil {
		return false
	}
	if parts.DLQ != nil {
		r.checkDeadLetters(parts.DLQ)
	}
	select {
	case <-r.member.up:
	default:
		return false // there is no client yet
	}
	unfinished := r.checkBounds(parts)
	r.checkEnds(parts)
	r.member.commitGaps()
	none := r.assigned.none()
	// A topic can be missing although partitions of others are here. That is asked for when
	// the client has not seen the topic.
	why := r.idle.Update(none || r.unseen(parts.Topics), 0)
	trouble := parts.Contact.Trouble(task.KafkaPatience)
	switch {
	case trouble != "":
		r.run.Waits().Set(task.WaitKafka, trouble)
	case why:
		ctx, cancel := context.WithTimeout(r.run.ReadContext(), task.KafkaPatience)
		defer cancel()
		reason, cures, known := r.whyNoTopics(ctx, parts)
		if known && reason == "" && none {
			reason, known = r.whyNoPartitions(ctx, parts)
		}
		if known {
			r.run.Waits().SetWithAdvice(task.WaitKafka, reason, r.idle.Since(), cures)
		}
	case r.idle.Moving():
		r.run.Waits().Set(task.WaitKafka, "")
	}
	return !unfinished && r.run.Progress().Idle() && r.idle.Since().IsZero() &&
		r.mute.Since().IsZero() && parts.Contact.Trouble(0) == ""
}

// unseen reports whether the client has not seen one of the topics.
func (r *monitor) unseen(topics []string) bool {
	return slices.ContainsFunc(topics, func(topic string) bool {
		leader, _, _ := r.member.client.PartitionLeader(topic, 0)
		return leader < 0
	})
}

// checkDeadLetters finds out whether reports wait for the dead letter queue.
func (r *monitor) checkDeadLetters(d *deadletter.Writer) {
	sender := d.Sender()
	switch {
	case r.mute.Update(!sender.Idle(), d.Written()):
		ctx, cancel := context.WithTimeout(r.run.ReadContext(), task.KafkaPatience)
		defer cancel()
		if reason := sender.Stuck(ctx); r.run.ReadContext().Err() == nil {
			r.run.Waits().SetSince(task.WaitDeadLetters, "the dead letter queue: "+reason, r.mute.Since())
		}
	case r.mute.Moving():
		r.run.Waits().Set(task.WaitDeadLetters, "")
	}
}

// whyNoTopics returns the wait for topics that do not exist, or "". known is false if Kafka did not respond.
func (r *monitor) whyNoTopics(ctx context.Context, parts *Parts) (reason string, a advice.Advice, known bool) {
	if parts.Pattern != "" {
		if len(r.member.client.GetConsumeTopics()) > 0 {
			return "", a, true
		}
		existing, err := r.topics.get(ctx, r.member.client)
		if err != nil {
			return "", a, false
		}
		reason, a = unmatchedPattern(parts.Pattern, existing)
		return reason, a, true
	}
	missing, err := kafkaclient.Missing(ctx, r.member.client, parts.Topics...)
	if len(missing) == 0 {
		return "", a, err == nil
	}
	existing, _ := r.topics.get(ctx, r.member.client) // without them there is no suggestion
	reason, a = missingTopics(parts.Topics, missing, existing)
	return reason, a, true
}

// whyNoPartitions returns why a task has no partitions of its existing topics, or "" if that is normal. known is
// false if Kafka did not respond.
func (r *monitor) whyNoPartitions(ctx context.Context, parts *Parts) (reason string, known bool) {
	groups, err := kadm.NewClient(r.member.client).DescribeGroups(ctx, parts.Group)
	if err != nil || groups[parts.Group].Err != nil {
		return "", err == nil // it may not be allowed to ask
	}
	own, _ := r.member.client.GroupMetadata()
	clientID, _ := r.member.client.OptValue(kgo.ClientID).(string)
	var holders []kadm.DescribedGroupMember
	for _, m := range groups[parts.Group].Members {
		if has, ok := m.Assigned.AsConsumer(); ok && len(has.Topics) > 0 && m.MemberID != own {
			holders = append(holders, m)
		}
	}
	others := strangers(holders, clientID, parts.Instance)
	if len(others) == 0 || groups[parts.Group].State != "Stable" {
		return "", true // there are more tasks than partitions
	}
	namesake := func(m kadm.DescribedGroupMember) bool { return m.ClientID == clientID && m.InstanceID == nil }
	former := ""
	if parts.Instance == "" && slices.ContainsFunc(holders, namesake) { // nothing tells the two apart
		former = " A former consumer of this task has the same name, and leaves when its session times out."
	}
	return fmt.Sprintf("others hold the partitions in the consumer group %s: %s.%s If that is Kafka Connect or "+
		"another cluster with a connector of this name, stop the connector there",
		parts.Group, strings.Join(others, ", "), former), true
}

// strangers names those of a sink's group that are no tasks of this connector here or on
// other nodes: those have the same instance ids but for the number, or without such ids
// client ids of their own. A member with the task's own instance id is its former consumer.
func strangers(members []kadm.DescribedGroupMember, clientID, instance string) []string {
	var out []string
	for _, m := range members {
		id, like := m.ClientID, clientID
		if instance != "" {
			if id, like = "", instance; m.InstanceID != nil {
				id = *m.InstanceID
			}
		}
		if (id != like || instance != "") && withoutNumber(id) == withoutNumber(like) {
			continue
		}
		if name := fmt.Sprintf("%s at %s", m.ClientID, strings.TrimPrefix(m.ClientHost, "/")); !slices.Contains(out, name) {
			out = append(out, name)
		}
	}
	return out
}

func withoutNumber(id string) string { return strings.TrimRight(id, "0123456789") }
