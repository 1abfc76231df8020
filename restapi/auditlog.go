package restapi

import (
	"cmp"
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"github.com/troupeio/troupe/cluster/auditlog"
	"github.com/troupeio/troupe/internal/redact"
)

const (
	// maxAuditText bounds each text of an audit record that a client without a login controls.
	maxAuditText = 1024
	// maxAuditBody bounds the request bodies that audit records include.
	maxAuditBody = 64 << 10
)

// noteRefusal records a failed login for the audit log and the request log.
func noteRefusal(r *http.Request, user, reason string) {
	note(r, func(s *about) { s.user, s.refusal = clip(user), reason })
}

// recordBody adds the request's body to its audit record. The body must not be a configuration.
func recordBody(next handler) handler {
	return func(w http.ResponseWriter, r *request) {
		if body, err := readBody(r); err == nil && len(body) <= maxAuditBody && json.Valid(body) {
			note(r.Request, func(s *about) { s.body = body })
		}
		next(w, r)
	}
}

// logAudit passes a write, a refusal or a sensitive read to the audit log, on the node that the client has called.
func (s *Server) logAudit(r *http.Request, rec *recorder, req *about) {
	status := cmp.Or(rec.status, http.StatusOK)
	refused := req.refusal != "" || status == http.StatusUnauthorized || status == http.StatusForbidden
	writes := !reads(r.Method) && !req.isCheck && req.route != ""
	reveals := len(req.read) > 0 && status < http.StatusBadRequest && r.Method != http.MethodHead
	if s.opts.Audit == nil || req.fromPeer || !refused && !writes && !reveals {
		return
	}
	record := auditlog.Record{Time: time.Now().UTC(), Outcome: auditlog.Done, User: req.user, Login: req.login,
		Address: hostOf(r.RemoteAddr), Method: clip(r.Method), Path: clip(r.URL.EscapedPath()),
		Connector: clip(req.connector), Status: status, Before: req.before, After: req.after, Changed: req.changed}
	var mask redact.Mask
	switch {
	case refused:
		var response ErrorResponse
		_ = json.Unmarshal(rec.failure, &response) // a 401 is plain text
		record.Outcome, record.Reason = auditlog.Refused, clip(cmp.Or(req.refusal, mask.Text(response.Message)))
	case status >= http.StatusBadRequest:
		record.Outcome = auditlog.Failed // the message may quote any value of a configuration
	}
	if writes || reveals { // the query of another read may hold the code of a login
		record.Query, record.Body = clip(r.URL.RawQuery), mapStrings(req.body, mask.Text)
	}
	if reveals {
		record.Read, record.Connectors = req.read, req.readOf
		if reads(r.Method) && s.recent.repeats(record, r.URL.RequestURI()) {
			return
		}
	}
	s.opts.Audit(record)
}

func clip(text string) string {
	if len(text) <= maxAuditText {
		return text
	}
	return strings.ToValidUTF8(text[:maxAuditText], "") + "…"
}
