package sink

import (
	"strings"

	"github.com/troupeio/troupe/internal/advice"
)

// Unsuited adds advice to the error of a record that does not suit some settings. Often no record does, so the first
// fix is to change them, not to skip records. It returns nil if err is nil.
func Unsuited(err error, settings ...string) error {
	if err == nil {
		return nil
	}
	return advice.With(err, advice.BadRecord,
		advice.Edit("If other records look like this one, change "+strings.Join(settings, " or ")+".", settings...))
}
