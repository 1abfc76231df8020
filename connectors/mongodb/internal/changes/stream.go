package changes

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/mongodb/internal/server"
	"github.com/troupeio/troupe/internal/advice"
)

const (
	splitStage = "$changeStreamSplitLargeEvent"
	// markInterval is the time between two refreshes of a position's marks.
	markInterval = time.Minute
	// unknownStage is the error of a server that lacks splitStage.
	unknownStage = 40324
)

// Stream is an open change stream.
type Stream struct {
	reader    *Reader
	cursor    *mongo.ChangeStream
	at        Position
	pipeline  string            // the hash for new positions
	split     bool              // an event has exceeded 16 MB
	fragments *document.Builder // nil between events
	opened    int64             // a cluster time
	reopened  Token             // the start of the cursor after the last invalidation
	marked    time.Time
	events    []Event

	drops           dropCursor
	emptied, filled []string // see [Stream.Unsent]
}

// Open starts a stream after a position. See [IsLost].
func (r *Reader) Open(ctx context.Context, at Position) (_ *Stream, err error) {
	if at.Copy, at.drops = nil, cmp.Or(at.drops, at.Time()); r.PipelineSetting == "" {
		at.drops = 0
	}
	s := &Stream{reader: r, at: at, split: slices.ContainsFunc(r.Pipeline, IsSplitStage)}
	if s.opened, _, err = r.hello(ctx); err != nil {
		return nil, err
	}
	if err := r.checkMarks(ctx, at.marks); err != nil {
		return nil, err
	}
	if err := s.open(ctx, nil); err != nil {
		return nil, err
	}
	return s, nil
}

// IsSplitStage reports whether a stage splits large events. The stream adds that stage itself when it needs it.
func IsSplitStage(stage document.Doc) bool { return stage.Get(splitStage).Type != document.Missing }

// open replaces the cursor. The server resumes after a token only if the stream returns the token's event again. Where
// that is uncertain, the cursor starts at the token's time, and [Stream.add] drops the events up to the token.
func (s *Stream) open(ctx context.Context, after Token) (err error) {
	r := s.reader
	s.Close()
	stages := slices.DeleteFunc(slices.Clone(r.Pipeline), IsSplitStage)
	s.pipeline, s.fragments = "", nil
	if s.split {
		stages = append(stages, document.Of(splitStage, document.Of()))
	} else if r.PipelineSetting == "" || r.FullDocument == "" && r.PreImage == "" {
		s.pipeline = fmt.Sprintf("%08x", crc32.ChecksumIEEE(fmt.Append(nil, r.Scope, stages, r.Expanded, r.Collation)))
	}
	o := r.streamOptions()
	switch {
	case after != nil:
		o.SetStartAfter(bson.Raw(after))
	case s.pipeline != "" && s.pipeline == s.at.pipeline:
		o.SetStartAfter(bson.Raw(s.at.Token))
	default:
		o.SetStartAtOperationTime(timestamp(s.at.Time()))
	}
	if s.cursor, err = r.watch(ctx, stages, o); err != nil {
		return s.recover(ctx, err)
	}
	return nil
}

func (o *Options) streamOptions() *options.ChangeStreamOptionsBuilder {
	b := options.ChangeStream().SetBatchSize(int32(o.BatchSize)).SetMaxAwaitTime(min(o.Await, MaxAwait))
	if o.FullDocument != "" {
		b.SetFullDocument(options.FullDocument(o.FullDocument))
	}
	if o.PreImage != "" {
		b.SetFullDocumentBeforeChange(options.FullDocument(o.PreImage))
	}
	if o.Expanded {
		b.SetShowExpandedEvents(true)
	}
	if o.Collation != nil {
		b.SetCollation(*o.Collation)
	}
	return b
}

// recover returns nil if it has opened a cursor that avoids the error.
func (s *Stream) recover(ctx context.Context, err error) error {
	at := time.Unix(s.at.Time()>>32, 0).UTC().Format(time.RFC3339)
	switch code := server.Code(err); {
	case code == server.TooLarge && !s.split:
		s.split = true
		return s.open(ctx, nil)
	case code == server.TooLarge, code == unknownStage && s.split:
		return advice.With(s.reader.Explain(err), advice.BadRecord, advice.Restart("An event exceeds 16 MB. Upgrade "+
			"to MongoDB 6.0.9 or later, or remove large fields with a $project stage in the pipeline."))
	case code == server.HistoryLost:
		return lost("the oplog no longer reaches back to %s", at)
	case code != server.TokenNotFound, strings.Contains(err.Error(), "modified by the pipeline"):
	case s.pipeline == "": // the driver has resumed by itself, at an event that the stream no longer returns
		return connectors.Retriable(err)
	default:
		return lost("the oplog lacks the event of %s, as after a restore from a backup", at)
	}
	return s.reader.explainStream(err)
}

