package joda

import (
	"testing"
	"time"
)

func instant(t *testing.T, text string) int64 {
	t.Helper()
	at, err := time.Parse(time.RFC3339, text)
	if err != nil {
		t.Fatal(err)
	}
	return at.UnixMilli()
}

func zone(t *testing.T, id string) *Zone {
	t.Helper()
	z, err := LoadZone(id)
	if err != nil {
		t.Fatal(id, err)
	}
	return z
}

func TestPatterns(t *testing.T) {
	at := instant(t, "2027-01-01T23:59:59.999Z")
	for _, tc := range [][3]string{
		{"xxxx-'W'ww-e/xx", "UTC", "2026-W53-5/26"},
		{"'o''clock'''HH'é'ü", "UTC", "o'clock'23éü"},
		{"Z ZZ ZZZ", "America/St_Johns", "-0330 -03:30 America/St_Johns"},
		{"ZZZ", "-0800", "-08:00"},
		{"dd z", "UTC", "01 UTC"},
		{"dd HH", "UTC+2", "02 01"},
		{"dddddddddddddddddddddd", "Z", "0000000000000000000001"},
	} {
		p, err := Compile(tc[0])
		if got := string(p.Append(nil, zone(t, tc[1]).Time(at))); err != nil || got != tc[2] {
			t.Errorf("%s in %s: %s (%v), want %s", tc[0], tc[1], got, err, tc[2])
		}
	}
	for _, id := range []string{"", "Local", "PST", "+25:00", "+01:", "../etc/passwd"} {
		if _, err := LoadZone(id); err == nil {
			t.Errorf("the zone %q was accepted", id)
		}
	}
}

func TestParseISO(t *testing.T) {
	tokyo := zone(t, "Asia/Tokyo").location
	for text, want := range map[string]string{
		"2026-03-15T09:30:00,5-01": "2026-03-15T10:30:00.5Z", "2026-03-15T09.5Z": "2026-03-15T09:30:00Z",
		"2026-03": "2026-03-01T00:00:00+09:00", "2026-03-15TZ": "2026-03-15T00:00:00Z",
		"2020-W53-7T00Z": "2021-01-03T00:00:00Z", "2024-366T00Z": "2024-12-31T00:00:00Z",
		"2026-03-15T09:30:00.999999999Z": "2026-03-15T09:30:00.999Z",
	} {
		if got, ok := ParseISO(text, tokyo); !ok || got != instant(t, want) {
			t.Errorf("%s: %v (%v), want %s", text, time.UnixMilli(got).UTC(), ok, want)
		}
	}
	for _, text := range []string{"", "-", "2026-", "2026-02-29", "2026-13-01", "2026-03-00", "2026-366", "2025-W53",
		"2026-W10-8", "2026-W10-0", "2026-03-15 09:30:00", "2026-03-15T24:00", "2026-03-15T09:", "2026-03-15T09:30:00.",
		"2026-03-15T09:30Z[UTC]"} {
		if got, ok := ParseISO(text, tokyo); ok {
			t.Errorf("%q was read as %v", text, time.UnixMilli(got).UTC())
		}
	}
}

// TestScheduleFollowsLocalDays covers the days of 23 and 25 hours, and a day without a midnight.
func TestScheduleFollowsLocalDays(t *testing.T) {
	for _, tc := range []struct {
		zone, now string
		interval  int64
		want      string
	}{
		{"Europe/Berlin", "2026-03-29T22:30:00+02:00", 7 * hour, "2026-03-30T00:00:00+02:00"},
		{"Europe/Berlin", "2026-10-25T23:30:00+01:00", day, "2026-10-26T00:00:00+01:00"},
		{"America/Santiago", "2026-09-05T23:00:00-04:00", 7 * hour, "2026-09-06T01:00:00-03:00"},
		{"UTC", "2026-01-01T00:00:00Z", 1<<63 - 1, "2026-01-02T00:00:00Z"},
	} {
		z := zone(t, tc.zone)
		if got := z.Next(instant(t, tc.now), tc.interval); got != instant(t, tc.want) {
			t.Errorf("%+v: %v", tc, z.Time(got))
		}
	}
}

func TestCachedOffsetsAreCorrect(t *testing.T) {
	z := zone(t, "America/New_York")
	for at := instant(t, "2023-12-01T00:00:00Z"); at < instant(t, "2029-02-01T00:00:00Z"); at += hour {
		for _, at := range []int64{at, at - 1} {
			if _, want := z.Time(at).Zone(); z.Offset(at) != int64(want)*1000 {
				t.Fatalf("the offset at %v is %d", z.Time(at), z.Offset(at))
			}
		}
	}
}
