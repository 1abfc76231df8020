package deadletter

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/preview"
)

// noteHeader is the header that has a letter's note.
const noteHeader = "troupe.letter"

// Note records the origin and the failure of a dead letter. Troupe writes it as a header, regardless of
// errors.deadletterqueue.context.headers.enable. Dead letters from Kafka Connect have none.
type Note struct {
	// ID stays the same when the letter is replayed and fails again; Tries is then one more.
	ID    string `json:"id"`
	Tries int    `json:"tries"`
	At    int64  `json:"at"` // when it failed, epoch ms; 0: unknown

	Connector string `json:"connector"` // "": unknown
	Task      int    `json:"task"`
	Stage     string `json:"stage"`
	Class     string `json:"class"`     // of the plugin
	Exception string `json:"exception"` // the Java class of the cause
	Message   string `json:"message"`

	// The origin of the failed record.
	Topic     string `json:"topic"` // "": unknown
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Timestamp int64  `json:"timestamp"` // epoch ms

	Source *SourcePlace `json:"source,omitempty"` // nil for a sink
}

func (n *Note) header() kgo.RecordHeader {
	b, err := json.Marshal(n)
	if err != nil { // there is nothing in it that JSON lacks
		panic(err)
	}
	return kgo.RecordHeader{Key: noteHeader, Value: b}
}

// noteOf makes the note of a record that has failed. source is where a source has it from.
func (d *Writer) noteOf(r *pipeline.Report, source *SourcePlace) Note {
	n := Note{ID: fmt.Sprintf("%s-%d@%d", r.Raw.Topic, r.Raw.Partition, r.Raw.Offset), Tries: 1,
		At: time.Now().UnixMilli(), Connector: d.Task.Connector, Task: d.Task.Task,
		Stage: string(r.Stage), Class: r.Class, Exception: supervise.CauseClass(r.Err), Message: r.Cause(),
		Topic: r.Raw.Topic, Partition: r.Raw.Partition, Offset: r.Raw.Offset, Timestamp: r.Raw.Timestamp}
	if d.Hide != nil {
		n.Message = d.Hide(n.Message)
	}
	if len(n.Message) > longestMessage {
		n.Message = strings.ToValidUTF8(n.Message[:longestMessage], "") + "…"
	}
	if d.Earlier != nil {
		if e := d.Earlier(r); e != nil {
			n.ID, n.Tries, n.Source = e.ID, e.Tries+1, e.Source
			return n
		}
	}
	if n.Source = source; source != nil {
		n.ID = d.Source.id()
	}
	return n
}

// contextOf returns the headers with which Kafka Connect tells of a failure.
func (d *Writer) contextOf(r *pipeline.Report) (out []kgo.RecordHeader) {
	add := func(k string, v []byte) { out = append(out, kgo.RecordHeader{Key: errorHeader + k, Value: v}) }
	text, stack := supervise.Message(r.Err), supervise.StackTrace(r.Err)
	if d.Hide != nil {
		stack = d.Hide(stack)
		if text != nil {
			text = []byte(d.Hide(string(text)))
		}
	}
	add("topic", []byte(r.Raw.Topic))
	if r.Record == nil { // what a source has read is in no partition yet
		add("partition", strconv.AppendInt(nil, int64(r.Raw.Partition), 10))
		add("offset", strconv.AppendInt(nil, r.Raw.Offset, 10))
	}
	add("connector.name", []byte(d.Task.Connector))
	add("task.id", strconv.AppendInt(nil, int64(d.Task.Task), 10))
	add("stage", []byte(r.Stage))
	add("class.name", []byte(r.Class))
	add("exception.class.name", []byte(connectors.JavaClass(r.Err)))
	add("exception.message", text)
	add("exception.stacktrace", []byte(stack))
	return out
}

// longestMessage is how much of a message goes into a note, in bytes: records have their limit.
const longestMessage = 500

