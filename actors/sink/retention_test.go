package sink_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupeio/troupe/actors/sink"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
)

func TestDeletedRecordsAreReported(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		committed int64 // -1: none
		warning   string
	}{
		"uncommitted records": {5, "from=5 to=11"},
		"committed records":   {12, ""},
		"a new connector":     {-1, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := planRigOn(t, []string{kafkatest.Shared(t).Addr()})
			var committed, start kadm.Offsets
			if c.committed >= 0 {
				committed.AddOffset(r.tp.Topic, 0, c.committed, -1)
				if err := r.admin.CommitAllOffsets(t.Context(), r.group, committed); err != nil {
					t.Fatal(err)
				}
			}
			start.AddOffset(r.tp.Topic, 0, 12, -1)
			if _, err := r.admin.DeleteRecords(t.Context(), start); err != nil {
				t.Fatal(err)
			}
			var log strings.Builder
			p := r.start(&planner{}, "", func(s *sink.Spec, _ *sink.Parts) {
				s.Log = slog.New(slog.NewTextHandler(&log, nil))
			})
			p.awaitPosition(20)
			p.stop()
			_, line, warned := strings.Cut(log.String(), "Kafka has deleted offsets")
			if warned != (c.warning != "") || !strings.Contains(line, c.warning) {
				t.Errorf("the log should have the warning %q:\n%s", c.warning, log.String())
			}
		})
	}
}
