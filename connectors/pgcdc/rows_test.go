package pgcdc

import "testing"

func TestRowsAreReadSettledAndResent(t *testing.T) {
	r := newRig(t)
	r.db.SetMaxIdleConns(1)
	r.start().streaming().CheckRows(t, func(statement string) error {
		_, err := r.db.ExecContext(t.Context(), statement)
		return err
	})
}
