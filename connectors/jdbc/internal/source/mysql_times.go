package source

import (
	"database/sql/driver"
	"errors"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/calendar"
)

var (
	errNoDate   = errors.New("it is not a valid date")
	errZeroDate = errors.New("it is the zero date; zeroDateTimeBehavior=CONVERT_TO_NULL in the URL sends null")
	errNoTime   = errors.New("it is not a time of day between 00:00:00 and 24:00:00")
)

// wall is a date and a time of day as written.
type wall struct {
	year, month, day int
	second, nsec     int64 // since midnight
}

func (w wall) on(c *clock) instant {
	return instant{c.day(w.year, w.month, w.day)*daySeconds + w.second, w.nsec}
}

// parseDateTime reads 2006-01-02, or 2006-01-02 15:04:05 with a fraction or without.
func parseDateTime(b []byte) (w wall, err error) {
	var ok bool
	if w.year, w.month, w.day, ok = calendar.ParseDate(b); !ok || w.month > 12 || w.day > 31 {
		return w, errNoDate
	}
	if len(b) == 10 {
		return w, nil
	}
	if w.second, w.nsec, ok = calendar.ParseTime(b[11:]); !ok {
		return w, errNoTime
	}
	return w, nil
}

// mysqlTimes are the types of dates and times.
func mysqlTimes(c *sqlColumn, kind uint64, conf *Config) {
	if kind == mysqlTime {
		c.time()
		c.read = func(m *maker, v driver.Value) (data.Value, error) { return mysqlTimeOfDay(m, textOf(v)) }
		return
	}
	zero := func() (wall, bool, error) { return wall{}, false, errZeroDate }
	switch behavior := conf.Server.Values.ZeroDate; {
	case conf.Server.MariaDB || behavior == "CONVERT_TO_NULL":
		zero = func() (wall, bool, error) { return wall{}, false, nil }
	case behavior == "ROUND":
		zero = func() (wall, bool, error) { return wall{year: 1, month: 1, day: 1}, true, nil }
	}
	// ok is false for a null.
	parse := func(v driver.Value) (w wall, ok bool, err error) {
		w, err = parseDateTime(textOf(v))
		switch {
		case err != nil:
			return w, false, err
		case w.year == 0 && w.month == 0 && w.day == 0:
			return zero()
		case w.month == 0 || w.day == 0, w.day > 28 && w.day > daysIn(w.year, w.month):
			return w, false, errNoDate
		}
		return w, true, nil
	}
	c.instant = func(c *clock, v driver.Value) (instant, error) {
		w, ok, err := parse(v)
		if !ok && err == nil {
			err = errZeroDate
		}
		return c.at(w.on(c)), err
	}
	if kind == mysqlDate || kind == mysqlNewDate {
		c.date()
		c.read = func(m *maker, v driver.Value) (data.Value, error) {
			w, ok, err := parse(v)
			if !ok {
				return data.Null, err
			}
			return data.OfDate(m.day(w.year, w.month, w.day) * daySeconds * 1000), nil
		}
		return
	}
	c.timestamp(conf.Granularity)
	c.read = func(m *maker, v driver.Value) (data.Value, error) {
		w, ok, err := parse(v)
		if !ok {
			return data.Null, err
		}
		return m.stamp(m, m.at(w.on(m.clock)))
	}
}

// daysIn returns the length of a month. With ALLOW_INVALID_DATES the server stores later days too.
func daysIn(year, month int) int {
	return time.Date(year, time.Month(month)+1, 0, 0, 0, 0, 0, time.UTC).Day()
}

// mysqlTimeOfDay reads a TIME, which unlike Connect's Time can be longer than a day or negative.
func mysqlTimeOfDay(m *maker, b []byte) (data.Value, error) {
	second, nsec, ok := calendar.ParseTime(b)
	ms := second*1000 + nsec/1e6
	if !ok || ms > daySeconds*1000 {
		return data.Null, errNoTime
	}
	return data.OfDate(m.clock.time(ms)), nil
}
