package csv

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/file/faketask"
	"github.com/troupeio/troupe/internal/finding"
)

func sum(text string) string {
	return fmt.Sprintf("%08x", crc32.Checksum([]byte(text), crc32.MakeTable(crc32.Castagnoli)))
}

// list is the setting task.files.
func list(t *testing.T, paths []string) string {
	t.Helper()
	b, err := json.Marshal(paths)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func over(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestFileIsKnownByItsContent: a file of three rows is read, and is another one when it
// is looked at again; while the task runs, or after a restart from a stored offset.
func TestFileIsKnownByItsContent(t *testing.T) {
	const monday = "id,name\n1,Anna\n2,Bert\n3,Carl\n"
	for name, tc := range map[string]struct {
		tuesday string
		want    []string
		another bool
	}{
		"more rows":          {monday + "4,Dora\n", []string{"{id=4,name=Dora}@36"}, false},
		"longer":             {"id,name\n4,Dora\n5,Emil\n6,Fred\n7,Gert\n", []string{"{id=4,name=Dora}@15", "{id=5,name=Emil}@22", "{id=6,name=Fred}@29", "{id=7,name=Gert}@36"}, true},
		"as long":            {"id,name\n4,Dora\n5,Emil\n6,Fred\n", []string{"{id=4,name=Dora}@15", "{id=5,name=Emil}@22", "{id=6,name=Fred}@29"}, true},
		"shorter":            {"id,name\n4,Dora\n", []string{"{id=4,name=Dora}@15"}, true},
		"a corrected row":    {strings.Replace(monday, "Bert", "Bart", 1), []string{"{id=1,name=Anna}@15", "{id=2,name=Bart}@22", "{id=3,name=Carl}@29"}, true},
		"other columns":      {"name;id;more,x\nAnna,1\nBert,2\nCarl,3\n", []string{"{name;id;more=Anna,x=1}@22", "{name;id;more=Bert,x=2}@29", "{name;id;more=Carl,x=3}@36"}, true},
		"the header is left": {"id,name\n", nil, true},
		"empty":              {"", nil, true},
	} {
		for _, how := range []string{"running", "restarted", "after the first row"} {
			t.Run(name+"/"+how, inBubble(func(t *testing.T) {
				deadline := time.Now().Add(2 * time.Minute)
				path := filepath.Join(t.TempDir(), "in.csv")
				over(t, path, monday)
				c := faketask.New()
				f := follow(t, c, "file", path)
				f.want("{id=1,name=Anna}@15", "{id=2,name=Bert}@22", "{id=3,name=Carl}@29")
				f.None()
				want := tc.want
				if how == "running" {
					over(t, path, tc.tuesday)
				} else {
					stored := f.All
					if how == "after the first row" { // only that was acknowledged
						stored = f.All[:1]
						if !tc.another {
							want = slices.Concat([]string{"{id=2,name=Bert}@22", "{id=3,name=Carl}@29"}, want)
						}
					}
					c.Commit(stored)
					over(t, path, tc.tuesday)
					f = follow(t, c, "file", path)
				}
				f.want(want...)
				for f.None(); tc.another && c.Logged("level=WARN") == 0; f.None() {
					if time.Now().After(deadline) {
						t.Fatal("no warning")
					}
				}
				if n := c.Logged("level=WARN"); n > 1 || n == 1 != tc.another {
					t.Errorf("warned %d times", n)
				}
				if got := c.Losses(); len(got) > 0 != (tc.another && how != "running" && tc.tuesday != "") {
					t.Errorf("got the losses %+v", got)
				}
				faketask.Append(t, path, "8,Hans\n")
				if len(tc.tuesday) > 0 {
					if got := f.rows(1); !strings.Contains(got[0], "Hans") {
						t.Errorf("afterwards: %q", got)
					}
				}
			}))
		}
	}
}

// TestLastRowWithoutLineEnd: it is taken once the file has rested, and again, whole, if it
// goes on after that; with or without a restart in between.
func TestLastRowWithoutLineEnd(t *testing.T) {
	const before = "id,name\n1,Anna\n2,Bert"
	for name, tc := range map[string]struct {
		then string
		want []string
		warn int
	}{
		"nothing":              {"", nil, 0},
		"a line end":           {"\n3,Carl\n", []string{"{id=3,name=Carl}@29"}, 0},
		"a line end, crlf":     {"\r\n3,Carl\r\n", []string{"{id=3,name=Carl}@31"}, 0},
		"more of it":           {"ram\n3,Carl\n", []string{"{id=2,name=Bertram}@25", "{id=3,name=Carl}@32"}, 1},
		"another without one":  {"\n3,Carl", []string{"{id=3,name=Carl}@28"}, 0},
		"half a row":           {"\n3", nil, 1},
		"half a row in quotes": {"\n3,\"Ca", nil, 1},
	} {
		for _, restart := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/%v", name, restart), inBubble(func(t *testing.T) {
				path := filepath.Join(t.TempDir(), "in.csv")
				over(t, path, before)
				c := faketask.New()
				f := follow(t, c, "file", path)
				f.want("{id=1,name=Anna}@15")
				f.None()
				rest(t, path)
				f.want("{id=2,name=Bert}@21")
				if restart {
					c.Commit(f.All)
					f = follow(t, c, "file", path)
				}
				f.None()
				if tc.then != "" {
					faketask.Append(t, path, tc.then)
					rest(t, path)
				}
				if len(tc.want) > 0 {
					f.want(tc.want...)
				}
				f.None()
				if n := c.Logged("level=WARN"); n != tc.warn {
					t.Errorf("warned %d times, want %d", n, tc.warn)
				}
				if got := c.Losses(); len(got) > 0 != (name == "more of it") ||
					len(got) > 0 && got[0].Code != finding.PartialRow {
					t.Errorf("got the losses %+v", got)
				}
			}))
		}
	}
}

