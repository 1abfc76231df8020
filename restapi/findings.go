package restapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/internal/finding"
)

// maxDismissals bounds the IDs of one request, and the dismissals of an import.
const maxDismissals = 10_000

// findings handles GET /connectors/{connector}/findings.
func (a *watchAPI) findings(w http.ResponseWriter, r *request) {
	a.tell(w, r, func(ctx context.Context, c cluster.Watcher) (any, error) {
		e, err := c.Explain(ctx, r.vars["connector"])
		return cluster.Findings{Findings: e.Findings, Dismissals: append([]finding.Dismissal{}, e.Dismissals...)}, err
	})
}

// dismiss handles POST /connectors/{connector}/findings/dismiss.
func (a *watchAPI) dismiss(w http.ResponseWriter, r *request) {
	a.tell(w, r, func(ctx context.Context, c cluster.Watcher) (any, error) {
		var req cluster.DismissRequest
		err := readObject(r, map[string]any{"ids": &req.IDs, "always": &req.Always, "undo": &req.Undo})
		switch {
		case err != nil:
			return nil, err
		case len(req.IDs) == 0 || len(req.IDs) > maxDismissals:
			return nil, unreadable(fmt.Errorf("ids must list 1 to %d IDs or codes of findings", maxDismissals))
		case req.Always && req.Undo:
			return nil, unreadable(errors.New("always and undo exclude each other"))
		}
		return c.Dismiss(ctx, r.vars["connector"], req)
	})
}

// importFindings handles POST /connectors/{connector}/findings.
func (a *watchAPI) importFindings(w http.ResponseWriter, r *request) {
	a.tell(w, r, func(ctx context.Context, c cluster.Watcher) (any, error) {
		var backup cluster.Findings
		err := readObject(r, map[string]any{"findings": &backup.Findings, "dismissals": &backup.Dismissals})
		if err != nil {
			return nil, err
		}
		if len(backup.Findings) > finding.Max+1 || len(backup.Dismissals) > maxDismissals {
			return nil, unreadable(fmt.Errorf("it may have %d findings and %d dismissals", finding.Max+1, maxDismissals))
		}
		word := regexp.MustCompile(`^[\w.-]{1,64}$`)
		for _, d := range backup.Dismissals {
			if !word.MatchString(d.ID) {
				return nil, unreadable(fmt.Errorf("the id %.80q of a dismissal is neither an ID nor a code", d.ID))
			}
		}
		return struct{}{}, c.ImportFindings(ctx, r.vars["connector"], backup)
	})
}

// readObject decodes the members of a request's JSON body.
func readObject(r *request, members map[string]any) error {
	b, err := readBody(r)
	if err != nil {
		return err
	}
	if b == nil {
		return unreadable(errors.New("it is empty; a JSON object is expected"))
	}
	_, err = decodeObject(b, members)
	return err
}

func (v *redactor) ownFindings(f *cluster.Findings) {
	v.findings(v.r.vars["connector"], f.Findings, f.Dismissals)
}

func (v *redactor) findings(connector string, list []finding.Entry, dismissals []finding.Dismissal) {
	hide := func(text string) string { return v.withoutSecrets(connector, text) }
	for i := range list {
		list[i] = list[i].Hide(hide)
		v.cure(connector, &list[i].Cure)
	}
	for i := range dismissals {
		dismissals[i].Subject = hide(dismissals[i].Subject)
	}
}
