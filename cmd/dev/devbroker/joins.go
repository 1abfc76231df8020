package devbroker

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// leaveTimeout bounds how long it takes to have a member leave.
const leaveTimeout = 10 * time.Second

// join is a request to join a consumer group that has no answer yet.
type join struct {
	correlation uint32
	group       string
	member      string // "" when it has no id yet
}

// parseRequest parses a frame, and also returns its header with the length. It returns nil for an invalid request,
// which is left to kfake.
func parseRequest(request []byte) (_ kmsg.Request, header []byte) {
	r := kbin.Reader{Src: request[4:]}
	req := kmsg.RequestForKey(r.Int16())
	req.SetVersion(r.Int16())
	if req.GetVersion() < 0 || req.GetVersion() > req.MaxVersion() {
		return nil, nil
	}
	r.Int32()          // correlation id
	r.NullableString() // client id
	if req.IsFlexible() {
		kmsg.SkipTags(&r)
	}
	if !r.Ok() || req.ReadFrom(r.Src) != nil {
		return nil, nil
	}
	return req, request[:len(request)-len(r.Src)]
}

// leavers has members leave their group whose connection ended while they waited to
// join it. kfake begins a member's session with the answer, and a member that cannot be
// answered has none: as the leader of the next generation it would hold up the others for
// the rebalance timeout, which is five minutes for consumers.
type leavers struct {
	ctx    context.Context //nolint:containedctx // the broker's life
	client *kgo.Client
	log    *slog.Logger

	mu   sync.Mutex
	done bool
	all  sync.WaitGroup
}

// stop waits for what is under way, once ctx has ended, and begins nothing more.
func (l *leavers) stop() {
	l.mu.Lock()
	l.done = true
	l.mu.Unlock()
	l.all.Wait()
}

// leave is called with the address that the connection came from. It doesn't wait, since
// kfake may.
func (l *leavers) leave(j join, from string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.done {
		return
	}
	l.all.Go(func() {
		ctx, cancel := context.WithTimeout(l.ctx, leaveTimeout)
		defer cancel()
		req := kmsg.NewPtrLeaveGroupRequest()
		req.Group = j.group
		for _, id := range l.members(ctx, j, from) {
			m := kmsg.NewLeaveGroupRequestMember()
			m.MemberID = id
			req.Members = append(req.Members, m)
		}
		if len(req.Members) == 0 {
			return
		}
		if _, err := req.RequestWith(ctx, l.client); err != nil {
			l.log.Debug("dev broker: taking a member out of its group that has gone", "group", j.group, "err", err)
		}
	})
}

// members returns the member that asked to join. One that had no id yet is known by its
// address.
func (l *leavers) members(ctx context.Context, j join, from string) []string {
	if j.member != "" {
		return []string{j.member}
	}
	groups, err := kadm.NewClient(l.client).DescribeGroups(ctx, j.group)
	if err != nil {
		l.log.Debug("dev broker: looking for a member that has gone", "group", j.group, "err", err)
		return nil
	}
	var out []string
	for _, m := range groups[j.group].Members {
		if m.ClientHost == from {
			out = append(out, m.MemberID)
		}
	}
	return out
}
