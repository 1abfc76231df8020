package contract

import (
	"context"

	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/rowcheck"
)

// RowSource is a built-in source connector whose rows troupe verify can read.
type RowSource interface {
	// RowReader returns a reader or a refusal, and contacts no server. The connector is not started, and config is
	// resolved.
	RowReader(env rowcheck.Environment, config map[string]string) (rowcheck.Reader, error)
}

// VerifiedTask is a built-in source task that accepts only the signals of troupe verify.
type VerifiedTask interface {
	// VerifySignal is the [capture.Handler] of [capture.Settle] and [capture.Resend].
	VerifySignal(ctx context.Context, s capture.Signal) (capture.Response, error)
}

// Flusher is the context of a source task whose offsets do not show which records Kafka has.
type Flusher interface {
	// FlushPolled blocks until Kafka has all records that Poll has returned, and their offsets are stored. Only Poll
	// may call it.
	FlushPolled(ctx context.Context) error
}

// RowSink is a built-in sink connector whose destination troupe verify can check.
type RowSink interface {
	// RowChecker returns a checker or a refusal, and contacts no server. The connector is not started, and config is
	// resolved.
	RowChecker(config map[string]string) (rowcheck.Checker, error)
	// RowLocator is like RowChecker, but also accepts the configurations that cannot be verified.
	RowLocator(config map[string]string) (rowcheck.Locator, error)
}
