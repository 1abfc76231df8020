package restapi

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/internal/redact"
	"github.com/troupeio/troupe/restapi/access"
)

const withheld = redact.Withheld

// redaction removes from responses what the user's roles do not cover. It works on the finished response, so it
// treats the results of other nodes like this node's.
type redaction struct {
	herder  func(context.Context) (cluster.API, error)
	plugins Plugins
	audits  bool
}

// redactor redacts one response. redactor.go has a method for each type of response.
type redactor struct {
	*redaction
	r       *request
	ctx     context.Context //nolint:containedctx // the request's; its reads of configurations do not wait for Kafka
	masks   map[string]*redact.Mask
	covered map[string]bool // whether the user's topic patterns cover a connector
}

func (rd *redaction) of(r *request) *redactor {
	ctx := cluster.WithOneRead(r.Context())
	cluster.ClaimRead(ctx)
	return &redactor{redaction: rd, r: r, ctx: ctx, masks: make(map[string]*redact.Mask),
		covered: make(map[string]bool)}
}

// restricts reports whether the user may lack the right to see a part of the response.
func restricts(r *request) bool {
	if connector, ok := r.vars["connector"]; ok {
		return !r.may(access.Editor, connector)
	}
	return !r.mayEverywhere(access.Admin)
}

// redacted returns a handler that passes the JSON response of next through apply. Members that T lacks are dropped.
func redacted[T any](rd *redaction, next handler, apply func(*redactor, *T)) handler {
	return func(w http.ResponseWriter, r *request) {
		if !restricts(r) {
			next(w, r)
			return
		}
		response := &heldResponse{ResponseWriter: w}
		next(response, r)
		if response.status/100 != 2 || response.body.Len() == 0 {
			response.send(response.body.Bytes())
			return
		}
		var value T
		decoder := json.NewDecoder(&response.body)
		decoder.UseNumber()
		if err := decoder.Decode(&value); err != nil {
			writeError(w, http.StatusInternalServerError, "The response could not be redacted")
			return
		}
		apply(rd.of(r), &value)
		response.send(encode(value))
	}
}

// redactList redacts GET /connectors, whose type depends on the query.
func redactList(rd *redaction, list handler) handler {
	names, expanded := redacted(rd, list, (*redactor).names), redacted(rd, list, (*redactor).expanded)
	withInfo := configs(rd, list, (*redactor).expanded)
	return func(w http.ResponseWriter, r *request) {
		switch {
		case slices.Contains(r.query["expand"], "info"):
			withInfo(w, r)
		case r.query.Has("expand"):
			expanded(w, r)
		default:
			names(w, r)
		}
	}
}

// inErrors removes a connector's secrets from the error responses of its routes, and returns the routes.
func (rd *redaction) inErrors(routes []route) []route {
	for _, rt := range routes {
		if !strings.Contains(rt.pattern, "{connector}") {
			continue
		}
		for method, e := range rt.methods {
			rt.methods[method] = endpoint{e.rule, func(w http.ResponseWriter, r *request) {
				if !restricts(r) {
					e.serve(w, r)
					return
				}
				response := &heldResponse{ResponseWriter: w}
				e.serve(response, r)
				body := json.RawMessage(response.body.Bytes())
				if response.status >= http.StatusBadRequest {
					rd.of(r).allStrings(&body)
				}
				response.send(body)
			}}
		}
	}
	return routes
}

// heldResponse keeps a response until send. Its headers are those of the real response.
type heldResponse struct {
	http.ResponseWriter
	status int
	body   bytes.Buffer
}

// WriteHeader implements [http.ResponseWriter].
func (h *heldResponse) WriteHeader(status int) { h.status = cmp.Or(h.status, status) }

// Write implements [http.ResponseWriter].
func (h *heldResponse) Write(b []byte) (int, error) {
	h.WriteHeader(http.StatusOK)
	return h.body.Write(b)
}

// send writes the held status with the given body.
func (h *heldResponse) send(body []byte) {
	h.ResponseWriter.WriteHeader(cmp.Or(h.status, http.StatusOK))
	if len(body) > 0 {
		_, _ = h.ResponseWriter.Write(body)
	}
}

// config returns a configuration unchanged for editors, and with its secrets masked for other users.
func (v *redactor) config(connector string, config map[string]string) map[string]string {
	if v.r.may(access.Editor, connector) {
		v.noteSecrets(connector, config)
		return config
	}
	return v.plugins.Mask(v.ctx, config).Config(config)
}

// withoutSecrets returns a text about a connector, and masks the connector's secrets for users other than editors.
func (v *redactor) withoutSecrets(connector, text string) string {
	if text == "" || v.r.may(access.Editor, connector) {
		return text
	}
	return v.mask(connector).Text(text)
}

// mask returns the mask of a connector's stored configuration.
func (v *redactor) mask(connector string) *redact.Mask {
	if v.masks[connector] == nil {
		v.masks[connector] = v.plugins.Mask(v.ctx, v.stored(connector))
	}
	return v.masks[connector]
}

// stored returns a connector's configuration, or nil if the connector has been deleted or the worker is starting.
func (v *redactor) stored(connector string) map[string]string {
	ctx, cancel := context.WithTimeout(v.ctx, healthTimeout)
	defer cancel()
	config, _ := storedConfig(ctx, v.herder, connector)
	return config
}

// seesRecords reports whether the user may read the errors and log lines that can quote a connector's records. An
// editor always may, because the connector's passwords give access to the same data.
func (v *redactor) seesRecords(connector string) bool {
	if !v.r.may(access.Operator, connector) {
		return false
	}
	if _, known := v.covered[connector]; !known {
		ctx, cancel := context.WithTimeout(v.ctx, healthTimeout)
		defer cancel()
		v.covered[connector] = v.r.may(access.Editor, connector) || checkCovered(ctx, v.herder, connector) == nil
	}
	return v.covered[connector]
}

// exceptionClass matches the class at the start of a trace.
var exceptionClass = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(?:[a-z][a-z0-9_]*\.)+[A-Z][\w$]*(?:Exception|Error): `)
})

// errorText returns the text of a task's failure or wait. Plugins and databases quote records in ways that cannot be
// recognized, so viewers get only the kind of the text.
func (v *redactor) errorText(connector, text string) string {
	switch {
	case text == "" || v.seesRecords(connector):
		return v.withoutSecrets(connector, text)
	case strings.HasPrefix(text, cluster.WaitingPrefix):
		return cluster.WaitingPrefix + withheld
	}
	return exceptionClass().FindString(text) + withheld
}

// allStrings masks secrets in every string of a response whose members the connector's plugin chooses.
func (v *redactor) allStrings(text *json.RawMessage) {
	if connector := v.r.vars["connector"]; !v.r.may(access.Editor, connector) {
		*text = mapStrings(*text, v.mask(connector).Content)
	}
}

// jsonString matches a JSON string, and the colon after it if it is a member's name.
var jsonString = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`"(?:[^"\\]|\\.)*"(?:\s*:)?`) })

// mapStrings replaces each string value in a JSON text by the result of f.
func mapStrings(text []byte, f func(string) string) []byte {
	return jsonString().ReplaceAllFunc(text, func(literal []byte) []byte {
		var s string
		if json.Unmarshal(literal, &s) != nil { // a member's name
			return literal
		}
		return encode(f(s))
	})
}
