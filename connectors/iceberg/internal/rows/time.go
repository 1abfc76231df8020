package rows

import (
	"errors"
	"math"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/connectors/internal/logical"
)

// The days from 1970 to the years 1 and 10000. A number without a unit that lies outside has probably another unit.
const firstDay, endDay = -719_162, 2_932_897

// moment reads a date or a time. A number without a unit is days in a date column, and otherwise milliseconds.
func (n *node) moment(s *data.Schema, v data.Value) (logical.Moment, error) {
	if s != n.source {
		if n.source, n.readTime = s, nil; s != nil {
			n.readTime = logical.TimeReaderOf(s)
		}
	}
	const dayMillis = logical.DaySeconds * 1000
	switch k, count := n.Type.Kind, v.Int(); {
	case n.readTime != nil:
		return n.readTime(v)
	case v.Kind() == data.KindString:
		return logical.ReadISO(v)
	case v.Kind() == data.KindDate:
		return logical.Counted(count, 1e3, k != meta.Time, false), nil
	case !isInteger(v):
		return logical.Moment{}, errType
	case k == meta.Date && firstDay <= count && count < endDay:
		return logical.Moment{Sec: count * logical.DaySeconds, Date: true}, nil
	case k != meta.Date && firstDay*dayMillis <= count && count < endDay*dayMillis:
		return logical.Counted(count, 1e3, k != meta.Time, false), nil
	}
	return logical.Moment{}, errors.New("the number lies outside of the years 1 to 9999; without a schema that " +
		"names the unit, a date counts days and a timestamp milliseconds")
}

func (n *node) toTime(s *data.Schema, v data.Value) (meta.Value, error) {
	m, err := n.moment(s, v)
	switch k := n.Type.Kind; {
	case err != nil:
	case m.Date == (k == meta.Time):
		err = errType
	case m.East != 0 && k != meta.TimestampTZ && k != meta.TimestampTZNanos:
		err = errors.New("the value has a UTC offset, which the column cannot store")
	case k == meta.Date:
		return toDays(m)
	case k != meta.Time:
		return toTicks(m, k.TicksPerSecond())
	case m.Sec < 0 || m.Sec >= logical.DaySeconds:
		err = errRange
	default:
		return toTicks(m, 1e6)
	}
	return meta.Value{}, err
}

func toDays(m logical.Moment) (meta.Value, error) {
	days := m.Sec / logical.DaySeconds
	switch {
	case m.Sec%logical.DaySeconds != 0 || m.Nanos != 0:
		return meta.Value{}, errInexact
	case days != int64(int32(days)):
		return meta.Value{}, errRange
	}
	return meta.Integer(days), logical.InfiniteDay(days)
}

func toTicks(m logical.Moment, perSecond int64) (meta.Value, error) {
	seconds, tick := m.Sec-m.East, 1e9/perSecond
	switch {
	case seconds >= math.MaxInt64/perSecond || seconds < math.MinInt64/perSecond:
		return meta.Value{}, errRange
	case m.Nanos%tick != 0:
		return meta.Value{}, errInexact
	}
	return meta.Integer(seconds*perSecond + m.Nanos/tick), nil
}
