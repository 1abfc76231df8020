package source

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/mirror/internal/flow"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/errtext"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/kafkajob"
	"github.com/troupeio/troupe/internal/retry"
)

const (
	monitorInterval = 10 * time.Second
	// propertiesInterval is the period of the check of topic properties if they are not copied.
	propertiesInterval = 10 * time.Minute
)

// monitor runs the periodic checks of a task, also while it is paused. Its goroutine owns it.
type monitor struct {
	task                   *Task
	flow                   flow.Flow
	copiesACLs             bool
	propertiesDue, aclsDue time.Time
}

// newMonitor returns a task's monitor. The first task copies the ACLs, and the task with partition 0 of a topic its
// properties.
func newMonitor(t *Task, first bool) *monitor {
	return &monitor{task: t, flow: t.flow, copiesACLs: first && t.flow.Interval("sync.topic.acls") > 0}
}

func (m *monitor) run(ctx context.Context) {
	every := monitorInterval
	for _, activity := range []string{"refresh.topics", "sync.topic.configs", "sync.topic.acls"} {
		every = min(every, cmp.Or(m.flow.Interval(activity), every))
	}
	for running := true; running; running = retry.Sleep(ctx, every) {
		m.check(ctx)
	}
}

// check leaves outages to the reader, which reports them as a wait.
func (m *monitor) check(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, m.flow.Timeout())
	defer cancel()
	if time.Now().After(m.propertiesDue) {
		m.checkProperties(ctx)
	}
	if m.copiesACLs && time.Now().After(m.aclsDue) {
		err := m.flow.CopyACLs(ctx, m.task.Delivery.Protected)
		connectors.SetRisks(m.task.tc, "acls", refusalRisks("ACLs", "sync.topic.acls.enabled", err))
		if err == nil {
			m.aclsDue = time.Now().Add(m.flow.Interval("sync.topic.acls"))
		}
	}
	m.checkLogs(ctx)
}

func refusalRisks(subject, setting string, err error) []connectors.Finding {
	if !flow.IsDenied(err) {
		return nil
	}
	return []connectors.Finding{flow.Risk(subject, fmt.Sprintf("The %s are not copied: %v", subject, err),
		advice.Set("Grant that right, or turn "+setting+" off.", setting, "false"))}
}

func (m *monitor) checkProperties(ctx context.Context) {
	var topics, remotes []string
	for _, p := range m.task.partitions {
		if p.Partition == 0 {
			topics, remotes = append(topics, p.Topic), append(remotes, p.remote)
		}
	}
	if len(topics) == 0 {
		return
	}
	sources, sourceErr := describeProperties(ctx, m.flow.Source, topics...)
	targets, targetErr := describeProperties(ctx, m.flow.Target, remotes...)
	err, every := cmp.Or(sourceErr, targetErr), m.flow.Interval("sync.topic.configs")
	var risks []connectors.Finding
	conflicts := make(timestampConflicts)
	for i, remote := range remotes {
		source, target := sources[topics[i]], targets[remote]
		if source == nil || target == nil {
			continue
		}
		if conflicts.check(remote, source, target); every > 0 {
			refused, failure := copyProperties(ctx, m.flow, remote, source, target)
			risks, err = append(risks, refused...), cmp.Or(err, failure)
		}
	}
	if risks = append(risks, conflicts.risks()...); every > 0 {
		risks = append(risks, refusalRisks("topic properties", "sync.topic.configs.enabled", err)...)
	}
	connectors.SetRisks(m.task.tc, "properties", risks)
	if every = cmp.Or(every, propertiesInterval); len(risks) > 0 {
		every = min(every, time.Minute) // so that a cure shows soon
	}
	if err == nil {
		m.propertiesDue = time.Now().Add(every)
	}
}

// checkLogs finds the gaps that no fetch and no acknowledgement reveals, and the partitions that are behind.
func (m *monitor) checkLogs(ctx context.Context) {
	seen := make([]state, len(m.task.partitions))
	for i, p := range m.task.partitions {
		seen[i] = p.progress.get()
	}
	views, err := m.flow.Describe(ctx, topicsOf(m.task.partitions))
	if views.Source.Topics == nil {
		return
	}
	var backlogs []kafkajob.Range
	for i, p := range m.task.partitions {
		was, source := seen[i], views.Source.Log(p.TopicPartition)
		if source.Err != nil {
			continue
		}
		p.extent.observe(source)
		if was.opening == 0 {
			was.done.Up = max(p.stored.Load().Next, source.Start)
		}
		if was.done.Up < was.sourceEnd { // it has not reached the end of the previous check
			p.extent.storeBacklog(was.done.Up)
			backlogs = append(backlogs, kafkajob.Range{TopicPartition: p.TopicPartition, From: was.done.Up, To: was.sourceEnd})
		}
		suspect := err == nil && was.isContradicted(views.Logs(p.TopicPartition))
		if suspect && was.suspect && was.inFlight > 0 && flow.IsMissing(views.Logs(p.TopicPartition).Target.Err) {
			// The producer waits for the topic, and the opener that would create it waits for the producer.
			m.task.restart(fmt.Errorf("the target topic %s was deleted while records were in flight", p.remote))
		}
		p.progress.update(was, func(s *state) {
			s.sourceStart, s.sourceEnd, s.suspect = source.Start, m.flow.Source.VisibleEnd(source), s.suspect || suspect
			s.done.Up = max(s.done.Up, was.done.Up)
		})
	}
	connectors.SetRisks(m.task.tc, "retention", m.retentionRisks(ctx, backlogs))
}

func (s state) isContradicted(l flow.Logs) bool {
	return flow.IsMissing(l.Target.Err) || l.Target.Err == nil && (l.IDs() != s.ids || l.Target.End < s.done.Down)
}

// retentionRisks finds the partitions whose oldest uncopied record has reached 80 % of its retention.
func (m *monitor) retentionRisks(ctx context.Context, backlogs []kafkajob.Range) (risks []connectors.Finding) {
	if len(backlogs) == 0 {
		return nil
	}
	var topics []string
	for _, b := range backlogs {
		topics = append(topics, b.Topic)
	}
	slices.Sort(topics)
	sources, _ := describeProperties(ctx, m.flow.Source, slices.Compact(topics)...) // the check is optional
	for tp, oldest := range m.flow.Source.FirstRecords(ctx, backlogs) {
		for policy, name := range map[string]string{"delete": "retention.ms", "compact": "delete.retention.ms"} {
			limit, limited := sources[tp.Topic].duration(name)
			if limited && strings.Contains(sources[tp.Topic].text("cleanup.policy"), policy) &&
				!oldest.Timestamp.IsZero() && time.Since(oldest.Timestamp) >= limit/5*4 {
				risks = append(risks, connectors.Finding{Code: finding.PositionAtRisk, Subject: name + " of " + tp.String(),
					Message: fmt.Sprintf("The oldest uncopied record is %s old, and the %s of %s is %s.",
						errtext.Roughly(time.Since(oldest.Timestamp)), name, tp, errtext.Roughly(limit)),
					Cure: advice.Outside("Raise the source topic's " + name + " until the copy has caught up.")})
			}
		}
	}
	return risks
}
