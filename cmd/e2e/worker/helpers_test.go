package worker

import (
	"strconv"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// onBothBrokers runs f in two parallel subtests: against the embedded broker and against Apache Kafka.
func onBothBrokers(t *testing.T, f func(t *testing.T, addr string)) {
	t.Run("kfake", func(t *testing.T) {
		t.Parallel()
		f(t, harness.EmbeddedBroker(t))
	})
	t.Run("kafka", func(t *testing.T) {
		t.Parallel()
		f(t, kafkatest.Shared(t).Addr())
	})
}

// patient returns a worker's properties with stop timeouts that a busy machine cannot reach. A task
// that misses one is abandoned and repeats records, so tests that count each record once use this.
// In make proofs the defaults apply.
func patient(props map[string]string) map[string]string {
	if tier.Proofs() {
		return props
	}
	return harness.With(props, "task.shutdown.graceful.timeout.ms", "30000", "offset.flush.timeout.ms", "30000")
}

// gossipEnabled returns the value of gossip.enable for tests with several workers that count records.
// With gossip, a node that misses its peers keeps its lease for only 1.5 s. A busy machine can reach
// that limit, no setting changes it, and a task that loses the lease repeats records.
func gossipEnabled() string { return strconv.FormatBool(tier.Proofs()) }
