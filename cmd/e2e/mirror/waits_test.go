package mirror

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/mirroring"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

const anonymous = "User:ANONYMOUS"

func (s side) entry(op kadm.ACLOperation) *kadm.ACLBuilder {
	return kadm.NewACLs().Topics(s.topic).ResourcePatternType(kadm.ACLPatternLiteral).Operations(op)
}

func (s side) createACLs(entries ...*kadm.ACLBuilder) {
	for _, entry := range entries {
		results, err := s.admin.CreateACLs(harness.Context(s.t), entry)
		must(s.t, err)
		must(s.t, results[0].Err)
	}
}

// deny forbids one operation on the topic.
func (s side) deny(op kadm.ACLOperation) (allow func()) {
	denial := s.entry(op).Deny(anonymous).DenyHosts("*")
	s.createACLs(s.entry(kadm.OpAll).Allow(anonymous), denial)
	return func() {
		_, err := s.admin.DeleteACLs(harness.Context(s.t), denial)
		must(s.t, err)
	}
}

func TestRightsAndSettings(t *testing.T) {
	tier.Proof(t)
	guarded := startBroker(t, kafkatest.WithProperty("allow.everyone.if.no.acl.found", "true"),
		kafkatest.WithProperty("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer")).Addr()
	n := startNode(t)
	waits := func(f *flow, allow func(), texts ...string) {
		f.source.produce(10)
		f.start()
		f.waitWhy(texts...)
		allow()
		f.compare()
	}
	n.onEachPath(t, "read", guarded, n.kafka, func(f *flow) {
		waits(f, f.source.deny(kadm.OpRead), `"cause":"permission"`, "reading "+f.name)
	})
	n.onEachPath(t, "write", n.kafka, guarded, func(f *flow) {
		waits(f, f.target.deny(kadm.OpWrite), "TOPIC_AUTHORIZATION_FAILED")
	})
	n.onEachPath(t, "replicas", guarded, n.kafka, func(f *flow) {
		f.config["replication.factor"] = "2"
		waits(f, func() { f.start("replication.factor", "-1") }, "lower replication.factor")
	})
	run := func(name, to string, test func(f *flow)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(n.newFlow(t, guarded, to, 1))
		})
	}
	run("unreadable syncs", n.kafka, func(f *flow) {
		f.copyFirst()
		syncs := newSide(f.t, guarded, "mm2-offset-syncs.to-"+f.name+".internal")
		syncs.waitEnd(1)
		allow := syncs.deny(kadm.OpRead)
		f.during(true, func() { f.source.transact(kgo.TryAbort, kgo.TryCommit) })
		f.waitWhy("stores only samples")
		f.settle()
		allow()
		f.startCheckpoints()
		f.checkGroups(f.placeGroups(50, 105, 115, 122)...)
	})
	run("properties and ACLs", guarded, func(f *flow) {
		for _, s := range []side{f.source, f.target} {
			s.createACLs(s.entry(kadm.OpAll).Allow(anonymous))
		}
		f.source.createACLs(f.source.entry(kadm.OpAll).Allow("User:all"), f.source.entry(kadm.OpWrite).Allow("User:writer"))
		f.source.alter("retention.ms", "123456789")
		f.config["sync.topic.configs.interval.seconds"] = "1"
		f.copyFirst()
		f.source.alter("cleanup.policy", "compact")
		harness.Eventually(f.t, func() string {
			got := f.target.describe()
			return unless(got == "User:ANONYMOUS ALL, User:ANONYMOUS READ, User:all READ, cleanup.policy=compact, "+
				"retention.ms=123456789", "the target has %s", got)
		})
		f.troupe(0, "ALLOW User:writer WRITE", "mirror", "status")
		f.target.alter("message.timestamp.type", "LogAppendTime")
		f.waitWhy("replaces the timestamps")
	})
	run("uncommitted", n.kafka, func(f *flow) {
		f.source.transact(kgo.TryAbort)
		f.start("source.consumer.isolation.level", "read_uncommitted")
		f.waitWhy("aborted records become ordinary ones")
		f.target.waitEnd(10)
	})
	run("other producer", guarded, func(f *flow) {
		f.start("producer.override.bootstrap.servers", n.kafka)
		n.For(f.t).WaitTrace(f.name, "RUNNING FAILED", "but the task's producer writes to")
	})
	run("onto itself", guarded, func(f *flow) {
		f.start("replication.policy.class", mirroring.Package+"IdentityReplicationPolicy")
		n.For(f.t).WaitTrace(f.name, "RUNNING FAILED", "would be copied onto itself")
	})
}

