package worker

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
)

// TestBadInput is what files, records and settings can do to one connector. All
// rows share a worker, so each of them also shows that it harms no other.
func TestBadInput(t *testing.T) {
	harness.Parallel(t)
	addr := harness.EmbeddedBroker(t)
	w := harness.StartWorker(t, harness.DistributedProps(t, addr))
	t.Run("rows", func(t *testing.T) {
		for name, run := range map[string]func(t *testing.T, w *harness.Worker, addr string){
			"missing file":                    badMissingFile,
			"directory instead of a file":     badDirectory,
			"unreadable file":                 badUnreadable,
			"file truncated under the source": badTruncated,
			"file replaced under the source":  badReplaced,
			"disk full at the sink":           badDiskFull,
			"line of 100 MB":                  badLongLine,
			"invalid UTF-8":                   badUTF8,
			"unknown connector class":         badClass,
			"transforms name a missing class": badTransform,
			"names of 10,000 characters":      badNames,
		} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				run(t, w.For(t), addr)
			})
		}
	})
	w.Shutdown()
}

func badMissingFile(t *testing.T, w *harness.Worker, addr string) {
	name, in := harness.Unique("missing"), filepath.Join(t.TempDir(), "not-yet.txt")
	w.Put(name, harness.FileSource(name, in, name))
	w.WaitState(name, "RUNNING RUNNING")
	w.WaitLog("Couldn't find file " + in + " for FileStreamSourceTask, sleeping to wait for it to be created")
	harness.AppendLines(t, in, "here I am")
	if got := harness.TopicValues(t, addr, name, 1); got[0] != "here I am" {
		t.Errorf("got %q", got)
	}
}

func badDirectory(t *testing.T, w *harness.Worker, addr string) {
	dir, name := t.TempDir(), harness.Unique("directory")
	w.Put(name, harness.FileSource(name, dir, name))
	w.WaitTrace(name, "RUNNING FAILED", dir, "it is a directory, not a file")
	sink := name + "-sink"
	harness.ProduceLines(t, addr, name, "x")
	w.Put(sink, harness.FileSink(sink, dir, name))
	w.WaitTrace(sink, "RUNNING FAILED", "Couldn't find or create file '"+dir+"' for FileStreamSinkTask", "is a directory")
	// It is mended by a better name, and what waited arrives.
	out := filepath.Join(dir, "out.txt")
	w.Put(sink, harness.FileSink(sink, out, name))
	harness.WaitFile(t, out, []string{"x"})
	sink += "-2"
	missing := filepath.Join(dir, "no", "such", "directory", "out.txt")
	w.Put(sink, harness.FileSink(sink, missing, name))
	w.WaitTrace(sink, "RUNNING FAILED", missing, "no such file or directory")
}

func badUnreadable(t *testing.T, w *harness.Worker, addr string) {
	dir, name := t.TempDir(), harness.Unique("unreadable")
	in := filepath.Join(dir, "in.txt")
	harness.AppendLines(t, in, "secret")
	want := "permission denied"
	if err := os.Chmod(in, 0); err != nil {
		t.Fatal(err)
	}
	path := in
	if os.Geteuid() == 0 {
		// Root may read everything, but not below a file.
		path, want = filepath.Join(in, "below"), "not a directory"
	}
	w.Put(name, harness.FileSource(name, path, name))
	w.WaitTrace(name, "RUNNING RESTARTING", path, want, "Restarting in")
	if os.Geteuid() == 0 {
		return
	}
	if err := os.Chmod(in, 0o600); err != nil {
		t.Fatal(err)
	}
	w.WaitState(name, "RUNNING RUNNING")
	harness.TopicValues(t, addr, name, 1)
}

func badTruncated(t *testing.T, w *harness.Worker, addr string) {
	name, in := harness.Unique("truncated"), filepath.Join(t.TempDir(), "in.txt")
	harness.AppendLines(t, in, "one", "two", "three")
	w.Put(name, harness.FileSource(name, in, name))
	tail := harness.NewTopicReader(t, addr, name)
	tail.Await(3)
	if err := os.Truncate(in, 0); err != nil {
		t.Fatal(err)
	}
	w.WaitLog("The file was truncated; reading it again from its start", in)
	harness.AppendLines(t, in, "four")
	if got := harness.Values(tail.Await(4)); !slices.Equal(got, []string{"one", "two", "three", "four"}) {
		t.Errorf("got %q", got)
	}
	w.WaitState(name, "RUNNING RUNNING")
}

