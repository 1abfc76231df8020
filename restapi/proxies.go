package restapi

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/troupeio/troupe/cluster/workerconfig"
)

// Proxies are the addresses of the reverse proxies whose X-Forwarded-For header is trusted.
type Proxies []netip.Prefix

// parseProxies reads IP addresses and CIDR ranges.
func parseProxies(entries []string) (Proxies, error) {
	var proxies Proxies
	for _, entry := range entries {
		prefix, err := netip.ParsePrefix(entry)
		if addr, addrErr := netip.ParseAddr(entry); addrErr == nil {
			prefix, err = addr.Unmap().Prefix(addr.Unmap().BitLen())
		}
		if err != nil {
			return nil, fmt.Errorf("Invalid value %s for configuration %s: it is not an IP address or a range such "+
				"as 10.0.0.0/8", entry, workerconfig.TrustedProxies)
		}
		proxies = append(proxies, prefix)
	}
	return proxies, nil
}

// clientOf returns the address of a request's client, as host:port: the last hop that is not a trusted proxy. The
// entries before that hop come from the client and prove nothing.
func (p Proxies) clientOf(r *http.Request) string {
	client := r.RemoteAddr
	if len(p) == 0 {
		return client
	}
	addr, _ := parseHop(client) // no range contains the zero address
	for _, hop := range slices.Backward(strings.Split(strings.Join(r.Header.Values("X-Forwarded-For"), ","), ",")) {
		if !slices.ContainsFunc(p, func(proxy netip.Prefix) bool { return proxy.Contains(addr) }) {
			break
		}
		var err error
		if addr, err = parseHop(hop); err != nil {
			break
		}
		client = netip.AddrPortFrom(addr, 0).String()
	}
	return client
}

// parseHop reads an IP address with or without a port.
func parseHop(hop string) (netip.Addr, error) {
	addr, err := netip.ParseAddr(strings.Trim(hostOf(strings.TrimSpace(hop)), "[]"))
	return addr.Unmap().WithZone(""), err
}
