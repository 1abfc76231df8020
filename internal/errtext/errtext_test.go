package errtext

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/troupeio/troupe/codec"
	"github.com/troupeio/troupe/connectors"
)

type summarized struct{ cause error }

func (summarized) Error() string   { return "writing: no such column" }
func (s summarized) Unwrap() error { return s.cause }
func (summarized) DescribesCause() {}

func TestLine(t *testing.T) {
	root := errors.New("Unknown magic byte!")
	const json = "Converting byte[] to Kafka Connect data failed due to serialization error"
	for name, row := range map[string]struct {
		lead string
		err  error
		want string
	}{
		"JSON":     {"", &codec.Error{Msg: json + ": ", Cause: root}, "Unknown magic byte! (" + json + ")"},
		"no cause": {"", &codec.Error{Msg: json + ": "}, json},
		"Avro in": {"", &codec.Error{Msg: "Failed to deserialize data for topic t to Avro: ", Cause: root},
			"Unknown magic byte! (Failed to deserialize data for topic t to Avro)"},
		"Avro out": {"it is JSON", &codec.Error{Msg: "Failed to serialize Avro data from topic t :", Cause: root},
			"it is JSON: Unknown magic byte! (Failed to serialize Avro data from topic t)"},
		"a sentence": {"", &connectors.Error{Msg: "It failed.", Cause: root}, "It failed: Unknown magic byte!"},
		"skipped":    {"", fmt.Errorf("polling: %w", root), "Unknown magic byte!"},
		"lines":      {"", errors.New("failed to connect:\n\tone\n\ttwo"), "failed to connect: one; two"},
		"complete":   {"", summarized{errors.New("ERROR: no such column")}, "writing: no such column"},
	} {
		if got := Line(row.lead, row.err, "polling"); got != row.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, row.want)
		}
	}
}

func TestDuration(t *testing.T) {
	for d, want := range map[time.Duration]string{
		20 * time.Millisecond: "20 milliseconds", 1040 * time.Millisecond: "1 second", 10 * time.Minute: "10 minutes",
		59700 * time.Millisecond: "1 minute", 90 * time.Second: "1 minute 30 seconds", 2 * time.Hour: "2 hours",
		61*time.Minute + time.Second: "1 hour 1 minute",
	} {
		if got := Duration(d); got != want {
			t.Errorf("%v: got %s, want %s", d, got, want)
		}
	}
}

func TestCountsAndAges(t *testing.T) {
	for want, got := range map[string]string{
		"1 row":          Count(1, "row"),
		"0 rows":         Count(0, "row"),
		"1,234,567 rows": Count(1234567, "row"),
		"-123,456":       Number(-123456),
		"2 rows were":    Counted(2, "row was", "rows were"),
		"0 seconds":      Roughly(-time.Hour),
		"119 seconds":    Roughly(119 * time.Second),
		"2 minutes":      Roughly(179 * time.Second),
		"47 hours":       Roughly(47 * time.Hour),
		"2 days":         Roughly(71 * time.Hour),
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
