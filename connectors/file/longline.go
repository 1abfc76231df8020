package file

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/file/textfile"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/finding"
)

// A line that has no end within maxLine bytes counts as one that has none, unless the
// connector's producer takes longer ones.
const (
	maxLine     = 16 << 20
	requestSize = "producer.override.max.request.size"
)

// longest returns the length of the longest line that the task takes.
func longest(config map[string]string) int {
	n, _ := strconv.Atoi(strings.TrimSpace(config[requestSize])) // the worker has checked it
	return max(maxLine, n)
}

// skipHole consumes the hole, or the rest of one, at the start of what is unread, so
// that a hole of any length takes no memory.
func (t *SourceTask) skipHole() {
	b := t.tail.Bytes()
	n := 0
	if t.hole > 0 || len(b) >= textfile.HoleBytes && b[0] == 0 {
		if n = textfile.Nuls(b); t.hole == 0 && n < textfile.HoleBytes {
			return
		}
	}
	t.tail.Consume(n)
	t.scanned = max(0, t.scanned-n)
	if t.hole += int64(n); t.hole > 0 && n < len(b) {
		t.warnHole(t.tail.Pos(), t.hole)
		t.hole = 0
	}
}

// afterHole returns a line without the hole at its start; pos is where the line starts.
func (t *SourceTask) afterHole(line []byte, pos int64) []byte {
	n := textfile.Nuls(line)
	if n < textfile.HoleBytes {
		return line
	}
	t.warnHole(pos+int64(n), int64(n))
	return line[n:]
}

func (t *SourceTask) warnHole(end, n int64) {
	t.tc.Log().Warn("Skipping a hole of NUL bytes, such as copytruncate leaves in front of a line", "file", t.path, "position", end-n, "bytes", n)
}

// bound deals with a line that is too long and has no end yet: it returns the error for
// it, or begins to skip it.
func (t *SourceTask) bound() error {
	if len(t.tail.Bytes()) > t.maxLine {
		t.skipHole()
	}
	if len(t.tail.Bytes()) <= t.maxLine || t.skipping {
		return nil
	}
	if !t.tolerant {
		return data.Errorf("reading the line at byte %d of %s: it has more than %d bytes and no end; longer lines are "+
			"read if %s is larger, and errors.tolerance=all skips them",
			t.tail.Pos(), t.tail.Path(), t.maxLine, requestSize)
	}
	path, pos := t.tail.Path(), t.tail.Pos()
	connectors.ReportLoss(t.tc, connectors.Finding{Code: finding.RowsSkipped, Subject: path,
		Offsets: &connectors.OffsetRange{First: pos, Last: pos},
		Message: fmt.Sprintf("The line at byte %d of %s was skipped, because it has more than %d bytes.", pos, path,
			t.maxLine),
		Cure: advice.Edit("Raise "+requestSize+" and the topic's max.message.bytes, then append the line again.",
			requestSize)})
	t.skipping = true
	t.skipLine()
	return nil
}

// skipLine consumes what is unread of a line that is skipped, with its end.
func (t *SourceTask) skipLine() {
	b := t.tail.Bytes()
	n := bytes.IndexAny(b, "\r\n")
	switch {
	case n < 0:
		n = len(b)
	case b[n] == '\n':
		n, t.skipping = n+1, false
	case n+1 < len(b): // else it is not known yet whether a '\n' follows
		n, t.skipping = n+1, false
		if b[n] == '\n' {
			n++
		}
	}
	t.tail.Consume(n)
	t.scanned = 0
}

// tolerates reports whether the connector is to skip what it cannot take.
func tolerates(config map[string]string) bool {
	return commonconfig.Parse(config).Errors.TolerateAll
}
