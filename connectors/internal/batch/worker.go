package batch

import (
	"context"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
)

// worker is the part of the worker's task context for sinks that send in the background. Package actors/sink documents
// its methods.
type worker interface {
	MaySend(tp connectors.TopicPartition) (bool, error)
	PutMustYield(waited time.Duration) bool
	Buffering(bytes int64)
	ClosingTime() time.Duration
	CountWritten() func(records int)
}

// reportFunc reports one record.
type reportFunc = func(ctx context.Context, cause error) error

// retainer is the worker's reporter. It can keep a record's consumed bytes, which a dead-letter record needs.
type retainer interface {
	Retain(r *data.Record) (report reportFunc, size int)
}

// retain returns a function that reports r after Put has returned, and the bytes that it keeps for that. bodySize
// estimates them for a reporter that needs the record itself.
func retain(reporter connectors.ErrantRecordReporter, r *data.Record, bodySize int) (reportFunc, int) {
	if k, ok := reporter.(retainer); ok {
		if report, size := k.Retain(r); report != nil {
			return report, size
		}
	}
	kept := *r
	return func(ctx context.Context, cause error) error { return reporter.Report(ctx, &kept, cause) }, 2 * bodySize
}