// Letter is a record of a dead letter queue.
type Letter struct {
	Queue     string // see [Queue.ID]
	Partition int32  // in the queue
	Offset    int64

	Note Note
	Raw  pipeline.Raw // the record as it was before it failed
	Size int          // of the value, in bytes

	Key, Value preview.Excerpt // set by Shorten
}

// Shorten replaces the key, the value and the headers with what a preview needs.
func (l *Letter) Shorten() {
	l.Key, l.Value = preview.Take(l.Raw.Key), preview.Take(l.Raw.Value)
	l.Raw.Key, l.Raw.Value, l.Raw.Headers = nil, nil, nil
}

// Parse reads a record of a dead letter queue, which Troupe, Kafka Connect or any other producer may have written.
func Parse(queue string, r *kgo.Record) *Letter {
	l := &Letter{Queue: queue, Partition: r.Partition, Offset: r.Offset, Size: len(r.Value)}
	own := lastHeader(r.Headers, noteHeader)
	if own < 0 || json.Unmarshal(r.Headers[own].Value, &l.Note) != nil {
		own = l.readContext(r)
	}
	l.Raw = pipeline.Raw{Key: r.Key, Value: r.Value, Topic: l.Note.Topic, Partition: l.Note.Partition, Offset: l.Note.Offset, Timestamp: l.Note.Timestamp, TimestampType: data.CreateTime}
	for _, h := range r.Headers[:own] {
		l.Raw.Headers = append(l.Raw.Headers, pipeline.RawHeader{Key: h.Key, Value: h.Value})
	}
	return l
}

// ParseID returns the ID that [Parse] would find. It is much faster for the notes that Troupe writes.
func ParseID(r *kgo.Record) string {
	if i := lastHeader(r.Headers, noteHeader); i >= 0 {
		rest, ok := bytes.CutPrefix(r.Headers[i].Value, []byte(`{"id":"`))
		if id, _, closed := bytes.Cut(rest, []byte(`"`)); ok && closed && bytes.IndexByte(id, '\\') < 0 {
			return string(id)
		}
	}
	return Parse("", r).Note.ID
}

// readContext reads the headers of Kafka Connect, if there are any, and returns how many the
// record had before.
func (l *Letter) readContext(r *kgo.Record) (own int) {
	n := &l.Note
	*n = Note{ID: fmt.Sprintf("%s-%d@%d", r.Topic, r.Partition, r.Offset), Tries: 1, Timestamp: r.Timestamp.UnixMilli()}
	if own = lastHeader(r.Headers, errorHeader+"topic"); own < 0 {
		return len(r.Headers)
	}
	text := func(name string) string {
		if i := lastHeader(r.Headers[own:], errorHeader+name); i >= 0 {
			return string(r.Headers[own+i].Value)
		}
		return ""
	}
	partition, perr := strconv.ParseInt(text("partition"), 10, 32)
	offset, oerr := strconv.ParseInt(text("offset"), 10, 64)
	if perr == nil && oerr == nil {
		n.Topic, n.Partition, n.Offset = text("topic"), int32(partition), offset
		n.ID = fmt.Sprintf("%s-%d@%d", n.Topic, partition, offset)
	}
	n.Connector, n.Stage, n.Class = text("connector.name"), text("stage"), text("class.name")
	n.Task, _ = strconv.Atoi(text("task.id"))
	n.Exception, n.Message = text("exception.class.name"), text("exception.message")
	if i := strings.LastIndex(text("exception.stacktrace"), causedBy); i >= 0 { // the root says more
		line, _, _ := strings.Cut(text("exception.stacktrace")[i+len(causedBy):], "\n")
		n.Exception, n.Message, _ = strings.Cut(line, ": ")
	}
	return own
}

const causedBy = "Caused by: "

// lastHeader returns the place of the last header of a name, -1 if there is none: records may
// bring some of the same name.
func lastHeader(headers []kgo.RecordHeader, name string) int {
	for i, h := range slices.Backward(headers) {
		if h.Key == name {
			return i
		}
	}
	return -1
}
