package sink

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/internal/kafkajob"
	"github.com/troupeio/troupe/internal/retry"
	"github.com/troupeio/troupe/internal/seldom"
)

// member is the task's membership in its consumer group. It owns the client, turns the client's callbacks into
// barriers, and sends the requests of a group member.
type member struct {
	*shared

	up            chan struct{} // closed when the plugin has started, and the next three fields are set
	client        *kgo.Client
	readCommitted bool
	send          func(ctx context.Context, offsets map[string]map[int32]kgo.EpochOffset) error // commits

	turn turn // orders the commits

	clientLife context.Context //nolint:containedctx // the client's: it bounds its Close
	cutClient  context.CancelFunc

	// urgent carries a second copy of the barriers that take partitions away, for a put loop that waits to retry.
	urgent chan *barrier
}

func newMember(s *shared) *member {
	m := &member{shared: s, up: make(chan struct{}), urgent: make(chan *barrier, 16), turn: newTurn()}
	m.clientLife, m.cutClient = context.WithCancel(context.Background())
	return m
}

// join creates the client, which joins the group.
func (r *member) join(parts *Parts) error {
	client, err := parts.NewClient(append(append(r.begins(parts), r.doneOptions()...),
		kgo.WithContext(r.clientLife),
		kgo.DisableAutoCommit(),
		kgo.KeepControlRecords(), // a partition can end with a transaction marker; see takeMarkers
		kgo.BlockRebalanceOnPoll(),
		kgo.OnPartitionsAssigned(func(_ context.Context, cl *kgo.Client, m map[string][]int32) {
			member, _ := cl.GroupMetadata()
			r.assigned.setMember(member)
			r.barrier(assigned, m, false)
		}),
		kgo.OnPartitionsRevoked(func(_ context.Context, _ *kgo.Client, m map[string][]int32) { r.barrier(revoked, m, true) }),
		kgo.OnPartitionsLost(func(_ context.Context, cl *kgo.Client, m map[string][]int32) { r.lost(cl, m) }),
	)...)
	if err != nil {
		return err
	}
	r.client, r.readCommitted = client, kafkajob.ReadsCommitted(client)
	r.send = func(ctx context.Context, offsets map[string]map[int32]kgo.EpochOffset) error {
		if err := commitOffsets(ctx, client, offsets); err != nil {
			return err
		}
		if err := parts.Plugins.Committed(ctx, offsets); err != nil && !r.lease.Closed() {
			seldom.Log(r.Log, slog.LevelWarn, "the consumer's interceptors were not notified of a commit", "err", err)
		}
		return nil
	}
	r.assigned.mu.Lock()
	r.assigned.reset = resetPolicyOf(client, parts)
	r.assigned.mu.Unlock()
	close(r.up)
	return nil
}

// leaveWait is how long the group may take to let a member go.
const leaveWait = 2 * time.Second

// commitAsMember sends a commit with the client's member id and epoch. Under KIP-848 a heartbeat
// can raise the epoch while the commit is on its way. The assignment still holds then, and the
// commit is sent again, until ctx ends with the assignment.
func commitAsMember(ctx context.Context, cl *kgo.Client, req *kmsg.OffsetCommitRequest) error {
	for {
		var err error
		req.MemberID, req.Generation = cl.GroupMetadata()
		resp, failed := req.RequestWith(ctx, cl)
		commitResult(&err)(cl, req, resp, failed)
		if !errors.Is(err, kerr.StaleMemberEpoch) || ctx.Err() != nil {
			return err
		}
		retry.Sleep(ctx, memberPause)
	}
}

// leaveServerSide takes this member out of a group that works by KIP-848. It reports false for
// other groups, and if it has failed.
func (r *member) leaveServerSide(ctx context.Context, cl *kgo.Client) bool {
	if serverSide, _ := cl.OptValue(kgo.ServerSideBalancer).(bool); !serverSide {
		return false
	}
	parts, req := r.parts.Load(), kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group, req.MemberEpoch = parts.Group, -1
	req.MemberID, _ = cl.GroupMetadata()
	if parts.Instance != "" {
		req.InstanceID = &parts.Instance
	}
	resp, err := req.RequestWith(ctx, cl)
	return err == nil && resp.ErrorCode == 0
}

// leaveGroup takes this member out of its group. A static member leaves too, whose
// place would be kept for a session otherwise.
func (r *member) leaveGroup(ctx context.Context, reason string) error {
	if r.leaveServerSide(ctx, r.client) {
		return nil
	} // else the brokers may know the classic protocol only
	parts := r.parts.Load()
	// With the member's own id: should a successor have taken the place already, it
	// is not thrown out.
	member, _ := r.client.GroupMetadata()
	var instance *string
	if parts.Instance != "" {
		instance = &parts.Instance
	}
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Group, req.MemberID = parts.Group, member
	m := kmsg.NewLeaveGroupRequestMember()
	m.MemberID, m.InstanceID, m.Reason = member, instance, &reason
	req.Members = append(req.Members, m)
	resp, err := req.RequestWith(ctx, r.client)
	if err != nil {
		return err
	}
	codes := []int16{resp.ErrorCode}
	for _, m := range resp.Members {
		codes = append(codes, m.ErrorCode)
	}
	for _, code := range codes {
		// One that is no member any more has what it wants.
		if err := kerr.ErrorForCode(code); err != nil && !errors.Is(err, kerr.UnknownMemberID) && !errors.Is(err, kerr.FencedInstanceID) {
			return err
		}
	}
	return nil
}
