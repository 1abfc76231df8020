package sink

import (
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/troupeio/troupe/internal/advice"
)

func TestCauseOfAFailedStatement(t *testing.T) {
	for code, want := range map[string]advice.Cause{
		"25006": advice.Permission, "42501": advice.Permission, "42804": advice.SchemaMismatch, "23503": "",
	} {
		if got := (&statementError{err: &pgconn.PgError{Code: code}}).Advice(); got.Cause != want {
			t.Errorf("SQLSTATE %s has the advice %+v, want the cause %q", code, got, want)
		}
	}
}
