package file

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/file/faketask"
	"github.com/troupeio/troupe/internal/finding"
)

// TestUnreadLines: the task has sent the first two lines of app.log, and the file's content then disappears.
func TestUnreadLines(t *testing.T) {
	const read = "one\ntwo\n"
	truncate := func(t *testing.T, path string) { over(t, path, "new\n") }
	copyTruncate := func(unread string) func(*testing.T, string) {
		return func(t *testing.T, path string) {
			over(t, path+".1", read+unread)
			truncate(t, path)
		}
	}
	rename := func(unread string) func(*testing.T, string) {
		return func(t *testing.T, path string) {
			faketask.Append(t, path, unread)
			must(t, os.Rename(path, path+".1"))
			over(t, path, "new\n")
		}
	}
	const running, paused, stopped = 0, 1, 2
	for name, tc := range map[string]struct {
		state  int
		change func(*testing.T, string)
		loss   string
	}{
		"truncated at its end":      {running, truncate, ""},
		"copied at its end":         {running, copyTruncate(""), ""},
		"copied with another line":  {running, copyTruncate("three\n"), "at least 6 bytes"},
		"paused, truncated":         {paused, truncate, "after byte 8 are missing"},
		"paused, copied at its end": {paused, copyTruncate(""), ""},
		"paused, renamed":           {paused, rename("three\n"), ""},
		"stopped, truncated":        {stopped, truncate, "after byte 8 are missing"},
		"stopped, renamed at end":   {stopped, rename(""), ""},
		"stopped, renamed":          {stopped, rename("three\n"), "at least 6 bytes"},
	} {
		for _, encoding := range []string{"", "UTF-8"} {
			t.Run(name+"/"+encoding, inBubble(func(t *testing.T) {
				path, c := filepath.Join(t.TempDir(), "app.log"), faketask.New()
				over(t, path, read)
				f := follow(t, c, path, "encoding", encoding)
				f.lines(2)
				time.Sleep(time.Minute)
				if recs, err := f.Task.Poll(t.Context()); len(recs) > 0 || err != nil { // it checks the idle file
					t.Fatal(recs, err)
				}
				tc.change(t, path)
				switch tc.state {
				case paused:
					time.Sleep(time.Minute)
				case stopped:
					c.Commit(f.All)
					f = follow(t, c, path, "encoding", encoding)
				}
				for !slices.Contains(f.lines(1), "new") {
					continue
				}
				wantLoss(t, c, finding.FileUnread, tc.loss)
			}))
		}
	}
}

func TestTruncationBehindABacklog(t *testing.T) {
	path, c := filepath.Join(t.TempDir(), "app.log"), faketask.New()
	over(t, path, strings.Repeat(strings.Repeat("x", 1023)+"\n", 3<<10))
	f := follow(t, c, path, "batch.size", "10")
	f.lines(1)
	over(t, path, "new\n")
	for !slices.Contains(f.lines(1), "new") {
		continue
	}
	wantLoss(t, c, finding.FileUnread, "at least")
}

// TestRestartAfterRotation: an empty file stores no position, so the task finds the old file's.
func TestRestartAfterRotation(t *testing.T) {
	path, c := filepath.Join(t.TempDir(), "app.log"), faketask.New()
	over(t, path, "")
	c.Store(data.NewStringMap("filename", data.OfString(path)), data.NewStringMap("position", data.OfInt64(8)))
	follow(t, c, path).None()
	wantLoss(t, c, "", "")
}

// wantLoss checks that the only loss has a code and a part of a message. An empty part means no loss.
func wantLoss(t *testing.T, c *faketask.Context, code, part string) {
	t.Helper()
	got := c.Losses()
	if len(got) != min(1, len(part)) ||
		part != "" && (got[0].Code != code || !strings.Contains(finding.Line(got[0]), part)) {
		t.Errorf("got the losses %+v, want %q", got, part)
	}
}
