package deadletter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// Writer writes the failed records of a task to a dead letter queue: the original key, value and headers, a [Note],
// and optionally Kafka Connect's context headers (errors.deadletterqueue.*). It is safe for concurrent use.
type Writer struct {
	Client    *kgo.Client
	Line      *kafkaclient.Line // the connections of Client; may be nil
	MaxRecord int               // see [kafkaclient.SenderConfig], as the next two
	MaxBlock  time.Duration
	Delivery  time.Duration
	Plugins   *kafkaclient.ProducerPlugins // nil: none
	Topic     string
	Context   bool // errors.deadletterqueue.context.headers.enable
	Task      connectors.TaskID
	Log       *slog.Logger
	Counters  *pipeline.Counters
	Hide      func(string) string // takes secrets out of errors; nil: there are none
	// Earlier returns the note of the dead letter that a replayed record came from; nil outside of a replay.
	Earlier func(*pipeline.Report) *Note
	Source  *SourceCodec // nil: the task is a sink
	// KeepTimestamps gives a dead letter its record's timestamp, however old (errors.deadletterqueue.timestamp).
	KeepTimestamps bool

	once   sync.Once
	queue  *kafkaclient.Sender
	mu     sync.Mutex
	lost   error       // why a report could not be written; nil: all were
	failed func(error) // ends the task; nil: it doesn't run yet
	cut    bool        // a report was written without all of its headers
	out    map[*Pending]struct{}
}

// The prefix of the headers that tell what happened.
const errorHeader = "__connect.errors."

// oldestKeptTimestamp is the age up to which a dead letter has the timestamp of its record.
const oldestKeptTimestamp = time.Minute

// Attach makes the queue the first reporter of a task's error handling.
func (d *Writer) Attach(e *pipeline.Errors) {
	e.Reporters, e.Keeps = slices.Insert(e.Reporters, 0, pipeline.Reporter(d)), d.keeps
}

// keeps reports whether the queue takes a record. If its write fails, the task fails before it passes the record.
func (d *Writer) keeps(r *pipeline.Report) bool { return r.Raw != nil || d.Source != nil }

// Report implements [pipeline.Reporter].
func (d *Writer) Report(_ context.Context, r pipeline.Report) {
	if !d.keeps(&r) {
		return
	}
	d.Counters.DLQRequests.Add(1)
	if r.Trail != nil {
		r.Trail.Letter(d.Topic)
	}
	var source *SourcePlace
	if r.Raw == nil {
		var err error
		if r.Raw, source, err = d.Source.raw(r.Record); err != nil {
			d.lose(r.Where(), fmt.Errorf("writing it as JSON: %w", err))
			return
		}
	}
	note := d.noteOf(&r, source)
	rec := kgo.Record{Topic: d.Topic, Key: r.Raw.Key, Value: r.Raw.Value, Partition: kafkaprops.AnyPartition}
	// Kafka counts retention from a record's timestamp, so an old one would shorten it. The producer then sets the
	// current time, and the note keeps the original.
	at := time.UnixMilli(r.Raw.Timestamp)
	if r.Raw.Timestamp >= 0 && (d.KeepTimestamps || time.Since(at) < oldestKeptTimestamp) {
		rec.Timestamp = at
	}
	for _, h := range r.Raw.Headers {
		rec.Headers = append(rec.Headers, kgo.RecordHeader{Key: h.Key, Value: h.Value})
	}
	rec.Headers = append(rec.Headers, note.header())
	if d.Context {
		rec.Headers = append(rec.Headers, d.contextOf(&r)...)
	}
	if err := d.Sender().Prepare(&rec); err != nil {
		d.lose(r.Where(), err)
		return
	}
	d.post(&Pending{at: note.ID, own: len(r.Raw.Headers), rec: rec,
		about: connectors.TopicPartition{Topic: r.Raw.Topic, Partition: r.Raw.Partition}, offset: r.Raw.Offset})
}

// post sends a report.
func (d *Writer) post(l *Pending) {
	l.d = d
	d.mu.Lock()
	if d.out == nil {
		d.out = make(map[*Pending]struct{})
	}
	d.out[l] = struct{}{}
	d.mu.Unlock()
	rec := l.rec
	d.Sender().Produce(&rec, l.promise)
}

// Unwritten returns the dead letters that Kafka has not acknowledged, by the partition of their original record. ok
// is false if Kafka has refused one.
func (d *Writer) Unwritten() (out map[connectors.TopicPartition][]*Pending, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	out = make(map[connectors.TopicPartition][]*Pending)
	for l := range d.out {
		out[l.about] = append(out[l.about], l)
	}
	return out, d.lost == nil
}

// Repost writes the dead letters that an earlier run of the task left unwritten, and waits for them.
func (d *Writer) Repost(ctx context.Context, letters []*Pending) error {
	letters = slices.Clone(letters)
	slices.SortFunc(letters, func(a, b *Pending) int { return cmp.Compare(a.offset, b.offset) })
	for _, l := range letters {
		d.post(&Pending{at: l.at, own: l.own, rec: l.rec, about: l.about, offset: l.offset})
	}
	return d.Flush(ctx)
}

