package restapi

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/troupeio/troupe/cluster/auditlog"
	"github.com/troupeio/troupe/internal/commonconfig"
)

// configs is [redacted] for a response with configurations. With an audit log it also passes a copy of an unrestricted
// response to apply, which notes the secrets in it.
func configs[T any](rd *redaction, next handler, apply func(*redactor, *T)) handler {
	restricted := redacted(rd, next, apply)
	return func(w http.ResponseWriter, r *request) {
		if !rd.audits || restricts(r) {
			restricted(w, r)
			return
		}
		response := &heldResponse{ResponseWriter: w}
		next(response, r)
		var value T
		if response.status/100 == 2 && json.Unmarshal(response.body.Bytes(), &value) == nil {
			apply(rd.of(r), &value)
		}
		response.send(response.body.Bytes())
	}
}

// noteSecrets notes a read of secrets if an editor's configuration has anything that a viewer would not see.
func (v *redactor) noteSecrets(connector string, config map[string]string) {
	if !v.audits || maps.Equal(config, v.plugins.Mask(v.ctx, config).Config(config)) {
		return
	}
	noteRead(v.r, auditlog.Secrets)
	note(v.r.Request, func(s *about) {
		if i, found := slices.BinarySearch(s.readOf, connector); !found && s.connector == "" {
			s.readOf = slices.Insert(s.readOf, i, connector)
		}
	})
}

// auditExport notes the requests that troupe export marks as its own.
func auditExport(next handler) handler {
	return func(w http.ResponseWriter, r *request) {
		if r.query.Get("export") == "true" {
			noteRead(r, auditlog.Export)
		}
		next(w, r)
	}
}

// auditTap notes a read of records, unless the connector's configuration is known to mask its tap.
func (rd *redaction) auditTap(next handler) handler {
	return func(w http.ResponseWriter, r *request) {
		if rd.audits {
			config := rd.of(r).stored(r.vars["connector"])
			preview := strings.TrimSpace(config[commonconfig.TapPreview]) // it may be a reference
			if config == nil || preview != "" && !strings.EqualFold(preview, "form") {
				noteRead(r, auditlog.Records)
			}
		}
		next(w, r)
	}
}

// recordOffsets is [recordBody] for offsets, which can hold keys of records.
func (rd *redaction) recordOffsets(next handler) handler {
	return recordBody(func(w http.ResponseWriter, r *request) {
		note(r.Request, func(s *about) {
			var body Offsets
			if !rd.audits || json.Unmarshal(s.body, &body) != nil {
				s.body = nil
				return
			}
			rd.of(r).offsets(&body)
			s.body = encode(body)
		})
		next(w, r)
	})
}
