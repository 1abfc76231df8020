package pipeline

import (
	"fmt"
	"strings"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/finding"
)

// skipLoss returns the loss for a skipped record that no dead letter queue keeps. It does not quote the error, which
// may contain the record's value.
func (e *Errors) skipLoss(r *Report) connectors.Finding {
	stage := r.Stage.setting()
	switch r.Stage {
	case Transformation:
		stage = "the transform " + r.Class[strings.LastIndex(r.Class, ".")+1:]
	case TaskPut:
		stage = "the sink"
	case KafkaProduce:
		stage = "the producer"
	}
	f := connectors.Finding{Code: finding.RecordsSkipped, Subject: strings.TrimPrefix(stage, "the ")}
	records, again := "Records", "To get the skipped records, have the source read them again."
	if r.Raw != nil {
		f.Subject = connectors.TopicPartition{Topic: r.Raw.Topic, Partition: r.Raw.Partition}.String()
		f.Offsets = &connectors.OffsetRange{First: r.Raw.Offset, Last: r.Raw.Offset}
		records, again = "Records of "+f.Subject, "To get the skipped records, set the connector's offset back to them."
	}
	f.Message = fmt.Sprintf("%s were skipped because they failed in %s, and no dead letter queue keeps them.",
		records, stage)
	keep := "set " + commonconfig.DeadLetterTopic + " to keep such records"
	if e.UnusableQueue != "" {
		keep = "let the connector create and write to " + e.UnusableQueue + ", or correct " +
			commonconfig.DeadLetterTopic
	}
	fix, setting := "Correct the settings of "+stage+" if the records are valid", commonconfig.DeadLetterTopic
	if !e.TolerateAll {
		fix, setting = "Raise "+commonconfig.RetryTimeout+" (-1 retries without a limit)", commonconfig.RetryTimeout
	}
	f.Cure = advice.Edit(fmt.Sprintf("%s, or %s. %s", fix, keep, again), setting)
	return f
}
