package e2e

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/internal/kafkatest"
)

// TestExactlyOnceFaults has the faults other than kills that need a broker of their own. Readers of
// committed records see each event once, in order.
func TestExactlyOnceFaults(t *testing.T) {
	if os.Getenv(onceKillsEnv) == "" {
		t.Skip("make once-kills runs it")
	}
	k := &killer{}
	addr, broker := newRequestGate(t, k.look, kafkatest.WithProperty("transaction.abort.timed.out.transaction.cleanup.interval.ms", "200"),
		kafkatest.WithProperty("transactional.id.expiration.ms", "8000"), kafkatest.WithProperty("transaction.remove.expired.transaction.cleanup.interval.ms", "200"))
	c := &testCluster{t: t, addr: addr, group: unique("faults")}
	for range 2 {
		c.add("exactly.once.source.support", "enabled").launch()
	}
	for _, n := range c.nodes {
		n.ready()
	}
	c.waitTogether()
	adm := kadm.NewClient(kafkaClient(t, broker.Addr()))
	// state waits until the coordinator says something of a transactional id; "": it doesn't know it.
	state := func(s *system, id, want string) {
		eventually(s.t, func() string {
			if all, err := adm.ListTransactions(soon(s.t), nil, nil); err != nil || all[id].State != want {
				return fmt.Sprintf("%s is %q, want %q: %v", id, all[id].State, want, err)
			}
			return ""
		})
	}
	// insist repeats a write: the first one fails when the leader's id has expired, or it sleeps.
	insist := func(n *clusterNode, path string, body any) {
		eventually(n.t, func() string {
			if status, answer, err := n.tryFor(10*time.Second, "PUT", path, body); status/100 != 2 {
				return fmt.Sprint(status, answer, err)
			}
			return ""
		})
	}
	row := func(title string, run func(s *system, r *onceReader, id string), settings ...string) systemRow {
		return systemRow{name: title, run: func(s *system) {
			r := newOnceReader(s.t, broker.Addr(), unique("fault"))
			insist(s.any(), at(r.topic)+"/config", onceProbe(r.topic, settings...))
			r.reach(1, 1)
			run(s, r, s.group+"-"+r.topic+"-0")
			r.goesOn()
			s.everywhere(r.topic, "RUNNING RUNNING")
			insist(s.any(), at(r.topic)+"/stop", nil)
		}}
	}
	runRows(t, &system{testCluster: c}, []systemRow{
		row("the transaction expires", func(s *system, _ *onceReader, id string) {
			held := make(chan struct{})
			k.as(func() { <-held }) // the connection takes no more requests
			k.at(killPoint{api: kmsg.Produce, holds: id, also: func(b []byte) bool { return strings.Contains(string(b), `"price"`) }, sent: true}, 1)
			func() {
				defer close(held)
				state(s, id, "CompleteAbort")
			}()
			eventually(s.t, func() string {
				if text := "its producer transaction expired"; s.nodes[0].says(text)+s.nodes[1].says(text) == 0 {
					return "no log names the timeout"
				}
				return ""
			})
		}, "producer.override.transaction.timeout.ms", "3000"),
		row("the id of an idle task expires", func(s *system, r *onceReader, id string) {
			insist(s.any(), at(r.topic)+"/pause", nil)
			state(s, id, "")
			state(s, "connect-cluster-"+s.group, "")
			insist(s.any(), at(r.topic)+"/resume", nil)
		}),
		row("3 tasks become 1 while the node of task 2 sleeps", func(s *system, r *onceReader, _ string) {
			s.waitWhole(3)
			zombie, other := s.nodes[0], s.nodes[1]
			if s.any().view().tasks()[r.topic+"-2"].Node == other.id {
				zombie, other = other, zombie
			}
			k.as(func() { zombie.Signal(syscall.SIGSTOP) })
			awaitPoint(s.t, k.at(killPoint{api: kmsg.Produce, holds: `["` + r.topic + `",{"task":2}]`, sent: true}, 1), "the offsets of task 2")
			insist(other, at(r.topic)+"/config", onceProbe(r.topic))
			other.waitState(r.topic, "RUNNING RUNNING")
			r.goesOn()
			before := r.next[2]
			zombie.Signal(syscall.SIGCONT)
			s.waitTogether()
			if r.goesOn(); r.next[2] != before {
				s.t.Errorf("task 2 has gone on from %d to %d", before, r.next[2])
			}
		}, "tasks.max", "3"),
		row("a commit arrives during a later transaction", func(s *system, r *onceReader, id string) {
			var late []byte
			k.as(func() {})
			awaitPoint(s.t, k.at(killPoint{api: kmsg.EndTxn, holds: id, also: func(b []byte) bool { late = b; return true }}, 1), "a commit")
			r.goesOn() // the task has sent it again
			r.goesOn()
			held := make(chan struct{})
			defer close(held)
			holds := make(chan struct{})
			k.as(func() { close(holds); <-held })
			k.at(killPoint{api: kmsg.Produce, holds: id, also: func(b []byte) bool { return strings.Contains(string(b), `"price"`) }, sent: true}, 1)
			awaitPoint(s.t, holds, "records without their offsets")
			state(s, id, "Ongoing")
			deliver(s.t, broker.Addr(), late)
			state(s, id, "Ongoing")
		}, "producer.override.request.timeout.ms", "3000"),
		row("the epoch passes 32,766", func(s *system, r *onceReader, id string) {
			insist(s.any(), at(r.topic)+"/stop", nil)
			s.everywhere(r.topic, "STOPPED")
			first := raiseEpoch(s.t, broker.Addr(), id, math.MaxInt16-20)
			insist(s.any(), at(r.topic)+"/resume", nil)
			eventually(s.t, func() string {
				if all, err := adm.ListTransactions(soon(s.t), nil, nil); err != nil || all[id].ProducerID == first {
					return fmt.Sprintf("the producer id is still %d: %v", first, err)
				}
				return ""
			})
			r.goesOn()
			if why := s.any().rest(200, "GET", at(r.topic)+"/explain", nil); strings.Contains(why, "RESTARTING") {
				s.t.Errorf("the task was interrupted: %s", why)
			}
		}),
		row("the coordinator dies with a commit on its way", func(s *system, _ *onceReader, id string) {
			k.as(func() { _ = broker.Kill() })
			awaitPoint(s.t, k.at(killPoint{api: kmsg.EndTxn, holds: id, sent: true}, 1), "a commit")
			if err := broker.Restart(s.t.Context()); err != nil {
				s.t.Fatal(err)
			}
		}),
		// The last row: the nodes that it starts end with it.
		row("the epoch passes 32,766, with a kill at the edge", func(s *system, r *onceReader, id string) {
			insist(s.any(), at(r.topic)+"/stop", nil)
			s.everywhere(r.topic, "STOPPED")
			first := raiseEpoch(s.t, broker.Addr(), id, math.MaxInt16-20)
			k.as(func() {
				for _, n := range s.nodes {
					n.Signal(syscall.SIGKILL)
				}
			})
			edge := k.at(killPoint{api: kmsg.EndTxn, holds: id, sent: true, also: func(b []byte) bool { return binary.BigEndian.Uint16(b[len(b)-4:]) == math.MaxInt16-1 }}, 1)
			insist(s.any(), at(r.topic)+"/resume", nil)
			awaitPoint(s.t, edge, "the commit of the last epoch")
			for _, n := range s.nodes {
				n.exit(patience)
				n.launch()
			}
			for _, n := range s.nodes {
				n.ready()
			}
			s.waitTogether()
			r.goesOn()
			if all, err := adm.ListTransactions(soon(s.t), nil, nil); err != nil || all[id].ProducerID == first {
				s.t.Errorf("the producer id is still %d: %v", first, err)
			}
		}),
	})
}

// deliver sends Kafka a request that was held back, and waits for the answer.
func deliver(t testing.TB, addr string, request []byte) {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	_, werr := conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(request))), request...)) //nolint:gosec // some bytes
	_, rerr := conn.Read(make([]byte, 1))
	if err := errors.Join(werr, rerr, conn.Close()); err != nil {
		t.Fatal(err)
	}
}

// raiseEpoch takes a transactional id again and again until it has an epoch, and returns its producer id.
func raiseEpoch(t testing.TB, addr, id string, epoch int16) int64 {
	t.Helper()
	cl, req := kafkaClient(t, addr), kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.TransactionTimeoutMillis = &id, 60000
	for {
		resp, err := req.RequestWith(t.Context(), cl)
		if err != nil {
			t.Fatal(err)
		}
		if resp.ErrorCode == 0 && resp.ProducerEpoch >= epoch {
			return resp.ProducerID
		}
	}
}
