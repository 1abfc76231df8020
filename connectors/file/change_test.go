package file

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/file/faketask"
	"github.com/troupeio/troupe/connectors/file/textfile"
	"github.com/troupeio/troupe/internal/finding"
)

// must is for steps of a test that have to work.
func must(t *testing.T, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

// over writes a file over in place, as cp and most programs' "save" do.
func over(t *testing.T, path, text string) {
	t.Helper()
	must(t, os.WriteFile(path, []byte(text), 0o600))
}

// save writes a file beside and renames it over the old one, as many editors do.
func save(t *testing.T, path, text string) {
	t.Helper()
	must(t, os.WriteFile(path+".new", []byte(text), 0o600), os.Rename(path+".new", path))
}

// TestFileIsKnownByItsContent: what happens to a file between two looks of a task that
// follows it. The file has been read to the end of "two".
func TestFileIsKnownByItsContent(t *testing.T) {
	many := strings.Repeat("the same line\n", 1000)
	for name, tc := range map[string]struct {
		before string
		change func(t *testing.T, path string)
		want   []string
		warn   string
	}{
		"it grows": {"one\ntwo\n", func(t *testing.T, path string) { faketask.Append(t, path, "three\n") }, []string{"three"}, ""},
		"written over, longer": {"one\ntwo\n", func(t *testing.T, path string) { over(t, path, "three\nfour\nfive\n") },
			[]string{"three", "four", "five"}, "written over"},
		"written over, as long": {"one\ntwo\n", func(t *testing.T, path string) { over(t, path, "six\nten\n") },
			[]string{"six", "ten"}, "written over"},
		"written over, shorter": {"one\ntwo\n", func(t *testing.T, path string) { over(t, path, "six\n") }, []string{"six"}, "truncated"},
		"written over, with the same first line": {"id\none\ntwo\n", func(t *testing.T, path string) { over(t, path, "id\nsix\nten\n") },
			[]string{"id", "six", "ten"}, "written over"},
		"written over, with more of the same": {"one\ntwo\n", func(t *testing.T, path string) { over(t, path, "one\ntwo\nthree\n") }, []string{"three"}, ""},
		"written over, with another first line": {"id\n" + many + "two\n", func(t *testing.T, path string) { over(t, path, "ID\n"+many+"two\nthree\n") },
			slices.Concat([]string{"ID"}, strings.Split(many, "\n")[:1000], []string{"two", "three"}), "written over"},
		"emptied under a writer that goes on at its old position": {many, func(t *testing.T, path string) {
			must(t, os.Truncate(path, 0))
			f, err := os.OpenFile(path, os.O_WRONLY, 0)
			must(t, err)
			_, err = f.WriteAt([]byte("three\nfour\n"), int64(len(many)))
			must(t, err, f.Close())
		}, []string{"three", "four"}, "written over"},
		"emptied":                      {"one\ntwo\n", func(t *testing.T, path string) { over(t, path, "") }, nil, "truncated"},
		"saved by renaming, with more": {"one\ntwo\n", func(t *testing.T, path string) { save(t, path, "one\ntwo\nthree\n") }, []string{"three"}, ""},
		"saved by renaming, unfinished line": {"one\ntwo\nthr", func(t *testing.T, path string) { save(t, path, "one\ntwo\nthree\n") },
			[]string{"three"}, ""},
		"saved by renaming, with other lines": {"one\ntwo\n", func(t *testing.T, path string) { save(t, path, "one\nTWO\nthree\n") },
			[]string{"one", "TWO", "three"}, "was replaced"},
		"saved by an editor that keeps a backup": {"one\ntwo\n", func(t *testing.T, path string) {
			must(t, os.Rename(path, path+"~"))
			over(t, path, "one\ntwo\nthree\n")
		}, []string{"three"}, ""},
		"renamed away, with the same first lines": {"one\ntwo\n", func(t *testing.T, path string) {
			must(t, os.Rename(path, path+".1"))
			over(t, path, "one\ntwo\nthree\n")
		}, []string{"one", "two", "three"}, "was replaced"},
		"removed and made again": {"one\ntwo\n", func(t *testing.T, path string) {
			must(t, os.Remove(path))
			over(t, path, "three\nfour\nfive\n")
		}, []string{"three", "four", "five"}, "was replaced"},
		"half a line is taken back": {"one\ntwo\nthr", func(t *testing.T, path string) {
			must(t, os.Truncate(path, 8))
			faketask.Append(t, path, "3\n")
		}, []string{"3"}, ""},
		"half a line is taken back, and more is written": {"one\ntwo\nthr", func(t *testing.T, path string) {
			must(t, os.Truncate(path, 8))
			faketask.Append(t, path, "3\nfour\n")
		}, []string{"3", "four"}, ""},
	} {
		t.Run(name, inBubble(func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "in.txt")
			faketask.Append(t, path, tc.before)
			f := follow(t, faketask.New(), path)
			f.lines(strings.Count(tc.before, "\n"))
			f.None()
			tc.change(t, path)
			if got := f.lines(len(tc.want)); !slices.Equal(got, tc.want) {
				t.Errorf("got %.200q, want %.200q", got, tc.want)
			}
			f.None()
			if n := f.tc.Logged("level=WARN") - f.tc.Logged("a hole of NUL bytes"); n != min(1, len(tc.warn)) || f.tc.Logged(tc.warn) == 0 {
				t.Errorf("warned %d times; want %q", n, tc.warn)
			}
			faketask.Append(t, path, "more\n")
			if got := f.lines(1); got[0] != "more" {
				t.Errorf("afterwards: got %q, want more", got)
			}
		}))
	}
}

