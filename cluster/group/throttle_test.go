package group_test

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/internal/testrig/tier"
)

// throttled is a broker's connection whose client is over its quota on requests: answers
// tell it to pause, and for so long nothing is read from it (KIP-219).
type throttled struct {
	net.Conn
	pause time.Duration

	mu    sync.Mutex
	ids   map[uint32]bool // correlation ids of requests whose answers are throttled
	muted time.Time
	rest  int // of the request that is being read
	head  []byte
}

// throttles are the requests of a group's member that begin their answer with the pause,
// all in versions with tagged fields.
var throttles = map[kmsg.Key]bool{kmsg.Heartbeat: true, kmsg.JoinGroup: true, kmsg.SyncGroup: true, kmsg.LeaveGroup: true, kmsg.DescribeGroups: true}

func (c *throttled) Read(p []byte) (int, error) {
	if len(c.head) == 0 && c.rest == 0 {
		c.head = make([]byte, 12) // size, key, version, correlation id
		if _, err := io.ReadFull(c.Conn, c.head); err != nil {
			return 0, err
		}
		c.rest = int(binary.BigEndian.Uint32(c.head)) - 8
		c.mu.Lock()
		c.ids[binary.BigEndian.Uint32(c.head[8:])] = throttles[kmsg.Key(binary.BigEndian.Uint16(c.head[4:]))]
		wait := time.Until(c.muted)
		c.mu.Unlock()
		time.Sleep(wait)
	}
	if len(c.head) > 0 {
		n := copy(p, c.head)
		c.head = c.head[n:]
		return n, nil
	}
	n, err := c.Conn.Read(p[:min(len(p), c.rest)])
	c.rest -= n
	return n, err
}

func (c *throttled) Write(p []byte) (int, error) {
	c.mu.Lock()
	if id := binary.BigEndian.Uint32(p[4:]); c.ids[id] {
		delete(c.ids, id)
		binary.BigEndian.PutUint32(p[9:], uint32(c.pause.Milliseconds()))
		c.muted = time.Now().Add(c.pause)
	}
	c.mu.Unlock()
	return c.Conn.Write(p)
}

type throttledListener struct {
	net.Listener
	pause time.Duration
}

func (l throttledListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &throttled{Conn: c, pause: l.pause, ids: make(map[uint32]bool)}, nil
}

// TestThrottledMembersKeepTheirLease: a quota on requests has Kafka read nothing for a
// second after each answer. That costs no node its standing, not even the short lease of
// one that gossip shows too few others; and leaving takes no longer than it must.
func TestThrottledMembersKeepTheirLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pause = time.Second
		broker := startBroker(t, func(l net.Listener) net.Listener { return throttledListener{l, pause} })
		a, b := join(t, broker, "a"), join(t, broker, "b")
		tier.Eventually(t, "two in one generation", func() bool { return sees(2, a, b) })
		tier.Eventually(t, "a second answer", func() bool {
			return a.Lease().Left() > 6*time.Second && b.Lease().Left() > 6*time.Second
		})
		least := time.Hour
		for end := time.Now().Add(3 * time.Second); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
			for _, j := range []*joined{a, b} {
				j.Lease().Narrow(true)
				least = min(least, j.Lease().Left())
			}
		}
		t.Logf("of 1.5 s, %v were left at least", least)
		if least <= 0 {
			t.Errorf("a throttled node has lost its lease, by %v", -least)
		}
		for _, j := range []*joined{a, b} {
			begun := time.Now()
			leave(t, j)
			if took := time.Since(begun); took > 5*time.Second {
				t.Errorf("leaving took %v", took)
			}
		}
	})
}

// deaf is a broker's connection on which nothing is heard once the broker hangs.
type deaf struct {
	net.Conn
	hangs *atomic.Bool
}

func (c deaf) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err == nil && c.hangs.Load() {
		_, err = io.Copy(io.Discard, c.Conn)
		return 0, errors.Join(err, io.EOF)
	}
	return n, err
}

type deafListener struct {
	net.Listener
	hangs *atomic.Bool
}

func (l deafListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return deaf{c, l.hangs}, err
}

// TestLeaveWithoutAnswer: who leaves does not wait long for a coordinator that hangs.
func TestLeaveWithoutAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hangs atomic.Bool
		broker := startBroker(t, func(l net.Listener) net.Listener { return deafListener{l, &hangs} })
		a := join(t, broker, "a")
		tier.Eventually(t, "it is in", func() bool { return sees(1, a) })
		hangs.Store(true)
		begun := time.Now()
		if err := a.Leave(t.Context()); err == nil {
			t.Error("nobody can have answered")
		}
		if took := time.Since(begun); took > 4*time.Second {
			t.Errorf("it took %v", took)
		}
	})
}
