package oncefile

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupeio/troupe/connectors"
)

var (
	t0    = connectors.TopicPartition{Topic: "t"}
	first = []connectors.OpenPartition{{TopicPartition: t0, TopicID: "one"}}
)

// out is a file with its log. A crash is that nobody closes them.
type out struct {
	t    *testing.T
	path string
	file *os.File
	log  *Log
}

func open(t *testing.T, path string) (*out, error) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	l, err := Open(path, f, "c", slog.New(slog.DiscardHandler))
	return &out{t, path, f, l}, err
}

// opened opens a file and holds that its sink goes on at next; -1 for none.
func opened(t *testing.T, path string, next int64) *out {
	t.Helper()
	o, err := open(t, path)
	if err != nil {
		t.Fatal(err)
	}
	kept, err := o.log.Take(first)
	if err != nil {
		t.Fatal(err)
	}
	if at, ok := kept[t0]; ok != (next >= 0) || ok && at != next {
		t.Errorf("the sink goes on at %v, want %d", kept, next)
	}
	return o
}

// put appends rows; only so many bytes of them reach the file.
func (o *out) put(rows string, next int64, reach int) {
	o.t.Helper()
	if err := o.log.Append([]byte(rows), map[connectors.TopicPartition]int64{t0: next}, func(b []byte) error {
		_, err := o.file.Write(b[:reach])
		return err
	}); err != nil {
		o.t.Fatal(err)
	}
}

func (o *out) holds(want string) {
	o.t.Helper()
	got, err := os.ReadFile(o.path)
	if err != nil {
		o.t.Fatal(err)
	}
	if string(got) != want {
		o.t.Errorf("the file holds %q, want %q", got, want)
	}
}

func foreign(t *testing.T, path, text string) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	if err == nil {
		_, err = f.WriteString(text)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
}

// TestCrash holds that rows are there once, and whole, wherever the sink was killed.
func TestCrash(t *testing.T) {
	for name, reach := range map[string]int{"before the rows are written": 0, "within": 3, "afterwards": 8} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "out")
			foreign(t, create(t, path), "old\n")
			o := opened(t, path, -1)
			o.put("one\n", 5, 4)
			if err := o.log.Keep(map[connectors.TopicPartition]int64{t0: 5}); err != nil {
				t.Fatal(err)
			}
			o.put("two\n", 6, 4)
			o.put("three\nf\n", 8, reach)
			o = opened(t, path, 8)
			o.put("five\n", 9, 5)
			o.holds("old\none\ntwo\nthree\nf\nfive\n")
			opened(t, path, 9).holds("old\none\ntwo\nthree\nf\nfive\n")
		})
	}
}

func create(t *testing.T, path string) string {
	t.Helper()
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestFailedAppend holds that rows which could not be written are not completed later: the
// sink tries them again itself.
func TestFailedAppend(t *testing.T) {
	path := filepath.Join(t.TempDir(), "out")
	o := opened(t, path, -1)
	full := errors.New("the disk is full")
	if err := o.log.Append([]byte("one\n"), map[connectors.TopicPartition]int64{t0: 1}, func([]byte) error { return full }); !errors.Is(err, full) {
		t.Errorf("got %v", err)
	}
	o.put("one\n", 1, 4)
	opened(t, path, 1).holds("one\n")
}

// TestFailedSave holds that no rows go into a log which a failed save has left without its name.
func TestFailedSave(t *testing.T) {
	path := filepath.Join(t.TempDir(), "out")
	o := opened(t, path, -1)
	o.put("one\n", 1, 4)
	if err := errors.Join(os.Remove(path+suffix), os.Mkdir(path+suffix, 0o700)); err != nil {
		t.Fatal(err)
	}
	if o.log.Keep(nil) == nil {
		t.Fatal("the log was saved over a directory")
	}
	if err := os.Remove(path + suffix); err != nil {
		t.Fatal(err)
	}
	o.put("two\n", 2, 4)
	opened(t, path, 2).holds("one\ntwo\n")
}

// TestOthersRows holds that what somebody else appends stays.
func TestOthersRows(t *testing.T) {
	path := filepath.Join(t.TempDir(), "out")
	o := opened(t, path, -1)
	o.put("one\n", 1, 4)
	foreign(t, path, "theirs\n")
	o.put("two\n", 2, 4)
	o = opened(t, path, 2) // after a crash
	if err := o.log.Close(); err != nil {
		t.Fatal(err)
	}
	foreign(t, path, "theirs again\n")
	opened(t, path, 2).holds("one\ntheirs\ntwo\ntheirs again\n")
}

// TestChangedFile holds that a file with which it is not certain what was written is refused.
func TestChangedFile(t *testing.T) {
	for name, change := range map[string]func(path string) error{
		"shorter":          func(path string) error { return os.Truncate(path, 2) },
		"edited":           func(path string) error { return os.WriteFile(path, []byte("ONE\n"), 0o600) },
		"in the last rows": func(path string) error { return os.WriteFile(path, []byte("one\ntheirs\n"), 0o600) },
		"an unreadable log": func(path string) error {
			return os.WriteFile(path+suffix, []byte("{"), 0o600)
		},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "out")
			o := opened(t, path, -1)
			o.put("one\n", 1, 4)
			if err := o.log.Keep(map[connectors.TopicPartition]int64{t0: 1}); err != nil {
				t.Fatal(err)
			}
			o.put("two\n", 2, 0)
			if err := change(path); err != nil {
				t.Fatal(err)
			}
			if _, err := open(t, path); connectors.ClassOf(err) != connectors.Configuration || !strings.Contains(err.Error(), "remove "+path+suffix) {
				t.Errorf("got %v", err)
			}
			if err := os.Remove(path + suffix); err != nil {
				t.Fatal(err)
			}
			opened(t, path, -1)
		})
	}
}

