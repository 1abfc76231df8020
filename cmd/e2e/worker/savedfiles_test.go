package worker

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// TestFilesAsSaved starts a worker with files as Notepad and old editors save them, and with
// settings that are nearly right.
func TestFilesAsSaved(t *testing.T) {
	harness.Parallel(t)
	props := kafkatest.ConnectWorkerProperties(harness.EmbeddedBroker(t), harness.Unique("saved"), t.TempDir(), tcptest.FreePort(t), true)
	props["ofset.flush.interval.ms"] = "1000"
	dir := t.TempDir()
	in := filepath.Join(dir, "in.csv")
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	write("in.csv", "id,name\n1,Ann\n")
	plain, err := os.ReadFile(harness.WriteProps(t, props))
	if err != nil {
		t.Fatal(err)
	}
	text := []byte("\xff\xfe")
	for _, unit := range utf16.Encode([]rune(strings.ReplaceAll(string(plain), "\n", "\r\n"))) {
		text = binary.LittleEndian.AppendUint16(text, unit)
	}
	_, rest, _ := strings.Cut(props["listeners"], "://")
	w := &harness.Worker{Command: harness.StartTroupe(t, kafkatest.ProcessSpec{Args: []string{"standalone", write("worker.properties", string(text)),
		write("a.properties", "\ufeffname=a\r\n# Z\xfcrich\r\nconnector.class=CsvSource\r\ntopic=rows\r\nfile="+in+"\r\ndelimeter=;\r\n"),
		write("b.json", "\ufeff{\"name\": \"b\",\r\n \"config\": {\"connector.class\": \"CsvSource\", \"topic\": \"rows\", \"file\": \""+in+"\"}}")}}), URL: "http://" + rest}
	w.WaitReady()
	w.WaitState("a", "RUNNING RUNNING")
	w.WaitState("b", "RUNNING RUNNING")
	w.WaitLog("ofset.flush.interval.ms is not known and is ignored; did you mean offset.flush.interval.ms?",
		"Nothing reads these settings of connector a: delimeter (did you mean delimiter?)")
	w.Shutdown()
}
