package restapi

import (
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// pipes is a listener whose connections are made in the process, so that their deadlines are
// of the test's time.
type pipes chan net.Conn

func (p pipes) Accept() (net.Conn, error) {
	if c, ok := <-p; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (p pipes) Close() error   { close(p); return nil }
func (p pipes) Addr() net.Addr { return &net.TCPAddr{} }

// TestHalfARequest: a client that stops in the middle of its request loses the connection.
func TestHalfARequest(t *testing.T) {
	for name, tt := range map[string]struct {
		sent string
		gone time.Duration
	}{
		"header": {"POST /connectors HTTP/1.1\r\nHost: x\r\n", 30 * time.Second},
		"body":   {"POST /connectors HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\n\r\n{", 30 * time.Second},
		"idle":   {"GET / HTTP/1.1\r\nHost: x\r\n\r\n", 2 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &Server{opts: Options{Log: slog.New(slog.DiscardHandler)}}
				srv := s.httpServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }))
				l := make(pipes)
				go func() { _ = srv.Serve(l) }()
				client, server := net.Pipe()
				l <- server
				begun := time.Now()
				if _, err := io.Copy(client, strings.NewReader(tt.sent)); err != nil {
					t.Fatal(err)
				}
				if _, err := io.Copy(io.Discard, client); err != nil {
					t.Fatal(err)
				}
				if d := time.Since(begun).Round(time.Second); d != tt.gone {
					t.Errorf("the connection is gone after %s, want %s", d, tt.gone)
				}
				_ = srv.Close()
			})
		})
	}
}
