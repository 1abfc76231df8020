package jdbc

import (
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/codec/configdef"
)

func TestListsOfRegexesAreLimited(t *testing.T) {
	for suffix, validator := range map[string]configdef.Validator{"": regexes, ":id": columnMapping} {
		err := validator.Validate("list", slices.Repeat([]string{`\p{L}` + suffix}, 1000))
		if err == nil || !strings.Contains(err.Error(), "list is too large") {
			t.Errorf("%s: %.80v", validator, err)
		}
		if err := validator.Validate("list", slices.Repeat([]string{`public\.t_\d+` + suffix}, 1000)); err != nil {
			t.Errorf("%s refuses 1,000 tables: %.80v", validator, err)
		}
	}
}
