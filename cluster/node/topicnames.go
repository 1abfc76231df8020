package node

import (
	"github.com/troupeio/troupe/cluster/auditlog"
	"github.com/troupeio/troupe/cluster/workerconfig"
)

// InternalTopicNames returns the topics that hold the state of Kafka and of this cluster, and the audit topic.
func InternalTopicNames(s *workerconfig.Settings) []string {
	var names []string
	if s.Mode == workerconfig.Distributed {
		t := InternalTopics(s)
		names = append(names, t.Configs.Name, t.Offsets.Name, t.Statuses.Name, t.Assignments.Name, s.HistoryTopic())
	}
	if topic := s.Values.String(auditlog.TopicSetting); topic != "" {
		names = append(names, topic)
	}
	return append(names, "__consumer_offsets", "__transaction_state", "__share_group_state")
}
