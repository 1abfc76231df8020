package sink

import (
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
)

func TestCauseOfAFailedStatement(t *testing.T) {
	for code, want := range map[string]advice.Cause{
		"25006": advice.Permission, "42501": advice.Permission, "23503": "",
	} {
		if got := (&statementError{err: &pgconn.PgError{Code: code}}).Advice(); got.Cause != want {
			t.Errorf("SQLSTATE %s has the advice %+v, want the cause %q", code, got, want)
		}
	}
}

func TestCauseOfARetriedRow(t *testing.T) {
	row := &connectors.Error{Class: connectors.Poison, Msg: "too long"}
	for err, want := range map[error]advice.Cause{
		row: advice.BadRecord, missingColumns("", true).refusal(advice.SchemaMismatch, "no column"): advice.SchemaMismatch,
		&connectors.Error{Msg: "no row is at fault"}: "",
	} {
		if got := advice.Of(connectors.Retriable(adviseRefusedRow(err))).Cause; got != want {
			t.Errorf("%v has the cause %q, want %q", err, got, want)
		}
	}
}