// TestFileIsWrittenInPieces: its last row is given more time.
func TestFileIsWrittenInPieces(t *testing.T) { synctest.Test(t, testFileIsWrittenInPieces) }

func testFileIsWrittenInPieces(t *testing.T) {
	path := filepath.Join(t.TempDir(), "in.csv")
	over(t, path, "id,name\n1,An")
	f := follow(t, faketask.New(), "file", path)
	f.None()
	faketask.Append(t, path, "na\n2,Be")
	f.want("{id=1,name=Anna}@15")
	f.None()
	ago := time.Now().Add(-10 * time.Second)
	if err := os.Chtimes(path, ago, ago); err != nil {
		t.Fatal(err)
	}
	f.None()
	rest(t, path)
	f.want("{id=2,name=Be}@19")
	f.None()
}

// TestNextDaysFileWithoutLineEnd: neither the last row of the old file nor one of the new
// is lost.
func TestNextDaysFileWithoutLineEnd(t *testing.T) { synctest.Test(t, testNextDaysFileWithoutLineEnd) }

func testNextDaysFileWithoutLineEnd(t *testing.T) {
	path := filepath.Join(t.TempDir(), "in.csv")
	over(t, path, "id\n1\n2")
	rest(t, path)
	f := follow(t, faketask.New(), "file", path)
	f.want("{id=1}@5", "{id=2}@6")
	over(t, path, "id\n3\n4\n5")
	rest(t, path)
	f.want("{id=3}@5", "{id=4}@7", "{id=5}@8")
	f.None()
}

// rest lets a file look as if it had not been written to for a while.
func rest(t *testing.T, path string) {
	t.Helper()
	old := time.Now().Add(-time.Minute)
	if err := os.Chtimes(path, old, old); err != nil {
		t.Fatal(err)
	}
}

