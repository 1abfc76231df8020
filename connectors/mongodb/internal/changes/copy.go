package changes

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"go.mongodb.org/mongo-driver/v2/mongo"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/mongodb/internal/server"
)

// Query describes the copy of one collection.
type Query struct {
	Stages []document.Doc
	// IDPath is the path of the stored _id in each result. It is "" if the stages may change the ids or their order.
	IDPath string
	NoDisk bool // forbids the server's temporary files
}

// Remaining returns the collections that a copy has not finished.
func (p *Progress) Remaining(all []Collection, wanted func(server.Namespace) bool) []Collection {
	return slices.DeleteFunc(slices.Clone(all), func(c Collection) bool {
		return c.String() < p.collection || !wanted(c.Namespace)
	})
}

// Scan is the copy of one collection.
type Scan struct {
	reader     *Reader
	cursor     *mongo.Cursor
	at         Position
	collection string
	idPath     string
	events     []Event
}

// Scan starts or continues the copy of a collection. It reads data that is at least as new as the position.
func (r *Reader) Scan(ctx context.Context, at Position, c Collection, q Query) (*Scan, error) {
	now, _, err := r.hello(ctx)
	if err != nil {
		return nil, err
	}
	if at.Time() > now+1 { // the token of an idle server is one tick ahead of it
		return nil, connectors.Retriable(errors.New("the server has not reached the copy's position yet"))
	}
	s := &Scan{reader: r, at: at, collection: c.String()}
	var stages []document.Doc
	if c.plain && q.IDPath != "" {
		if last := at.Copy.last; at.Copy.collection == s.collection && last.Type != document.Missing {
			// Unlike a query's $gt, an expression compares values of different types.
			greater := document.Of("$gt", document.ArrayOf[any]("$_id", document.Of("$literal", last)))
			stages = append(stages, document.Of("$match", document.Of("$expr", greater)))
		}
		s.idPath, stages = q.IDPath, append(stages, document.Of("$sort", document.Of("_id", 1)))
	}
	s.cursor, err = r.Query(ctx, c.Database, document.Of("aggregate", c.Collection,
		"pipeline", document.ArrayOf(append(stages, q.Stages...)...), "allowDiskUse", !q.NoDisk,
		"cursor", document.Of("batchSize", r.BatchSize), "readConcern",
		document.Of("level", "majority", "afterClusterTime", document.Long(document.Timestamp, min(at.Time(), now)))))
	if err != nil {
		return nil, err
	}
	s.cursor.SetBatchSize(int32(r.BatchSize))
	return s, nil
}

// Fetch returns the documents of one response, and none at the end. The next call reuses the slice.
func (s *Scan) Fetch(ctx context.Context) ([]Event, error) {
	clear(s.events)
	s.events = s.events[:0]
	for s.cursor.Next(ctx) {
		d := document.Doc(s.cursor.Current)
		progress := Progress{Requested: s.at.Copy.Requested, collection: s.collection}
		if id := d.Lookup(s.idPath); s.idPath != "" {
			progress.last = document.Value{Type: id.Type, Data: bytes.Clone(id.Data)}
		}
		s.at.Copy = &progress
		if s.events = append(s.events, Event{d, s.at}); s.cursor.RemainingBatchLength() == 0 {
			break
		}
	}
	return s.events, s.reader.Explain(s.cursor.Err())
}

// Close closes the cursor. s may be nil.
func (s *Scan) Close() {
	if s != nil {
		server.Release(s.cursor.Close)
	}
}
