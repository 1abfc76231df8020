// Package tcptest gives tests free ports of the loopback interface, and a TCP proxy that injects faults.
package tcptest

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"testing"
)

// Server ports lie below the ephemeral range, which starts at 32768 or higher. An outgoing connection
// could otherwise take a port before its server binds it.
const (
	firstPort = 12_000
	blockSize = 50
	blocks    = 400
)

// portPool hands out ports from blocks that it has locked. The lock of a block is a UDP socket on the
// block's first port: it works across users, and the kernel releases it when the process exits.
type portPool struct {
	mu        sync.Mutex
	locks     []net.PacketConn // never closed; referenced so that the garbage collector keeps them open
	next, end int              // the unused ports of the newest block
}

var processPorts portPool

// FreePorts returns n unused ports of 127.0.0.1. They stay reserved until this process exits: no other
// call returns them, in this process or another, so a killed server can restart on its port.
func FreePorts(n int) ([]int, error) { return processPorts.take(n) }

// FreePort returns one port of [FreePorts], or fails the test.
func FreePort(t testing.TB) int {
	t.Helper()
	ports, err := FreePorts(1)
	if err != nil {
		t.Fatal(err)
	}
	return ports[0]
}

// FreeAddr returns a [FreePort] as host:port. It refuses connections until the test listens there.
func FreeAddr(t testing.TB) string {
	t.Helper()
	return loopback(FreePort(t))
}

func (p *portPool) take(n int) ([]int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	free := make([]int, 0, n)
	for len(free) < n {
		if p.next == p.end {
			if err := p.lockBlock(); err != nil {
				return nil, err
			}
		}
		// A program that does not use FreePorts may listen inside the block.
		if l, err := net.Listen("tcp", loopback(p.next)); err == nil && l.Close() == nil {
			free = append(free, p.next)
		}
		p.next++
	}
	return free, nil
}

// lockBlock locks one more block. It starts at a random block, so that a new process rarely gets the
// ports of one that has just exited.
func (p *portPool) lockBlock() (err error) {
	start := rand.IntN(blocks)
	for i := range blocks {
		first := firstPort + (start+i)%blocks*blockSize
		var lock net.PacketConn
		if lock, err = net.ListenPacket("udp", loopback(first)); err == nil {
			p.locks = append(p.locks, lock)
			p.next, p.end = first+1, first+blockSize
			return nil
		}
	}
	return fmt.Errorf("locking a block of ports: %w", err)
}

func loopback(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
