package jdbc

import (
	"errors"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/javaregex"
)

// checkTotalSize applies the size limit of one regular expression to a whole list, which is held in memory at once.
// The caller reports syntax errors.
func checkTotalSize(setting string, patterns []string) error {
	_, err := javaregex.Compile(strings.Join(patterns, "|"))
	if e, ok := errors.AsType[*javaregex.SyntaxError](err); ok && e.Desc == "Pattern is too large" {
		return configdef.ErrorOn(setting, "%s is too large: its regular expressions may have about 260,000 characters "+
			"in all, and a Unicode class or a long repetition counts as more", setting)
	}
	return nil
}
