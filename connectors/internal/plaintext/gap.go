package plaintext

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/file/textfile"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/confine"
	"github.com/troupeio/troupe/internal/errtext"
	"github.com/troupeio/troupe/internal/finding"
)

// Gap is what a source knows about the end of a file whose content has disappeared.
type Gap struct {
	Path string
	Pos  int64  // the source's position
	Mark string // the checksums at Pos; may be empty
	// Dropped is the length of a last line without a line end, which was read and is not sent.
	Dropped int64
	// Unwatched reports whether the file can have grown without the source noticing.
	Unwatched bool

	buffered int64 // bytes after Pos that were read
	backlog  int64 // bytes after those that the file is known to have had
}

// GapOf returns the gap of a file that was truncated or overwritten.
func GapOf(t *textfile.Tail) Gap {
	backlog, recent := t.Backlog()
	return Gap{Path: t.Path(), Pos: t.Pos(), Mark: t.Mark(), Unwatched: !recent, buffered: int64(len(t.Bytes())),
		backlog: backlog}
}

// Gap is [GapOf] for f. The positions of a compressed file count its compressed bytes.
func (f *File) Gap() Gap {
	if z, ok := f.raw.(*gunzip); ok {
		return GapOf(z.tail)
	}
	return GapOf(f.raw.(*textfile.Tail))
}

// Report raises a loss if unread bytes are gone or may be, and reports whether it did. event is what happened to the
// file, such as "truncated".
func (g Gap) Report(tc any, event string) bool {
	cure := "Append the missing lines from a copy of the file, if there is one."
	if name, size := g.rotatedCopy(); name != "" {
		g.backlog, g.Unwatched = max(g.backlog, size-g.Pos-g.buffered), false
		cure = fmt.Sprintf("Append the lines that %s has after byte %d.", name, g.Pos)
	}
	f := connectors.Finding{Code: finding.FileUnread, Subject: g.Path,
		Cure: advice.Outside(cure + " Rotate files by renaming them, and only while the connector runs.")}
	switch lost := g.Dropped + g.backlog; {
	case lost > 0:
		f.Message = fmt.Sprintf("The file %s was %s at byte %d, and at least %s after it never reached Kafka.", g.Path,
			event, g.Pos, errtext.Count(int(lost), "byte"))
	case g.Unwatched:
		f.Message = fmt.Sprintf("The file %s was %s while the task was not reading it, so any lines that it had after "+
			"byte %d are missing.", g.Path, event, g.Pos)
	default:
		return false
	}
	connectors.ReportLoss(tc, f)
	return true
}

// rotatedCopy returns the newest file whose name extends the file's name, such as app.log.1, if it has the content
// that was read. Its size shows where the old content ended.
func (g Gap) rotatedCopy() (path string, size int64) {
	dir, base := filepath.Split(g.Path)
	entries, _ := confine.ReadDir(filepath.Clean(dir)) // without a listing there is no copy
	var newest os.FileInfo
	for _, e := range entries {
		if e.Name() == base || !strings.HasPrefix(e.Name(), base) || !e.Type().IsRegular() {
			continue
		}
		if st, err := e.Info(); err == nil && (newest == nil || st.ModTime().After(newest.ModTime())) {
			newest = st
		}
	}
	if newest == nil || g.Pos == 0 {
		return "", 0
	}
	path = dir + newest.Name()
	t, other, err := textfile.Resume(path, g.Pos, g.Mark)
	if err != nil {
		return "", 0
	}
	defer func() { _ = t.Close() }()
	if other || g.Mark == "" && !t.AfterLine() && newest.Size() != g.Pos {
		return "", 0
	}
	return path, newest.Size()
}
