package sink

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/actors/deadletter"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// A task that loses its place in the group, because the broker was away or a put took
// too long, cannot commit what it has put since its last commit. When it gets a
// partition back it goes on from its own position, so that nothing comes twice, if
// nobody else can have had the partition meanwhile.
//
// The committed offset is the witness. The client keeps its member id beside each
// offset that it commits, and each task commits the offset at which it begins before
// it reads, so an offset of this task's own id means that no other task has begun
// there. An offset that a user has set has another text beside it, and one that
// is gone has none. In all these cases, and when in doubt, the committed offset
// counts: records come twice then, but none is lost.

// position is where an assignment of a partition ended.
type position struct {
	position kgo.EpochOffset       // of the next record; the plugin is done with those before it
	member   string                // that committed in the assignment
	sent     []int64               // the offsets that the group may hold of that member
	sum      balance               // the account up to position
	letters  []*deadletter.Pending // about records before position that the dead letter queue may not have
}

// witnesses reports whether a committed offset is the one that the assignment left behind.
func (l position) witnesses(offset int64, metadata string) bool {
	member, _ := splitMetadata(metadata)
	return member != "" && member == l.member && slices.Contains(l.sent, offset)
}

// Positions records where the assignments of a connector's tasks have ended on this node. A worker keeps it while
// the connector's configuration is unchanged, so it also serves the tasks that start after the node has regained its
// lease. It is safe for concurrent use.
type Positions struct {
	topics topicIDs

	mu     sync.Mutex
	m      map[connectors.TopicPartition]position
	owners map[connectors.TopicPartition]*member // members that consider the partition still assigned
}

// own makes r the owner of a partition and returns who was it before, if that is
// somebody else.
func (p *Positions) own(tp connectors.TopicPartition, r *member) *member {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.owners == nil {
		p.owners = make(map[connectors.TopicPartition]*member)
	}
	before := p.owners[tp]
	p.owners[tp] = r
	if before == r {
		return nil
	}
	return before
}

func (p *Positions) disown(parts []connectors.TopicPartition, r *member) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, tp := range parts {
		if p.owners[tp] == r {
			delete(p.owners, tp)
		}
	}
}

func (p *Positions) get(tp connectors.TopicPartition) (position, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	l, ok := p.m[tp]
	return l, ok
}

func (p *Positions) set(tp connectors.TopicPartition, l position) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.m == nil {
		p.m = make(map[connectors.TopicPartition]position)
	}
	p.m[tp] = l
}

func (p *Positions) forget(tp connectors.TopicPartition) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.m, tp)
}

