package contract

import "github.com/troupeio/troupe/internal/rowcheck"

// RowSource is a built-in source connector whose rows troupe verify can read.
type RowSource interface {
	// RowReader returns a reader or a refusal, and contacts no server. The connector is not started, and config is
	// resolved. jar is the version of the installed jar that the connector replaces, or "".
	RowReader(jar string, config map[string]string) (rowcheck.Reader, error)
}

// RowSink is a built-in sink connector whose destination troupe verify can check.
type RowSink interface {
	// RowChecker returns a checker or a refusal, and contacts no server. The connector is not started, and config is
	// resolved.
	RowChecker(config map[string]string) (rowcheck.Checker, error)
}
