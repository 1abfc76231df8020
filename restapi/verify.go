package restapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/troupeio/troupe/actors/verify"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/auditlog"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/restapi/access"
)

const signalsPath = "/cluster/signals"

// verifyAPI handles /connectors/{connector}/verify. Runs and keys need a role on the sink and on its sources. The node
// that the client has called checks the roles, because a forwarded request has no user.
type verifyAPI struct {
	runner    *runner
	redaction *redaction
	verifier  func(context.Context) (cluster.Verifier, error)
}

func (a *verifyAPI) routes(guard *configGuard) []route {
	status := func(w http.ResponseWriter, r *request) {
		if r.query.Get("rows") == "true" {
			guard.withinTopics(a.status)(w, r)
		} else {
			a.status(w, r)
		}
	}
	post := []string{http.MethodPost}
	return []route{
		{pattern: "/connectors/{connector}/verify", body: post, methods: endpoints{http.MethodGet: viewer(status),
			http.MethodPost: operator(recordBody(guard.withinTopics(a.start))), http.MethodDelete: operator(a.cancel)}},
		{pattern: signalsPath, body: post, methods: endpoints{http.MethodPost: admin(a.deliver)}},
	}
}

func (a *verifyAPI) serve(w http.ResponseWriter, r *request, f func(context.Context, cluster.Verifier) error) {
	a.runner.within(w, r, func(ctx context.Context) error {
		v, err := a.verifier(ctx)
		if err != nil {
			return err
		}
		return f(ctx, v)
	})
}

// requireOnAll returns a 403 unless the user holds role on the request's sink and on sources.
func requireOnAll(r *request, role access.Role, sources []string) error {
	for _, name := range append([]string{r.vars["connector"]}, sources...) {
		if !r.may(role, name) {
			return requireOn(principalOf(r.Context()), role, name)
		}
	}
	return nil
}

func (a *verifyAPI) start(w http.ResponseWriter, r *request) {
	a.serve(w, r, func(ctx context.Context, v cluster.Verifier) error {
		req, err := readVerifyRequest(r)
		if err != nil {
			return err
		}
		sources, err := v.Sources(ctx, r.vars["connector"])
		if err != nil {
			return err
		}
		role := access.Operator
		if req.Repair {
			role = access.Editor
		}
		if err := requireOnAll(r, role, sources); err != nil {
			return err
		}
		run, err := v.Start(ctx, r.vars["connector"], req)
		if err == nil {
			writeVerification(w, http.StatusAccepted, run, false)
		}
		return err
	})
}

func readVerifyRequest(r *request) (req verify.Request, err error) {
	b, err := readBody(r)
	switch {
	case err != nil || b == nil:
		return req, err
	case len(b) > maxAuditBody:
		return req, unreadable(fmt.Errorf("it has %d bytes; it may have %d", len(b), maxAuditBody))
	}
	_, err = decodeObject(b, map[string]any{"tables": &req.Tables, "repair": &req.Repair, "force": &req.Force})
	if err == nil && req.Force && !req.Repair {
		err = unreadable(errors.New("force needs repair"))
	}
	return req, err
}

func writeVerification(w http.ResponseWriter, status int, run cluster.Verification, withRows bool) {
	if run.Targets = append([]verify.Target{}, run.Targets...); !withRows {
		run.Rows, run.Error = nil, ""
	}
	writeJSON(w, status, run)
}

// status holds the response back, because only the run knows the sources on which the user needs a role.
func (a *verifyAPI) status(w http.ResponseWriter, r *request) {
	name, rows := r.vars["connector"], r.query.Get("rows")
	if !slices.Contains([]string{"", "true", "false"}, rows) {
		writeError(w, http.StatusBadRequest, fmt.Sprintf("rows is %.40q; true or false is expected", rows))
		return
	}
	withRows, response := rows == "true", &heldResponse{ResponseWriter: w}
	a.serve(response, r, func(ctx context.Context, v cluster.Verifier) error {
		run, err := v.Status(ctx, name)
		if err == nil {
			writeVerification(response, http.StatusOK, run, withRows)
		}
		return err
	})
	if response.status != http.StatusOK {
		response.send(response.body.Bytes())
		return
	}
	var run cluster.Verification
	err := json.Unmarshal(response.body.Bytes(), &run)
	if err == nil && withRows {
		err = requireOnAll(r, access.Operator, run.Sources)
	}
	if err != nil {
		fail(w, err)
		return
	}
	if len(run.Rows) > 0 || run.Error != "" {
		noteRead(r, auditlog.Keys)
	}
	hide := a.redaction.of(r)
	for _, connector := range append([]string{name}, run.Sources...) {
		run.Reason, run.Error = hide.withoutSecrets(connector, run.Reason), hide.withoutSecrets(connector, run.Error)
	}
	response.send(encode(run))
}

func (a *verifyAPI) cancel(w http.ResponseWriter, r *request) {
	a.serve(w, r, func(ctx context.Context, v cluster.Verifier) error {
		err := v.Cancel(ctx, r.vars["connector"])
		if err == nil {
			w.WriteHeader(http.StatusNoContent)
		}
		return err
	})
}

// deliver handles the signals that other nodes send to the tasks of this node.
func (a *verifyAPI) deliver(w http.ResponseWriter, r *request) {
	if !cluster.Forwarded(r.Context()) {
		fail(w, errUnsigned)
		return
	}
	a.serve(w, r, func(ctx context.Context, v cluster.Verifier) error {
		b, err := readBody(r)
		if err != nil {
			return err
		}
		var s cluster.TaskSignal
		if err := decode(b, &s); err != nil {
			return err
		}
		response, err := v.Deliver(ctx, s)
		if err == nil {
			writeJSON(w, http.StatusOK, response)
		}
		return err
	})
}

// Deliver calls [cluster.Verifier.Deliver] on another node.
func (c *Client) Deliver(ctx context.Context, base string, s cluster.TaskSignal) (out capture.Response, err error) {
	header := http.Header{"Accept": {"application/json"}, "Content-Type": {"application/json"}}
	a, err := c.peer.do(ctx, base, http.MethodPost, signalsPath, "", header, encode(s))
	if err != nil {
		return out, err
	}
	if a.status != http.StatusOK {
		return out, &cluster.Error{Status: a.status, Message: a.message()}
	}
	err = json.Unmarshal(a.body, &out)
	return out, err
}