// remember stores the positions of open partitions. Call it before they are closed.
func (r *putLoop) remember(parts []connectors.TopicPartition) {
	if r.parts.Load().keeper() != nil { // which says itself where its next assignment begins
		return
	}
	s := r.assigned
	var letters map[connectors.TopicPartition][]*deadletter.Pending
	if ask := r.unsaid(parts); len(ask) > 0 && (!r.asksPlugin() || r.member.stillOurs(ask)) {
		// Out of the lease nothing is written any more. The reports that are not in the
		// dead letter queue yet are kept with the position.
		if dlq := r.parts.Load().DLQ; dlq != nil && r.lease.Lapsed() {
			letters, r.lettersKept = dlq.Unwritten()
		}
		r.askSafe(ask)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, tp := range parts {
		o, p := r.open[tp], s.of(tp)
		if !o.hasCurrent {
			continue // nothing was put: what the assignment before has left still counts
		}
		cur, safe := o.current, o.safe.offset
		reassigned, planned := p.tally.assignment != o.assignment, safe < p.plans.least || p.plans.fenced
		if !o.safe.known || o.awaitedGen != 0 || reassigned || planned {
			r.Positions.forget(tp)
			continue
		}
		at := kgo.EpochOffset{Epoch: -1, Offset: safe}
		if safe == cur.Offset {
			at = cur
		}
		l := position{position: at, member: s.member, sent: p.sent, sum: s.safeAt(tp, p.tally, safe)}
		for _, about := range letters[tp] {
			if about.Offset() < safe {
				l.letters = append(l.letters, about)
			}
		}
		r.Positions.set(tp, l)
	}
}

// asksPlugin reports whether the plugin has a say in which offsets are safe.
func (r *putLoop) asksPlugin() bool {
	switch r.parts.Load().Task.(type) {
	case connectors.PreCommitter, connectors.Flusher:
		return true
	}
	return r.parts.Load().keeper() != nil
}

// unsaid returns the open partitions of which the plugin has not said that it is done with
// all that it was given.
func (r *putLoop) unsaid(parts []connectors.TopicPartition) (out []connectors.TopicPartition) {
	for _, tp := range parts {
		if o := r.open[tp]; o.hasCurrent && o.safe.offset != o.current.Offset {
			out = append(out, tp)
		}
	}
	return out
}

// askSafe asks the plugin how far it is done with partitions, without committing that.
func (r *putLoop) askSafe(parts []connectors.TopicPartition) {
	want := make(map[connectors.TopicPartition]int64)
	for _, tp := range parts {
		if o := r.open[tp]; o != nil && o.hasCurrent {
			want[tp] = o.current.Offset
		}
	}
	if len(want) == 0 || r.asksPlugin() && (r.hurry.Load() || !r.lease.Allowed()) || !r.lettersKept && !r.reportsAreOut() {
		return
	}
	safe, err := r.preCommit(want)
	if err != nil {
		r.Log.Warn("the sink could not say which records are safe; those since the last commit may be delivered again", "err", err)
		return
	}
	if !r.lettersKept && !r.reportsAreOut() { // the plugin can report records while it flushes
		return
	}
	for tp, off := range safe {
		if cur, asked := want[tp]; asked && off <= cur {
			r.open[tp].safe = knownOffset(off)
		}
	}
}

// stillOurs reports whether nobody has begun to read partitions that were lost: then
// the plugin may finish what it holds of them.
func (r *member) stillOurs(parts []connectors.TopicPartition) bool {
	if r.client == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(r.run.ReadContext(), r.FlushTimeout)
	defer cancel()
	var topics []string
	for _, tp := range parts {
		topics = append(topics, tp.Topic)
	}
	slices.Sort(topics)
	have, err := kadm.NewClient(r.client).FetchOffsetsForTopics(ctx, r.parts.Load().Group, slices.Compact(topics)...)
	if err != nil {
		return false
	}
	s := r.assigned
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, tp := range parts {
		o, ok := have.Lookup(tp.Topic, tp.Partition)
		if !ok || o.Err != nil || !(position{member: s.member, sent: s.of(tp).sent}).witnesses(o.At, o.Metadata) {
			return false
		}
	}
	return true
}

// groupOffset is a committed offset as the group has it.
type groupOffset struct {
	kmsg.OffsetFetchResponseGroupTopicPartition
	topic [16]byte // the topic's id, where the brokers give it
}

// begins are the options of the client by which an assignment is begun.
func (r *member) begins(parts *Parts) []kgo.Opt {
	// The two are called one after the other, for one assignment at a time.
	committed := make(map[connectors.TopicPartition]groupOffset)
	var client *kgo.Client
	return []kgo.Opt{
		kgo.OnOffsetsFetched(func(_ context.Context, cl *kgo.Client, resp *kmsg.OffsetFetchResponse) error {
			client = cl
			clear(committed)
			for _, g := range resp.Groups {
				for _, t := range g.Topics {
					for _, p := range t.Partitions {
						if p.ErrorCode == 0 && p.Offset >= 0 {
							committed[connectors.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = groupOffset{p, t.TopicID}
						}
					}
				}
			}
			if parts.NoReset {
				return kafkaprops.RefuseUndefined(resp)
			}
			return nil
		}),
		kgo.AdjustFetchOffsetsFn(func(ctx context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
			if err := r.beginAt(ctx, client, offsets, committed); err != nil {
				return offsets, err
			}
			return offsets, r.knowBegin(ctx, client, offsets, committed)
		}),
	}
}

// beginAt moves an assignment's offsets to the task's own positions where these count,
// and commits where the task begins.
func (r *member) beginAt(ctx context.Context, cl *kgo.Client, offsets map[string]map[int32]kgo.Offset,
	committed map[connectors.TopicPartition]groupOffset) error {
	if !r.lease.Allowed() { // after a hold the put loops can record their positions again
		return task.ErrLease
	}
	r.takeOver(ctx, offsets)
	r.repost(ctx, committed)
	if err := r.turn.take(ctx); err != nil {
		return err
	}
	defer r.turn.release()
	s := r.assigned
	begin := kmsg.NewPtrOffsetCommitRequest()
	topics := make(map[string]int)
	var own []string
	s.mu.Lock()
	self := s.member
	for tp, c := range committed {
		from, ok := offsets[tp.Topic][tp.Partition]
		if !ok {
			continue
		}
		metadata := ""
		if c.Metadata != nil {
			metadata = *c.Metadata
		}
		sum, stored := committedBalance(c.Offset, metadata)
		if !stored {
			sum = newBalance(c.Offset)
		}
		if end := committedGapEnd(c.Offset, metadata); end > c.Offset {
			sum.GapEnd = end
		}
		if k := s.of(tp).tally; k != nil && k.gen == 0 {
			k.chosen = strings.HasPrefix(metadata, accountTag) // see [ChosenMetadata]
		}
		at := kgo.EpochOffset{Epoch: c.LeaderEpoch, Offset: c.Offset}
		if l, ok := r.Positions.get(tp); ok && l.witnesses(c.Offset, metadata) && l.position.Offset != c.Offset {
			at, sum = l.position, l.sum
			if from.EpochOffset().Epoch < 0 {
				at.Epoch = -1 // the brokers may not know epochs
			}
			offsets[tp.Topic][tp.Partition] = kgo.NewOffset().At(at.Offset).WithEpoch(at.Epoch)
			s.of(tp).resumed = knownOffset(at.Offset)
			own = append(own, tp.String())
		}
		s.continueTally(tp, sum, at.Offset)
		plan := connectors.Plan{Offset: at.Offset}
		if at.Offset == c.Offset { // else the task has finished the plan
			plan.Data = committedPlan(c.Offset, metadata)
		}
		s.of(tp).begin(plan)
		if member, _ := splitMetadata(metadata); member == self && at.Offset == c.Offset {
			s.of(tp).sent = []int64{c.Offset}
			continue
		}
		i, ok := topics[tp.Topic]
		if !ok {
			i, topics[tp.Topic] = len(begin.Topics), len(begin.Topics)
			t := kmsg.NewOffsetCommitRequestTopic()
			t.Topic, t.TopicID = tp.Topic, c.topic
			begin.Topics = append(begin.Topics, t)
		}
		p := kmsg.NewOffsetCommitRequestTopicPartition()
		if !stored { // the brokers may have no room for an account, and the witness must get through
			sum = balance{GapEnd: sum.GapEnd}
		}
		p.Partition, p.Offset, p.LeaderEpoch = tp.Partition, at.Offset, at.Epoch
		p.Metadata = sum.metadataWithPlan(self, plan)
		begin.Topics[i].Partitions = append(begin.Topics[i].Partitions, p)
		s.of(tp).sent = []int64{at.Offset}
	}
	for t, ps := range offsets {
		for p := range ps { // those without a committed offset are left
			s.continueTally(connectors.TopicPartition{Topic: t, Partition: p}, newBalance(nowhere), nowhere)
		}
	}
	s.mu.Unlock()
	if len(own) > 0 {
		slices.Sort(own)
		r.Log.Info("nobody else has read these partitions: the task goes on where it was, behind its last commit", "partitions", own)
	}
	if len(begin.Topics) == 0 || !r.lease.Allowed() {
		return nil
	}
	// Not by the client's own commit: it has no books for the assignment yet, and says so.
	begin.Group = r.parts.Load().Group
	if instance := r.parts.Load().Instance; instance != "" {
		begin.InstanceID = &instance
	}
	for _, req := range splitCommit(begin) {
		err := commitAsMember(ctx, cl, req)
		var refusal *kerr.Error
		if err != nil && (!errors.As(err, &refusal) || endsSession(err)) {
			return err // the assignment is over
		}
		if err != nil {
			r.Log.Warn("the offsets at which the task begins could not be committed", "err", err)
		}
	}
	return nil
}

// groupOffsets returns the committed offsets of the assigned partitions that have one. The client reports none for a
// partition that beginAt has moved, until the next commit that the client sends itself.
func (r *member) groupOffsets() map[connectors.TopicPartition]int64 {
	offsets := make(map[connectors.TopicPartition]int64)
	r.assigned.mu.Lock()
	for tp, p := range r.assigned.partitions {
		if p.resumed.known {
			offsets[tp] = p.resumed.offset
		}
	}
	r.assigned.mu.Unlock()
	for topic, parts := range r.client.CommittedOffsets() {
		for p, at := range parts {
			offsets[connectors.TopicPartition{Topic: topic, Partition: p}] = at.Offset
		}
	}
	return offsets
}

// repost has the dead letter queue get what the assignments before could not write there, before
// their positions count: the records that it is about are not read again.
func (r *member) repost(ctx context.Context, committed map[connectors.TopicPartition]groupOffset) {
	for tp, c := range committed {
		l, ok := r.Positions.get(tp)
		if !ok || len(l.letters) == 0 || c.Metadata == nil || !l.witnesses(c.Offset, *c.Metadata) {
			continue
		}
		dlq := r.parts.Load().DLQ
		within, cancel := context.WithTimeout(ctx, r.FlushTimeout)
		if dlq == nil || !r.lease.Allowed() || dlq.Repost(within, l.letters) != nil {
			r.Positions.forget(tp) // the committed offset counts
		} else {
			l.letters = nil
			r.Positions.set(tp, l)
		}
		cancel()
	}
}

// handOver is how long a task waits for another of its worker to tell how far it came.
const handOver = time.Second

// takeOver has other tasks of this worker give up partitions that the group has given
// to this one. After an outage they may not have heard of it yet.
func (r *member) takeOver(ctx context.Context, offsets map[string]map[int32]kgo.Offset) {
	from := make(map[*member][]connectors.TopicPartition)
	for t, ps := range offsets {
		for p := range ps {
			tp := connectors.TopicPartition{Topic: t, Partition: p}
			if before := r.Positions.own(tp, r); before != nil {
				from[before] = append(from[before], tp)
			}
		}
	}
	if len(from) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, handOver)
	defer cancel()
	for other, parts := range from {
		b := &barrier{kind: lost, parts: parts, done: make(chan struct{})}
		if !other.pass(b, true) {
			continue
		}
		select {
		case <-b.done:
		case <-other.run.Context().Done():
		case <-other.run.Broken():
		case <-ctx.Done():
		}
	}
}

// endsSession reports whether a commit was refused because the member's assignment is
// over.
func endsSession(err error) bool {
	for _, e := range []error{kerr.RebalanceInProgress, kerr.IllegalGeneration, kerr.UnknownMemberID, kerr.FencedInstanceID, kerr.StaleMemberEpoch, kerr.FencedMemberEpoch} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}
