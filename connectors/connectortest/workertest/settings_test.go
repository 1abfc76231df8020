package workertest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/file"
)

// TestCommonSettingsWithSpaces: with a trailing space in each setting, the connector starts, and its task skips a bad
// record and logs it.
func TestCommonSettingsWithSpaces(t *testing.T) {
	t.Parallel()
	registry, err := connectors.NewRegistry(file.Plugins())
	if err != nil {
		t.Fatal(err)
	}
	sink, _ := registry.Connector("FileStreamSink")
	path := filepath.Join(t.TempDir(), "out")
	w := Run(t, *sink, map[string]string{"file": path, "topics": "t ", "tasks.max": "1 ", "errors.tolerance": "all ",
		"errors.log.enable": "true ", "errors.log.include.messages": "TRUE "})
	w.Produce("t", Message{Value: []byte(`"a"`)}, Message{Value: []byte(`{bad`)}, Message{Value: []byte(`"b"`)})
	w.Await("the good records", func() bool {
		text, _ := os.ReadFile(path) // it may not exist yet
		return string(text) == "a\nb\n"
	})
	if log := w.cluster.state.LogText(); !strings.Contains(log, "Error encountered in task test-0") ||
		!strings.Contains(log, "offset=1") {
		t.Errorf("the log does not report the skipped record:\n%s", log)
	}
}
