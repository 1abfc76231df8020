package mirror

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/mirroring"
	"github.com/troupeio/troupe/internal/testrig/tier"
	"github.com/troupeio/troupe/restapi"
)

// TestMigration copies a topic on both paths through a crash, reports gaps, and moves the groups.
func TestMigration(t *testing.T) {
	harness.Parallel(t)
	from, n := startBroker(t).Addr(), startNode(t)
	f, decoded := n.newFlow(t, from, n.kafka, 2, "tasks.max", "2"), n.newFlow(t, from, n.kafka, 2, paths["records"]...)
	var stops []func()
	for _, f := range []*flow{f, decoded} {
		f.source.transact(kgo.TryCommit, kgo.TryAbort, kgo.TryCommit)
		stops = append(stops, f.source.load(2))
		f.start()
	}
	f.waitWhy("passes batches through")
	decoded.waitWhy("because its producer has a compression.type")
	decoded.target.waitEnd(decoded.source.end() + 200)
	n.crash()
	for _, stop := range stops {
		stop()
	}
	f.compare()
	decoded.compare()

	// At the start, on a marker, in an aborted transaction, inside a batch, and at the end.
	places := decoded.placeGroups(0, 10, 15, 25, 100, decoded.source.end())
	decoded.startCheckpoints()
	decoded.checkGroups(places...)
	places = f.placeGroups(0, 10, 15, 25, 100, f.source.end())
	f.troupe(0, "exact", "mirror", "status")
	cutover := harness.RunTroupe(t, []string{"TROUPE_URL=" + n.URL}, "mirror", "cutover", f.name)

	end := decoded.source.end()
	decoded.troupe(0, "", "stop")
	decoded.source.produce(30)
	decoded.source.deleteBefore(end + 20)
	decoded.troupe(0, "", "resume", "--no-wait")
	decoded.waitFindings(fmt.Sprintf("records_deleted %d-%d", end, end+19))
	decoded.troupe(2, "deleted at the source", "mirror", "cutover", "--groups", decoded.group(10))
	decoded.during(true, decoded.source.delete)
	decoded.waitWhy("topic_deleted")

	if code := cutover.WaitExit(harness.Timeout); code != 0 {
		t.Fatalf("the cutover exits with %d:\n%s", code, cutover.Log())
	}
	f.checkGroups(places...)
	n.WaitState(f.name, "STOPPED")
}

func TestGroups(t *testing.T) {
	tier.Proof(t)
	from, n := startBroker(t).Addr(), startNode(t)
	n.onEachPath(t, "compacted syncs", from, n.kafka, func(f *flow) {
		f.start()
		syncs := newSide(f.t, from, "mm2-offset-syncs.to-"+f.name+".internal")
		syncs.waitEnd(0)
		syncs.alter(eagerCompaction...)
		harness.Eventually(f.t, func() string {
			f.source.transact(kgo.TryCommit, kgo.TryAbort)
			f.settle()
			pages := syncs.records()
			return unless(len(pages) > 0 && pages[0].Offset > 0, "the syncs topic is not compacted")
		})
		places := f.placeGroups(0, 5, 10, 15, 21, 25, f.source.end()-3, f.source.end())
		f.startCheckpoints()
		f.checkGroups(places...)
		copied := int64(len(f.target.records()))
		n.For(f.t).WaitAccount(f.name, 1, restapi.Account{In: copied, Acknowledged: copied})
	})
	n.onEachPath(t, "ahead and rewound", from, n.kafka, func(f *flow) {
		f.config["offset-syncs.topic.location"] = "target"
		f.source.produce(100)
		f.start()
		f.settle()
		f.troupe(0, "", "stop")
		f.source.produce(100)
		f.placeGroups(150)
		f.startCheckpoints()
		f.target.waitCommitted(f.group(150), 100)
		f.troupe(0, "behind", "mirror", "status")
		f.troupe(2, "has not reached", "mirror", "cutover", "--dry-run", "--groups", f.group(150))
		f.troupe(0, "", "resume")
		f.target.waitCommitted(f.group(150), 150)
		f.source.commit(f.group(150), 20)
		f.target.waitCommitted(f.group(150), 20)

		f.target.commit(f.group(150), 70) // it has consumed at the target
		f.troupe(0, "moved", "mirror", "cutover", "--groups", f.group(150))
		f.checkGroups(f.placeGroups(30)...)
		f.target.waitCommitted(f.group(150), 70)
	})
	t.Run("transforms", func(t *testing.T) {
		t.Parallel()
		f := n.newFlow(t, from, n.kafka, 1, "transforms", "mark", "transforms.mark.type", "InsertHeader",
			"transforms.mark.header", "copied", "transforms.mark.value.literal", "yes",
			"header.converter", "SimpleHeaderConverter")
		f.source.produce(100)
		f.start("emit.offset-syncs.enabled", "false")
		f.settle()
		f.waitWhy("ByteArrayConverter is not the header.converter")
		f.troupe(0, "", "set", "--unset", "emit.offset-syncs.enabled")
		f.source.produce(100)
		f.placeGroups(50, 150)
		f.startCheckpoints()
		f.target.waitCommitted(f.group(150), 150)
		f.target.waitCommitted(f.group(50), 0)
		f.troupe(2, "is approximate", "mirror", "cutover", "--groups", f.group(50))
		f.troupe(0, "approximate", "mirror", "cutover", "--force", "--groups", f.group(50))
	})
	t.Run("expired at the target", func(t *testing.T) {
		t.Parallel()
		f := n.newFlow(t, from, n.kafka, 1)
		f.copyFirst()
		f.troupe(0, "", "stop")
		f.placeGroups(39, 40)
		f.target.deleteBefore(40)
		f.troupe(2, "has deleted unread records", "mirror", "cutover", "--groups", f.group(39))
		f.troupe(0, "exact", "mirror", "cutover", "--groups", f.group(40))
	})
	t.Run("refused cutover", func(t *testing.T) {
		t.Parallel()
		f := n.newFlow(t, from, n.kafka, 1)
		defer f.source.load(1)()
		f.start()
		for i, protocol := range []kgo.Opt{kgo.WithHooks(), kgo.ServerSideBalancer()} {
			group := f.group(f.placeGroups(int64(i))[0])
			member := harness.KafkaClient(t, from, kgo.ConsumerGroup(group), kgo.ConsumeTopics(f.name), protocol)
			must(t, member.PollFetches(harness.Context(t)).Err())
			f.troupe(2, "has 1 member at the source", "mirror", "cutover", "--groups", group)
		}
		f.troupe(0, "STAGE", "tap", "--count", "1")
		f.troupe(2, "still gets records", "mirror", "cutover", "--force")
		f.troupe(2, "has no offset", "mirror", "cutover", "--groups", "misspelt")
		f.target.waitCommitted(f.group(0), -1)
	})
}

