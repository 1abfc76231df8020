// Package auditlog writes the records of writes, refusals and sensitive reads to a file, a topic, or both. A
// destination that fails does not block requests: its records go to the worker's log instead.
package auditlog

import (
	"bytes"
	"cmp"
	"encoding/json"
	"log/slog"
	"os"
	"time"

	"github.com/troupeio/troupe/cluster/workerconfig"
)

// The worker's settings.
const (
	FileSetting  = "audit.log.file"
	TopicSetting = "audit.log.topic"
)

// The outcomes of a request.
const (
	Done    = "done"
	Failed  = "failed"  // the request was allowed, and ended with an error
	Refused = "refused" // the login failed, or the roles do not allow the request
)

// Content is a kind of sensitive data in a response.
type Content string

// The contents whose reading is recorded.
const (
	Secrets Content = "secrets" // a configuration with its secrets
	Records Content = "records" // keys, values or headers of records
	Keys    Content = "keys"    // keys of rows or documents
	Export  Content = "export"  // a connector that troupe export saves
)

// Record describes one request. Its configurations are masked.
type Record struct {
	Time    time.Time `json:"time"`
	Node    string    `json:"node"`
	Outcome string    `json:"outcome"`
	// User is only a claim if Login is empty.
	User      string `json:"user"`
	Login     string `json:"login,omitempty"` // the method of authentication
	Address   string `json:"address"`
	Method    string `json:"method"`
	Path      string `json:"path"`
	Query     string `json:"query,omitempty"`
	Connector string `json:"connector,omitempty"`
	Status    int    `json:"status"`
	Reason    string `json:"reason,omitempty"` // of a refusal

	Read       []Content `json:"read,omitempty"`
	Connectors []string  `json:"connectors,omitempty"` // of a list: the connectors whose secrets were read

	Before  map[string]string `json:"before,omitempty"`
	After   map[string]string `json:"after,omitempty"`
	Changed []string          `json:"changed,omitempty"` // the settings that differ, which reveals a changed secret
	Body    json.RawMessage   `json:"body,omitempty"`    // of a request that has no configuration
}

// Log is an open audit log. Its methods may be called from any goroutine.
type Log struct {
	node  string
	log   *slog.Logger
	file  *file  // nil: not configured
	topic *topic // nil: not configured
}

// Open opens the destinations that the settings name. It returns nil if they name none. It does not wait for Kafka.
func Open(s *workerconfig.Settings, log *slog.Logger) (*Log, error) {
	path, topicName := s.Values.String(FileSetting), s.Values.String(TopicSetting)
	if path == "" && topicName == "" {
		return nil, nil
	}
	host, _ := os.Hostname()
	l := &Log{node: cmp.Or(s.Props["node.id"], host), log: log}
	var err error
	if path != "" {
		if l.file, err = openFile(path); err != nil {
			return nil, err
		}
	}
	if topicName != "" {
		if l.topic, err = openTopic(topicName, s, log, l.divert); err != nil {
			l.Close()
			return nil, err
		}
	}
	return l, nil
}

// Write appends a record to the file, and queues it for the topic.
func (l *Log) Write(r Record) {
	r.Node = l.node
	var line bytes.Buffer
	encoder := json.NewEncoder(&line)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(r); err != nil {
		l.log.Error("could not encode an audit record", "path", r.Path, "user", r.User, "err", err)
		return
	}
	value := bytes.TrimSpace(line.Bytes())
	if l.file != nil {
		// A client without a login must not be able to force a sync.
		if err := l.file.append(line.Bytes(), r.Outcome != Refused); err != nil {
			l.divert(FileSetting, value, err)
		}
	}
	if l.topic != nil {
		l.topic.enqueue(value)
	}
}

// divert keeps a record that a destination did not take.
func (l *Log) divert(setting string, record []byte, err error) {
	l.log.Error("could not write an audit record to "+setting, "err", err, "record", string(record))
}

// Close writes the queued records, for a limited time, and closes the destinations.
func (l *Log) Close() {
	if l.topic != nil {
		l.topic.close()
	}
	if l.file != nil {
		if err := l.file.close(); err != nil {
			l.log.Error("could not close "+FileSetting, "err", err)
		}
	}
}
