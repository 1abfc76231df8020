package supervise

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/contract"
)

// OffsetReads tracks the reads of stored offsets that the plugin of one run requests, so that an outage of Kafka does
// not count as the plugin's fault. The plugin's own error cannot show that: a Java plugin receives only the text of
// the read's error, and a read that outlasts the call's time limit looks like a plugin that hangs.
//
// The zero value is ready, and the methods may be called from any goroutine.
type OffsetReads struct {
	inFlight atomic.Int32
	outage   atomic.Bool // the last read ended without a response, or with a retriable error
}

// Begin records the start of a read. The caller passes its result to End.
func (o *OffsetReads) Begin() { o.inFlight.Add(1) }

// End records the result of a read.
func (o *OffsetReads) End(err error) {
	interrupted := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	o.outage.Store(interrupted || err != nil && kafkaclient.ClassOfOwn(err) == connectors.Transient)
	o.inFlight.Add(-1)
}

// Classify returns failure as a transient error if a read is in flight or the last read met an outage. It returns
// nil and the failure of a record unchanged.
func (o *OffsetReads) Classify(failure error) error {
	if failure == nil || o.inFlight.Load() == 0 && !o.outage.Load() {
		return failure
	}
	if class := ClassOf(failure); class == connectors.Transient || class == connectors.Poison {
		return failure
	}
	return connectors.Retriable(failure)
}

// Reader returns a reader whose reads are tracked.
func (o *OffsetReads) Reader(from connectors.OffsetReader) connectors.OffsetReader {
	return trackedReader{o, from}
}

type trackedReader struct {
	reads *OffsetReads
	from  connectors.OffsetReader
}

// Offset implements [connectors.OffsetReader].
func (r trackedReader) Offset(ctx context.Context, partition *data.MapValue) (_ *data.MapValue, err error) {
	r.reads.Begin()
	defer func() { r.reads.End(err) }()
	return r.from.Offset(ctx, partition)
}

// Offsets implements [connectors.OffsetReader].
func (r trackedReader) Offsets(ctx context.Context, partitions []*data.MapValue) (_ []*data.MapValue, err error) {
	r.reads.Begin()
	defer func() { r.reads.End(err) }()
	return r.from.Offsets(ctx, partitions)
}

var _ contract.OffsetLister = trackedReader{}

// All returns every stored offset of the connector, or none if the store cannot list them. A connector uses it to
// detect offsets that another implementation of its class has stored.
func (r trackedReader) All(ctx context.Context) (_ []connectors.PartitionOffset, err error) {
	lister, ok := r.from.(contract.OffsetLister)
	if !ok {
		return nil, nil
	}
	r.reads.Begin()
	defer func() { r.reads.End(err) }()
	return lister.All(ctx)
}
