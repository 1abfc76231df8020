package harness

import (
	"encoding/binary"
	"io"
	"net"
	"strconv"
	"sync"
	"testing"

	"github.com/troupeio/troupe/cmd/dev/devbroker"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// NewRequestGate starts Kafka behind a proxy and returns the proxy's address. The proxy calls look with
// each request. The result pass decides whether the request is forwarded; then, if not nil, runs right
// afterwards. A request that is not forwarded gets no response, so the test must kill its sender.
func NewRequestGate(t *testing.T, look func(request []byte) (pass bool, then func()), opts ...kafkatest.Option) (string, *kafkatest.Broker) {
	t.Helper()
	ports, err := tcptest.FreePorts(2)
	if err != nil {
		t.Fatal(err)
	}
	addr, to := "127.0.0.1:"+strconv.Itoa(ports[0]), "127.0.0.1:"+strconv.Itoa(ports[1])
	broker := kafkatest.Start(t, append(opts, kafkatest.WithProxy(to, addr))...)
	serveRequestGate(t, addr, to, look)
	return addr, broker
}

// NewEmbeddedRequestGate is [NewRequestGate] with an embedded broker.
func NewEmbeddedRequestGate(t *testing.T, look func(request []byte) (pass bool, then func())) string {
	t.Helper()
	addr, to := tcptest.FreeAddr(t), tcptest.FreeAddr(t)
	b, err := devbroker.Start(t.Context(), devbroker.Options{Ephemeral: true, Addr: to, Advertised: addr})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close(Context(t)) })
	serveRequestGate(t, addr, to, look)
	return addr
}

func serveRequestGate(t *testing.T, addr, to string, look func([]byte) (bool, func())) {
	t.Helper()
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	var mu sync.Mutex
	conns := make(map[net.Conn]bool)
	t.Cleanup(func() {
		_ = ln.Close()
		mu.Lock()
		for c := range conns {
			_ = c.Close()
		}
		mu.Unlock()
		wg.Wait()
	})
	wg.Go(func() {
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			up, err := net.Dial("tcp", to)
			if err != nil {
				_ = c.Close()
				continue
			}
			mu.Lock()
			conns[c], conns[up] = true, true
			mu.Unlock()
			closeBoth := func() { _ = c.Close(); _ = up.Close() }
			wg.Go(func() {
				defer closeBoth()
				_, _ = io.Copy(c, up)
			})
			wg.Go(func() {
				defer closeBoth()
				_ = passRequests(up, c, look) // until either side ends
			})
		}
	})
}

// passRequests passes requests on, one at a time.
func passRequests(up io.Writer, c io.Reader, look func([]byte) (bool, func())) error {
	for {
		size := make([]byte, 4)
		if _, err := io.ReadFull(c, size); err != nil {
			return err
		}
		body := make([]byte, binary.BigEndian.Uint32(size))
		if _, err := io.ReadFull(c, body); err != nil {
			return err
		}
		pass, then := look(body)
		if pass {
			if _, err := up.Write(append(size, body...)); err != nil {
				return err
			}
		}
		if then != nil {
			then()
		}
	}
}
