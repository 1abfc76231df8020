package preview

import (
	"regexp"
	"strings"
	"sync"
)

// quotingMessages match the error messages that quote a value of a record. The first group of each is the value. Most
// are texts of Kafka Connect, Java or a database, which traces and dead-letter headers must keep unchanged.
var quotingMessages = sync.OnceValue(func() (all []*regexp.Regexp) {
	const quoted = `"((?:[^"\\]|\\.)*)"`
	for _, pattern := range []string{
		`Value \((.*)\) was out of range for requested data type`,
		`Could not parse timestamp: (?:value|the field \S+) \((.*)\) does not match pattern`,
		`For input string: "(.*)"`,
		`Unrecognized token '(.*?)':`,
		`Enum \S+ has no symbol (.*)`,
		`(?:^|: )([^:]*) is no decimal number`,
		`(?:^|: )(-?\d+) is out of range for`,
		quoted + `(?:\.\.\.)? (?:is no |is not a symbol of the enum|needs quotes)`,
		// PostgreSQL
		`(?:invalid input (?:syntax|value) for [^:]*|value out of range|malformed \w+ literal): "(.*)"`,
		`value "(.*)" is out of range for type`,
		`Key \(.*?\)=\((.*)\) (?:already exists|is not present)`,
		`Failing row contains \((.*)\)`,
		// MySQL and MariaDB
		`Duplicate entry '(.*)' for key`,
		`(?:Incorrect|Truncated incorrect) \w+ value: '(.*?)'(?: for |;|$)`,
		// SQL Server
		`The duplicate key value is \((.*)\)`,
		`(?:converting the \w+ value|Truncated value:) '(.*)'`,
	} {
		all = append(all, regexp.MustCompile("(?s)"+pattern))
	}
	return all
})

// Message returns an error message about a record. Unless the printer shows values, it masks the value in the known
// messages that quote one. A plugin or database may have others.
func (p Printer) Message(text string) string {
	if text = p.hide(text); p.Text {
		return text
	}
	for _, pattern := range quotingMessages() {
		var out strings.Builder
		done := 0
		for _, at := range pattern.FindAllStringSubmatchIndex(text, -1) {
			out.WriteString(text[done:at[2]] + Mask(text[at[2]:at[3]]))
			done = at[3]
		}
		if done > 0 {
			text = out.String() + text[done:]
		}
	}
	return text
}
