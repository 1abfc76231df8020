package guide

import (
	"fmt"
	"regexp"
	"strings"
)

// step is an sh block of a page, with the plain blocks between it and the next sh block.
type step struct{ script, shown string }

var fence = regexp.MustCompile("(?ms)^( *)```(\\w*)\n(.*?)^ *```$")

// parse returns the steps of a page. It refuses a block that no test would run or compare.
func parse(page string) (steps []step, err error) {
	for _, m := range fence.FindAllStringSubmatch(page, -1) {
		switch kind, text := m[1]+m[2], m[3]; {
		case kind == "sh":
			steps = append(steps, step{script: text})
		case kind == "" && len(steps) > 0:
			steps[len(steps)-1].shown += text
		default:
			return nil, fmt.Errorf("this block is neither an unindented sh block nor its output:\n%s", m[0])
		}
	}
	return steps, nil
}

// missingLine returns the first line of shown that output lacks, or "". The lines must be in order, but output may
// have more. The widths of spaces are ignored, and "…" matches any part of a line.
func missingLine(shown, output string) string {
	for line := range strings.Lines(shown) {
		pattern := strings.Join(strings.Fields(regexp.QuoteMeta(line)), " +")
		if pattern == "" {
			continue
		}
		at := regexp.MustCompile("(?m)^ *" + strings.ReplaceAll(pattern, "…", ".*") + " *$").FindStringIndex(output)
		if at == nil {
			return strings.TrimSpace(line)
		}
		output = output[at[1]:]
	}
	return ""
}
