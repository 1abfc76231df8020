package inspect

import (
	"fmt"
	"testing"

	"github.com/troupeio/troupe/actors/deadletter"
)

func TestDeletedLetters(t *testing.T) {
	p := queuePart{"dead/a", 0}
	waiting, settled := letterSet{p: parseSpans("2-5,9")}, letterSet{p: parseSpans("0-2,4")}
	for _, c := range []struct {
		topic, id string
		start     int64
		want      string
	}{
		{"dead", "dead/a", 3, ""},
		{"dead", "dead/a", 9, "dead-0 2 {3 5}"},
		{"dead", "dead/b", 0, "dead-0 3 {3 9}"},
		{"other", "other/c", 0, ""},
	} {
		got := ""
		q := &deadletter.Queue{Topic: c.topic, ID: c.id, Starts: map[int32]int64{0: c.start}}
		for _, f := range deletedLetters(waiting, settled, q) {
			got += fmt.Sprint(f.Subject, " ", f.Count, " ", *f.Offsets)
		}
		if got != c.want {
			t.Errorf("%s starts at %d: got %q, want %q", c.id, c.start, got, c.want)
		}
	}
}
