package restapi

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"github.com/troupeio/troupe/actors/telemetry"
	"github.com/troupeio/troupe/cluster"
)

// LoggerLevel is one logger's level; Modified is 0 for one that was never set.
type LoggerLevel struct {
	Level    string
	Modified int64 // epoch ms
}

// Loggers are the levels of this process's log, by names as log4j has them.
type Loggers interface {
	All() map[string]LoggerLevel
	Level(name string) (LoggerLevel, bool)
	// Set changes the level of a logger and of all known ones whose name begins with
	// its, and returns those that changed, sorted. level is one of Kafka's, in upper
	// case.
	Set(name, level string) []string
}

var levels = map[string]bool{"OFF": true, "FATAL": true, "ERROR": true, "WARN": true, "INFO": true, "DEBUG": true, "TRACE": true, "ALL": true}

// LoggerStatus is the response of GET /admin/loggers/{logger}.
type LoggerStatus struct {
	Level    string `json:"level"`
	Modified *int64 `json:"last_modified"`
}

func levelOf(l LoggerLevel) LoggerStatus {
	b := LoggerStatus{Level: l.Level}
	if l.Modified != 0 {
		b.Modified = &l.Modified
	}
	return b
}

// logAPI handles /admin/loggers and /logs.
type logAPI struct {
	runner  *runner
	loggers Loggers
	logs    func(after time.Time, level, connector string) []telemetry.LogLine
	herder  func(context.Context) (cluster.API, error)   // sets a level on all nodes
	nodes   func(context.Context) (cluster.Nodes, error) // nil without a cluster
}

func (a *logAPI) listLoggers(w http.ResponseWriter, _ *request) {
	out := make(map[string]LoggerStatus)
	for n, l := range a.loggers.All() {
		out[n] = levelOf(l)
	}
	writeJSON(w, http.StatusOK, out)
}

func (a *logAPI) logger(w http.ResponseWriter, r *request) {
	l, ok := a.loggers.Level(r.vars["logger"])
	if !ok {
		writeError(w, http.StatusNotFound, "Logger "+r.vars["logger"]+" not found.")
		return
	}
	writeJSON(w, http.StatusOK, levelOf(l))
}

func (a *logAPI) setLogger(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		b, err := readBody(r)
		if err != nil {
			return err
		}
		if b == nil {
			return cluster.Errorf(http.StatusBadRequest, `The request's body is empty; {"level": ...} is expected`)
		}
		var m map[string]json.RawMessage
		if err := decode(b, &m); err != nil {
			return err
		}
		var level *text
		if raw, ok := m["level"]; ok {
			if err := decode(raw, &level); err != nil {
				return err
			}
		}
		if level == nil {
			return cluster.Errorf(http.StatusBadRequest, "Desired 'level' parameter was not specified in request.")
		}
		if *level == "" {
			return cluster.Errorf(http.StatusBadRequest, "Illegal null or empty Level name.")
		}
		up := strings.ToUpper(string(*level))
		if !levels[up] {
			return cluster.Errorf(http.StatusNotFound, "invalid log level '%s'.", *level)
		}
		name := r.vars["logger"]
		if strings.EqualFold(r.query.Get("scope"), "cluster") {
			herder, err := a.herder(ctx)
			if err != nil {
				return err
			}
			if err := herder.SetClusterLogLevel(ctx, name, up); err != nil {
				return err
			}
			w.WriteHeader(http.StatusNoContent)
			return nil
		}
		changed := a.loggers.Set(name, up)
		if changed == nil {
			changed = []string{}
		}
		writeJSON(w, http.StatusOK, changed)
		return nil
	})
}

// log serves GET /logs: the lines that this node has logged.
func (a *logAPI) log(w http.ResponseWriter, r *request) {
	lines, err := a.ownLines(r)
	if err != nil {
		fail(w, err)
		return
	}
	writeJSON(w, http.StatusOK, lines)
}

// ownLines returns the lines of this node's log that the request's query selects.
func (a *logAPI) ownLines(r *request) ([]telemetry.LogLine, error) {
	after := time.Time{}
	if s := r.query.Get("after"); s != "" {
		var err error
		if after, err = time.Parse(time.RFC3339Nano, s); err != nil {
			return nil, cluster.Errorf(http.StatusBadRequest,
				"after is %q; a time such as 2026-12-18T03:00:00Z is expected", s)
		}
	}
	if s := r.query.Get("level"); s != "" && !levels[strings.ToUpper(s)] {
		return nil, cluster.Errorf(http.StatusBadRequest,
			"level is %q; ALL, TRACE, DEBUG, INFO, WARN, ERROR, FATAL or OFF is expected", s)
	}
	return a.logs(after, r.query.Get("level"), r.query.Get("connector")), nil
}
