package file

import (
	"bytes"
	"context"
	"fmt"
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
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// inBubble runs a subtest in virtual time, so that a busy machine cannot make a file rest for
// textfile.RestFor between two steps. A real modification time lies in the bubble's future.
func inBubble(f func(*testing.T)) func(*testing.T) {
	return func(t *testing.T) { synctest.Test(t, f) }
}

type follower struct {
	*faketask.Follower
	tc *faketask.Context
}

func follow(t *testing.T, tc *faketask.Context, path string, settings ...string) *follower {
	t.Helper()
	return &follower{faketask.Follow(t, tc, &SourceTask{}, faketask.Config(append([]string{"file", path, "topic", "t"}, settings...)...)), tc}
}

// lines takes n lines.
func (f *follower) lines(n int) []string {
	return f.Take(n, func(r *data.Record) string { return r.Value.Str() })
}

func positions(recs []data.Record) []int64 {
	var out []int64
	for i := range recs {
		v, _ := recs[i].SourceOffset.Map().Get("position")
		out = append(out, v.Int())
	}
	return out
}

func TestLinesAndPositions(t *testing.T) {
	for name, tc := range map[string]struct {
		in   string
		want []string
		pos  []int64
	}{
		"newline":           {"a\nbc\n", []string{"a", "bc"}, []int64{2, 5}},
		"no last newline":   {"a\nbc", []string{"a"}, []int64{2}},
		"crlf":              {"a\r\nb\r\n", []string{"a", "b"}, []int64{3, 6}},
		"cr":                {"a\rb\rc", []string{"a", "b"}, []int64{2, 4}},
		"pending cr":        {"a\nb\r", []string{"a"}, []int64{2}},
		"mixed":             {"a\rb\nc\r\n\rd\n", []string{"a", "b", "c", "", "d"}, []int64{2, 4, 7, 8, 10}},
		"empty lines":       {"\n\n\n", []string{"", "", ""}, []int64{1, 2, 3}},
		"cr cr lf":          {"a\r\r\nb\n", []string{"a", "", "b"}, []int64{2, 4, 6}},
		"bytes, not chars":  {"é1\n€\n", []string{"é1", "€"}, []int64{4, 8}},
		"not utf-8":         {"a\xffb\n\xe2\x82\nok\n", []string{"a\ufffdb", "\ufffd", "ok"}, []int64{4, 7, 10}},
		"nul and the rest":  {"\x00\t\x1b\n", []string{"\x00\t\x1b"}, []int64{4}},
		"byte order mark":   {"\ufeffa\n", []string{"\ufeffa"}, []int64{5}},
		"longer than chunk": {strings.Repeat("x", 3<<20) + "\ny\n", []string{strings.Repeat("x", 3<<20), "y"}, []int64{3<<20 + 1, 3<<20 + 3}},
	} {
		for _, batch := range []string{"2000", "1"} {
			t.Run(name+"/"+batch, inBubble(func(t *testing.T) {
				path := filepath.Join(t.TempDir(), "in.txt")
				faketask.Append(t, path, tc.in)
				f := follow(t, faketask.New(), path, "batch.size", batch)
				if got := f.lines(len(tc.want)); !slices.Equal(got, tc.want) {
					t.Errorf("lines %.200q, want %.200q", got, tc.want)
				}
				if got := positions(f.All); !slices.Equal(got, tc.pos) {
					t.Errorf("positions %v, want %v", got, tc.pos)
				}
				f.None()
			}))
		}
	}
}

func TestRecordIsKafkas(t *testing.T) {
	path := filepath.Join(t.TempDir(), "in.txt")
	faketask.Append(t, path, "alpha\n")
	f := follow(t, faketask.New(), path)
	before := time.Now().UnixMilli()
	f.lines(1)
	r := f.All[0]
	if r.Timestamp < before || r.Timestamp > time.Now().UnixMilli() {
		t.Errorf("timestamp %d is not now", r.Timestamp)
	}
	r.Timestamp = 5
	want := "SourceRecord{sourcePartition={filename=" + path + "}, sourceOffset={position=6}} " +
		"ConnectRecord{topic='t', kafkaPartition=null, key=null, keySchema=null, value=alpha, valueSchema=Schema{STRING}, timestamp=5, headers=ConnectHeaders(headers=)}"
	if got := r.String(); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestManyLinesOverChunkBorders(t *testing.T) {
	path := filepath.Join(t.TempDir(), "in.txt")
	var b strings.Builder
	var want []string
	for i := range 60000 {
		s := fmt.Sprintf("%d é€ %s", i, strings.Repeat("z", i%97))
		want = append(want, s)
		b.WriteString(s + []string{"\n", "\r\n", "\r"}[i%3])
	}
	b.WriteString("\n") // decides the last '\r'
	faketask.Append(t, path, b.String())
	f := follow(t, faketask.New(), path)
	got := f.lines(len(want))
	for i := range want {
		if got[i] != want[i] {
			t.Fatalf("line %d is %q, want %q", i, got[i], want[i])
		}
	}
	last, _ := f.All[len(f.All)-1].SourceOffset.Map().Get("position")
	if size := int64(b.Len()); last.Int() != size {
		t.Errorf("the last position is %d, want %d", last.Int(), size)
	}
}

func TestLinesComeInPieces(t *testing.T) { synctest.Test(t, testLinesComeInPieces) }

func testLinesComeInPieces(t *testing.T) {
	path := filepath.Join(t.TempDir(), "in.txt")
	f := follow(t, faketask.New(), path)
	f.None()
	if n := f.tc.Logged("Couldn't find file " + path + " for FileStreamSourceTask, sleeping to wait for it to be created"); n != 1 {
		t.Errorf("warned %d times of the missing file, want once", n)
	}
	f.None()
	if n := f.tc.Logged("Couldn't find file"); n != 1 {
		t.Errorf("warned %d times of the missing file, want once", n)
	}
	var want []string
	for _, step := range []struct {
		add  string
		want []string
	}{
		{"al", nil},
		{"pha\nbe", []string{"alpha"}},
		{"ta\r", nil},
		{"\ngam", []string{"beta"}},
		{"ma\r", nil},
		{"delta\n", []string{"gamma", "delta"}},
		{"\xe2", nil},
		{"\x82\xac\n", []string{"€"}},
	} {
		faketask.Append(t, path, step.add)
		if step.want == nil {
			f.None()
			continue
		}
		if got := f.lines(len(step.want)); !slices.Equal(got, step.want) {
			t.Fatalf("after %q: got %q, want %q", step.add, got, step.want)
		}
		want = append(want, step.want...)
	}
	if len(f.All) != len(want) {
		t.Errorf("%d records, want %d", len(f.All), len(want))
	}
}

func TestNewLineEndsTheWait(t *testing.T) { synctest.Test(t, testNewLineEndsTheWait) }

func testNewLineEndsTheWait(t *testing.T) {
	path := filepath.Join(t.TempDir(), "in.txt")
	faketask.Append(t, path, "a\n")
	f := follow(t, faketask.New(), path)
	f.lines(1)
	written := make(chan time.Time, 1)
	time.AfterFunc(150*time.Millisecond, func() {
		file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
		if err == nil {
			_, _ = file.WriteString("b\n")
			_ = file.Close()
		}
		written <- time.Now()
	})
	f.lines(1)
	if d := time.Since(<-written); d > 700*time.Millisecond {
		t.Errorf("the line took %v", d)
	}
}

func TestStopEndsTheWait(t *testing.T) { synctest.Test(t, testStopEndsTheWait) }

func testStopEndsTheWait(t *testing.T) {
	f := follow(t, faketask.New(), filepath.Join(t.TempDir(), "none"))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	start := time.Now()
	if recs, err := f.Task.Poll(ctx); recs != nil || err != nil {
		t.Errorf("got %v, %v", recs, err)
	}
	if d := time.Since(start); d > 500*time.Millisecond {
		t.Errorf("the poll took %v", d)
	}
}

func TestRestartGoesOn(t *testing.T) {
	path := filepath.Join(t.TempDir(), "in.txt")
	faketask.Append(t, path, "é1\nzwei\ndrei\n")
	tc := faketask.New()
	f := follow(t, tc, path, "batch.size", "1")
	f.lines(2)
	tc.Commit(f.All)
	faketask.Append(t, path, "vier\n")
	g := follow(t, tc, path)
	if got, want := g.lines(2), []string{"drei", "vier"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got, want := positions(g.All), []int64{14, 19}; !slices.Equal(got, want) {
		t.Errorf("positions %v, want %v", got, want)
	}
}

func TestStoredPosition(t *testing.T) {
	for name, tc := range map[string]struct {
		stored data.Value
		want   []string // of "alpha\nbeta\n"
		warn   string
		err    string
	}{
		"line start":  {data.OfInt64(6), []string{"beta"}, "", ""},
		"narrow":      {data.OfInt32(6), []string{"beta"}, "", ""},
		"inside line": {data.OfInt64(3), []string{"alpha", "beta"}, "after byte 3 are missing", ""},
		"the end":     {data.OfInt64(11), nil, "", ""},
		"past end":    {data.OfInt64(12), []string{"alpha", "beta"}, "was truncated or replaced", ""},
		"far past":    {data.OfInt64(1 << 60), []string{"alpha", "beta"}, "was truncated or replaced", ""},
		"null":        {data.Null, []string{"alpha", "beta"}, "", ""},
		"text":        {data.OfString("6"), nil, "", "Offset position is the incorrect type"},
	} {
		t.Run(name, inBubble(func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "in.txt")
			faketask.Append(t, path, "alpha\nbeta\n")
			c := faketask.New()
			c.Store(data.NewStringMap("filename", data.OfString(path)), data.NewStringMap("position", tc.stored))
			if tc.err != "" {
				err := (&SourceTask{}).Start(t.Context(), c, map[string]string{"file": path, "topic": "t"})
				if err == nil || err.Error() != tc.err {
					t.Fatalf("got %v, want %s", err, tc.err)
				}
				return
			}
			f := follow(t, c, path)
			if got := f.lines(len(tc.want)); !slices.Equal(got, tc.want) {
				t.Errorf("got %q, want %q", got, tc.want)
			}
			f.None()
			if n := c.Logged("level=WARN"); n != min(1, len(tc.warn)) || c.Logged(tc.warn) == 0 {
				t.Errorf("warned %d times; want %q", n, tc.warn)
			}
		}))
	}
}

func TestRotation(t *testing.T) { synctest.Test(t, testRotation) }

func testRotation(t *testing.T) {
	path := filepath.Join(t.TempDir(), "app.log")
	faketask.Append(t, path, "1\n2\n")
	tc := faketask.New()
	f := follow(t, tc, path)
	f.lines(2)
	if err := os.Rename(path, path+".1"); err != nil {
		t.Fatal(err)
	}
	f.None() // no new file yet: the old one goes on
	faketask.Append(t, path+".1", "3\n4")
	faketask.Append(t, path, "5\n6\n")
	if got, want := f.lines(4), []string{"3", "4", "5", "6"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got, want := positions(f.All), []int64{2, 4, 6, 0, 2, 4}; !slices.Equal(got, want) {
		t.Errorf("positions %v, want %v", got, want)
	}
	if n := tc.Logged("The file was replaced"); n != 1 {
		t.Errorf("warned %d times, want once", n)
	}
	faketask.Append(t, path, "7\n")
	if got := f.lines(1); got[0] != "7" {
		t.Errorf("got %q, want 7", got)
	}
}

func TestTruncation(t *testing.T) {
	path := filepath.Join(t.TempDir(), "app.log")
	faketask.Append(t, path, "one\ntwo\nunfinished")
	tc := faketask.New()
	f := follow(t, tc, path)
	f.lines(2)
	if err := os.Truncate(path, 0); err != nil {
		t.Fatal(err)
	}
	faketask.Append(t, path, "neu\n")
	if got := f.lines(1); got[0] != "neu" {
		t.Errorf("got %q, want neu", got)
	}
	if got, want := positions(f.All), []int64{4, 8, 4}; !slices.Equal(got, want) {
		t.Errorf("positions %v, want %v", got, want)
	}
	wantLoss(t, tc, finding.FileUnread, "truncated at byte 8, and at least 10 bytes")
}

func TestFilesThatCannotBeRead(t *testing.T) {
	t.Run("directory", func(t *testing.T) {
		dir := t.TempDir()
		f := follow(t, faketask.New(), dir)
		_, err := f.Task.Poll(t.Context())
		if err == nil || !strings.Contains(err.Error(), dir) || !strings.Contains(err.Error(), "directory") || connectors.ClassOf(err) != connectors.Configuration {
			t.Errorf("got %v", err)
		}
	})
	t.Run("permission", func(t *testing.T) {
		if os.Geteuid() == 0 {
			t.Skip("root may read everything")
		}
		path := filepath.Join(t.TempDir(), "in.txt")
		faketask.Append(t, path, "a\n")
		if err := os.Chmod(path, 0); err != nil {
			t.Fatal(err)
		}
		f := follow(t, faketask.New(), path)
		if _, err := f.Task.Poll(t.Context()); err == nil || !strings.Contains(err.Error(), path) {
			t.Errorf("got %v", err)
		}
	})
}

func TestStandardInput(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	tc := faketask.New()
	f := &follower{faketask.Follow(t, tc, &SourceTask{stdin: r}, faketask.Config("topic", "t")), tc}
	f.None()
	if _, err := w.WriteString("a\nb\nc"); err != nil {
		t.Fatal(err)
	}
	if got, want := f.lines(2), []string{"a", "b"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := data.OfMap(f.All[1].SourcePartition).String() + data.OfMap(f.All[1].SourceOffset.Map()).String(); got != "{filename=null}{position=null}" {
		t.Errorf("got %s", got)
	}
	_ = w.Close()
	f.None()
}

func TestHugeLine(t *testing.T) {
	tier.Proof(t) // it writes 100 MB
	path := filepath.Join(t.TempDir(), "in.txt")
	const size = 100 << 20
	if err := os.WriteFile(path, append(bytes.Repeat([]byte{'x'}, size), "\nb\n"...), 0o600); err != nil {
		t.Fatal(err)
	}
	f := follow(t, faketask.New(), path, requestSize, "200000000")
	start := time.Now()
	got := f.lines(2)
	if len(got[0]) != size || got[1] != "b" {
		t.Errorf("lines of %d and %d bytes", len(got[0]), len(got[1]))
	}
	tier.Within(t, "reading a line of 100 MB", time.Since(start), 10*time.Second)
}

func TestAlterOffsets(t *testing.T) {
	file := data.NewStringMap("filename", data.OfString("f"))
	at := func(v data.Value) *data.MapValue { return data.NewStringMap("position", v) }
	for name, tc := range map[string]struct {
		partition, offset *data.MapValue
		want              string
	}{
		"good":            {file, at(data.OfInt64(6)), ""},
		"narrow":          {file, at(data.OfInt32(6)), ""},
		"zero":            {file, at(data.OfInt64(0)), ""},
		"huge":            {file, at(data.OfInt64(9007199254740993)), ""},
		"extra key":       {data.NewStringMap("filename", data.OfString("f"), "x", data.OfInt64(1)), at(data.OfInt64(1)), ""},
		"null offset":     {nil, nil, ""},
		"null partition":  {nil, at(data.OfInt64(1)), "Partition objects cannot be null"},
		"empty partition": {data.NewStringMap(), at(data.OfInt64(1)), "Partition objects should contain the key 'filename'"},
		"no position":     {file, data.NewStringMap("pos", data.OfInt64(1)), "Offset objects should either be null or contain the key 'position'"},
		"empty offset":    {file, data.NewStringMap(), "Offset objects should either be null or contain the key 'position'"},
		"text":            {file, at(data.OfString("5")), "The value for the 'position' key in the offset is expected to be a Long value"},
		"float":           {file, at(data.OfFloat64(1.5)), "The value for the 'position' key in the offset is expected to be a Long value"},
		"boolean":         {file, at(data.OfBool(true)), "The value for the 'position' key in the offset is expected to be a Long value"},
		"negative":        {file, at(data.OfInt64(-5)), "The value for the 'position' key in the offset should be a non-negative value"},
	} {
		t.Run(name, func(t *testing.T) {
			ok, err := (&SourceConnector{}).AlterOffsets(t.Context(), map[string]string{"file": "f"}, []connectors.PartitionOffset{{Partition: tc.partition, Offset: tc.offset}})
			switch {
			case tc.want == "" && (err != nil || !ok):
				t.Errorf("got %v, %v", ok, err)
			case tc.want != "" && (err == nil || err.Error() != tc.want):
				t.Errorf("got %v, want %s", err, tc.want)
			}
		})
	}
	_, err := (&SourceConnector{}).AlterOffsets(t.Context(), nil, nil)
	if err == nil || !strings.HasPrefix(err.Error(), "Offsets cannot be modified if the 'file' configuration is unspecified.") {
		t.Errorf("without a file: %v", err)
	}
}

func TestConnectors(t *testing.T) {
	reg, err := connectors.NewRegistry(Plugins())
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"FileStreamSource", "FileStreamSourceConnector", "org.apache.kafka.connect.file.FileStreamSourceConnector",
		"FileStreamSink", "FileStreamSinkConnector", "org.apache.kafka.connect.file.FileStreamSinkConnector"} {
		p, ok := reg.Connector(name)
		if !ok {
			t.Fatalf("%s is not there", name)
		}
		if p.Version != connectors.KafkaVersion || p.Def() == nil {
			t.Errorf("%s: version %s", name, p.Version)
		}
		c := p.NewConnector()
		config := map[string]string{"name": "c", "topic": "t", "file": "f"}
		if err := c.Start(t.Context(), faketask.New(), config); err != nil {
			t.Fatal(err)
		}
		got, err := c.TaskConfigs(t.Context(), 3)
		want := 1
		if p.Kind == connectors.SinkKind {
			want = 3
		}
		if err != nil || len(got) != want || got[0]["file"] != "f" || got[0]["name"] != "c" {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
	err = (&SourceConnector{}).Start(t.Context(), faketask.New(), map[string]string{"file": "f"})
	if err == nil || connectors.ClassOf(err) != connectors.Configuration || err.Error() != `Missing required configuration "topic" which has no default value.` {
		t.Errorf("without a topic: %v", err)
	}
	if (&SourceConnector{}).ExactlyOnceSupport(map[string]string{}) || !(&SourceConnector{}).ExactlyOnceSupport(map[string]string{"file": "f"}) {
		t.Error("exactly-once support must depend on the file")
	}
}

// sized notes the room that is asked for.
type sized struct {
	*faketask.Context
	asked []int
}

func (s *sized) Batch(n int) []data.Record {
	s.asked = append(s.asked, n)
	return s.Context.Batch(n)
}

// TestRoomForWhatThereIs: the slots of a full batch are hundreds of kilobytes, which a
// line now and then is no reason for.
func TestRoomForWhatThereIs(t *testing.T) {
	path := filepath.Join(t.TempDir(), "in.txt")
	tc := &sized{Context: faketask.New()}
	task := &SourceTask{}
	if err := task.Start(t.Context(), tc, faketask.Config("file", path, "topic", "t", "batch.size", "100")); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		add                string
		least, most, lines int
	}{
		{"a\n", 1, 1, 1},
		{"a\nb\rc\r\nd\n", 4, 8, 4},
		{strings.Repeat("x\n", 99) + "rest", 99, 99, 99},
		{strings.Repeat("y\n", 200), 100, 100, 100},
	} {
		faketask.Append(t, path, tt.add)
		tc.asked = nil
		recs, err := task.Poll(t.Context())
		if err != nil || len(recs) != tt.lines {
			t.Fatalf("%d lines of %.10q, %v", len(recs), tt.add, err)
		}
		if len(tc.asked) != 1 || tc.asked[0] < tt.least || tc.asked[0] > tt.most {
			t.Errorf("%.10q: room for %v asked for, want %d to %d", tt.add, tc.asked, tt.least, tt.most)
		}
	}
	if err := task.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func text(t *testing.T, encoding, s string) string {
	t.Helper()
	cs, ok := charset.Of(encoding)
	if !ok {
		t.Fatalf("no charset %s", encoding)
	}
	return string(cs.Append(nil, s))
}

// TestEncoding: lines and their positions with the setting, also after a restart.
func TestEncoding(t *testing.T) {
	for name, tc := range map[string]struct {
		in, encoding string
		want         []string
		pos          []int64
	}{
		"windows-1252":       {text(t, "windows-1252", "Zürich\nKöln\r\nBonn\n"), "windows-1252", []string{"Zürich", "Köln", "Bonn"}, []int64{7, 13, 18}},
		"cr":                 {text(t, "windows-1252", "Zürich\rKöln\rBonn\r"), "windows-1252", []string{"Zürich", "Köln", "Bonn"}, []int64{7, 12, 17}},
		"UTF-16LE":           {text(t, "UTF-16LE", "Zürich\r\nKöln\nBonn\n"), "UTF-16LE", []string{"Zürich", "Köln", "Bonn"}, []int64{16, 26, 36}},
		"as PowerShell does": {"\xff\xfe" + text(t, "UTF-16LE", "Zürich\r\nKöln\r\nBonn\r\n"), "UTF-8", []string{"Zürich", "Köln", "Bonn"}, []int64{18, 30, 42}},
		"UTF-8 with a mark":  {"\ufeffZürich\nKöln\nBonn\n", "UTF-8", []string{"Zürich", "Köln", "Bonn"}, []int64{11, 17, 22}},
		"not UTF-8":          {"a\xffb\nKöln\nBonn\n", "UTF-8", []string{"a\ufffdb", "Köln", "Bonn"}, []int64{4, 10, 15}},
	} {
		t.Run(name, inBubble(func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "in.txt")
			faketask.Append(t, path, tc.in)
			c := faketask.New()
			f := follow(t, c, path, "encoding", tc.encoding)
			if got := f.lines(3); !slices.Equal(got, tc.want) || !slices.Equal(positions(f.All), tc.pos) {
				t.Errorf("got %q at %v", got, positions(f.All))
			}
			f.None()
			c.Commit(f.All[:1])
			f = follow(t, c, path, "encoding", tc.encoding)
			if got := f.lines(2); !slices.Equal(got, tc.want[1:]) || !slices.Equal(positions(f.All), tc.pos[1:]) {
				t.Errorf("after a restart: %q at %v", got, positions(f.All))
			}

			// Another file of the name.
			if err := os.WriteFile(path, []byte(tc.in + tc.in)[len(tc.in)-8:], 0o600); err != nil {
				t.Fatal(err)
			}
			if got := f.lines(1); c.Logged("from its start") != 1 {
				t.Errorf("%q, warned %d times", got, c.Logged("from its start"))
			}
		}))
	}
	if err := (&SourceConnector{}).Start(t.Context(), faketask.New(), faketask.Config("file", "f", "topic", "t", "encoding", "UTF-9")); err == nil || !strings.Contains(err.Error(), "encoding") {
		t.Errorf("got %v", err)
	}
}

// TestWarnsOfEncoding: lines come as in Kafka Connect, and the log names the setting, once.
func TestWarnsOfEncoding(t *testing.T) {
	for name, tc := range map[string]struct{ in, encoding, want string }{
		"windows-1252":       {text(t, "windows-1252", "Zürich\nKöln\n"), "", "looks like windows-1252, which encoding=windows-1252 reads"},
		"as PowerShell does": {"\xff\xfe" + text(t, "UTF-16LE", "Zürich\r\nKöln\r\n"), "", "looks like UTF-16LE, which encoding=UTF-16LE reads"},
		"the wrong one": {text(t, "windows-1252", "Zürich\nKöln\n"), "US-ASCII",
			"not valid US-ASCII, and their records have U+FFFD in place of invalid bytes. Set encoding"},
		"none": {"Zürich\nKöln\n", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "in.txt")
			faketask.Append(t, path, tc.in)
			c := faketask.New()
			f := follow(t, c, path, "encoding", tc.encoding)
			f.lines(2)
			faketask.Append(t, path, tc.in)
			f.lines(1)
			if c.Logged("level=WARN") != min(len(tc.want), 1) || tc.want != "" && c.Logged(tc.want) != 1 {
				t.Errorf("%q is not logged once", tc.want)
			}
			wantLoss(t, c, finding.TextReplaced, tc.want)
		})
	}
}

