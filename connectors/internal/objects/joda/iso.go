package joda

import (
	"time"

	"github.com/troupeio/troupe/internal/calendar"
)

// ParseISO parses an ISO 8601 calendar, ordinal or week date, optionally followed by T, a time and an offset. A text
// without an offset is in the zone local.
func ParseISO(text string, local *time.Location) (at int64, ok bool) {
	s := scanner{text: text}
	days, ok := s.date()
	if !ok {
		return 0, false
	}
	at = days * day
	if s.skip('T') || s.skip('t') {
		ms, ok := s.time()
		if !ok {
			return 0, false
		}
		if at += ms; s.text != "" {
			offset, ok := s.offset()
			return at - offset, ok && s.text == ""
		}
	}
	zone := Zone{location: local}
	return zone.Instant(at), s.text == ""
}

// scanner holds the unread rest of a text.
type scanner struct{ text string }

func (s *scanner) skip(c byte) bool {
	if s.text == "" || s.text[0] != c {
		return false
	}
	s.text = s.text[1:]
	return true
}

// number reads up to limit digits.
func (s *scanner) number(limit int) (n, digits int) {
	for digits < limit && digits < len(s.text) && s.text[digits]-'0' <= 9 {
		n = n*10 + int(s.text[digits]-'0')
		digits++
	}
	s.text = s.text[digits:]
	return n, digits
}

// date reads a date and returns its days since the epoch.
func (s *scanner) date() (days int64, ok bool) {
	year, digits := s.number(8)
	if digits == 0 {
		return 0, false
	}
	newYear := calendar.Gregorian(year, 1, 1)
	if !s.skip('-') {
		return newYear, true
	}
	if s.skip('W') {
		return s.weekDate(year)
	}
	month, digits := s.number(3)
	if digits == 3 {
		days = newYear + int64(month) - 1
		return days, month >= 1 && days < calendar.Gregorian(year+1, 1, 1)
	}
	dayOfMonth := 1
	if s.skip('-') {
		dayOfMonth, _ = s.number(2)
	}
	if month < 1 || month > 12 {
		return 0, false
	}
	days = calendar.Gregorian(year, month, dayOfMonth)
	_, _, actual := calendar.FromGregorian(days)
	return days, actual == dayOfMonth
}

func (s *scanner) weekDate(year int) (days int64, ok bool) {
	week, _ := s.number(2)
	weekday := 1
	if s.skip('-') {
		weekday, _ = s.number(1)
	}
	inFirstWeek := time.Date(year, time.January, 4, 0, 0, 0, 0, time.UTC)
	t := inFirstWeek.AddDate(0, 0, (week-1)*7+weekday-isoWeekday(inFirstWeek))
	_, actual := t.ISOWeek()
	return t.UnixMilli() / day, actual == week
}

// time reads a time of day, which may be empty. Its last part may have a fraction.
func (s *scanner) time() (ms int64, ok bool) {
	for i, part := range [...]struct{ unit, limit int64 }{{hour, 24}, {minute, 60}, {1000, 60}} {
		n, digits := s.number(2)
		if digits == 0 || int64(n) >= part.limit {
			return 0, digits == 0 && i == 0
		}
		ms += int64(n) * part.unit
		if s.skip('.') || s.skip(',') {
			fraction, digits := s.number(9)
			scaled := int64(fraction) * part.unit
			for range digits {
				scaled /= 10
			}
			return ms + scaled, digits > 0
		}
		if i == 2 || !s.skip(':') {
			break
		}
	}
	return ms, true
}

// offset reads Z, or a sign with hours and optional minutes.
func (s *scanner) offset() (ms int64, ok bool) {
	sign := int64(1)
	switch {
	case s.skip('Z') || s.skip('z'):
		return 0, true
	case s.skip('-'):
		sign = -1
	case !s.skip('+'):
		return 0, false
	}
	hours, hourDigits := s.number(2)
	colon := s.skip(':')
	minutes, digits := s.number(2)
	return sign * (int64(hours)*hour + int64(minutes)*minute),
		hourDigits > 0 && hours < 24 && minutes < 60 && (digits == 2 || digits == 0 && !colon)
}
