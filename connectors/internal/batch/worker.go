package batch

import (
	"context"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/contract"
)

// reportFunc reports one record.
type reportFunc = func(ctx context.Context, cause error) error

// retain returns a function that reports r after Put has returned, and the bytes that it keeps for that. bodySize
// estimates them for a reporter that needs the record itself.
func retain(reporter connectors.ErrantRecordReporter, r *data.Record, bodySize int) (reportFunc, int) {
	if k, ok := reporter.(contract.Retainer); ok {
		if report, size := k.Retain(r); report != nil {
			return report, size
		}
	}
	kept := *r
	return func(ctx context.Context, cause error) error { return reporter.Report(ctx, &kept, cause) }, 2 * bodySize
}
