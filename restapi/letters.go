package restapi

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/troupeio/troupe/cluster"
)

const (
	usualLetters = 20
	mostLetters  = 500
)

// letterStages are the stages that a dead letter of Troupe or Kafka Connect can name.
var letterStages = []string{"TASK_POLL", "KAFKA_CONSUME", "KEY_CONVERTER", "VALUE_CONVERTER", "HEADER_CONVERTER",
	"TRANSFORMATION", "TASK_PUT", "KAFKA_PRODUCE"}

// letters answers GET /connectors/{connector}/dlq.
func (a *watchAPI) letters(w http.ResponseWriter, r *request) {
	q := cluster.LetterQuery{Limit: usualLetters, Before: r.query.Get("before"), Stage: r.query.Get("stage")}
	switch s := r.query.Get("all"); strings.ToLower(s) {
	case "true":
		q.All = true
	case "", "false":
	default:
		writeError(w, http.StatusBadRequest, fmt.Sprintf("all is %q; true or false is expected", s))
		return
	}
	if q.Stage != "" && !slices.Contains(letterStages, strings.ToUpper(q.Stage)) {
		writeError(w, http.StatusBadRequest,
			fmt.Sprintf("stage is %q; one of %s is expected", q.Stage, strings.Join(letterStages, ", ")))
		return
	}
	if s := r.query.Get("limit"); s != "" {
		n, err := strconv.Atoi(s)
		if err != nil || n < 1 || n > mostLetters {
			writeError(w, http.StatusBadRequest, fmt.Sprintf("limit is %q; a number from 1 to %d is expected", s, mostLetters))
			return
		}
		q.Limit = n
	}
	if s := r.query.Get("task"); s != "" {
		n, err := strconv.Atoi(s)
		if err != nil || n < 0 {
			writeError(w, http.StatusBadRequest, fmt.Sprintf("task is %q; the number of a task is expected", s))
			return
		}
		q.Task = &n
	}
	a.tell(w, r, func(ctx context.Context, c cluster.Watcher) (any, error) {
		return c.Letters(ctx, r.vars["connector"], q)
	})
}

// replay answers POST /connectors/{connector}/dlq/replay.
func (a *watchAPI) replay(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		b, err := readBody(r)
		if err != nil {
			return err
		}
		var req cluster.ReplayRequest
		if _, err := decodeObject(b, map[string]any{"letters": &req.Letters, "all": &req.All, "next": &req.Next}); err != nil {
			return err
		}
		watcher, err := a.watch(ctx)
		if err != nil {
			return err
		}
		out, err := watcher.Replay(ctx, r.vars["connector"], req)
		if err == nil {
			writeJSON(w, http.StatusOK, out)
		}
		return err
	})
}

// discard serves POST /connectors/{connector}/dlq/discard.
func (a *watchAPI) discard(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		b, err := readBody(r)
		if err != nil {
			return err
		}
		if len(b) > maxAuditBody {
			return cluster.Errorf(http.StatusBadRequest,
				"The request has %d bytes, but the audit log records at most %d. Name fewer records",
				len(b), maxAuditBody)
		}
		var req cluster.DiscardRequest
		members := map[string]any{"letters": &req.Letters, "all": &req.All, "end": &req.End, "next": &req.Next}
		if _, err := decodeObject(b, members); err != nil {
			return err
		}
		watcher, err := a.watch(ctx)
		if err != nil {
			return err
		}
		out, err := watcher.Discard(ctx, r.vars["connector"], req)
		if err == nil {
			writeJSON(w, http.StatusOK, out)
		}
		return err
	})
}
