package csv

import (
	"bytes"
	"compress/gzip"
	"context"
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
	"github.com/troupeio/troupe/internal/charset"
	"github.com/troupeio/troupe/internal/finding"
)

// in encodes text.
func in(t *testing.T, name, text string) string {
	t.Helper()
	cs, ok := charset.Of(name)
	if !ok {
		t.Fatalf("no charset %s", name)
	}
	return string(cs.Append(nil, text))
}

func packed(t *testing.T, texts ...string) string {
	t.Helper()
	var b bytes.Buffer
	for _, text := range texts {
		z := gzip.NewWriter(&b)
		if _, err := z.Write([]byte(text)); err != nil {
			t.Fatal(err)
		}
		if err := z.Close(); err != nil {
			t.Fatal(err)
		}
	}
	return b.String()
}

// finishes polls until the task says that it has read all.
func (f *follower) finishes() {
	f.t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); time.Now().Before(deadline); {
		ctx, cancel := context.WithTimeout(f.t.Context(), 20*time.Millisecond)
		recs, err := f.Task.Poll(ctx)
		cancel()
		if err != nil || slices.ContainsFunc(recs, func(r data.Record) bool { return !r.OffsetOnly }) {
			f.t.Fatalf("got %v, %v; want nothing", recs, err)
		}
		f.All = append(f.All, recs...)
		if ok, err := f.Task.(connectors.Finisher).Finished(); err != nil {
			f.t.Fatal(err)
		} else if ok {
			return
		}
	}
	f.t.Error("the task does not finish")
}

const people = "name,city\nJosé Álvarez,Málaga\nZoë Müller,München\n"