// Fetch returns the events of one response, which may have none. The next call reuses the slice. After an error the
// stream must be closed.
func (s *Stream) Fetch(ctx context.Context) ([]Event, error) {
	if err := s.refreshMarks(ctx); err != nil {
		return nil, err
	}
	clear(s.events)
	s.events, s.emptied, s.filled = s.events[:0], nil, nil
	if err := s.pollDrops(ctx); err != nil {
		return nil, err
	}
	for s.cursor.TryNext(ctx) {
		if s.add(document.Doc(s.cursor.Current)); s.cursor.RemainingBatchLength() == 0 {
			break
		}
	}
	if len(s.events) > 0 {
		return s.events, nil
	}
	if err := s.cursor.Err(); err != nil {
		return nil, s.recover(ctx, err)
	}
	token := Token(s.cursor.ResumeToken())
	if s.fragments == nil {
		s.advance(token)
	}
	if s.cursor.ID() == 0 { // a drop or a rename has invalidated the stream
		return nil, s.reopen(ctx, token)
	}
	return nil, nil
}

// reopen continues after an invalidation. If the pipeline removes that event, MongoDB 5.0 closes the cursor at an
// earlier token, again and again. A cursor without the pipeline then supplies the event's token.
func (s *Stream) reopen(ctx context.Context, last Token) error {
	if bytes.Equal(last, s.reopened) {
		stages := []document.Doc{document.Of("$match", document.Of("operationType", "invalidate"))}
		cursor, err := s.reader.watch(ctx, stages, options.ChangeStream().SetStartAfter(bson.Raw(last)))
		if err != nil {
			return s.recover(ctx, err)
		}
		defer server.Release(cursor.Close)
		if !cursor.Next(ctx) {
			return s.reader.Explain(cursor.Err())
		}
		last = Token(document.Doc(cursor.Current).Get("_id").Doc())
	}
	s.reopened = bytes.Clone(last)
	return s.open(ctx, s.reopened)
}

func (s *Stream) refreshMarks(ctx context.Context) (err error) {
	age := time.Since(s.marked)
	if age > markInterval || s.at.marks == nil && len(s.events) > 0 && age > time.Second {
		s.marked = time.Now()
		s.at.marks, err = s.reader.mark(ctx)
	}
	return err
}

// advance reports whether a token has moved the position.
func (s *Stream) advance(token Token) bool {
	if !token.after(s.at.Token) {
		return false
	}
	s.at.Token, s.at.pipeline = bytes.Clone(token), s.pipeline
	return true
}

func (s *Stream) add(event document.Doc) {
	if s.split {
		event = s.join(event)
	}
	if event != nil && s.advance(Token(event.Get("_id").Doc())) {
		s.events = append(s.events, Event{event, s.at})
		if s.reader.PipelineSetting == "" {
			s.noteUnsent(event)
		}
	}
}

// join returns nil for all fragments of an event but the last, whose token the whole event gets.
func (s *Stream) join(event document.Doc) document.Doc {
	split := event.Get("splitEvent").Doc()
	if split == nil {
		s.fragments = nil
		return event
	}
	if s.fragments == nil || split.Get("fragment").Int() == 1 {
		s.fragments = &document.Builder{}
		s.fragments.Add("_id", event.Get("_id"))
	}
	for name, v := range event.All() {
		if name != "_id" && name != "splitEvent" {
			s.fragments.Add(name, v)
		}
	}
	if split.Get("fragment").Int() < split.Get("of").Int() {
		return nil
	}
	whole := s.fragments.Doc().With("_id", event.Get("_id"))
	s.fragments = nil
	return whole
}

// Position returns the position after the fetched events. It also advances while only other collections change.
func (s *Stream) Position() Position { return s.at }

// CaughtUp reports whether the last fetch had no event, and the stream has passed the time of its start.
func (s *Stream) CaughtUp() bool {
	return len(s.events) == 0 && s.fragments == nil && s.at.Time() >= s.opened &&
		(s.at.drops == 0 || s.at.drops >= s.opened)
}

// Close closes the cursors. s may be nil.
func (s *Stream) Close() {
	if s != nil && s.cursor != nil {
		server.Release(s.cursor.Close)
		s.cursor = nil
		s.drops.close()
	}
}
