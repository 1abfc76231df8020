package debezium

import (
	"context"
	"slices"

	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/internal/cdc/signal"
	"github.com/troupeio/troupe/connectors/internal/cdc/snapshot"
	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/mongodb/internal/changes"
	"github.com/troupeio/troupe/connectors/mongodb/internal/server"
	"github.com/troupeio/troupe/internal/capture"
)

// selection returns the kind of the current snapshot, and the test for its collections.
func (s *session) selection() (kind string, wanted func(server.Namespace) bool) {
	if requested := s.at.Copy.Requested; requested != nil {
		return capture.Blocking, func(n server.Namespace) bool {
			return s.options.Selects(n) && slices.Contains(requested, n.String())
		}
	}
	only := s.settings.Patterns("snapshot.include.collection.list")
	return capture.Initial, func(n server.Namespace) bool {
		return s.options.Selects(n) && (only == nil || only.Match(n.String()))
	}
}

// whole returns the subjects of the losses that the current snapshot cures.
func (s *session) whole(all []changes.Collection) (names []string) {
	_, wanted := s.selection()
	complete := true
	for _, c := range all {
		if wanted(c.Namespace) && s.queries[c.String()] == nil {
			names = append(names, c.String())
		} else if s.options.Selects(c.Namespace) {
			complete = false
		}
	}
	if complete {
		names = append(names, cdc.AllTables)
	}
	return names
}

// beginSnapshot puts a snapshot into the position. requested is nil for the first one.
func (s *session) beginSnapshot(requested []string, all []changes.Collection) {
	s.at.Copy = &changes.Progress{Requested: requested}
	s.repairs = s.repairs.Begin(s.run, capture.Blocking, s.whole(all)...)
	s.run.Emitter.SetExtra(s.repairs)
}

// Snapshot implements [cdc.Session]. It finishes the snapshot of the position.
func (s *session) Snapshot(ctx context.Context, _ cdc.Plan) error {
	s.copying.Store(true)
	defer s.copying.Store(false)
	all, err := s.reader.Collections(ctx)
	if err != nil {
		return err
	}
	kind, wanted := s.selection()
	remaining := s.at.Copy.Remaining(all, wanted)
	var tables []snapshot.Table
	for _, id := range tableIDs(remaining) {
		tables = append(tables, snapshot.Table{ID: id})
	}
	var held heldDocument
	read := func(i int, count func(int)) error {
		if err := s.read(ctx, remaining[i], &held, count); err != nil || i < len(remaining)-1 {
			return err
		}
		return s.release(&held, "last")
	}
	if err := snapshot.InSequence(s.run, kind, tables, read); err != nil {
		return err
	}
	s.repairs = s.repairs.Finish(capture.Blocking, s.whole(all)...)
	s.run.Emitter.SetExtra(s.repairs)
	s.at.Copy = nil
	return s.run.Emitter.Checkpoint(s.position())
}

// heldDocument waits until it is known whether it is the snapshot's last.
type heldDocument struct {
	changes.Event
	of *collection // nil before the first
}

func (s *session) release(h *heldDocument, marker string) error {
	if h.of == nil {
		return nil
	}
	return s.emit(h.of, &change{op: cdc.Read, marker: marker, id: h.Doc.Get("_id"), after: h.Doc}, h.Event)
}

func (s *session) read(ctx context.Context, from changes.Collection, held *heldDocument, count func(int)) error {
	q := changes.Query{IDPath: "_id"}
	if query := s.queries[from.String()]; query != nil {
		q.Stages = []document.Doc{document.Of("$match", query)}
	}
	scan, err := s.reader.Scan(ctx, s.at, from, q)
	if err != nil {
		return err
	}
	defer scan.Close()
	for c := s.collection(document.Of("db", from.Database, "coll", from.Collection).Value()); ; {
		events, err := s.fetch(ctx, scan.Fetch)
		if err != nil || len(events) == 0 {
			return err
		}
		for _, e := range events {
			if err := s.release(held, "true"); err != nil {
				return err
			}
			*held = heldDocument{e, c}
		}
		count(len(events))
	}
}

// request asks the session's goroutine for a snapshot.
type request struct {
	tables   signal.Tables
	accepted chan []string // gets the selected collections once the request is stored
}

// signal handles a request of the REST API. Every snapshot pauses the stream, whichever type the request names.
func (s *session) signal(ctx context.Context, given capture.Signal) (none capture.Response, _ error) {
	parsed, err := signal.Parse(given)
	switch {
	case given.Type != capture.ExecuteSnapshot || parsed.Conditions != nil || parsed.SurrogateKey != "":
		return none, capture.Refuse("MongoDB's connector takes only execute-snapshot, without conditions or a key")
	case err != nil:
		return none, capture.Refuse("%w", err)
	case s.copying.Load():
		return none, capture.Conflict("a snapshot is still running")
	}
	r := request{parsed.Tables, make(chan []string, 1)}
	for requests := s.requests; ; {
		select {
		case requests <- r:
			requests = nil
		case names := <-r.accepted:
			if names == nil {
				return none, capture.Refuse("data-collections matches no captured collection")
			}
			return capture.Response{Message: "The stream pauses for a blocking snapshot.", Tables: names}, nil
		case <-ctx.Done():
			return none, ctx.Err()
		}
	}
}

func (s *session) accept(ctx context.Context, r request) error {
	all, err := s.reader.Collections(ctx)
	var names []string
	for _, c := range all {
		if s.options.Selects(c.Namespace) && r.tables.Index(c.String()) >= 0 {
			names = append(names, c.String())
		}
	}
	if names != nil {
		s.beginSnapshot(names, all)
		err = s.store(ctx)
	}
	if err == nil {
		r.accepted <- names
	}
	return err
}
