//go:build linux

package proofs

import (
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// chaosKafka is the three brokers of a round. The nodes reach each broker through a proxy; the checker
// connects directly.
type chaosKafka struct {
	*kafkatest.Cluster
	proxies    map[int]*tcptest.Proxy // by broker id
	seeds      []string               // the proxies' first addresses
	wire       chaosWire
	canCut     bool
	partitions int                      // created so far
	starved    map[*harness.Worker]bool // processes that ran while Kafka accepted no writes
}

func startChaosKafka(t *testing.T) *chaosKafka {
	k := &chaosKafka{proxies: make(map[int]*tcptest.Proxy), starved: make(map[*harness.Worker]bool)}
	var o kafkatest.ClusterOptions
	o.Hosts, k.canCut = brokerHosts(t)
	o.Broker = func(id int) []kafkatest.Option {
		listener, err := o.Hosts[id].FreeAddr()
		kafkatest.Check(t, err)
		p := tcptest.NewProxy(t, listener)
		p.Through = k.wire.before
		k.proxies[id], k.seeds = p, append(k.seeds, p.Addr)
		return []kafkatest.Option{kafkatest.WithProxy(p.To, p.Addr),
			kafkatest.WithProperty("transaction.abort.timed.out.transaction.cleanup.interval.ms", "1000")}
	}
	k.Cluster = kafkatest.StartCluster(t, o)
	for _, p := range k.proxies {
		p.Open()
	}
	return k
}

// createTopic spreads the leaders of all partitions over the brokers.
func (k *chaosKafka) createTopic(t testing.TB, name string, partitions int) {
	var leaders []int
	for range partitions {
		leaders = append(leaders, 1+k.partitions%kafkatest.Brokers)
		k.partitions++
	}
	kafkatest.Check(t, k.CreateTopic(t.Context(), name, nil, leaders...))
}

// explainsExit reports whether a node that has exited with this message gave up its start because of Kafka.
func (k *chaosKafka) explainsExit(n *harness.Node, message string) bool {
	names := func(addr string) bool { return strings.Contains(message, addr) }
	return message != "" && n.WaitExit(harness.Timeout) == harness.ExitStart &&
		(k.starved[n.Worker] || slices.ContainsFunc(k.seeds, names) || strings.Contains(message, "EOF"))
}

// broker draws the victim of a fault. The coordinator of the workers' group is drawn most often.
func (f *chaosFault) broker() (id int, b *kafkatest.Broker) {
	coordinator, err := f.kafka.Coordinator(f.T.Context(), kafkatest.Group, f.Group)
	f.must(err)
	if id = 1 + f.rng.IntN(kafkatest.Brokers); f.rng.IntN(3) == 0 {
		id = coordinator
	}
	f.T.Logf("    broker %d; the group's coordinator is broker %d", id, coordinator)
	return id, f.kafka.Broker(id)
}

// brokerOutage keeps a broker's fault up, two times in three until after Kafka has replaced the broker.
// It returns when Kafka has recovered; the nodes may not have.
func (f *chaosFault) brokerOutage(id int, undo func()) bool {
	if f.rng.IntN(3) > 0 {
		f.must(f.kafka.AwaitFailover(f.T.Context(), id))
	}
	f.last()
	undo()
	f.must(f.kafka.Settle(f.T.Context()))
	return true
}

func (f *chaosFault) killBroker() bool {
	id, b := f.broker()
	return f.brokerOutage(id, killFault(f.T, b)())
}

func (f *chaosFault) freezeBroker() bool {
	id, b := f.broker()
	return f.brokerOutage(id, b.Hang())
}

func (f *chaosFault) cutBroker() bool {
	if !f.kafka.canCut {
		return false
	}
	id, b := f.broker()
	return f.brokerOutage(id, b.Cut())
}

// stopBroker shuts a broker down in order. On a busy machine that can end in a kill, which is as good a fault.
func (f *chaosFault) stopBroker(b *kafkatest.Broker) {
	if err := b.Stop(); err != nil {
		f.T.Logf("    %v", err)
	}
}

func (f *chaosFault) restartBroker() bool {
	id, b := f.broker()
	f.stopBroker(b)
	return f.brokerOutage(id, func() { f.must(b.Restart(f.T.Context())) })
}

// moveBroker restarts a broker behind a new address. The nodes' bootstrap.servers keep the old one.
func (f *chaosFault) moveBroker() bool {
	id, b := f.broker()
	f.stopBroker(b)
	p := f.kafka.proxies[id]
	p.Cut()
	old := p.Addr
	p.Addr = tcptest.FreeAddr(f.T)
	b.Readdress(old, p.Addr)
	return f.brokerOutage(id, func() {
		p.Open()
		f.must(b.Restart(f.T.Context()))
	})
}

// killBrokers kills two brokers or all three, so that Kafka accepts no writes.
func (f *chaosFault) killBrokers() bool {
	var restarts []func()
	for _, i := range f.rng.Perm(kafkatest.Brokers)[:2+f.rng.IntN(2)] {
		f.T.Logf("    broker %d", i+1)
		restarts = append(restarts, killFault(f.T, f.kafka.Broker(i+1))())
	}
	f.last()
	for _, restart := range restarts {
		restart()
	}
	f.must(f.kafka.Settle(f.T.Context()))
	for _, n := range f.Nodes {
		f.kafka.starved[n.Worker] = true
	}
	return true
}

func (f *chaosFault) cutKafka() bool {
	for _, p := range f.kafka.proxies {
		p.Cut()
	}
	f.last()
	for _, p := range f.kafka.proxies {
		p.Open()
	}
	return true
}
