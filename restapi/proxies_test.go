package restapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/troupeio/troupe/internal/hostcheck"
)

func TestClientBehindProxies(t *testing.T) {
	proxies, err := parseProxies([]string{"10.0.0.0/8", "::1"})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		remote    string
		forwarded []string
		want      string
	}{
		{"10.0.0.1:5", []string{"192.0.2.7"}, "192.0.2.7:0"},
		{"10.0.0.1:5", nil, "10.0.0.1:5"},
		{"192.0.2.9:5", []string{"192.0.2.7"}, "192.0.2.9:5"},
		{"10.0.0.1:5", []string{"192.0.2.1, 192.0.2.7, 10.0.0.2"}, "192.0.2.7:0"},
		{"10.0.0.1:5", []string{"192.0.2.1", "192.0.2.7:4711"}, "192.0.2.7:0"},
		{"10.0.0.1:5", []string{"10.0.0.3, 10.0.0.2"}, "10.0.0.3:0"},
		{"10.0.0.1:5", []string{"192.0.2.1, unknown"}, "10.0.0.1:5"},
		{"[::ffff:10.0.0.1]:5", []string{"[2001:db8::1]:80"}, "[2001:db8::1]:0"},
		{"[::1]:5", []string{"fe80::1%any text"}, "[fe80::1]:0"},
	} {
		r := &http.Request{RemoteAddr: c.remote, Header: http.Header{"X-Forwarded-For": c.forwarded}}
		if got := proxies.clientOf(r); got != c.want {
			t.Errorf("%s %q: %s, want %s", c.remote, c.forwarded, got, c.want)
		}
		if got := Proxies(nil).clientOf(r); got != c.remote {
			t.Errorf("without trusted proxies the client is %s", got)
		}
	}
	_, err = parseProxies([]string{"proxy.example"})
	if err == nil || !strings.Contains(err.Error(), "proxy.example for configuration rest.trusted.proxies") {
		t.Errorf("a host name: %v", err)
	}
}

// The requests have the Host x, as if a proxy had replaced it.
func TestWebUIBehindProxy(t *testing.T) {
	const proxy = "http://proxy.example:8080"
	h := handlerOf(Options{})
	for name, c := range map[string]struct {
		headers []string
		refused bool
	}{
		"the web UI":         {[]string{"Origin", proxy, headerOrigin, proxy}, false},
		"without the header": {[]string{"Origin", proxy}, true},
		"another origin":     {[]string{"Origin", "http://other.example", headerOrigin, proxy}, true},
		"an opaque origin":   {[]string{"Origin", "null", headerOrigin, "null"}, true},
		"cross-site":         {[]string{"Origin", proxy, headerOrigin, proxy, "Sec-Fetch-Site", "cross-site"}, true},
	} {
		if w := ask(h, "PUT", "/connectors/a/pause", "", c.headers...); (w.Code == 403) != c.refused {
			t.Errorf("%s: %d %s", name, w.Code, w.Body)
		}
	}
	w := ask(handlerOf(Options{AllowOrigin: "*"}), "OPTIONS", "/connectors/a/pause", "", "Origin", proxy,
		"Access-Control-Request-Method", "PUT", "Access-Control-Request-Headers", headerOrigin)
	if got := w.Header().Get("Access-Control-Allow-Headers"); got != "Content-Type" {
		t.Errorf("a preflight response allows %q", got)
	}
}

func TestAllowedHosts(t *testing.T) {
	open, checked := handlerOf(Options{}), handlerOf(Options{AllowedHosts: hostcheck.List{"connect.example"}})
	for host, want := range map[string]int{"connect.example:8083": 200, "127.0.0.1:8083": 200, "other.example": 403} {
		for h, want := range map[*http.Handler]int{&open: 200, &checked: want} {
			w := httptest.NewRecorder()
			(*h).ServeHTTP(w, httptest.NewRequest("GET", "http://"+host+"/connectors", nil))
			if w.Code != want || want == 403 && !strings.Contains(w.Body.String(), "rest.allowed.hosts") {
				t.Errorf("%s: %d %s", host, w.Code, w.Body)
			}
		}
	}
	if w := ask(checked, "GET", "/connectors", "", headerRequest, "1"); w.Code != 403 {
		t.Errorf("an unsigned request with the header of nodes: %d %s", w.Code, w.Body)
	}
}