// TestForms: the same rows as people, Windows and spreadsheets write them.
func TestForms(t *testing.T) {
	want := []string{"{name=José Álvarez,city=Málaga}", "{name=Zoë Müller,city=München}"}
	windows := strings.ReplaceAll(people, "\n", "\r\n")
	mac := strings.ReplaceAll(people, "\n", "\r")
	for name, tc := range map[string]struct {
		text     string
		settings []string
	}{
		"as it should be":              {people, nil},
		"Windows":                      {windows, nil},
		"old Mac":                      {mac, nil},
		"old Mac, no last line end":    {strings.TrimSuffix(mac, "\r"), nil},
		"no last line end":             {strings.TrimSuffix(people, "\n"), nil},
		"UTF-8 with a mark":            {"\ufeff" + windows, nil},
		"a mark beats the setting":     {"\ufeff" + windows, []string{"encoding", "windows-1252"}},
		"UTF-16LE with a mark":         {"\xff\xfe" + in(t, "UTF-16LE", windows), nil},
		"UTF-16BE with a mark":         {"\xfe\xff" + in(t, "UTF-16BE", people), nil},
		"UTF-16, no last line end":     {"\xff\xfe" + in(t, "UTF-16LE", strings.TrimSuffix(people, "\n")), nil},
		"UTF-16, old Mac":              {"\xff\xfe" + in(t, "UTF-16LE", mac), nil},
		"UTF-16LE without a mark":      {in(t, "UTF-16LE", people), nil},
		"UTF-16BE without a mark":      {in(t, "UTF-16BE", people), nil},
		"UTF-32LE with a mark":         {"\xff\xfe\x00\x00" + in(t, "UTF-32LE", people), nil},
		"UTF-32BE with a mark":         {"\x00\x00\xfe\xff" + in(t, "UTF-32BE", people), nil},
		"Excel in Western Europe":      {in(t, "windows-1252", windows), []string{"encoding", "windows-1252"}},
		"DOS":                          {in(t, "IBM850", windows), []string{"encoding", "IBM850"}},
		"Mac Roman":                    {in(t, "x-MacRoman", mac), []string{"encoding", "x-MacRoman"}},
		"a mainframe":                  {in(t, "IBM1047", people), []string{"encoding", "IBM1047"}},
		"gzip":                         {packed(t, people), nil},
		"gzip, in two parts":           {packed(t, people[:30], people[30:]), nil},
		"gzip, padded":                 {packed(t, people) + "\x00\x00\x00", nil},
		"gzip of UTF-16":               {packed(t, "\xff\xfe"+in(t, "UTF-16LE", people)), nil},
		"semicolons":                   {strings.ReplaceAll(people, ",", ";"), []string{"delimiter", ";"}},
		"sep=;":                        {"sep=;\r\n" + strings.ReplaceAll(windows, ",", ";"), nil},
		"sep= in quotes":               {"\ufeff\"sep=;\"\n" + strings.ReplaceAll(people, ",", ";"), nil},
		"tabs":                         {strings.ReplaceAll(people, ",", "\t"), []string{"delimiter", "tab"}},
		"blank first rows":             {"\n,\n" + people, nil},
		"a title and a blank row":      {"People of 2024\n\n" + people, nil},
		"titles, skipped":              {"People, \"old and new\nas of today\n" + people, []string{"skip.lines", "2"}},
		"titles and sep=, skipped":     {"sep=;\nPeople\n\n" + strings.ReplaceAll(people, ",", ";"), []string{"skip.lines", "2"}},
		"comments":                     {"# \"people\n" + strings.ReplaceAll(people, "Zoë", "# it's\nZoë"), []string{"comment", "#"}},
		"a comment at the end":         {people + "# the end", []string{"comment", "#"}},
		"blanks at the end":            {people + "  ", nil},
		"blanks around fields":         {strings.ReplaceAll(people, ",", " , "), []string{"trim", "true"}},
		"an empty column at the end":   {strings.ReplaceAll(people, "\n", ",\n"), nil},
		"three, missing in some rows":  {"name,city,,,\nJosé Álvarez,Málaga,,\nZoë Müller,München\n", nil},
		"other titles, by position":    {strings.Replace(people, "name,city", "Name,Ort", 1), []string{"columns", "name,city", "columns.by", "position"}},
		"other titles, skipped":        {strings.Replace(people, "name,city", "Name,Ort", 1), []string{"columns", "name,city", "header", "false", "skip.lines", "1"}},
		"sep= without a header":        {"sep=;\n" + strings.ReplaceAll(people[10:], ",", ";"), []string{"columns", "name,city", "header", "false"}},
		"titles and a blank row":       {"People\nof today\n\n" + people, nil},
		"a row of blanks":              {strings.Replace(people, "\nZoë", "\n   \nZoë", 1), nil},
		"a blank row between":          {strings.Replace(people, "\nZoë", "\n\r\nZoë", 1), nil},
		"every field in quotes":        {strings.ReplaceAll(`"`+strings.ReplaceAll(strings.TrimSpace(people), "\n", "\"\n\""), ",", `","`) + `"`, nil},
		"the encoding is said, as is":  {people, []string{"encoding", "utf8"}},
		"rows in another old encoding": {in(t, "ISO-8859-1", people), []string{"encoding", "latin1"}},
	} {
		t.Run(name, inBubble(func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "in.csv")
			over(t, path, tc.text)
			rest(t, path)
			c := faketask.New()
			f := follow(t, c, append([]string{"file", path}, tc.settings...)...)
			values := func(f *follower, n int) (out []string) {
				for _, row := range f.rows(n) {
					out = append(out, row[:strings.LastIndexByte(row, '@')])
				}
				return out
			}
			if got := values(f, 2); strings.Join(got, "") != strings.Join(want, "") {
				t.Fatalf("got  %q\nwant %q", got, want)
			}
			f.finishes()
			if n := c.Logged("level=WARN"); n != 0 {
				t.Errorf("warned %d times", n)
			}

			// A restart goes on behind the first row.
			c.Commit(f.All[:1])
			f = follow(t, c, append([]string{"file", path}, tc.settings...)...)
			if got := values(f, 1); got[0] != want[1] {
				t.Errorf("after a restart: %q", got)
			}
			if n := c.Logged("level=WARN"); n != 0 {
				t.Errorf("warned %d times after the restart", n)
			}
		}))
	}
}