// TestOffsetWithoutChecksums: from an earlier version, or set by a user, goes on from
// its position; the next row brings the checksums.
func TestOffsetWithoutChecksums(t *testing.T) {
	const text = "id\n1\n2\n3\n"
	for name, tc := range map[string]struct {
		checksums data.Value
		want      string
		warn      int
	}{
		"none":                    {data.Null, "{id=3}@9", 0},
		"of the file, at its end": {data.OfString("0-9:" + sum(text)), "{id=3}@9", 0},
		"of another file":         {data.OfString("0-9:00000000"), "{id=1}@5", 1},
		"not readable":            {data.OfString("what?"), "{id=3}@9", 1},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "in.csv")
			over(t, path, text)
			c := faketask.New()
			c.Store(data.NewStringMap("filename", data.OfString(path)), data.NewStringMap("position", data.OfInt64(7), "checksums", tc.checksums))
			f := follow(t, c, "file", path)
			if got := f.rows(1); got[0] != tc.want {
				t.Errorf("got %s, want %s", got, tc.want)
			}
			if got, want := data.OfMap(f.All[len(f.All)-1].SourceOffset.Map()).String(), "{position=9, checksums=0-9:"+sum(text)+"}"; got != want {
				t.Errorf("the offset is %s, want %s", got, want)
			}
			if n := c.Logged("level=WARN"); n != tc.warn {
				t.Errorf("warned %d times, want %d", n, tc.warn)
			}
		})
	}
}

// TestHoleBeforeARow: copytruncate empties the file under a writer that goes on at its old
// position, without a header.
func TestHoleBeforeARow(t *testing.T) {
	for name, hole := range map[string]int{"small": 5000, "larger than any row": 3 << 20} {
		t.Run(name, inBubble(func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "in.csv")
			over(t, path, "id,name\n1,Anna\n")
			c := faketask.New()
			f := follow(t, c, "file", path, "row.max.bytes", "100000")
			f.want("{id=1,name=Anna}@15")
			f.None()
			over(t, path, strings.Repeat("\x00", hole)+"2,Bert\n3,Carl\n")
			f.want(fmt.Sprintf("{id=2,name=Bert}@%d", hole+7), fmt.Sprintf("{id=3,name=Carl}@%d", hole+14))
			if c.Logged(fmt.Sprintf("position=0 bytes=%d", hole)) != 1 {
				t.Error("the hole is not warned of once")
			}

			// After a restart nobody knows the columns.
			c.Commit(f.All)
			faketask.Append(t, path, "4,Dora\n")
			f = follow(t, c, "file", path)
			if _, err := f.Task.Poll(t.Context()); err == nil || !strings.Contains(err.Error(), "reading the header of "+path) {
				t.Errorf("got %v", err)
			}
			f = follow(t, c, "file", path, "header", "false", "columns", "id,name")
			f.want(fmt.Sprintf("{id=4,name=Dora}@%d", hole+21))
		}))
	}
}

// TestHeaderComesLate: to a file that was closed with half of it.
func TestHeaderComesLate(t *testing.T) { synctest.Test(t, testHeaderComesLate) }

func testHeaderComesLate(t *testing.T) {
	dir := t.TempDir()
	var paths []string
	for i := range 17 { // more than a task has open
		paths = append(paths, filepath.Join(dir, fmt.Sprintf("%02d.csv", i)))
		over(t, paths[i], "\ufeffid,na")
		rest(t, paths[i])
	}
	f := follow(t, faketask.New(), "dir", dir, "task.files", list(t, paths))
	f.None()
	faketask.Append(t, paths[0], "me\n1,Anna\n")
	f.want("{id=1,name=Anna}@18")
	f.None()
}

// TestBatchIsBoundByBytes: two thousand rows can be a gigabyte.
func TestBatchIsBoundByBytes(t *testing.T) { synctest.Test(t, testBatchIsBoundByBytes) }

func testBatchIsBoundByBytes(t *testing.T) {
	dir := t.TempDir()
	var paths []string
	for i := range 3 {
		paths = append(paths, filepath.Join(dir, fmt.Sprintf("%d.csv", i)))
		over(t, paths[i], "n\n"+strings.Repeat(strings.Repeat("x", 999_999)+"\n", 10))
	}
	f := follow(t, faketask.New(), "dir", dir, "task.files", list(t, paths))
	n := 0
	for n < 30 {
		recs, err := f.Task.Poll(t.Context())
		if err != nil || len(recs) == 0 || len(recs) > 2 {
			t.Fatalf("%d rows of a megabyte in a batch, %v", len(recs), err)
		}
		n += len(recs)
	}
}
