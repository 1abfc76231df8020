package finding

import (
	"context"
	"encoding/json"
	"time"
)

// Kafka deletes a group's offsets with their topic. So the keeper stores the id of each topic that a sink has read,
// which lets a later run raise [TopicRecreated]. MirrorMaker stores the id and the offsets of each source partition.

const topicPrefix = "topic-"

// Log is a topic or a partition as a connector has last seen it. The zero value stands for an unknown one.
type Log struct {
	ID    string `json:"id"` // of the topic
	Start int64  `json:"start,omitempty"`
	End   int64  `json:"end,omitempty"`
}

// knownTopic is the record of a [Log].
type knownTopic struct {
	Log
	changed bool // the log is not stored yet
	sent    bool // a write has carried that change
}

// KnownLogs returns the connector's logs by name.
func (r *Recorder) KnownLogs() map[string]Log {
	if r == nil {
		return nil
	}
	r.keeper.mu.Lock()
	defer r.keeper.mu.Unlock()
	logs := make(map[string]Log)
	if l := r.keeper.connectors[r.id.Connector]; l != nil {
		for name, known := range l.topics {
			if known.ID != "" {
				logs[name] = known.Log
			}
		}
	}
	return logs
}

// SetKnownLog has a log stored, after the losses that were reported before. The zero value removes it. No offset waits
// for the write.
func (r *Recorder) SetKnownLog(name string, log Log) {
	if r == nil || r.knownLog(name) == log {
		return
	}
	r.keeper.change(r.id.Connector, func(l *ledger) {
		l.topics[name], l.due = &knownTopic{Log: log, changed: true}, time.Now()
	})
}

func (r *Recorder) knownLog(name string) Log {
	if r == nil {
		return Log{}
	}
	r.keeper.mu.Lock()
	defer r.keeper.mu.Unlock()
	if l := r.keeper.connectors[r.id.Connector]; l != nil && l.topics[name] != nil {
		return l.topics[name].Log
	}
	return Log{}
}

// TopicID returns the id under which the connector has last read a topic, or "".
func (r *Recorder) TopicID(topic string) string { return r.knownLog(topic).ID }

// SetTopicID is [Recorder.SetKnownLog] for a topic's id.
func (r *Recorder) SetTopicID(topic, id string) { r.SetKnownLog(topic, Log{ID: id}) }

// ForgetTopics removes the topic ids of a connector that starts over. k may be nil.
func (k *Keeper) ForgetTopics(ctx context.Context, connector string) error {
	if k == nil {
		return nil
	}
	var records []Record
	k.mu.Lock()
	if l := k.connectors[connector]; l != nil {
		for topic, known := range l.topics {
			known.changed = false
			records = append(records, Record{Connector: connector, Name: topicPrefix + topic})
		}
	}
	k.mu.Unlock()
	return k.put(ctx, records)
}

// applyTopic takes in the record of a topic's id. An unstored change takes precedence.
func (l *ledger) applyTopic(topic string, value []byte) error {
	if known := l.topics[topic]; known != nil && known.changed {
		return nil
	}
	if delete(l.topics, topic); value == nil {
		return nil
	}
	l.topics[topic] = new(knownTopic)
	return json.Unmarshal(value, l.topics[topic])
}

// topicChanges returns the records of the unstored ids. It returns none while a new loss is not stored, because the
// old id is the only evidence of that loss.
func (l *ledger) topicChanges(connector string) (records []Record) {
	for topic, known := range l.topics {
		if known.sent = known.changed && l.urgent <= l.durable; known.sent {
			var value []byte
			if known.ID != "" {
				value, _ = json.Marshal(known) // it has only a string and numbers
			}
			records = append(records, Record{Connector: connector, Name: topicPrefix + topic, Value: value})
		}
	}
	return records
}

// confirmTopics notes that the last result of topicChanges is stored, and schedules the remaining ids.
func (l *ledger) confirmTopics() {
	for topic, known := range l.topics {
		if known.sent && known.ID == "" {
			delete(l.topics, topic)
		} else if known.sent {
			known.changed = false
		} else if known.changed {
			l.due = time.Now()
		}
	}
}
