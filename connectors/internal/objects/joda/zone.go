// Package joda reproduces the parts of Joda-Time that decide the directories of Confluent's S3 sink: zones, rounding,
// patterns and the ISO 8601 parser. Times are milliseconds since the epoch.
package joda

import (
	"errors"
	"math"
	"strings"
	"time"
	_ "time/tzdata" // the zones do not depend on files of the machine
)

const (
	minute = 60_000
	hour   = 60 * minute
	day    = 24 * hour
)

// Zone is a time zone that caches its last offset. It is not safe for concurrent use.
type Zone struct {
	location         *time.Location
	from, to, offset int64 // the offset applies in [from, to)
}

// LoadZone returns the zone with an IANA id, or with a fixed offset such as -08:00, Z or UTC+2.
func LoadZone(id string) (*Zone, error) {
	fixed := id
	for _, prefix := range []string{"UTC", "GMT"} {
		fixed = strings.TrimPrefix(fixed, prefix)
	}
	s := scanner{text: fixed}
	if offset, ok := s.offset(); ok && s.text == "" {
		name := "UTC"
		if offset != 0 {
			name = string(appendOffset(nil, offset, true))
		}
		return &Zone{location: time.FixedZone(name, int(offset/1000))}, nil
	}
	location, err := time.LoadLocation(id)
	if err != nil || id == "" || id == "Local" {
		return nil, errors.New("the time zone is unknown; use an id such as Europe/Berlin or an offset such as -08:00")
	}
	return &Zone{location: location}, nil
}

// Time returns an instant in the zone.
func (z *Zone) Time(at int64) time.Time { return time.UnixMilli(at).In(z.location) }

// Offset returns how far the zone is ahead of UTC at an instant.
func (z *Zone) Offset(at int64) int64 {
	if at < z.from || at >= z.to {
		t := z.Time(at)
		_, seconds := t.Zone()
		z.from, z.to, z.offset = math.MinInt64, math.MaxInt64, int64(seconds)*1000
		start, end := t.ZoneBounds()
		if !start.IsZero() {
			z.from = start.UnixMilli()
		}
		if !end.IsZero() {
			z.to = end.UnixMilli()
		}
	}
	return z.offset
}

// Instant returns the instant of a local time. A local time in a gap moves forward. A local time that occurs twice
// gives the later instant east of Greenwich, and the earlier one west of it.
func (z *Zone) Instant(local int64) int64 {
	guess := z.Offset(local)
	offset := z.Offset(local - guess)
	if guess < 0 && z.Offset(local-offset) != offset {
		offset = guess
	}
	return local - offset
}

// Round returns the local time of an instant, rounded towards zero to a multiple of duration.
func (z *Zone) Round(at, duration int64) (local int64) {
	return (at + z.Offset(at)) / duration * duration
}

// Next returns the first instant after now that is midnight, or a multiple of interval after midnight.
func (z *Zone) Next(now, interval int64) int64 {
	interval = min(interval, 2*day)
	today := z.Round(now, day)
	start := z.Instant(today)
	next := start + ((now-start)/interval+1)*interval
	if midnight := z.Instant(today + day); midnight > now {
		return min(next, midnight)
	}
	return next
}
