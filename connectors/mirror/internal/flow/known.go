package flow

import (
	"strconv"
	"strings"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/finding"
)

// KnownLogs has the source partitions as the tasks have last seen them. A deleted partition stays until its task has
// checked it for uncopied records.
type KnownLogs map[connectors.TopicPartition]finding.Log

// LogName returns the name under which a known source partition is stored.
func (s *Settings) LogName(tp connectors.TopicPartition) string {
	return s.SourceAlias + "/" + tp.String()
}

// KnownLogs selects the stored logs that the flow still copies.
func (s *Settings) KnownLogs(stored map[string]finding.Log) KnownLogs {
	known := make(KnownLogs)
	for name, log := range stored {
		name, own := strings.CutPrefix(name, s.SourceAlias+"/")
		if tp, ok := ParsePartition(name); own && ok && s.CopiesTopic(tp.Topic) && s.CheckLimit(tp.Topic) == nil {
			known[tp] = log
		}
	}
	return known
}

// Partitions returns the number of partitions of each listed or known topic.
func (k KnownLogs) Partitions(listed map[string]Topic) map[string]int {
	counts := make(map[string]int, len(listed))
	for name, topic := range listed {
		counts[name] = len(topic.Logs)
	}
	for tp := range k {
		counts[tp.Topic] = max(counts[tp.Topic], int(tp.Partition)+1)
	}
	return counts
}

// Known returns the part of a description that is stored.
func (l Log) Known() finding.Log {
	return finding.Log{ID: idText(l.TopicID), Start: l.Start, End: l.End}
}

// Replaces reports whether l belongs to another topic than a known log of its name.
func (l Log) Replaces(known finding.Log) bool { return IsReplaced(parseID(known.ID), l.TopicID) }

// IsReplaced reports whether two topic IDs are both known, and differ.
func IsReplaced(known, now [16]byte) bool {
	return known != now && known != [16]byte{} && now != [16]byte{}
}

// ParsePartition reads a name such as orders-0, and reports whether it is valid.
func ParsePartition(name string) (connectors.TopicPartition, bool) {
	cut := strings.LastIndexByte(name, '-')
	number, err := strconv.ParseInt(name[cut+1:], 10, 32)
	return connectors.TopicPartition{Topic: name[:max(cut, 0)], Partition: int32(number)}, err == nil && cut > 0
}
