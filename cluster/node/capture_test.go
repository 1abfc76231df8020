package node

import (
	"slices"
	"testing"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/connectortest"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/finding"
)

func TestCaptureReportRepeatsRisksAsWarnings(t *testing.T) {
	tc := connectortest.NewContext(t)
	risks := []finding.Entry{finding.NewEntry(finding.Risk, connectors.Finding{Code: finding.UnsafeKey, Subject: "s.a",
		Message: "s.a has no key.", Cure: advice.Edit("Name one.", "message.key.columns")})}
	if got := captureReport(tc.Capture(), risks); got != nil {
		t.Errorf("a task that captures nothing reports %+v", got)
	}
	capture.SetLog(tc, &capture.Log{Slot: "s"})
	want := []capture.Warning{{Setting: "message.key.columns", Message: "s.a has no key. Name one."}}
	if got := captureReport(tc.Capture(), risks).Warnings; !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
