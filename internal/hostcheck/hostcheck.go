// Package hostcheck checks the Host header of HTTP requests. That defeats DNS rebinding, in which a web page makes its
// own host name resolve to a private server and then counts as same-origin.
package hostcheck

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// List holds the accepted host names. An entry is a name, *.DOMAIN for all names in a domain, or * for all names.
type List []string

// Validate returns an error for the first entry that can match no Host header.
func (l List) Validate() error {
	valid := regexp.MustCompile(`^(\*|(\*\.)?[\w-]+(\.[\w-]+)*\.?)$`)
	for _, entry := range l {
		if !valid.MatchString(entry) && !isAddress(entry) {
			return fmt.Errorf("%q is not a host name; write connect.example.com or *.example.com, "+
				"without a scheme or port", entry)
		}
	}
	return nil
}

// Allows reports whether a Host header is accepted. IP addresses, localhost and a missing header always are, because
// no web page can rebind them.
func (l List) Allows(header string) bool {
	name := header
	if host, _, err := net.SplitHostPort(header); err == nil {
		name = host
	}
	name = canonical(name)
	if name == "" || name == "localhost" || strings.HasSuffix(name, ".localhost") || isAddress(name) {
		return true
	}
	return slices.ContainsFunc(l, func(entry string) bool {
		suffix, wild := strings.CutPrefix(canonical(entry), "*")
		return name == suffix || wild && strings.HasSuffix(name, suffix)
	})
}

func canonical(name string) string { return strings.ToLower(strings.TrimSuffix(name, ".")) }

func isAddress(name string) bool {
	_, err := netip.ParseAddr(strings.Trim(name, "[]"))
	return err == nil
}
