package mysqlcdc_test

import (
	"testing"

	"github.com/troupeio/troupe/internal/testrig/dbtest"
)

func TestRowsAreReadSettledAndResent(t *testing.T) {
	onBoth(t, func(t *testing.T, kind dbtest.Kind) {
		r := sharedRig(t, kind)
		// With this setting no change supersedes a waiting row, so the two are merged.
		r.stream("skip.messages.without.change", "true").CheckRows(t, func(statement string) error {
			_, err := r.session.ExecContext(t.Context(), statement)
			return err
		})
	})
}
