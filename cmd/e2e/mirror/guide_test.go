package mirror

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// TestGuide runs the guide's commands as they are written, with the broker of troupe dev as the target.
func TestGuide(t *testing.T) {
	tier.Proof(t)
	page, err := os.ReadFile("docs/guides/move-cluster.md")
	must(t, err)
	f := &flow{t: t, name: "move", source: newSide(t, startBroker(t).Addr(), "orders"),
		target: newSide(t, harness.EmbeddedBroker(t), "orders")}
	f.node = &node{Worker: harness.StartWorker(t,
		harness.DistributedProps(t, f.target.addr, "offset.flush.interval.ms", "1000"))}
	harness.CreateTopic(t, f.source.addr, "orders", 1)
	f.source.transact(kgo.TryCommit, kgo.TryAbort)
	f.source.produce(100)
	f.source.commit("billing", 72)
	for i, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		shell := exec.CommandContext(harness.Context(t), "bash", "-ec", `troupe() { "$PROGRAM" "$@"; }; `+block[1])
		shell.Env = append(os.Environ(), "PROGRAM="+harness.Program(t), "TROUPE_URL="+f.URL, "OLD_KAFKA="+f.source.addr,
			"NEW_KAFKA="+f.target.addr)
		out, err := shell.CombinedOutput()
		if t.Logf("%s", out); err != nil || i == 1 && !strings.Contains(string(page), "```\n"+string(out)+"```") {
			t.Fatalf("%s fails, or the guide shows another output: %v", block[1], err)
		}
		if i == 0 {
			f.compare()
		}
	}
	f.target.waitCommitted("billing", 60)
}
