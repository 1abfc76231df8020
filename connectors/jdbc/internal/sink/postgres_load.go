package sink

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/troupeio/troupe/codec/data"
)

// leastLoad is the number of rows from which COPY makes up for its additional round trips.
const leastLoad = 200

// loader is an upsert that has a faster form for rows that are probably new.
type loader interface {
	forNewRows() statement
}

// postgresLoad writes a snapshot's rows with COPY, which costs the server less than half of an upsert. After it has
// met an existing row, it only upserts.
type postgresLoad struct {
	upsert   *postgresStatement
	conflict bool
}

func (s *postgresStatement) forNewRows() statement {
	if s.copyText == "" || s.mode != "upsert" {
		return s
	}
	return &postgresLoad{upsert: s}
}

func (l *postgresLoad) run(ctx context.Context, records []*data.Record) (int64, error) {
	s := l.upsert
	if l.conflict || len(records) < leastLoad {
		return s.run(ctx, records)
	}
	if err := s.p.begin(ctx); err != nil {
		return 0, err
	}
	// The upsert of the first row fails unless the key has a unique index, without which COPY could write duplicates.
	n, err := s.run(ctx, records[:1])
	if err != nil {
		return 0, err
	}
	s.p.queue.add("SAVEPOINT troupe_load", "", nil, 0)
	flushed, err := s.p.flush(ctx)
	if err != nil {
		return 0, err
	}
	rest, err := l.copyOrUpsert(ctx, records[1:])
	return n + flushed + rest, err
}

// copyOrUpsert writes rows, and releases the savepoint.
func (l *postgresLoad) copyOrUpsert(ctx context.Context, records []*data.Record) (int64, error) {
	const uniqueViolation = "23505"
	s := l.upsert
	n, err := s.copy(ctx, records)
	if err == nil {
		return n, s.p.exec(ctx, "RELEASE troupe_load")
	}
	if e, ok := errors.AsType[*pgconn.PgError](err); !ok || e.Code != uniqueViolation {
		return 0, err
	}
	l.conflict = true
	if err := s.p.exec(ctx, "ROLLBACK TO troupe_load; RELEASE troupe_load"); err != nil {
		return 0, err
	}
	return s.run(ctx, records)
}
