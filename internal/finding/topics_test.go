package finding

import (
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/troupeio/troupe/connectors"
)

func TestTopicIDsAreStoredAfterLosses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &topic{records: []Record{{Connector: "c", Name: "topic-t", Value: []byte(`{"id":"old"}`)}}} // stored data
		start := func(want string) *Recorder {
			t.Helper()
			synctest.Wait()
			k, _ := s.node(t)
			r := k.Recorder(connectors.TaskID{Connector: "c"}, slog.New(slog.DiscardHandler))
			if got := r.TopicID("t"); got != want {
				t.Fatalf("the id is %q, want %q", got, want)
			}
			return r
		}
		r := start("old")
		r.SetTopicID("t", "old")
		r.ReportLoss(connectors.Finding{Code: TopicRecreated, Subject: "t"})
		r.SetTopicID("t", "new")
		if r = start("new"); s.writes() != 3 || s.records[2].Name != "topic-t" {
			t.Errorf("the records are %s", s.records)
		}
		for _, want := range []Log{{ID: "new", Start: 3, End: 9}, {}} {
			r.SetKnownLog("a/t-0", want)
			r = start("new")
			if got, known := r.KnownLogs()["a/t-0"]; got != want || known != (want.ID != "") {
				t.Errorf("the logs are %v, want %v", r.KnownLogs(), want)
			}
		}
		if err := r.keeper.ForgetTopics(t.Context(), "c"); err != nil {
			t.Fatal(err)
		}
		start("")
		s.expect(t, "topic_recreated/t=1")
	})
}
