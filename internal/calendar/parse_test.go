package calendar

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestParseReadsWhatTimeFormats(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		at := time.Unix(rapid.Int64Range(-62135596800, 253402300799).Draw(t, "second"),
			rapid.Int64Range(0, 999_999_999).Draw(t, "nanos")).UTC()
		text := []byte(at.Format("2006-01-02 15:04:05.999999999"))
		year, month, day, okDate := ParseDate(text)
		second, nanos, okTime := ParseTime(text[11:])
		got := time.Date(year, time.Month(month), day, 0, 0, int(second), int(nanos), time.UTC)
		if !okDate || !okTime || !got.Equal(at) {
			t.Fatalf("%s is read as %v, %v, %v", text, got, okDate, okTime)
		}
	})
}

func TestParseLimits(t *testing.T) {
	if year, month, day, ok := ParseDate([]byte("0000-00-00")); !ok || year != 0 || month != 0 || day != 0 {
		t.Errorf("the zero date is %d-%d-%d, %v", year, month, day, ok)
	}
	if second, nanos, ok := ParseTime([]byte("838:59:59.5")); !ok || second != 3020399 || nanos != 5e8 {
		t.Errorf("the longest TIME is %d s and %d ns, %v", second, nanos, ok)
	}
	for _, text := range []string{"", "2024-02-2", "2024/02/29", "x024-02-29", "20x4-02-29", "2024-x2-29", "2024-02-2x"} {
		if _, _, _, ok := ParseDate([]byte(text)); ok {
			t.Errorf("%q is a date", text)
		}
	}
	for _, text := range []string{"", ":00:00", "-1:00:00", "12345:00:00", "12:34", "12:3x:56", "12:34:5x", "12:34-56",
		"12:34:56Z", "12:34:56.7x", "12:34:56.0123456789"} {
		if _, _, ok := ParseTime([]byte(text)); ok {
			t.Errorf("%q is a time", text)
		}
	}
}
