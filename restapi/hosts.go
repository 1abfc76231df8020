package restapi

import (
	"fmt"
	"net/http"
	"os"
	"strings"

	"github.com/troupeio/troupe/cluster/workerconfig"
	"github.com/troupeio/troupe/internal/hostcheck"
)

// allowedHosts returns rest.allowed.hosts and the worker's own names, or nil if the setting is empty.
func allowedHosts(s *workerconfig.Settings, listeners []Listener) (hostcheck.List, error) {
	list := hostcheck.List(s.Values.List(workerconfig.AllowedHosts))
	if len(list) == 0 {
		return nil, nil
	}
	if err := list.Validate(); err != nil {
		return nil, fmt.Errorf("Invalid value for configuration %s: %w", workerconfig.AllowedHosts, err)
	}
	machine, _ := os.Hostname() // an empty entry matches no name
	own := hostcheck.List{machine, strings.TrimSpace(s.Props["rest.advertised.host.name"])}
	for _, l := range listeners {
		own = append(own, l.Host)
	}
	return append(own, list...), nil
}

// checkHost refuses requests for a host name outside the list. A nil list accepts every name.
func checkHost(allowed hostcheck.List, next http.Handler) http.Handler {
	if allowed == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// A request with this header reaches no route unless another node has signed it.
		if len(r.Header.Values(headerRequest)) == 0 && !allowed.Allows(r.Host) {
			writeError(w, http.StatusForbidden, fmt.Sprintf("This worker does not serve the host name %.100q. "+
				"Add the name to %s, or start troupe dev with --allow-host", r.Host, workerconfig.AllowedHosts))
			return
		}
		next.ServeHTTP(w, r)
	})
}
