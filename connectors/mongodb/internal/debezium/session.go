package debezium

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/mongodb/internal/changes"
	"github.com/troupeio/troupe/internal/advice"
)

// session implements [cdc.Session]. Its goroutine owns all fields except requests and copying.
type session struct {
	*database
	run     *cdc.Run
	reader  changes.Reader
	filters string
	at      changes.Position // after the emitted records
	repairs cdc.Repairs

	known       []cdc.TableID
	collections map[string]*collection // by the BSON of an event's ns; nil for one that is not captured
	texts       document.Texts

	requests chan request
	copying  atomic.Bool
}

// Connect implements [cdc.Database].
func (db *database) Connect(_ context.Context, r *cdc.Run) (cdc.Session, error) {
	client, err := db.server.Connect()
	if err != nil {
		return nil, err
	}
	return &session{database: db, run: r, reader: changes.Reader{Client: client, Options: db.options},
		filters: filtersText(db.settings), repairs: r.Repairs(), collections: map[string]*collection{},
		requests: make(chan request)}, nil
}

// Close implements [cdc.Session].
func (s *session) Close() { s.reader.Close() }

func (s *session) position() *position { return &position{Position: s.at, filters: s.filters} }

// Inspect implements [cdc.Session].
func (s *session) Inspect(ctx context.Context) (state cdc.State, err error) {
	if s.run.Offset == nil {
		return state, nil
	}
	if s.at, err = checkOffset(ctx, &s.reader, s.run.Offset); err == nil {
		err = s.gap
	}
	if state.InSnapshot = inFirstSnapshot(s.at); changes.IsLost(err) {
		state.Gap, err = advice.With(err, advice.LostPosition, cureSnapshot), nil
	}
	return state, err
}

// Tables implements [cdc.Session].
func (s *session) Tables(ctx context.Context) ([]cdc.TableID, error) {
	all, err := s.reader.Collections(ctx)
	return tableIDs(all), err
}

// Prepare implements [cdc.Session].
func (s *session) Prepare(ctx context.Context, p cdc.Plan) error {
	all, err := s.reader.Collections(ctx)
	if err != nil {
		return err
	}
	if err := s.run.Guard(len(new(changes.Progress).Remaining(all, s.options.Selects))); err != nil {
		return err
	}
	s.known = tableIDs(all)
	s.reportMatches()
	s.settings.SetRisks("views", s.options.Unwatched(all)...)
	if p.Fresh {
		return s.start(ctx, p, all)
	}
	s.run.Emitter.SetExtra(s.repairs)
	return s.reportAdded(ctx, all)
}

// start takes and stores a new position.
func (s *session) start(ctx context.Context, p cdc.Plan, all []changes.Collection) (err error) {
	if s.at, err = s.reader.Now(ctx); err != nil {
		return err
	}
	if start := s.settings.Values.Long("capture.start.op.time"); p.Data {
		s.beginSnapshot(nil, all)
	} else if start > 0 {
		s.at.Token, s.at.Start = nil, start
	}
	s.gap = nil
	return s.store(ctx)
}

// store waits until the position is durable. After a crash, a snapshot with a later token would miss deletes.
func (s *session) store(ctx context.Context) error {
	if err := s.run.Emitter.Checkpoint(s.position()); err != nil {
		return err
	}
	return s.run.AwaitCheckpoint(ctx)
}

func (s *session) reportMatches() {
	s.run.SetNoMatch(s.settings.NoMatch(s.known))
	s.settings.SetRisks("filters", s.settings.UnusedPatterns(s.known)...)
}

// Stream implements [cdc.Session].
func (s *session) Stream(ctx context.Context) (err error) {
	s.run.OnSignal(s.signal)
	for err == nil {
		if s.at.Copy != nil {
			err = s.Snapshot(ctx, cdc.Plan{})
		} else {
			err = s.follow(ctx)
		}
	}
	if changes.IsLost(err) { // the next connection applies snapshot.mode to it
		s.gap = err
		return connectors.Retriable(err)
	}
	return err
}

// follow emits changes until a snapshot is requested.
func (s *session) follow(ctx context.Context) error {
	stream, err := s.reader.Open(ctx, s.at)
	if err != nil {
		return err
	}
	defer stream.Close()
	for err == nil && s.at.Copy == nil {
		select {
		case r := <-s.requests:
			err = s.accept(ctx, r)
		default:
			err = s.step(ctx, stream)
		}
	}
	return err
}

// fetch releases the emitter while it waits for the server.
func (s *session) fetch(ctx context.Context,
	from func(context.Context) ([]changes.Event, error)) (events []changes.Event, err error) {
	err = s.run.Emitter.Wait(func() (err error) {
		events, err = from(ctx)
		return err
	})
	return events, err
}

func (s *session) step(ctx context.Context, stream *changes.Stream) error {
	events, err := s.fetch(ctx, stream.Fetch)
	if err != nil {
		return err
	}
	if err := s.reportUnsent(ctx, stream); err != nil {
		return err
	}
	for _, event := range events {
		if err := s.emitChange(event); err != nil {
			return err
		}
	}
	s.run.Emitter.CaughtUp(stream.CaughtUp())
	if at := stream.Position(); !slices.Equal(at.Token, s.at.Token) {
		s.at = at
		return s.run.Emitter.Idle(s.position())
	}
	return nil
}

func (s *session) reportUnsent(ctx context.Context, stream *changes.Stream) error {
	emptied, filled := stream.Unsent()
	if emptied == nil {
		return nil
	}
	for _, name := range emptied {
		s.run.Skipped(name, cdc.Delete, changes.BecauseEmptied)
	}
	for _, name := range filled {
		s.needsSnapshot(name, changes.BecauseFilled)
	}
	return s.run.AwaitLosses(ctx) // otherwise they appear only with the next batch
}