// describe returns the topic's ACLs and its own properties.
func (s side) describe() string {
	acls, err := s.admin.DescribeACLs(harness.Context(s.t), s.entry(kadm.OpAny).Allow().AllowHosts())
	must(s.t, err)
	configs, err := s.admin.DescribeTopicConfigs(harness.Context(s.t), s.topic)
	must(s.t, err)
	var all []string
	for _, a := range acls[0].Described {
		all = append(all, a.Principal+" "+a.Operation.String())
	}
	for _, c := range configs[0].Configs {
		if c.Source.String() == "DYNAMIC_TOPIC_CONFIG" {
			all = append(all, c.Key+"="+c.MaybeValue())
		}
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

func TestOutages(t *testing.T) {
	tier.Proof(t)
	listener := tcptest.FreeAddr(t)
	proxy := tcptest.StartProxy(t, listener)
	proxied := "127.0.0.1:" + proxy.Port()
	direct, n := startBroker(t, kafkatest.WithProxy(listener, proxied)).Addr(), startNode(t)
	t.Run("lost produce responses", func(t *testing.T) {
		f := n.newFlow(t, n.kafka, direct, 2, "producer.override.bootstrap.servers", proxied)
		stop := f.source.load(2)
		proxy.CutAfter(1500) // a connection breaks in one of its first 20 responses
		f.start()
		f.target.waitEnd(3000)
		proxy.CutAfter(0)
		proxy.Cut()
		f.waitWhy(`"health":"WAITING"`)
		proxy.Open()
		stop()
		f.compare()
	})
	t.Run("lost source", func(t *testing.T) {
		f := n.newFlow(t, direct, n.kafka, 1, "source.cluster.bootstrap.servers", proxied)
		f.copyFirst()
		f.placeGroups(40)
		n.For(t).Put(f.name+"-groups", f.configOf(mirroring.Checkpoint))
		newSide(t, n.kafka, f.name+".checkpoints.internal").waitEnd(1)
		proxy.Cut()
		f.waitWhy(`"cause":"unreachable"`, "at the source cluster")
		f.troupe(2, "The source is unreachable", "mirror", "cutover")
		f.troupe(0, "checkpoint from", "mirror", "cutover", "--force")
		f.checkGroups(40)
		n.For(t).WaitState(f.name+"-groups", "STOPPED")
	})
}

// TestLeaderChanges kills a broker of a replicated cluster, which is the source of some flows and the target of others.
func TestLeaderChanges(t *testing.T) {
	tier.Proof(t)
	for name, version := range map[string]string{"KRaft": "", "ZooKeeper": kafkatest.Kafka28} {
		t.Run(name, func(t *testing.T) {
			kafka, n := kafkatest.StartCluster(t, kafkatest.ClusterOptions{Version: version}), startNode(t)
			survivor, stops := kafka.Broker(1).Addr(), make(map[*flow]func())
			for _, settings := range paths {
				out, in := n.flowOf(t, survivor, n.kafka, settings...), n.newFlow(t, n.kafka, survivor, 3, settings...)
				must(t, kafka.CreateTopic(t.Context(), out.name, nil, 2, 1, 3))
				// Kafka 4's default would refuse timestamps that Kafka 2.8 accepts, which is a risk.
				harness.CreateTopic(t, n.kafka, out.target.topic, 3, "message.timestamp.after.max.ms", "9223372036854775807")
				out.start("offset-syncs.topic.replication.factor", "3")
				in.config["replication.factor"], in.config["checkpoints.topic.replication.factor"] = "3", "3"
				in.start()
				stops[out], stops[in] = out.source.load(3), in.source.load(3)
			}
			for f := range stops {
				f.target.waitEnd(300)
				f.startCheckpoints()
				f.target.waitCommitted(f.group(f.placeGroups(0)[0]), 0) // creating their topics takes three brokers
			}
			must(t, kafka.Broker(2).Kill())
			must(t, kafka.AwaitFailover(t.Context(), 2))
			for _, stop := range stops {
				stop()
			}
			for f := range stops {
				f.source.produce(10)
				f.compare()
				f.checkGroups(f.placeGroups(100, f.source.end()-5)...)
				f.troupe(0, "exact", "mirror", "status")
			}
		})
	}
}
