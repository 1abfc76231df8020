package cmd

import (
	"bytes"
	"log/slog"
	"os"
	"testing"

	"github.com/troupeio/troupe/actors/telemetry"
)

func TestPainter(t *testing.T) {
	var b bytes.Buffer
	log := telemetry.NewLogs(painter{&b}, false, slog.LevelInfo).Logger("x")
	for level, colour := range map[slog.Level]string{slog.LevelInfo: "", slog.LevelWarn: yellow, slog.LevelError: red} {
		b.Reset()
		log.Log(t.Context(), level, "hello", "said", "a level=WARN b")
		end := "said=\"a level=WARN b\" logger=x"
		if colour != "" {
			end += plain
		}
		if got := b.String(); !bytes.HasPrefix(b.Bytes(), []byte(colour+"time=")) || !bytes.HasSuffix(b.Bytes(), []byte(end+"\n")) {
			t.Errorf("%v: %q", level, got)
		}
	}
}

func TestColoured(t *testing.T) {
	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	terminal, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer terminal.Close()
	file, err := os.Create(t.TempDir() + "/log")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	for _, tt := range []struct {
		name string
		file *os.File
		env  map[string]string
		want bool
	}{
		{"terminal", terminal, nil, true},
		{"null device", null, nil, false},
		{"file", file, nil, false},
		{"NO_COLOR", terminal, map[string]string{"NO_COLOR": "1"}, false},
		{"dumb terminal", terminal, map[string]string{"TERM": "dumb"}, false},
	} {
		if _, got := coloured(tt.file, func(k string) string { return tt.env[k] }).(painter); got != tt.want {
			t.Errorf("%s: %v", tt.name, got)
		}
	}
}