// Sender returns the producer of the queue. It does not end with the task's context, because the task may be failing
// on the very record that it reports.
func (d *Writer) Sender() *kafkaclient.Sender {
	d.once.Do(func() {
		d.queue = kafkaclient.NewSender(context.Background(), kafkaclient.SenderConfig{Client: d.Client, Line: d.Line, Log: d.Log,
			MaxRecord: d.MaxRecord, MaxBlock: d.MaxBlock, Delivery: d.Delivery, Plugins: d.Plugins, Fail: func(err error) { d.lose("records", err) }})
	})
	return d.queue
}

// Pending is a dead letter that Kafka has not acknowledged yet.
type Pending struct {
	d   *Writer
	at  string     // the record that it is about
	own int        // headers that the record itself has; the note and the context's are behind them
	rec kgo.Record // as it was first sent; what the client has is another

	about  connectors.TopicPartition
	offset int64

	restamped bool // it has the time of its report, not its own
}

// Offset returns the offset of the failed record in its original partition.
func (l *Pending) Offset() int64 { return l.offset }

// promise hears what became of a report. One that is too large because of what tells of
// the failure is sent without: first without the stack trace, then without the context, then without the note.
func (l *Pending) promise(rec *kgo.Record, err error) {
	d := l.d
	if err == nil {
		d.mu.Lock()
		delete(d.out, l)
		d.mu.Unlock()
		return
	}
	if d.Sender().Again(rec, err, l.promise) {
		return
	}
	if errors.Is(err, kerr.InvalidTimestamp) && !l.restamped {
		// Topics from before Kafka 4 take any time, new ones none that is an hour ahead.
		l.restamped = true
		if d.Context {
			rec.Headers = slices.Insert(slices.Clone(rec.Headers), min(l.own+1, len(rec.Headers)), kgo.RecordHeader{Key: errorHeader + "timestamp", Value: strconv.AppendInt(nil, rec.Timestamp.UnixMilli(), 10)})
		}
		d.Log.Warn("the dead letter queue does not take a record's timestamp; the record is written with the present time", "topic", d.Topic, "record", l.at, "timestamp", rec.Timestamp.UnixMilli())
		rec.Timestamp = time.Now()
		d.Sender().Resend(rec, l.promise)
		return
	}
	if kafkaclient.TooLarge(err) && len(rec.Headers) > l.own {
		switch last := len(rec.Headers) - 1; {
		case rec.Headers[last].Key == errorHeader+"exception.stacktrace":
			rec.Headers = rec.Headers[:last]
		case last > l.own:
			rec.Headers = rec.Headers[:l.own+1]
		default:
			rec.Headers = rec.Headers[:l.own]
		}
		d.warn(l.at)
		d.Sender().Resend(rec, l.promise)
		return
	}
	d.lose("record "+l.at, kafkaclient.ProduceError(rec, err))
}

// warn says once that reports lack headers.
func (d *Writer) warn(at string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.cut {
		d.cut = true
		d.Log.Warn("a record is too large for the dead letter queue with the headers that tell of its failure; it and others like it are written without the stack trace, or without any of them. A larger max.message.bytes of the topic and producer.override.max.request.size keep them",
			"topic", d.Topic, "record", at)
	}
}

// lose ends the task, because a record would be neither where it belongs nor in the queue.
// Its offset is not committed.
func (d *Writer) lose(what string, err error) {
	d.Counters.DLQFailures.Add(1)
	target := "sink"
	if d.Source != nil {
		target = "topic"
	}
	err = &connectors.Error{JavaClass: connectors.ConnectException, Class: kafkaclient.ClassOfOwn(err), Cause: err,
		Msg: fmt.Sprintf("Could not produce message to dead letter queue. topic=%s. The task ends, so that %s is not lost: it would be in neither the %s nor the queue", d.Topic, what, target)}
	d.mu.Lock()
	if d.lost == nil {
		d.lost = err
	}
	failed := d.failed
	d.mu.Unlock()
	d.Log.Error("a report to the dead letter queue failed", "err", err)
	if failed != nil {
		failed(err)
	}
}

// OnLoss sets the function that is called when a dead letter cannot be written. d may be nil.
func (d *Writer) OnLoss(failed func(error)) {
	if d == nil {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failed = failed
}

// Written returns how many dead letters Kafka has acknowledged.
func (d *Writer) Written() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.Counters.DLQRequests.Load() - int64(len(d.out))
}

// Idle reports whether all dead letters are written. It is true for a nil Writer.
func (d *Writer) Idle() bool {
	if d == nil {
		return true
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.lost == nil && len(d.out) == 0
}

// Flush waits until all dead letters are written. It fails if one could not be written.
func (d *Writer) Flush(ctx context.Context) error {
	if err := d.Sender().Flush(ctx); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.lost
}

// Abort closes the client and drops the unwritten dead letters.
func (d *Writer) Abort() {
	d.Line.Cut()
	d.Sender().Close()
}

// Close flushes, for five seconds at most, and closes the client.
func (d *Writer) Close() {
	if d == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if err := d.Flush(ctx); err != nil {
		d.Log.Error("reports to the dead letter queue are lost", "topic", d.Topic, "err", err)
	}
	d.Line.Release()
	d.Sender().Close()
}
