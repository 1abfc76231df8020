package changes

import (
	"context"
	"strings"
	"time"

	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/mongodb/internal/server"
)

// dropInterval is the time between two requests of a [dropCursor].
const dropInterval = 500 * time.Millisecond

// The reasons for the results of [Stream.Unsent].
const (
	BecauseEmptied = "the collection was dropped, renamed or replaced"
	BecauseFilled  = "another collection was renamed to it"
)

// Unsent returns the captured collections that were emptied or filled without an event for each document. It covers
// the last fetch, so the caller must report them before it stores a position of that fetch.
func (s *Stream) Unsent() (emptied, filled []string) { return s.emptied, s.filled }

func (s *Stream) noteUnsent(event document.Doc) {
	if kind := event.Get("operationType").Str(); kind != "drop" && kind != "rename" {
		return
	}
	from := NamespaceOf(event.Get("ns"))
	if s.reader.streams(from) && !strings.HasPrefix(from.Collection, "tmp.agg_out.") {
		s.emptied = append(s.emptied, from.String())
	}
	if to := NamespaceOf(event.Get("to")); s.reader.streams(to) { // it may have replaced a collection
		s.emptied, s.filled = append(s.emptied, to.String()), append(s.filled, to.String())
	}
}

// dropCursor is a second change stream for the drops and renames, which a user's pipeline can remove or reshape. It
// has its own time in each [Position], so neither stream has to keep pace with the other.
type dropCursor struct {
	cursor *mongo.ChangeStream // nil until the next request opens it
	polled time.Time
}

func (d *dropCursor) close() {
	if d.cursor != nil {
		server.Release(d.cursor.Close)
		d.cursor = nil
	}
}

// pollDrops reads the drop cursor if the stream needs one, and a request is due.
func (s *Stream) pollDrops(ctx context.Context) error {
	if s.reader.PipelineSetting == "" || time.Since(s.drops.polled) < dropInterval {
		return nil
	}
	err := s.readDrops(ctx)
	if s.drops.polled = time.Now(); server.Code(err) == server.HistoryLost { // the main cursor detects a gap
		s.drops.close()
		s.at.drops = s.at.Time()
		return nil
	}
	return s.reader.Explain(err)
}

func (s *Stream) readDrops(ctx context.Context) (err error) {
	d := &s.drops
	if d.cursor == nil {
		kinds := document.Of("operationType", document.Of("$in", document.ArrayOf("drop", "rename", "invalidate")))
		d.cursor, err = s.reader.watch(ctx, []document.Doc{document.Of("$match", kinds)},
			options.ChangeStream().SetStartAtOperationTime(timestamp(s.at.drops)).SetMaxAwaitTime(time.Millisecond))
		if err != nil {
			return err
		}
	}
	for d.cursor.TryNext(ctx) {
		event := document.Doc(d.cursor.Current)
		s.noteUnsent(event)
		s.at.drops = event.Get("clusterTime").Int() + 1
	}
	if err := d.cursor.Err(); err != nil {
		return err
	}
	if s.at.drops = max(s.at.drops, Token(d.cursor.ResumeToken()).time()); d.cursor.ID() == 0 {
		d.close()
	}
	return nil
}
