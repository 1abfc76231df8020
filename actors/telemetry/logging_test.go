package telemetry

import (
	"bytes"
	"encoding/json"
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"
)

// TestLevelOfAConnector: what is logged for one connector has a level of its own, once it was set.
func TestLevelOfAConnector(t *testing.T) {
	var out bytes.Buffer
	logs := NewLogs(&out, false, slog.LevelInfo)
	logs.Name("n1")
	task := logs.Logger(LogTask)
	one, other := task.With("connector", "one", "task", 0), task.With("connector", "other")
	if changed := logs.Set("connector=one", "DEBUG"); len(changed) != 1 {
		t.Errorf("changed %q", changed)
	}
	one.Debug("seen", "trace", trace1)
	other.Debug("not seen")
	logs.Set("connector=one", "ERROR")
	one.Warn("not seen")
	other.Warn("seen too")
	if got := out.String(); strings.Count(got, "\n") != 2 || !strings.HasSuffix(got, "logger="+LogTask+" node=n1\n") || strings.Contains(got, "not") {
		t.Errorf("logged %s", got)
	}
	kept := logs.Recent(time.Time{}, "DEBUG", "one")
	if len(kept) != 1 || kept[0].Message != "seen" || *kept[0].Task != 0 || kept[0].Trace != trace1 || kept[0].Node != "n1" || kept[0].Logger != LogTask || kept[0].Attributes != nil {
		t.Errorf("kept %+v", kept)
	}
	if all := logs.Recent(kept[0].At, "", ""); len(all) != 1 || all[0].Level != "WARN" {
		t.Errorf("after that %+v", all)
	}
}

func TestKeptDurationsStayNumbers(t *testing.T) {
	logs := NewLogs(io.Discard, false, slog.LevelInfo)
	logs.Logger("a").With("limit", time.Minute).Info("slow", "waited", 31*time.Second, "rows", 2)
	got, err := json.Marshal(logs.Recent(time.Time{}, "", ""))
	const want = `"attributes":{"limit":60000000000,"rows":2,"waited":31000000000},` +
		`"durations":{"limit":"1m0s","waited":"31s"}`
	if err != nil || !strings.Contains(string(got), want) {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}
