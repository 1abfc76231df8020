package sink

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/kafkaprops"
	"github.com/troupeio/troupe/internal/retry"
	"github.com/troupeio/troupe/internal/seldom"
)

// The client ends its session in the group at the first heartbeat that it cannot
// send, long before the group's coordinator gives the member up, and joins again by
// itself. Nothing of that ends an incarnation of the task: its partitions are closed
// and come back. What it has put since its last commit comes again only if the
// coordinator has given the member up and another one may have read on: see positions.go.

// lost is told by the client that its session is over. While the coordinator still
// knows the member the partitions are its own, and are given up like those of a
// rebalance: what was put is committed.
func (r *member) lost(cl *kgo.Client, m map[string][]int32) {
	kind := lost
	if len(m) > 0 && r.stillMember(cl, func() { r.barrier(unsure, m, false) }) {
		kind = revoked
	}
	r.barrier(kind, m, true)
	// Under KIP-848 the client joins again with the id that it had. Kafka 4.1 refuses that while
	// it knows the member, whose partitions nobody reads until its session has expired.
	ctx, cancel := context.WithTimeout(r.run.ReadContext(), leaveWait)
	defer cancel()
	r.leaveServerSide(ctx, cl)
}

// memberPause is how long to wait before the coordinator is asked again.
const memberPause = 100 * time.Millisecond

// stillMember asks the group's coordinator whether it knows this member in this
// generation, until it answers or a session is over, after which it does not. away is
// called once when it does not answer at first.
func (r *member) stillMember(cl *kgo.Client, away func()) bool {
	away = sync.OnceFunc(away)
	req := kmsg.NewPtrHeartbeatRequest()
	req.MemberID, req.Generation = cl.GroupMetadata()
	parts := r.parts.Load()
	req.Group = parts.Group
	if parts.Instance != "" {
		req.InstanceID = &parts.Instance
	}
	session, _ := cl.OptValue(kgo.SessionTimeout).(time.Duration)
	ctx, cancel := context.WithTimeout(r.run.ReadContext(), session)
	defer cancel()
	for ctx.Err() == nil && req.MemberID != "" && r.lease.Alive() {
		resp, err := req.RequestWith(ctx, cl)
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
			switch {
			case err == nil, errors.Is(err, kerr.RebalanceInProgress):
				return true
			case !kerr.IsRetriable(err): // a coordinator that moves or loads may know it later
				return false
			}
		}
		away()
		retry.Sleep(ctx, memberPause)
	}
	return false
}

// groupRefuses reports whether the group's answer is one after which joining again is
// of no use, and the class of that failure.
func groupRefuses(err error) (connectors.Class, bool) {
	switch {
	case errors.Is(err, kerr.FencedInstanceID), // somebody else is this member now
		errors.Is(err, kerr.InconsistentGroupProtocol), // until all members speak one protocol
		errors.Is(err, kerr.GroupMaxSizeReached):
		return connectors.Transient, true
	case errors.Is(err, kerr.InvalidSessionTimeout), errors.Is(err, kerr.InvalidGroupID):
		return connectors.Configuration, true
	}
	return 0, false
}

// fetchErrors returns the first error of a poll that the client does not mend by
// itself.
func (r *consumeLoop) fetchErrors(fs kgo.Fetches) error {
	var fatal error
	anew := false
	fs.EachError(func(topic string, p int32, err error) {
		if fatal != nil {
			return
		}
		class := connectors.Transient
		var dataLoss *kgo.ErrDataLoss
		var session *kgo.ErrGroupSession
		var undefined *kafkaprops.NoOffsetError
		var large *kgo.ErrDecompressTooLarge
		switch {
		case errors.As(err, &dataLoss):
			tp := connectors.TopicPartition{Topic: topic, Partition: p}
			r.Losses.ReportLoss(truncation(tp, dataLoss.ConsumedTo, dataLoss.ResetTo))
			return
		case errors.Is(err, kerr.TopicAuthorizationFailed), errors.Is(err, kerr.GroupAuthorizationFailed), errors.Is(err, kerr.SaslAuthenticationFailed),
			errors.Is(err, kerr.InvalidTopicException):
			class = connectors.Configuration
		case errors.As(err, &large):
			fatal = &connectors.Error{JavaClass: "org.apache.kafka.common.errors.RecordTooLargeException", Class: connectors.Configuration,
				Msg: fmt.Sprintf("The batch of records at offset %d of topic %s, partition %d, unpacks to more than %d bytes. Raise task.buffer.bytes of the worker, and troupe.task.buffer.bytes if the connector sets it, above its size, or set the connector's offset to %d to go on behind it",
					large.Offset, large.Topic, large.Partition, kafkaprops.MaxUnpacked(r.Budget), large.NextOffset)}
			return
		case errors.As(err, &undefined):
			fatal = &connectors.Error{JavaClass: "org.apache.kafka.clients.consumer.NoOffsetForPartitionException", Class: connectors.Configuration, Msg: undefined.Error()}
			return
		case errors.Is(err, kerr.OffsetOutOfRange): // the client mends it unless auto.offset.reset=none
			r.member.reportOutOfRange(connectors.TopicPartition{Topic: topic, Partition: p})
			at, ok := r.member.client.UncommittedOffsets()[topic][p]
			if !ok {
				at.Offset = r.member.groupOffsets()[connectors.TopicPartition{Topic: topic, Partition: p}]
			}
			fatal = &connectors.Error{JavaClass: "org.apache.kafka.clients.consumer.OffsetOutOfRangeException", Class: connectors.Configuration,
				Msg: fmt.Sprintf("Fetch position %d is out of range for partition %s-%d, and auto.offset.reset is none", at.Offset, topic, p), Cause: err}
			return
		case errors.As(err, &session):
			var ends bool
			if class, ends = r.endsByGroup(err); !ends {
				return
			}
		case errors.Is(err, kgo.ErrClientClosed), errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
			return // closed, or a poll that a pause or a rewind cut short
		case errors.Is(err, kerr.UnknownTopicID) && r.recreated(topic):
			anew = true
			return
		case errors.Is(err, kerr.UnknownTopicID):
			class = connectors.Transient
		case kerr.IsRetriable(err), r.assigned.joined() && isNetwork(err):
			seldom.Log(r.Log, slog.LevelWarn, "reading from Kafka failed and is tried again", "topic", topic, "partition", p, "err", err)
			return
		}
		what := fmt.Sprintf("consuming topic %s, partition %d", topic, p)
		if topic == "" {
			what = "joining the consumer group " + r.parts.Load().Group
		}
		fatal = &connectors.Error{JavaClass: "org.apache.kafka.common.KafkaException", Class: class, Msg: what, Cause: err}
	})
	if anew && fatal == nil {
		retry.Sleep(r.run.ReadContext(), recreatedPause)
	}
	return fatal
}

// endsByGroup reports whether the end of the client's session ends the incarnation,
// and with which class. A task that has not had a partition yet has nothing to lose:
// it ends by what keeps it out of the group, so that its status says that.
func (r *consumeLoop) endsByGroup(err error) (connectors.Class, bool) {
	if class, refused := groupRefuses(err); refused {
		return class, true
	}
	var answer *kerr.Error
	if !errors.As(err, &answer) && !r.assigned.joined() {
		return connectors.Transient, true
	}
	seldom.Log(r.Log, slog.LevelWarn, "the consumer lost its place in the group and joins it again", "err", err)
	return 0, false
}

// isNetwork reports whether a broker could not be reached or hung up.
func isNetwork(err error) bool {
	var op net.Error
	return errors.As(err, &op) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, net.ErrClosed)
}
