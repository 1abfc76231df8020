package restapi

import (
	"fmt"
	"net/http"
	"strings"
)

// origins says which pages of other origins browsers may let in
// (access.control.allow.origin and access.control.allow.methods).
type origins struct {
	allowed string // separated by commas; "*" is any, "" none
	methods string // "": defaultMethods
}

const defaultMethods = "GET,POST,HEAD" // Kafka Connect's

func (o origins) methodList() string {
	if o.methods == "" {
		return defaultMethods
	}
	return o.methods
}

func (o origins) allows(origin string) bool {
	return origin != "" && among(o.allowed, func(a string) bool { return a == "*" || a == origin })
}

func (o origins) allowsMethod(method string) bool {
	return among(o.methodList(), func(m string) bool { return strings.EqualFold(m, method) })
}

func among(list string, is func(string) bool) bool {
	for one := range strings.SplitSeq(list, ",") {
		if is(strings.TrimSpace(one)) {
			return true
		}
	}
	return false
}

// protect refuses what a page of another origin has a browser write. Browsers ask
// beforehand whether they may only where a request is out of the ordinary, which one
// without a body is not. What is no browser sends neither Origin nor Sec-Fetch-Site,
// and passes.
func (o origins) protect(next http.Handler) http.Handler {
	var crossOrigin http.CrossOriginProtection
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if crossOrigin.Check(r) != nil && !provesSameOrigin(r) {
			origin := r.Header.Get("Origin")
			if !o.allows(origin) {
				writeError(w, http.StatusForbidden, fmt.Sprintf("A web page of another origin (%s) may not send %s requests to this worker. Allow it by the worker's setting access.control.allow.origin if it should", origin, r.Method))
				return
			}
			if !o.allowsMethod(r.Method) {
				writeError(w, http.StatusForbidden, fmt.Sprintf("Web pages of other origins may not send %s requests to this worker: access.control.allow.methods is %s", r.Method, o.methodList()))
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

// headerOrigin is the header in which the web UI repeats its origin.
const headerOrigin = "X-Troupe-Origin"

// provesSameOrigin reports whether a request comes from a page of this server although its Origin differs from its
// Host, which a proxy may have replaced. Only a same-origin page can add a header without a preflight request, and no
// preflight response allows headerOrigin. Sec-Fetch-Site takes precedence, but browsers omit it over plain HTTP.
func provesSameOrigin(r *http.Request) bool {
	origin := r.Header.Get("Origin")
	return r.Header.Get("Sec-Fetch-Site") == "" && origin != "null" && r.Header.Get(headerOrigin) == origin
}

// answerChecks answers the questions of browsers.
func (o origins) answerChecks(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Add("Vary", "Origin")
		if origin := r.Header.Get("Origin"); o.allows(origin) {
			w.Header().Set("Access-Control-Allow-Origin", origin)
			if r.Method == http.MethodOptions && r.Header.Get("Access-Control-Request-Method") != "" {
				w.Header().Set("Access-Control-Allow-Methods", o.methodList())
				w.Header().Set("Access-Control-Allow-Headers", "Content-Type")
				w.Header().Set("Access-Control-Max-Age", "60")
			}
		}
		next.ServeHTTP(w, r)
	})
}
