package groups

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/mirror/internal/flow"
	"github.com/troupeio/troupe/connectors/mirror/internal/offsetmap"
	"github.com/troupeio/troupe/internal/mirroring"
)

const (
	// searchBytes bounds the records that one search reads at the target.
	searchBytes = 16 << 20
	// lookBack is how many offsets before the end of a log are searched for its last record.
	lookBack = 1000
)

// translation is a downstream offset that skips no record.
type translation struct {
	down     int64
	accuracy mirroring.Accuracy
}

// searchKey identifies the inputs of a search, for the cache.
type searchKey struct {
	tp    connectors.TopicPartition
	ids   offsetmap.IDs
	up    int64
	place offsetmap.Place
}

// mapping translates the offsets of one partition.
type mapping struct {
	flow flow.Flow
	flow.Logs
	runs  offsetmap.Map
	paged bool // see [offsetmap.Store.Map]
}

// find returns a place within the target's log.
func (m *mapping) find(up int64) offsetmap.Place {
	place := m.runs.Find(up)
	place.Down = max(place.Down, m.Target.Start)
	return place
}

// hasExpired reports whether the target has deleted a record from an offset on that the source still has.
func (m *mapping) hasExpired(up int64) bool {
	up = max(up, m.Source.Start)
	for _, r := range m.runs {
		if r.Down >= m.Target.Start {
			break
		}
		if r.Len > 0 && r.Up+min(r.Len, m.Target.Start-r.Down) > up {
			return true
		}
	}
	return false
}

// search resolves an offset in an unknown stretch, by finding the source's record at the target.
func (m *mapping) search(ctx context.Context, up int64, place offsetmap.Place) (translation, error) {
	bound := translation{place.Down, mirroring.Approximate}
	if up > m.Source.End || up < m.Source.Start && place.Down < min(place.Limit, m.Target.End) {
		return bound, nil // the target may have records that the source no longer has
	}
	next, err := m.flow.Source.Read(m.Source, up, m.Source.End).Next(ctx)
	if err != nil {
		return bound, err
	}
	if next != nil {
		if known := m.find(next.Offset); known.Exact {
			return translation{known.Down, mirroring.Exact}, nil
		}
		place.Limit = m.find(next.Offset).Limit
		return m.match(ctx, next, place, 0)
	}
	from := max(place.Up, up-lookBack)
	last, err := m.lastRecord(ctx, from, up)
	if last != nil {
		return m.match(ctx, last, place, 1)
	}
	if from == place.Up && from >= m.Source.Start && len(m.runs) > 0 ||
		place.Down == m.Target.End && from <= m.Source.Start {
		bound.accuracy = mirroring.Exact // no record lies between the bound and the offset
	}
	return bound, err
}

func (m *mapping) lastRecord(ctx context.Context, from, to int64) (last *kgo.Record, _ error) {
	for cursor := m.flow.Source.Read(m.Source, from, to); ; {
		r, err := cursor.Next(ctx)
		if err != nil {
			return nil, err
		} else if r == nil {
			return last, nil
		}
		last = r
	}
}

// match returns the offset of the first copy of a record, plus step. The result is approximate if the record has no
// copy, or an identical neighbour.
func (m *mapping) match(ctx context.Context, original *kgo.Record, place offsetmap.Place, step int64,
) (translation, error) {
	result, from := translation{place.Down, mirroring.Approximate}, place.Down
	if timestamp := original.Timestamp.UnixMilli(); timestamp >= 0 {
		first, err := m.flow.Target.OffsetAt(ctx, m.Target, timestamp)
		if err != nil || first < 0 {
			return result, err
		}
		from = max(from, first)
	}
	cursor := m.flow.Target.Read(m.Target, from, place.Limit)
	for read := 0; read < searchBytes; {
		r, err := cursor.Next(ctx)
		if r == nil {
			return result, err
		}
		read += len(r.Key) + len(r.Value) + 16
		found, sameTime := result.accuracy == mirroring.Exact, r.Timestamp.Equal(original.Timestamp)
		switch same := sameTime && flow.SameContent(original, r); {
		case found && same:
			return translation{result.down, mirroring.Approximate}, nil
		case found && !sameTime:
			return result, nil
		case same:
			result = translation{r.Offset + step, mirroring.Exact}
		}
	}
	return result, nil
}
