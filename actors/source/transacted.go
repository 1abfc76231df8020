package source

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/kafkaprops"
	"github.com/troupeio/troupe/internal/retry"
)

// Transactions are what a source task needs of the worker to deliver exactly once.
type Transactions struct {
	// Records returns the records that store offsets; see [OffsetStore].
	Records func(ctx context.Context, offsets []PartitionOffset) ([]*kgo.Record, error)
	// Holds asks the cluster whether this node still owns the task; nil: it always does.
	Holds func(ctx context.Context) (bool, error)
	// OffsetsTopic is the topic of the offset records. The task's data records may not go there.
	OffsetsTopic string
}

// transacted is the [delivery] that writes records and their offsets in one transaction:
// a consumer that reads committed records sees both or neither. Whoever takes the producer's
// transactional id aborts what its former owner has left open, and keeps it from writing on.
//
// A transaction has whole batches. Those that come while one is committed go into the next
// together, and more of them the slower the commits are: see [gathering]. Where the plugin ends the
// transactions, only a [boundary] does.
type transacted struct {
	src    *sourceRun
	life   context.Context //nolint:containedctx // ends with the last commit
	stop   context.CancelFunc
	client *kgo.Client
	every  time.Duration // 0: a transaction ends when no batch waits

	turn chan struct{} // held by who writes or ends a transaction
	// Of the turn.
	ongoing bool
	begun   time.Time
	as      producer // that began it
	overdue bool     // its interval has passed: it ends with the batches that wait
	gather  gathering

	spoiled   atomic.Bool  // a record of it is missing: it can't be committed
	unsettled atomic.Int64 // batches of it that have a record on its way
	size      atomic.Int64 // records of it that Kafka has acknowledged

	ending  atomic.Pointer[time.Time] // when the commit in flight began; nil: there is none
	wasSlow bool                      // the task waits for that commit; owned by look

	mu      sync.Mutex
	waiting []pendingReceipt
}

// pendingReceipt is a settled batch that is reported to the plugin when its transaction has ended.
type pendingReceipt struct {
	receipt
	first int64     // see [inflight]
	held  *inflight // keeps its credit until then; nil: it is retired
}

// producer is who writes a transaction, as Kafka knows it.
type producer struct {
	id    int64
	epoch int16
}

func newTransacted(r *sourceRun) *transacted {
	t := &transacted{src: r, turn: make(chan struct{}, 1)}
	t.life, t.stop = context.WithCancel(r.run.Context())
	return t
}

func (t *transacted) open(ctx context.Context, parts *Parts) error {
	if t.client, t.every = parts.Client, parts.Interval; t.every > 0 {
		t.src.pace <- t.every
	}
	t.gather.timeout, _ = t.client.OptValue(kgo.TransactionTimeout).(time.Duration)
	ctx, cancel := context.WithTimeout(ctx, t.src.CallTimeout)
	defer cancel()
	if err := t.takeID(ctx); err != nil {
		return err
	}
	return t.confirm(ctx) // it may have been given away meanwhile
}

// takeID takes the task's transactional id. While Kafka replaces the transaction coordinator, it
// retries until ctx ends.
func (t *transacted) takeID(ctx context.Context) error {
	defer t.src.run.Waits().Set(task.WaitTransaction, "")
	for {
		if err := t.confirm(ctx); err != nil { // a node that has slept would interrupt the task's new owner
			return err
		}
		_, _, err := t.client.ProducerID(ctx)
		switch {
		case err == nil:
			return nil
		case errors.Is(err, kerr.InvalidTransactionTimeout):
			return &connectors.Error{JavaClass: "org.apache.kafka.common.KafkaException", Class: connectors.Configuration, Cause: err,
				Msg: "Unexpected error in InitProducerIdResponse; The transaction timeout is larger than the maximum value allowed by the broker (as configured by transaction.max.timeout.ms)."}
		}
		class := kafkaclient.ClassOfOwn(err)
		if class == connectors.Transient && ctx.Err() == nil {
			t.src.run.Waits().SetRetry(task.WaitTransaction, "taking the transactional id", "", err)
			if retry.Sleep(ctx, takeIDPause); ctx.Err() == nil {
				continue
			}
		}
		return &connectors.Error{JavaClass: connectors.ConnectException, Class: class, Cause: err,
			Msg: "taking the transactional id of task " + t.src.ID.String()}
	}
}

const takeIDPause = 250 * time.Millisecond

// confirm returns ErrLease if the task is another node's.
func (t *transacted) confirm(ctx context.Context) error {
	if t.src.Transactions.Holds == nil {
		return nil
	}
	ours, err := t.src.Transactions.Holds(ctx)
	if err != nil {
		return &connectors.Error{JavaClass: connectors.ConnectException, Class: connectors.Transient, Msg: "asking the cluster whether task " + t.src.ID.String() + " is still this node's", Cause: err}
	}
	if !ours {
		return task.ErrLease
	}
	return nil
}

// take waits for the turn; false when the incarnation ends before.
func (t *transacted) take() bool {
	select {
	case t.turn <- struct{}{}:
		return t.life.Err() == nil || !t.leave()
	case <-t.life.Done():
		return false
	}
}