// TestTitles: what the columns are called.
func TestTitles(t *testing.T) {
	for name, tc := range map[string]struct {
		in       string
		settings []string
		want     string
	}{
		"one twice":                    {"id,name,name\n1,a,b\n", nil, "{id=1,name=a,name2=b}"},
		"the new name is taken":        {"name,name,name2,name\n1,a,b,c\n", nil, "{name=1,name3=a,name2=b,name4=c}"},
		"the first has none":           {",Name\n0,Martin\n", nil, "{column1=0,Name=Martin}"},
		"one within":                   {"a,,column2,d\n1,2,3,4\n", nil, "{a=1,column22=2,column2=3,d=4}"},
		"the last has none, but rows":  {"a,b,\n1,2,3\n", nil, "{a=1,b=2,column3=3}"},
		"the second of two":            {"name,\nAnna,5\n", nil, "{name=Anna,column2=5}"},
		"types go by the new names":    {"n,n\n1,2\n", []string{"columns", "n2:int8"}, "{n=1,n2=2}"},
		"blanks behind delimiters":     {"a, b, c\n1, 2, \"x, y\"\n", nil, "{a=1,b=2,c=x, y}"},
		"blanks around some titles":    {"a ,b \n 1, 2\n", nil, "{a= 1,b= 2}"},
		"blanks are meant":             {"a, b\n1, 2\n", []string{"trim", "false"}, "{a=1, b= 2}"},
		"trimmed":                      {" a, b\n 1, \" 2 \" \n", []string{"trim", "true"}, "{a=1,b= 2 }"},
		"a title with its delimiters":  {"Sales,,\nid,region,sum\n1,N,2\n", nil, "{id=1,region=N,sum=2}"},
		"one column":                   {"Report\nfirst\n", nil, "{Report=first}"},
		"one column with a comma":      {"\"last, first\"\nx\n", []string{"delimiter", ";"}, "{last, first=x}"},
		"one column, named on purpose": {"a;b\n1\n", []string{"columns", "a;b"}, "{a;b=1}"},
		"only one of three is used":    {"id,,\n1,,\n", nil, "{id=1}"},
		"NUL and text in old Mac":      {"id,text\r1,\"a\nb\"\r", nil, "{id=1,text=a\nb}"},
	} {
		t.Run(name, inBubble(func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "in.csv")
			over(t, path, tc.in)
			f := follow(t, faketask.New(), append([]string{"file", path}, tc.settings...)...)
			if got := f.rows(1); !strings.HasPrefix(got[0], tc.want+"@") {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		}))
	}
}

