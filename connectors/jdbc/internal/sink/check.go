package sink

import (
	"context"
	"errors"
	"log/slog"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/database"
	"github.com/troupeio/troupe/connectors/internal/database/sqlitedb"
)

// TableProblem is a reason why a task would fail on the records of a topic.
type TableProblem struct {
	Topic string
	// Table is the missing table. It is empty if the settings give no usable name for one.
	Table string
	// Message is the cure for a missing table, and otherwise the cause too.
	Message string
}

// CheckTables connects, and looks up the table of each topic as a task does. topics are the names that the task
// sees, after any transforms. An error means that the database could not be asked.
func CheckTables(ctx context.Context, c Config, topics []string) ([]TableProblem, error) {
	s, err := newTrialSession(&c)
	if err != nil {
		return nil, err
	}
	t := newTables(&c, s, slog.New(slog.DiscardHandler), new(findings))
	defer s.close()
	if err := s.connect(ctx); err != nil {
		return nil, err
	}
	var problems []TableProblem
	for _, topic := range topics {
		d, err := t.target(topic)
		if err == nil {
			err = t.look(ctx, d)
		}
		var refused *connectors.Error
		switch {
		case err == nil && d.table == nil, database.NoTable(err):
			problems = append(problems, TableProblem{topic, d.name.String(), noTableCure(d.name)})
		case errors.As(err, &refused) && refused.Class == connectors.Configuration:
			problems = append(problems, TableProblem{topic, "", refused.Error()})
		case transient(err):
			return nil, err
		}
	}
	return problems, nil
}

// newTrialSession is [newSession] for a check, which must not create an SQLite file.
func newTrialSession(c *Config) (_ session, err error) {
	if c.Server, err = sqlitedb.Trial(c.Server); err != nil {
		return nil, err
	}
	return newSession(c)
}