func (t *transacted) leave() bool { <-t.turn; return true }

func (t *transacted) hand(f func() error) error {
	if !t.take() {
		return nil
	}
	defer t.leave()
	if t.spoiled.Load() {
		return nil
	}
	if !t.ongoing {
		if err := t.start(); err != nil {
			t.spoiled.Store(true)
			return t.failed(err)
		}
	}
	t.unsettled.Add(1)
	if err := f(); err != nil {
		t.spoiled.Store(true)
		return err
	}
	if t.src.boundaries != nil {
		return nil
	}
	full := t.src.committer && t.src.run.Credit().Full() // the plugin's records stay until it has heard of them
	if full || (t.every == 0 || t.overdue) && !t.takesMore(t.gather.gap()) {
		t.end(commitHere)
	}
	return nil
}

// takesMore reports whether the open transaction has time for another batch, and one is queued within
// gap. The turn is held. Only the produce loop may pass a gap above 0.
func (t *transacted) takesMore(gap time.Duration) bool {
	return time.Since(t.begun) < t.gather.window() && t.src.toProduce.Await(t.life, gap)
}

// start begins a transaction. The turn is held.
func (t *transacted) start() (err error) {
	if err := t.client.BeginTransaction(); err != nil {
		return err
	}
	t.ongoing, t.begun, t.overdue = true, time.Now(), false
	t.as.id, t.as.epoch, err = t.client.ProducerID(t.life)
	return err
}

func (t *transacted) bound(end boundary) {
	if t.take() {
		defer t.leave()
		t.end(end)
	}
}

// refused ends the task, unless the record may be skipped. The client would commit the
// transaction without it.
func (t *transacted) refused(f *inflight, i int, rec *kgo.Record, err error) {
	if err = kafkaclient.ProduceError(rec, err); !t.spoiled.Load() && t.src.tolerated(f, i, err) {
		return
	}
	if t.spoiled.Swap(true) || t.life.Err() != nil {
		return
	}
	t.src.sender.Load().Stop()
	t.src.failStages(task.EndTrail(f.batch.Trail, f.n, t.failed(err)))
}

