package tcptest

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupeio/troupe/internal/testrig/tier"
)

// Proxy forwards TCP connections to a server, and breaks them on request. Set its fields only while it is not open.
type Proxy struct {
	Addr, To string
	// Through wraps the writer of each direction of a connection. It may be nil.
	Through func(io.Writer) io.Writer

	t        testing.TB
	accepted atomic.Int64
	silenced atomic.Int64 // the connections accepted up to this count forward nothing
	budget   atomic.Int64 // set by CutAfter
	wg       sync.WaitGroup

	mu       sync.Mutex // guards the rest
	listener net.Listener
	conns    []net.Conn
}

// NewProxy returns a proxy on a free port that is not open yet. The end of the test cuts it.
func NewProxy(t testing.TB, to string) *Proxy {
	t.Helper()
	p := &Proxy{Addr: FreeAddr(t), To: to, t: t}
	t.Cleanup(p.Cut)
	return p
}

// StartProxy returns an open proxy.
func StartProxy(t testing.TB, to string) *Proxy {
	t.Helper()
	p := NewProxy(t, to)
	p.Open()
	return p
}

// Port returns the port of Addr.
func (p *Proxy) Port() string {
	_, port, _ := net.SplitHostPort(p.Addr) // Open reports an invalid address
	return port
}

// Open starts listening on Addr.
func (p *Proxy) Open() {
	p.t.Helper()
	var listener net.Listener
	tier.Poll(p.t, time.Minute, 30*time.Millisecond, func() string {
		var err error
		if listener, err = net.Listen("tcp", p.Addr); err != nil {
			return err.Error()
		}
		return ""
	})
	p.mu.Lock()
	p.listener = listener
	p.mu.Unlock()
	p.wg.Go(func() { p.serve(listener) })
}

// Cut closes all connections, and refuses new ones until the next Open.
func (p *Proxy) Cut() {
	p.mu.Lock()
	if p.listener != nil {
		_ = p.listener.Close()
	}
	for _, c := range p.conns {
		_ = c.Close()
	}
	p.listener, p.conns = nil, nil
	p.mu.Unlock()
	p.wg.Wait()
}

// Silence makes the present connections forward nothing more, without closing them.
func (p *Proxy) Silence() { p.silenced.Store(p.accepted.Load()) }

// CutAfter makes each new connection close after that many bytes from the server. 0 removes the limit.
func (p *Proxy) CutAfter(bytes int64) { p.budget.Store(bytes) }

func (p *Proxy) serve(listener net.Listener) {
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		server, err := net.DialTimeout("tcp", p.To, 2*time.Second) // the server may drop packets
		if err != nil {
			_ = client.Close()
			continue
		}
		hangUp := func() { _, _ = client.Close(), server.Close() }
		p.mu.Lock()
		cut := p.listener != listener
		p.conns = append(p.conns, client, server)
		p.mu.Unlock()
		if cut {
			hangUp()
			return
		}
		var responses io.Reader = server
		if budget := p.budget.Load(); budget > 0 {
			responses = io.LimitReader(server, budget)
		}
		n := p.accepted.Add(1)
		p.wg.Go(func() { p.forward(n, server, client, hangUp) })
		p.wg.Go(func() { p.forward(n, client, responses, hangUp) })
	}
}

// forward copies one direction of the nth connection.
func (p *Proxy) forward(n int64, to io.Writer, from io.Reader, hangUp func()) {
	if p.Through != nil {
		to = p.Through(to)
	}
	for buffer := make([]byte, 32<<10); ; {
		size, err := from.Read(buffer)
		if n <= p.silenced.Load() {
			return
		}
		var writeErr error
		if size > 0 {
			_, writeErr = to.Write(buffer[:size])
		}
		if err != nil || writeErr != nil {
			hangUp()
			return
		}
	}
}