// TestFinished: a job that is to end reads also a last line without a line end.
func TestFinished(t *testing.T) { synctest.Test(t, testFinished) }

func testFinished(t *testing.T) {
	for _, encoding := range []string{"", "windows-1252"} {
		path := filepath.Join(t.TempDir(), "in.txt")
		f := follow(t, faketask.New(), path, "encoding", encoding)
		task := f.Task.(*SourceTask)
		f.None()
		if ok, err := task.Finished(); ok || err == nil || !strings.Contains(err.Error(), path+" (setting file) is not there") {
			t.Errorf("missing: %v, %v", ok, err)
		}
		faketask.Append(t, path, "a\nb")
		f.lines(1)
		f.None()
		if ok, err := task.Finished(); ok || err != nil {
			t.Errorf("still written: %v, %v", ok, err)
		}
		old := time.Now().Add(-time.Minute)
		if err := os.Chtimes(path, old, old); err != nil {
			t.Fatal(err)
		}
		if ok, err := task.Finished(); ok || err != nil {
			t.Errorf("before its last line: %v, %v", ok, err)
		}
		if got := f.lines(1); got[0] != "b" {
			t.Errorf("got %q", got)
		}
		if ok, err := task.Finished(); !ok || err != nil {
			t.Errorf("at the end: %v, %v", ok, err)
		}
		faketask.Append(t, path, "\nc\n")
		if got := append(f.lines(1), fmt.Sprint(positions(f.All))); !slices.Equal(got, []string{"c", "[2 3 6]"}) {
			t.Errorf("got %q", got)
		}
	}
}
