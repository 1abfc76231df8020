package sink_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tasktest"
)

// A sink with plans names its output after offsets, so it must not continue with a topic whose offsets begin again.
func TestRecreatedTopicFailsTaskWithPlans(t *testing.T) {
	t.Parallel()
	for _, late := range []bool{false, true} {
		t.Run(fmt.Sprint("after a restart=", late), func(t *testing.T) {
			t.Parallel()
			r := planRigOn(t, []string{kafkatest.Shared(t).Addr()})
			// By default the client hides the deletion for 20 s, and a fetch session hides that the id is unknown.
			r.opts = []kgo.Opt{kgo.KeepRetryableFetchErrors(), kgo.DisableFetchSessions()}
			p := r.start(&planner{mayFail: true}, "", nil)
			p.awaitPosition(20)
			p.wantStored(0, "")
			p.mustCommit(5, "a")
			if _, err := r.admin.DeleteTopic(t.Context(), r.tp.Topic); err != nil {
				t.Fatal(err)
			}
			if first := p.context(); late {
				tasktest.Eventually(t, "the restart", func() bool { return p.context() != first })
			}
			tasktest.Eventually(t, "the new topic", func() bool {
				_, err := r.admin.CreateTopic(t.Context(), 1, 1, nil, r.tp.Topic)
				return err == nil
			})
			tasktest.Eventually(t, "the failure", func() bool { return p.states.Last() == "FAILED" })
			if got := p.states.Text(); !strings.Contains(got, "created again") || !strings.Contains(got, " 15 ") {
				t.Errorf("the task failed with %s", got)
			}
		})
	}
}
