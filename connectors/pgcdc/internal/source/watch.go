package source

import (
	"context"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/database"
	"github.com/troupeio/troupe/connectors/pgcdc/internal/replication"
	"github.com/troupeio/troupe/connectors/pgcdc/internal/server"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/retry"
)

const (
	slotInterval  = 5 * time.Second
	risksInterval = time.Minute
)

// watch reports the retained WAL and the risks now, and keeps them current until the session ends.
func (s *session) watch(ctx context.Context) error {
	waiting, err := s.assess(ctx)
	if err != nil || !s.server.Streams {
		return err
	}
	if err := s.reportSlot(ctx); err != nil {
		return err
	}
	s.run.Go(func(ctx context.Context) error {
		for n := time.Duration(1); retry.Sleep(ctx, slotInterval); n++ {
			err := s.reportSlot(ctx)
			if err == nil && (waiting || n%(risksInterval/slotInterval) == 0) {
				waiting, err = s.assess(ctx)
			}
			// A stopping server waits for its replication connections. While the task is paused or Kafka is
			// slow, the stream is not read, and only this query can notice that.
			if database.Code(err) == "57P03" { // cannot_connect_now
				return s.server.Wrap(replication.ErrShutdown, "reading from %s", s.server)
			}
			if err != nil && ctx.Err() == nil {
				s.run.Log.Debug("The slot and the publication could not be checked", "error", err)
			}
		}
		return nil
	})
	return nil
}

func (s *session) reportSlot(ctx context.Context) error {
	slot, err := server.Get(ctx, s.shared, s.server.Slot)
	if err == nil {
		capture.SetLog(s.run.Task, slot.Log())
	}
	return err
}

// assess publishes the risks, and reports whether the task waits for a table.
func (s *session) assess(ctx context.Context) (waiting bool, err error) {
	found, err := server.Get(ctx, s.shared, s.server.Assess)
	if err != nil {
		return true, err // so that the next check comes soon
	}
	s.setRisks(found.Risks)
	if f := found.NoMatch; f != nil && f.Code == finding.NoTableMatches && s.db.sentMessage.Load() {
		found.NoMatch = nil // logical messages need no table
	}
	s.run.SetNoMatch(found.NoMatch)
	return found.NoMatch != nil, nil
}

func (s *session) setRisks(risks []connectors.Finding) {
	s.db.settings.SetRisks("publication", risks...)
}
