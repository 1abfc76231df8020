package harness

import (
	"testing"

	"github.com/troupeio/troupe/cmd/dev/devbroker"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// BehindProxy starts a broker for this test behind a proxy that is not open yet.
func BehindProxy(t *testing.T) *tcptest.Proxy {
	t.Helper()
	p := tcptest.NewProxy(t, tcptest.FreeAddr(t))
	b, err := devbroker.Start(t.Context(), devbroker.Options{Ephemeral: true, Addr: p.To, Advertised: p.Addr})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		p.Cut()
		_ = b.Close(Context(t))
	})
	return p
}
