package guides

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/troupeio/troupe/cmd/e2e/internal/guide"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// TestGuideReplaceKafkaConnect checks that a file's lines reach another file exactly once across both switches.
func TestGuideReplaceKafkaConnect(t *testing.T) {
	tier.Proof(t)
	harness.Patient(t, 2*time.Minute)
	kafka, name := kafkatest.Shared(t).Addr(), harness.Unique("lines")
	props := harness.DistributedProps(t, kafka, "plugin.path", kafkatest.FilePlugins(t))
	file, url := harness.WriteProps(t, props), strings.ToLower(props["listeners"])
	g := guide.Open(t, "replace-kafka-connect.md", "TROUPE_URL", url, "WORKER", file)
	in, out := filepath.Join(g.Dir, "in"), filepath.Join(g.Dir, "out")
	written := 0
	flow := func() {
		t.Helper()
		harness.AppendLines(t, in, harness.NumberedLines("line", written, 100)...)
		written += 100
		harness.WaitFile(t, out, harness.NumberedLines("line", 0, written))
	}
	startJava := func() *kafkatest.Connect {
		return kafkatest.StartConnectFile(t, file, url, "-Xmx512M", "-XX:TieredStopAtLevel=1")
	}
	java := startJava()
	w := harness.Worker{Command: &harness.Command{T: t, Process: java.Process}, URL: url}
	harness.CreateTopic(t, kafka, name, 1)
	w.Put("source", harness.FileSource("source", in, name))
	w.Put(name, harness.FileSink(name, out, name))
	flow()

	g.Run(name)
	g.Run()
	saved, err := os.ReadFile(filepath.Join(g.Dir, "connectors.json"))
	must(t, err)
	equal(t, "the export has the sink", bytes.Contains(saved, []byte(out)), true)
	must(t, java.Stop())
	troupe := g.Start()
	flow()
	g.Await(name)

	interrupt(troupe)
	startJava()
	flow()
	g.Await(name, "RUNNING")
}

func TestGuideCluster(t *testing.T) {
	tier.Proof(t)
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has several loopback addresses by default")
	}
	harness.Patient(t, 2*time.Minute) // a new broker must first create its internal topics
	// The guide's topics have fixed names, and it must not depend on their automatic creation.
	kafka := kafkatest.Start(t, kafkatest.WithProperty("auto.create.topics.enable", "false")).Addr()
	hosts := []string{"127.0.0.1", "127.0.0.2", "127.0.0.3"}
	g := guide.Open(t, "cluster.md", "KAFKA", kafka, "PASSWORD", "a new password",
		"NODE1", hosts[0], "NODE2", hosts[1], "NODE3", hosts[2])
	g.Relocate(":8443", fmt.Sprint(":", tcptest.FreePort(t)))
	g.Relocate(":7946", fmt.Sprint(":", tcptest.FreePort(t)))
	g.Run()
	g.Run()
	nodes := g.StartIn(hosts...)
	g.Await(hosts...)
	g.Run()
	g.Exits(2)

	topic := harness.NewTopicReader(t, kafka, "orders.test")
	awaitEveryTask := func() {
		t.Helper()
		since := time.Now()
		tier.Eventually(t, "new records of three tasks", func() bool {
			tasks := make(map[string]bool)
			for _, r := range topic.CatchUp() {
				if r.Timestamp.After(since) {
					tasks[string(r.Key)] = true
				}
			}
			return len(tasks) == 3
		})
	}
	topic.Await(1)
	awaitEveryTask()
	nodes[0].Kill()
	awaitEveryTask()
	g.Await("orders.test-0@")
	g.Run("deleted")
	interrupt(nodes[1])
	interrupt(nodes[2])
}