// TestRefused: files that cannot be read say why, and what to do.
func TestRefused(t *testing.T) {
	long := strings.Repeat("1,München\n", 5000)
	for name, tc := range map[string]struct {
		in       string
		settings []string
		rows     int // that come before
		want     string
	}{
		"windows-1252": {in(t, "windows-1252", people), nil, 0,
			`reading the row at line 2 (byte 10) of FILE: column 1 (name): "Jos\xe9" is no text in UTF-8; it looks like windows-1252, which encoding=windows-1252 reads`},
		"windows-1252 in the header": {in(t, "windows-1252", "Straße,Ort\na,b\n"), nil, 0,
			`reading the header of FILE (line 1): column 1: "Stra\xdfe" is no text in UTF-8; it looks like windows-1252, which encoding=windows-1252 reads`},
		"windows-1250": {"id,name\n" + in(t, "windows-1250", "1,Žižkov Dvořák\n"), nil, 0, "encoding=windows-1250 reads"},
		"Cyrillic":     {"id,name\n" + in(t, "windows-1251", "1,Привет мир\n"), nil, 0, "encoding=windows-1251 reads"},
		"Japanese":     {"id,name\n" + in(t, "Shift_JIS", "1,こんにちは世界\n"), nil, 0, "encoding=Shift_JIS reads"},
		"Mac":          {"id,name\n" + in(t, "x-MacRoman", "1,Zoë Müller, née\n"), nil, 0, "encoding=x-MacRoman reads"},
		"far down": {"id,city\n" + long + "2,M\xfcnchen\n", nil, 5000,
			`reading the row at line 5002 (byte 55008) of FILE: column 2 (city): "M\xfcnchen" is no text in UTF-8`},
		"wrong encoding":           {people, []string{"encoding", "US-ASCII"}, 0, `is no text in US-ASCII; the setting "encoding" names another`},
		"semicolons":               {strings.ReplaceAll(people, ",", ";"), nil, 0, `reading the header of FILE (line 1): it is one column, "name;city", that holds ";"; set delimiter=; if that is between the columns`},
		"tabs":                     {strings.ReplaceAll(people, ",", "\t"), nil, 0, `set delimiter=\t`},
		"commas":                   {people, []string{"delimiter", ";"}, 0, `set delimiter=,`},
		"a title":                  {"People\n" + people, nil, 0, `it is one field, "People", and rows behind it have 2; if titles stand above the header, skip.lines=1 skips them`},
		"a title above semicolons": {"People 2026\n\nid;name;sum\n1;Ann;1,5\n2;Bo;2,5\n", nil, 0, `it is one column, "People 2026", and the rows behind it all hold ";"; set delimiter=; if that is between the columns`},
		"a title or a header":      {"People,\n" + people, nil, 0, `skip.lines=1 skips them`},
		"a title, then numbers":    {"Sales,,\nregion,2023,2024\nN,1,2\n", nil, 0, `skip.lines=1 skips them`},
		"two titles":               {"People\nof today\n" + people, nil, 0, "skip.lines=2 skips them"},
		"titles of groups":         {"Person,,Place,\nid,name,city,state\n", nil, 0, "2 of its 4 fields have a text, and 4 of the row behind it; if titles stand above the header, skip.lines=1 skips them"},
		"one column and more":      {"note\na\nb\nc,d\ne\n", nil, 2, `it has 2 fields and the file 1 columns`},
		"an open quote":            {"id,name\n1,a\n2,\"b\n3,c\n", nil, 1, `reading the row at line 3 (byte 12) of FILE: column 2 (name): the quote is not closed`},
		"an untitled value":        {"a,b,\n1,2,\n3,4,5\n", nil, 1, `column 3 has no title, and here the value "5"`},
		"columns by position":      {people, []string{"columns", "a,b,c", "columns.by", "position"}, 0, `it has 2 columns and the setting "columns" names 3: ["name" "city"]`},
		"JSON":                     {`{"a":1}` + "\n" + `{"a":2}` + "\n", nil, 0, "it is JSON, not CSV"},
		"Excel":                    {"PK\x03\x04\x14\x00\x06\x00\x08\x00[Content_Types].xml", nil, 0, "reading FILE: it is an Excel workbook; save it as CSV"},
		"LibreOffice":              {"PK\x03\x04\x14\x00\x00\x08mimetypeapplication/vnd.oasis.opendocument.spreadsheet", nil, 0, "it is an OpenDocument spreadsheet; save it as CSV"},
		"zip":                      {"PK\x03\x04\x14\x00\x00\x08people.csv", nil, 0, "it is a zip archive; unpack it"},
		"old Excel":                {"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1\x00\x00", nil, 0, "it is an Excel workbook (.xls)"},
		"zstd":                     {"\x28\xb5\x2f\xfd\x04\x58", nil, 0, "it is packed with Zstandard"},
		"bzip2":                    {"BZh91AY&SY\x00", nil, 0, "it is packed with bzip2"},
		"xz":                       {"\xfd7zXZ\x00\x00", nil, 0, "it is packed with xz"},
		"PDF":                      {"%PDF-1.7\n", nil, 0, "it is a PDF document"},
		"HTML":                     {"<html><table>", nil, 0, "it is an HTML page"},
		"damaged gzip":             {strings.Replace(packed(t, people), "\xff\xff", "\x00\x00", 1)[:20] + strings.Repeat("x", 40), nil, 0, "packed with gzip, and damaged"},
	} {
		t.Run(name, inBubble(func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "in.csv")
			over(t, path, tc.in)
			rest(t, path)
			f := follow(t, faketask.New(), append([]string{"file", path}, tc.settings...)...)
			if tc.rows > 0 {
				f.rows(tc.rows)
			}
			for range 2 {
				recs, err := f.Task.Poll(t.Context())
				if want := strings.ReplaceAll(tc.want, "FILE", path); err == nil || !strings.Contains(err.Error(), want) || connectors.ClassOf(err) != connectors.Poison {
					t.Errorf("got  %v (%d records)\nwant %s", err, len(recs), want)
				}
			}
		}))
	}
}