// TestLastLineIsWrittenOver: a last line without a line end is sent when the file is written
// over, unless its writer may still have been at it.
func TestLastLineIsWrittenOver(t *testing.T) {
	for name, tc := range map[string]struct {
		stale bool
		want  []string
	}{
		"at once": {false, []string{"three"}},
		"later":   {true, []string{"two", "three"}},
	} {
		t.Run(name, inBubble(func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "in.txt")
			over(t, path, "one\ntwo")
			f := follow(t, faketask.New(), path)
			f.lines(1)
			for f.None(); tc.stale && !f.Task.(*SourceTask).tail.Stale(); {
				f.None()
			}
			over(t, path, "three\nfour")
			if got := f.lines(len(tc.want)); !slices.Equal(got, tc.want) {
				t.Errorf("got %q, want %q", got, tc.want)
			}
			f.None()
		}))
	}
}

// TestLinkIsPointedElsewhere: a link to the file of the day.
func TestLinkIsPointedElsewhere(t *testing.T) { synctest.Test(t, testLinkIsPointedElsewhere) }

func testLinkIsPointedElsewhere(t *testing.T) {
	dir := t.TempDir()
	link := filepath.Join(dir, "current")
	faketask.Append(t, filepath.Join(dir, "monday"), "one\ntwo\n")
	faketask.Append(t, filepath.Join(dir, "tuesday"), "one\ntwo\nthree\n")
	if err := os.Symlink("monday", link); err != nil {
		t.Skipf("no links here: %v", err)
	}
	f := follow(t, faketask.New(), link)
	f.lines(2)
	must(t, os.Remove(link), os.Symlink("tuesday", link))
	if got, want := f.lines(3), []string{"one", "two", "three"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestFileComesAfterTheStart: the position is that of an earlier file, even if a line
// ends there in the new one too. One that was only away goes on.
func TestFileComesAfterTheStart(t *testing.T) {
	for name, tc := range map[string]struct {
		old  bool // made before the start
		age  time.Duration
		want []string
	}{
		"new":                  {false, -time.Minute, []string{"six", "ten", "more"}},
		"back":                 {false, time.Minute, []string{"more"}},
		"back, and written to": {true, -time.Minute, []string{"more"}},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "in.txt")
			if tc.old {
				over(t, path+".new", "six\n")
				if time.Sleep(20 * time.Millisecond); !textfile.MadeBefore(path+".new", time.Now()) {
					t.Skip("this system doesn't say when a file was made")
				}
			}
			c := faketask.New()
			c.Store(data.NewStringMap("filename", data.OfString(path)), data.NewStringMap("position", data.OfInt64(8)))
			f := follow(t, c, path)
			f.None()
			over(t, path+".new", "six\nten\nmore\n")
			at := time.Now().Add(-tc.age)
			must(t, os.Chtimes(path+".new", at, at), os.Rename(path+".new", path))
			if got := f.lines(len(tc.want)); !slices.Equal(got, tc.want) {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

// TestLongLines: a line without an end takes no memory without bound, and says where it is.
func TestLongLines(t *testing.T) {
	const most, skipped = 100_000, "code=" + finding.RowsSkipped
	long := strings.Repeat("x", 3<<20)
	hole := strings.Repeat("\x00", 3<<20)
	for name, tc := range map[string]struct {
		in       string
		settings []string
		want     []string
		err      string
		warn     string
	}{
		"fails": {"a\n" + long, nil, []string{"a"}, "the line at byte 2 of ", ""},
		"is skipped": {"a\n" + long + "\nb\n", []string{"errors.tolerance", "all"},
			[]string{"a", "b"}, "", skipped},
		"is skipped, crlf":       {long + "\r\nb\r\n", []string{"errors.tolerance", "all"}, []string{"b"}, "", skipped},
		"has no end yet":         {"a\n" + long, []string{"errors.tolerance", "all"}, []string{"a"}, "", skipped},
		"a hole":                 {hole + "a\nb\n", nil, []string{"a", "b"}, "", "bytes=3145728"},
		"a hole between":         {"a\n" + hole + "b\n", nil, []string{"a", "b"}, "", "position=2 bytes=3145728"},
		"a small hole":           {"a\n" + hole[:textfile.HoleBytes] + "b\nc\n", nil, []string{"a", "b", "c"}, "", "position=2 bytes=4096"},
		"a hole and an open end": {hole + "a", nil, nil, "", "bytes=3145728"},
		"fewer are text":         {hole[:textfile.HoleBytes-1] + "b\n", nil, []string{hole[:textfile.HoleBytes-1] + "b"}, "", ""},
	} {
		t.Run(name, inBubble(func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "in.txt")
			over(t, path, tc.in)
			f := follow(t, faketask.New(), path, tc.settings...)
			f.Task.(*SourceTask).maxLine = most
			if got := f.lines(len(tc.want)); !slices.Equal(got, tc.want) {
				t.Errorf("got %.200q, want %.200q", got, tc.want)
			}
			if tc.err != "" {
				for range 2 { // it does not go away
					_, err := f.Task.Poll(t.Context())
					if connectors.ClassOf(err) != connectors.Poison || !strings.Contains(err.Error(), tc.err+path) || !strings.Contains(err.Error(), requestSize) {
						t.Errorf("got %v", err)
					}
				}
				return
			}
			f.None()
			if n := f.tc.Logged("level=WARN"); n != min(1, len(tc.warn)) || f.tc.Logged(tc.warn) == 0 {
				t.Errorf("warned %d times; want %q", n, tc.warn)
			}
			if n := cap(f.Task.(*SourceTask).tail.Bytes()); n > 2*most {
				t.Errorf("%d bytes are kept", n)
			}
		}))
	}
}

// TestBatchIsBoundByBytes: two thousand lines can be a gigabyte.
func TestBatchIsBoundByBytes(t *testing.T) { synctest.Test(t, testBatchIsBoundByBytes) }

func testBatchIsBoundByBytes(t *testing.T) {
	path := filepath.Join(t.TempDir(), "in.txt")
	over(t, path, strings.Repeat(strings.Repeat("x", 999_999)+"\n", 20))
	f := follow(t, faketask.New(), path)
	for n := 0; n < 20; {
		recs, err := f.Task.Poll(t.Context())
		if err != nil || len(recs) == 0 || len(recs) > 10 {
			t.Fatalf("%d lines of a megabyte in a batch, %v", len(recs), err)
		}
		n += len(recs)
	}
}
