package transforms

import (
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// lossReporter reports the losses of the transform that embeds it.
type lossReporter struct {
	report func(connectors.Finding) // nil outside of a task
}

var _ connectors.LossReporting = (*lossReporter)(nil)

// SetLossReporter implements [connectors.LossReporting].
func (l *lossReporter) SetLossReporter(report func(connectors.Finding)) { l.report = report }

// changeDropped reports a change event that the transform cannot express.
func (l *lossReporter) changeDropped(transform, change, topic, cure string) {
	if l.report != nil {
		subject := topic + " in " + transform
		l.report(connectors.Finding{Code: finding.ChangeDropped, Subject: subject, Cure: advice.Outside(cure),
			Message: "The change event of " + change + " was dropped from the topic " + subject + "."})
	}
}