// TestSkippedRows: with on.error=skip the good rows around bad ones come.
func TestSkippedRows(t *testing.T) {
	for name, tc := range map[string]struct {
		in     string
		want   []string
		logged string
	}{
		"a quote that nothing closes": {"id;name;town\n1;Service SAS;Rome\n2;\"MEGA S.A.S. & C.;Campo\n3;Q8;Licata\n4;Eni;Milan\n",
			[]string{"{id=1,name=Service SAS,town=Rome}", "{id=3,name=Q8,town=Licata}", "{id=4,name=Eni,town=Milan}"}, "line 3 (byte 32)"},
		"a quote that a later one closes": {"id;name;town\n1;\"A;Rome\n2;B;Campo\n3;\"C\";Licata\n",
			[]string{"{id=2,name=B,town=Campo}", "{id=3,name=C,town=Licata}"}, "line 2 (byte 13)"},
		"text over lines stays one row": {"id;name;town\n1;\"A\nB;C\"x;Rome\n2;B;Campo\n",
			[]string{"{id=2,name=B,town=Campo}"}, "line 2 (byte 13)"},
		"bytes that are no text": {"id;name;town\n1;M\xfcller;Rome\n2;B;Campo\n3;M\xfcller;x",
			[]string{"{id=2,name=B,town=Campo}"}, "encoding=windows-1252"},
	} {
		t.Run(name, inBubble(func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "in.csv")
			over(t, path, tc.in)
			rest(t, path)
			c := faketask.New()
			f := follow(t, c, "file", path, "delimiter", ";", "on.error", "skip")
			for i, row := range f.rows(len(tc.want)) {
				if i >= len(tc.want) || !strings.HasPrefix(row, tc.want[i]+"@") {
					t.Errorf("row %d is %s, want %q", i, row, tc.want)
				}
			}
			f.finishes()
			if c.Logged(tc.logged) == 0 {
				t.Errorf("%q is not logged", tc.logged)
			}
			got := c.Losses()
			if len(got) != 1 || got[0].Code != finding.RowsSkipped || got[0].Subject != path {
				t.Fatalf("got the losses %+v", got)
			}
			c.ResolveLoss(got[0].Code, path)
			c.Commit(f.All)
			follow(t, c, "file", path, "delimiter", ";", "on.error", "skip").finishes()
			if got := c.Losses(); len(got) > 0 {
				t.Errorf("a restart reports the rows again: %+v", got)
			}
		}))
	}
}

// TestLineAfterRestart: a message counts the lines that an earlier run has read.
func TestLineAfterRestart(t *testing.T) {
	const text = "id,name\n1,\"a\nb\"\n2,c\n3\n"
	for name, content := range map[string]string{
		"plain": text, "gzip": packed(t, text), "old Mac": strings.ReplaceAll(text, "\n", "\r"), "UTF-16": "\xff\xfe" + in(t, "UTF-16LE", text),
	} {
		path := filepath.Join(t.TempDir(), "in.csv")
		over(t, path, content)
		c := faketask.New()
		f := follow(t, c, "file", path)
		f.rows(2)
		c.Commit(f.All[:1])
		f = follow(t, c, "file", path)
		f.rows(1)
		if _, err := f.Task.Poll(t.Context()); err == nil || !strings.Contains(err.Error(), "reading the row at line 5 (byte ") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestGzipIsStillWritten: what is there is read, the rest is waited for.
func TestGzipIsStillWritten(t *testing.T) { synctest.Test(t, testGzipIsStillWritten) }

func testGzipIsStillWritten(t *testing.T) {
	var text strings.Builder
	for i := range 20000 {
		text.WriteString(data.OfInt64(int64(i * 7919 % 1000003)).String())
		text.WriteByte('\n')
	}
	whole := packed(t, "n\n"+text.String())
	path := filepath.Join(t.TempDir(), "in.csv.gz")
	over(t, path, whole[:len(whole)/2])
	rest(t, path)
	c := faketask.New()
	f := follow(t, c, "file", path)
	for n := 1; n > 0; {
		recs, err := f.Task.Poll(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		n = len(recs)
		f.All = append(f.All, recs...)
	}
	if before := len(f.All); before < 1000 || before > 19000 {
		t.Errorf("%d rows of half the file", before)
	}
	if _, err := f.Task.(connectors.Finisher).Finished(); err == nil || !strings.Contains(err.Error(), path+" is packed with gzip and breaks off") {
		t.Errorf("finished: %v", err)
	}
	faketask.Append(t, path, whole[len(whole)/2:])
	f.rows(20000 - len(f.All))
	var got strings.Builder
	for i := range f.All {
		got.WriteString(strings.TrimSuffix(strings.TrimPrefix(f.All[i].Value.String(), "Struct{n="), "}"))
		got.WriteByte('\n')
	}
	if got.String() != text.String() {
		t.Error("the rows differ")
	}

	// A restart goes on within; another file of the name is read from its start.
	c.Commit(f.All[:10000])
	f = follow(t, c, "file", path)
	f.rows(10000)
	f.None()
	if err := os.WriteFile(path, []byte(packed(t, "n\nnew\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	f.want("{n=new}@6")
}
