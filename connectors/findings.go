package connectors

import (
	"context"
	"time"

	"github.com/troupeio/troupe/internal/advice"
)

// Finding describes data that is missing or altered (a loss), or a set-up that can lead to that (a risk). Viewers read
// findings, so no field may contain a record's key or value.
type Finding struct {
	// Code is the kind of problem in lower case with underscores, such as records_deleted. It is a metric label, so
	// a connector's codes are a fixed set.
	Code string `json:"code"`
	// Subject is the table, column, topic partition or file. Findings with the same code and subject are merged.
	Subject string `json:"subject"`
	// Message is one sentence. It should name the subject.
	Message string `json:"message"`
	// Count is the number of affected records, or of occurrences if that is unknown. 0 counts as 1.
	Count int64 `json:"count"`
	// Offsets are the affected offsets or byte positions; nil if they are unknown. Offsets that are reported again,
	// for example after a restart, are not counted twice.
	Offsets *OffsetRange `json:"offsets,omitempty"`
	Cure    Cure         `json:"cure"`
	// First and Last are the times of the first and the latest occurrence. The worker sets them.
	First time.Time `json:"first"`
	Last  time.Time `json:"last"`
}

// OffsetRange is a range of offsets that includes both ends.
type OffsetRange struct {
	First int64 `json:"first"`
	Last  int64 `json:"last"`
}

// Cure is the way to fix the cause of a finding and, if possible, to recover the data. Set its field Text to one or two
// sentences that name the setting or action. The commands and the web UI also offer the first of these fields that is
// set:
//   - Settings, a map of settings with the values to apply.
//   - Edit, a list of settings for which the user chooses values.
//   - Tables, a list of tables that need a snapshot.
type Cure = advice.Cure

// LossRecorder is implemented by the contexts of the worker and of package connectortest. Plugins use it through
// [ReportLoss], [AwaitLosses], [Losses] and [ResolveLoss]. Any goroutine may call its methods.
type LossRecorder interface {
	ReportLoss(f Finding)
	AwaitLosses(ctx context.Context) error
	Losses() []Finding
	ResolveLoss(code, subject string)
}

// ReportLoss reports that records were skipped, rows are missing or values were replaced. The connector's health is
// INCOMPLETE from then on, until [ResolveLoss] is called or a user dismisses the finding. The worker logs the first
// occurrence.
//
// The worker stores a new loss before it stores or commits any further offset of the task. So report a loss before
// Poll returns a record beyond it, or before Put or PreCommit returns. ReportLoss does not block, but it takes a lock:
// count a frequent loss, and report it once for each batch. It does nothing if tc is no [LossRecorder].
func ReportLoss(tc any, f Finding) {
	if r, ok := tc.(LossRecorder); ok {
		r.ReportLoss(f)
	}
}

// AwaitLosses blocks until the reported losses are stored. Call it before the task itself passes a loss for good, for
// example before it stores offsets in its destination. Errors are [Retriable].
func AwaitLosses(ctx context.Context, tc any) error {
	if r, ok := tc.(LossRecorder); ok {
		return r.AwaitLosses(ctx)
	}
	return nil
}

// Losses returns the connector's open losses, including those of its other tasks and of earlier runs.
func Losses(tc any) []Finding {
	if r, ok := tc.(LossRecorder); ok {
		return r.Losses()
	}
	return nil
}

// ResolveLoss removes a loss whose cure is proved. For a source, the records that cure it must be in Kafka: call it
// from [OnOffsetsStored]. It does not block.
func ResolveLoss(tc any, code, subject string) {
	if r, ok := tc.(LossRecorder); ok {
		r.ResolveLoss(code, subject)
	}
}

// SetRisks replaces the risks that one check of a task has found; check is any name that the task chooses. A risk is
// displayed and leaves the health alone. It ends when the check no longer lists it, or the task stops. The worker logs
// each new risk. Any goroutine may call SetRisks, and it does not block. It does nothing if tc lacks the method
//
//	SetRisks(check string, risks []Finding)
func SetRisks(tc any, check string, risks []Finding) {
	if c, ok := tc.(riskRecorder); ok {
		c.SetRisks(check, risks)
	}
}

type riskRecorder interface {
	SetRisks(check string, risks []Finding)
}

// RiskAssessor is implemented by connectors that can find risks in a configuration. Validation and the diagnosis show
// them, also while no task runs.
type RiskAssessor interface {
	// Risks is called on a connector that was not started, with a resolved configuration that may be invalid. It
	// must not contact any server.
	Risks(config map[string]string) []Finding
}