func badReplaced(t *testing.T, w *harness.Worker, addr string) {
	name, in := harness.Unique("replaced"), filepath.Join(t.TempDir(), "in.txt")
	harness.AppendLines(t, in, "one")
	w.Put(name, harness.FileSource(name, in, name))
	tail := harness.NewTopicReader(t, addr, name)
	tail.Await(1)
	if err := os.Rename(in, in+".1"); err != nil {
		t.Fatal(err)
	}
	harness.AppendLines(t, in+".1", "two") // its writer has not noticed yet
	harness.AppendLines(t, in, "three")
	if got := harness.Values(tail.Await(3)); !slices.Equal(got, []string{"one", "two", "three"}) {
		t.Errorf("got %q", got)
	}
	w.WaitLog("The file was replaced and the old one is read to its end; reading the new one from its start")
}

func badDiskFull(t *testing.T, w *harness.Worker, addr string) {
	dir, name := t.TempDir(), harness.Unique("full")
	mount := func(args ...string) error { return exec.Command("mount", args...).Run() }
	if err := mount("-t", "tmpfs", "-o", "size=64k", "tmpfs", dir); err != nil {
		t.Skipf("mounting a small tmpfs needs root and the package mount: %v", err)
	}
	out := filepath.Join(dir, "out.txt")
	t.Cleanup(func() {
		if err := exec.Command("umount", "-l", dir).Run(); err != nil {
			t.Errorf("unmounting %s: %v", dir, err)
		}
	})
	lines := harness.NumberedLines(strings.Repeat("full ", 20), 0, 3000)
	harness.ProduceLines(t, addr, name, lines...)
	w.Put(name, harness.FileSink(name, out, name, "consumer.override.max.poll.records", "100"))
	w.WaitLog("; put is retried with the same records", out, "no space left on device")
	w.WaitState(name, "RUNNING RUNNING")
	if err := mount("-o", "remount,size=16m", dir); err != nil {
		t.Fatal(err)
	}
	harness.WaitFile(t, out, lines)
	w.Request(204, "DELETE", harness.ConnectorPath(name), nil)
	harness.Eventually(t, func() string { // before the disk goes
		if code, _, _ := w.Try("GET", harness.ConnectorPath(name)+"/status", nil); code != 404 {
			return "the connector is still there"
		}
		return ""
	})
}

func badLongLine(t *testing.T, w *harness.Worker, addr string) {
	name, in := harness.Unique("long"), filepath.Join(t.TempDir(), "in.txt")
	harness.AppendLines(t, in, "short", strings.Repeat("x", 100<<20), "after")
	config := harness.FileSource(name, in, name)
	w.Put(name, config)
	w.WaitTrace(name, "RUNNING FAILED", in, "max.request.size", "16777216", "errors.tolerance=all")
	if got := harness.Values(harness.NewTopicReader(t, addr, name).Await(1)); got[0] != "short" {
		t.Errorf("got %.100q", got)
	}
	w.Put(name, harness.With(config, "errors.tolerance", "all"))
	harness.Eventually(t, func() string {
		got := harness.Values(harness.NewTopicReader(t, addr, name).Await(2))
		if got[len(got)-1] != "after" {
			return fmt.Sprintf("got %.100q", got)
		}
		return ""
	})
	w.WaitState(name, "RUNNING RUNNING")
	w.Request(204, "DELETE", harness.ConnectorPath(name), nil)
}

func badUTF8(t *testing.T, w *harness.Worker, addr string) {
	name, dir := harness.Unique("utf8"), t.TempDir()
	in, out := filepath.Join(dir, "in.txt"), filepath.Join(dir, "out.txt")
	harness.AppendLines(t, in, "A\xffB", "fine")
	w.Put(name, harness.FileSource(name, in, name))
	if got := harness.TopicValues(t, addr, name, 2); got[0] != "A\ufffdB" || got[1] != "fine" {
		t.Errorf("the topic holds %q", got)
	}
	harness.ProduceLines(t, addr, name+"-raw", "A\xffB", "fine")
	w.Put(name+"-sink", harness.FileSink(name+"-sink", out, name+"-raw"))
	harness.WaitFile(t, out, []string{"A\ufffdB", "fine"})
	w.Put(name+"-json", harness.FileSink(name+"-json", out+".json", name+"-raw", "value.converter", harness.JSONConverter))
	w.WaitTrace(name+"-json", "RUNNING FAILED", "Tolerance exceeded in error handler", name+"-raw-0@0", "VALUE_CONVERTER")
	if text := w.Request(400, "PUT", harness.ConnectorPath(name+"-bad")+"/config", "{\"name\":\"\xff\",\"file\":"); !utf8.ValidString(text) || !strings.Contains(text, "message") {
		t.Errorf("a body that is no JSON answers %q", text)
	}
}