func (t *transacted) settled(f *inflight) {
	defer t.unsettled.Add(-1)
	t.size.Add(int64(f.n) - f.dropped.Load())
	if !t.src.committer {
		t.src.retire(f)
		return
	}
	a := pendingReceipt{t.src.receiptOf(f, nil), f.first, f}
	if t.src.boundaries != nil {
		// Only a later poll can end the transaction, and that poll needs the credit.
		t.src.retire(f)
		a.held = nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.waiting = append(t.waiting, a)
}

func (t *transacted) commit() bool {
	if !t.take() {
		return false
	}
	defer t.leave()
	// After a slow commit the timer is due at once. It must not end a transaction after its first batch.
	if t.ongoing && t.src.boundaries == nil && (t.every == 0 || t.overdue || t.takesMore(0)) {
		t.overdue = true // hand ends it
		return false
	}
	return t.commitOpen()
}

// commitOpen commits the open transaction, unless the plugin decides when it ends. The turn is held.
func (t *transacted) commitOpen() bool {
	if t.ongoing && t.src.boundaries != nil {
		return false
	}
	return !t.src.lease.Closed() && t.end(commitHere)
}

// end ends what is open, if it is whole, and fails the task if that fails. The turn is held.
func (t *transacted) end(how boundary) bool {
	if t.spoiled.Load() {
		return false
	}
	if !t.ongoing {
		return true
	}
	begun := time.Now()
	t.src.Metrics.CommitSeq.Add(1)
	t.ending.Store(&begun)
	stored, err := t.write(how)
	t.ending.Store(nil)
	if err != nil {
		t.src.Metrics.CommitFails.Add(1)
		if !t.spoiled.Swap(true) && t.life.Err() == nil {
			t.src.failStages(t.failed(err))
		}
		return false
	}
	t.ongoing = false
	t.gather.lastCommit = time.Since(begun)
	t.src.Metrics.CommitTime.Add(t.gather.lastCommit)
	t.src.Metrics.Commits.Add(1)
	t.src.Metrics.Transaction.Store(t.size.Swap(0))
	t.src.notifyStored(stored)
	return t.told()
}

// look reports a commit that takes long. The producer holds no record while it waits for the coordinator.
func (t *transacted) look() {
	begun := t.ending.Load()
	slow := begun != nil && time.Since(*begun) >= task.KafkaPatience
	switch {
	case slow:
		t.src.run.Waits().SetSince(task.WaitTransaction,
			"Kafka does not confirm the commit of the task's transaction", *begun)
	case t.wasSlow:
		t.src.run.Waits().Set(task.WaitTransaction, "")
	}
	t.wasSlow = slow
}

// errSpoiled says that the task has failed of a record already.
var errSpoiled = errors.New("a record of the transaction was not written")

// write writes the offsets of what is settled into the transaction, and commits it. The offsets of
// a transaction that the plugin aborts get one of their own: aborted records don't come again.
func (t *transacted) write(how boundary) (stored []PartitionOffset, err error) {
	if err := t.src.sender.Load().Flush(t.life); err != nil {
		return nil, err
	}
	if t.spoiled.Load() || t.unsettled.Load() > 0 { // a sender that gives up drops records without a word
		return nil, errSpoiled
	}
	if how == abortHere {
		if err := t.conclude(kgo.TryAbort); err != nil {
			return nil, err
		}
		t.size.Store(0)
		if err := t.start(); err != nil {
			return nil, err
		}
	}
	if err := t.src.flushReports(t.life); err != nil {
		return nil, err
	}
	stored = t.src.ledger.take(how == abortHere)
	recs, err := t.src.Transactions.Records(t.life, stored)
	if err != nil {
		return nil, err
	}
	for _, rec := range recs {
		rec.Partition = kafkaprops.KeyPartition // where all others write it, too
	}
	if err := t.client.ProduceSync(t.life, recs...).FirstErr(); err != nil {
		return nil, err
	}
	return stored, t.conclude(kgo.TryCommit)
}

// conclude has Kafka end the transaction.
func (t *transacted) conclude(how kgo.TransactionEndTry) error {
	// After some errors the client takes its id anew and writes on. That has aborted the
	// records before, and a commit would store their offsets.
	id, epoch, err := t.client.ProducerID(t.life)
	if err != nil {
		return err
	}
	if (producer{id, epoch}) != t.as {
		return kerr.InvalidProducerEpoch
	}
	if !t.src.lease.Allowed() {
		return task.ErrLease // which it has failed of
	}
	// The client resends the request until a coordinator responds. If it gives up, the outcome is unknown
	// and the client refuses an abort: the next incarnation takes the id and reads the committed offsets.
	return t.client.EndTransaction(t.life, how)
}

// told tells the plugin of what was committed; false when it is stopped.
func (t *transacted) told() bool {
	t.mu.Lock()
	done := t.waiting
	t.waiting = nil
	t.mu.Unlock()
	slices.SortFunc(done, func(a, b pendingReceipt) int { return cmp.Compare(a.first, b.first) })
	for _, a := range done {
		if !t.src.announce(a.receipt) {
			return false
		}
		if a.held != nil {
			t.src.retire(a.held)
		}
	}
	t.src.tellCommitted()
	return true
}

func (t *transacted) last(abandoned bool) {
	ctx, cancel := context.WithTimeout(t.life, t.src.FlushTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, t.stop)()
	if !abandoned {
		t.src.drainCut()
		if t.take() {
			t.commitOpen()
			t.leave()
		}
	}
	t.stop()
	t.abort()
}

// abort ends what was not committed. If it can't, whoever takes the id next does.
func (t *transacted) abort() {
	if t.src.lease.Lapsed() {
		return // nothing is written any more
	}
	ctx, cancel := context.WithTimeout(t.src.run.Context(), abortTimeout)
	defer cancel()
	select {
	case t.turn <- struct{}{}:
		defer t.leave()
	case <-ctx.Done():
		return
	}
	if !t.ongoing {
		return
	}
	t.src.sender.Load().Stop()
	err := t.client.AbortBufferedRecords(ctx)
	if err == nil {
		err = t.client.EndTransaction(ctx, kgo.TryAbort)
	}
	if err != nil {
		t.src.Log.Debug("aborting a transaction; whoever takes the task's transactional id does it", "err", err)
	}
}

const abortTimeout = 2 * time.Second

// failed says why a transaction could not be written.
func (t *transacted) failed(err error) error {
	if !lostID(err) {
		if errors.Is(err, task.ErrLease) || errors.As(err, new(*connectors.Error)) {
			return err
		}
		return &connectors.Error{JavaClass: connectors.ConnectException, Class: kafkaclient.ClassOfOwn(err), Msg: "Failed to flush offsets and/or records for task " + t.src.ID.String(), Cause: err}
	}
	// Either another node has taken the id, or the coordinator has ended the transaction. Kafka
	// says the same of both.
	ctx, cancel := context.WithTimeout(t.life, t.src.FlushTimeout)
	defer cancel()
	if err := t.confirm(ctx); errors.Is(err, task.ErrLease) {
		return err
	}
	return &connectors.Error{JavaClass: connectors.ConnectException, Class: connectors.Transient, Cause: err,
		Msg: "The task " + t.src.ID.String() + " was unable to finish writing records to Kafka before its producer transaction expired. It may be necessary to reconfigure this connector in order for it to run healthily with exactly-once support. Options for this include: tune the connector's producer configuration for higher throughput, increase the transaction timeout for the connector's producers, decrease the offset commit interval (if using interval-based transaction boundaries), or use the 'poll' transaction boundary (if the connector is not already configured to use it)."}
}

// lostID reports whether a broker no longer knows the producer as the owner of its id or of
// its transaction.
func lostID(err error) bool {
	for _, e := range []error{kerr.ProducerFenced, kerr.InvalidProducerEpoch, kerr.InvalidProducerIDMapping, kerr.InvalidTxnState, kerr.UnknownProducerID, kerr.OperationNotAttempted} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}