// TestDiscovery has the default intervals.
func TestDiscovery(t *testing.T) {
	tier.Proof(t)
	from, n := startBroker(t).Addr(), startNode(t)
	f := n.newFlow(t, from, n.kafka, 1)
	maps.DeleteFunc(f.config, func(name, _ string) bool { return strings.HasSuffix(name, ".interval.seconds") })
	f.source.produce(10)
	f.placeGroups(1)
	f.start("topics", f.name+".*")
	f.settle()
	f.startCheckpoints()
	f.checkGroups(1)

	harness.CreateTopic(t, from, f.name+"-new", 1)
	begun := time.Now()
	newSide(t, from, f.name+"-new").produce(1)
	f.checkGroups(f.placeGroups(2)...)
	newSide(t, n.kafka, f.target.topic+"-new").waitEnd(1)
	tier.Within(t, "a new topic and a new group", time.Since(begun), 15*time.Second)
}

func TestKills(t *testing.T) {
	tier.Proof(t)
	from := startBroker(t).Addr()
	for _, support := range []string{"disabled", "enabled"} {
		t.Run("exactly-once "+support, func(t *testing.T) {
			n := startNode(t, "exactly.once.source.support", support)
			stops := make(map[*flow]func())
			for _, settings := range paths {
				f := n.newFlow(t, from, n.kafka, 3, settings...)
				stops[f] = f.source.load(3)
				f.start("tasks.max", "2")
			}
			for kill := range int64(harness.IntFromEnv(t, "TROUPE_MIRROR_KILLS", 3)) {
				for f := range stops {
					f.target.waitEnd(f.target.end() + 2 + kill%3*300)
				}
				n.crash()
			}
			for f, stop := range stops {
				stop()
				f.compare()
				var places []int64
				for i := range int64(11) {
					places = append(places, f.source.end()*i/10)
				}
				f.startCheckpoints()
				f.checkGroups(f.placeGroups(places...)...)
			}
		})
	}
}

// TestSuspendedTask allows duplicates, but neither the copy nor a translation may skip a record.
func TestSuspendedTask(t *testing.T) {
	tier.Proof(t)
	from, c := startBroker(t).Addr(), harness.NewCluster(t, 2)
	frozen, successor := c.Nodes[0], c.Nodes[1]
	frozen.Launch()
	frozen.WaitReady()
	n, stops := &node{Worker: frozen.Worker}, make(map[*flow]func())
	for _, settings := range paths {
		f := n.newFlow(t, from, c.Addr, 1, settings...)
		stops[f] = f.source.load(1)
		f.start()
		f.target.waitEnd(1000)
	}
	frozen.Signal(syscall.SIGSTOP)
	successor.Launch()
	successor.WaitReady()
	n.Worker = successor.Worker
	for f := range stops {
		f.target.waitEnd(f.source.end() + 1)
	}
	frozen.Signal(syscall.SIGCONT)
	c.WaitFormed()
	for f, stop := range stops {
		stop()
		f.settle()
		for i := range int64(20) {
			f.placeGroups(f.source.end() * i * i / 400)
		}
		f.checkNoneSkips(20)
	}
}

func (f *flow) checkNoneSkips(groups int) {
	source, target, status := f.source.records(), f.target.records(), f.status()
	if len(status.Groups) != groups {
		f.t.Fatalf("the status has %d groups, want %d", len(status.Groups), groups)
	}
	for _, g := range status.Groups {
		o := g.Offsets[0]
		got := slices.Sorted(slices.Values(remaining(target, o.Translated)))
		for _, record := range remaining(source, o.Source) {
			if _, found := slices.BinarySearch(got, record); !found || o.Accuracy == mirroring.Behind {
				f.t.Fatalf("%+v misses %s", o, record)
			}
		}
	}
}
