package kafkatest

import (
	"cmp"
	"net"
	"strconv"

	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// Host is the place where a server runs. The zero value is 127.0.0.1.
type Host struct {
	ip      string
	command func(path string, args ...string) (string, []string) // wraps a command so that it runs on the host
	isolate func() (reconnect func())
}

// FreeAddr reserves an unused host:port on the host.
func (h Host) FreeAddr() (string, error) {
	ports, err := tcptest.FreePorts(1)
	if err != nil {
		return "", err
	}
	return net.JoinHostPort(cmp.Or(h.ip, "127.0.0.1"), strconv.Itoa(ports[0])), nil
}