// TestRotatedFile holds that a file which was moved away is followed by a new one, while the
// sink runs and while it does not.
func TestRotatedFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "out")
	o := opened(t, path, -1)
	o.put("one\n", 1, 4)
	if err := os.Rename(path, path+".1"); err != nil {
		t.Fatal(err)
	}
	f, err := os.OpenFile(path, os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := o.log.Follow(f); err != nil {
		t.Fatal(err)
	}
	o.file = f
	o.put("two\n", 2, 4)
	o.holds("two\n")
	if err := o.log.Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(path, path+".2"); err != nil {
		t.Fatal(err)
	}
	o = opened(t, path, 2)
	o.put("three\n", 3, 6)
	o.holds("three\n")
}

// TestMachineCrash holds that rows are cut off which reached the disk without the log, and
// kept beside.
func TestMachineCrash(t *testing.T) {
	if boot() == "" {
		t.Skip("this system does not name its starts")
	}
	path := filepath.Join(t.TempDir(), "out")
	o := opened(t, path, -1)
	o.put("one\n", 1, 4)
	o.put("two\n", 2, 0)
	foreign(t, path, "t\x00\x00\x00three\n")
	log, err := os.ReadFile(path + suffix)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path+suffix, []byte(strings.Replace(string(log), boot(), "before", 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	opened(t, path, 2).holds("one\ntwo\n")
	torn, err := os.ReadFile(path + ".torn")
	if err != nil || string(torn) != "\x00\x00\x00three\n\n" {
		t.Errorf("beside the file is %q, %v", torn, err)
	}
}

// TestAlter holds that offsets which a user sets or resets count, and that a topic which was
// made again begins anew.
func TestAlter(t *testing.T) {
	path, config := filepath.Join(t.TempDir(), "out"), map[string]string{"name": "c", setting: "true"}
	four := int64(4)
	alter := func(to *int64, want bool) {
		t.Helper()
		if all, err := Alter(path, config, map[connectors.TopicPartition]*int64{t0: to}); all != want || err != nil {
			t.Errorf("altering offsets: %t, %v", all, err)
		}
	}
	alter(&four, false)
	end := func(o *out) {
		t.Helper()
		if err := errors.Join(o.log.Close(), o.file.Close()); err != nil {
			t.Fatal(err)
		}
	}
	o := opened(t, path, -1)
	o.put("one\n", 1, 4)
	end(o)
	alter(&four, true)
	end(opened(t, path, 4))
	alter(nil, true)
	o = opened(t, path, -1)
	o.put("two\n", 7, 4)
	end(o)
	if err := Reset(path, config); err != nil {
		t.Error(err)
	}
	o = opened(t, path, -1)
	o.put("three\n", 8, 6)
	if kept, err := o.log.Take([]connectors.OpenPartition{{TopicPartition: t0, TopicID: "two"}}); err != nil || len(kept) > 0 {
		t.Errorf("a new topic of the same name: %v, %v", kept, err)
	}
	o.holds("one\ntwo\nthree\n")
}

// TestStoredLog opens a log as it was first released, with a row that did not reach the file.
func TestStoredLog(t *testing.T) {
	path := filepath.Join(t.TempDir(), "out")
	for name, content := range map[string]string{path: "old\n", path + suffix: `{"connector":"c","length":4,"end":4277818999,"offsets":[{"topic":"t","topic_id":"one","partition":0,"offset":5}],"boot":""}
{"at":4,"size":4,"sum":2721553421,"offsets":[{"topic":"t","topic_id":"one","partition":0,"offset":6}]}
one
`} {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	opened(t, path, 6).holds("old\none\n")
}