func badClass(t *testing.T, w *harness.Worker, _ string) {
	name := harness.Unique("class")
	_, text, err := w.Try("PUT", harness.ConnectorPath(name)+"/config", map[string]string{"name": name, "connector.class": "com.example.Nothing", "topic": "x"})
	if err != nil || !strings.Contains(text, "Failed to find any class that implements Connector and which name matches com.example.Nothing") ||
		!strings.Contains(text, "FileStreamSourceConnector") {
		t.Errorf("the answer is %s %v", text, err)
	}
	w.Request(404, "GET", harness.ConnectorPath(name), nil)
	text = w.Request(400, "PUT", harness.ConnectorPath(name)+"/config", map[string]string{"name": name, "topic": "x"})
	if !strings.Contains(text, "connector.class") && !strings.Contains(text, "connector type") {
		t.Errorf("without a class the answer is %s", text)
	}
}

func badTransform(t *testing.T, w *harness.Worker, _ string) {
	name := harness.Unique("transform")
	config := harness.FileSource(name, "/dev/null", name, "transforms", "mask", "transforms.mask.type", "com.example.Mask")
	text := w.Request(400, "PUT", harness.ConnectorPath(name)+"/config", config)
	if !strings.Contains(text, "transforms.mask.type") || !strings.Contains(text, "com.example.Mask") {
		t.Errorf("the answer is %s", text)
	}
	delete(config, "transforms.mask.type")
	if text = w.Request(400, "PUT", harness.ConnectorPath(name)+"/config", config); !strings.Contains(text, "transforms.mask.type") {
		t.Errorf("without a type the answer is %s", text)
	}
}

func badNames(t *testing.T, w *harness.Worker, addr string) {
	dir, topic := t.TempDir(), harness.Unique("names")
	long := harness.Unique("n") + strings.Repeat("é", 4990)
	out := filepath.Join(dir, "out.txt")
	harness.ProduceLines(t, addr, topic, "x")
	w.Put(long, harness.FileSink(long, out, topic))
	w.WaitState(long, "RUNNING RUNNING")
	harness.WaitFile(t, out, []string{"x"})
	w.Request(204, "DELETE", harness.ConnectorPath(long), nil)

	path := filepath.Join(dir, strings.Repeat("f", 10000))
	sink := harness.Unique("long-file")
	w.Put(sink, harness.FileSink(sink, path, topic))
	w.WaitTrace(sink, "RUNNING FAILED", "Couldn't find or create file", "file name too long")
}

// TestBrokerRefuses meets limits that only a real broker keeps: the size of a
// topic's records, the length of its name.
func TestBrokerRefuses(t *testing.T) {
	harness.Parallel(t)
	addr := kafkatest.Shared(t).Addr()
	w := harness.StartWorker(t, harness.DistributedProps(t, addr))
	name, in := harness.Unique("large"), filepath.Join(t.TempDir(), "in.txt")
	harness.CreateTopic(t, addr, name, 1, "max.message.bytes", "2000")
	harness.AppendLines(t, in, "short", strings.Repeat("x", 10_000), "after")
	config := harness.FileSource(name, in, name, "batch.size", "1")
	w.Put(name, config)
	w.WaitTrace(name, "RUNNING FAILED", name, "MESSAGE_TOO_LARGE", "max.message.bytes", "Raise producer.override", "10000")
	w.Put(name, harness.With(config, "errors.tolerance", "all"))
	harness.Eventually(t, func() string {
		got := harness.Values(harness.NewTopicReader(t, addr, name).Await(2))
		if got[0] != "short" || got[len(got)-1] != "after" {
			return fmt.Sprintf("got %.100q", got)
		}
		return ""
	})
	// A name that no topic may have.
	w.Put(name+"-name", harness.FileSource(name+"-name", in, strings.Repeat("t", 10_000)))
	w.WaitTrace(name+"-name", "RUNNING FAILED", "tttttttt", "INVALID_TOPIC_EXCEPTION")
	w.Shutdown()
}
