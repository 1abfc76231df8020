package workerconfig

import "github.com/troupeio/troupe/codec/configdef"

// The names of the settings in proxyKeys.
const (
	AllowedHosts   = "rest.allowed.hosts"
	TrustedProxies = "rest.trusted.proxies"
)

// proxyKeys describe how clients reach the REST listeners.
var proxyKeys = []configdef.Key{
	{Name: AllowedHosts, Type: configdef.List, Default: "", Importance: configdef.Low, Group: "Troupe", Order: 60,
		Doc: "Host names that REST requests may have in their Host header, such as `connect.example.com` or " +
			"`*.example.com`. IP addresses, localhost and the worker's own names are always accepted. If empty, " +
			"every name is accepted."},
	{Name: TrustedProxies, Type: configdef.List, Default: "", Importance: configdef.Low, Group: "Troupe", Order: 61,
		Doc: "IP addresses or CIDR ranges of reverse proxies. For their requests, events and logs name the client " +
			"in the X-Forwarded-For header."},
}
