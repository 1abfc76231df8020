package worker

import (
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/redact"
)

// unresolved holds the references to config providers that a configuration still has after it was resolved. As in
// Kafka Connect that is not an error by itself, but it often causes one. The goroutine that starts a plugin finds
// them, and other goroutines read them.
type unresolved struct{ found atomic.Pointer[references] }

type references struct {
	text string
	// suspects are the settings whose references cannot be meant literally, as ${header:id} in a template may be.
	suspects []string
}

func (u *unresolved) find(w *Worker, config, resolved map[string]string) {
	if w.Unresolved == nil {
		return
	}
	var found references
	var texts []string
	for _, name := range slices.Sorted(maps.Keys(config)) {
		value := strings.TrimSpace(config[name])
		if !strings.Contains(value, "${") {
			continue
		}
		own := w.Unresolved(map[string]string{name: config[name]}, resolved)
		whole := strings.HasPrefix(value, "${") && strings.HasSuffix(value, "}")
		if len(own) > 0 && (whole || redact.SecretKey(name) || strings.HasSuffix(name, ".url")) {
			found.suspects = append(found.suspects, name)
		}
		texts = append(texts, own...)
	}
	found.text = strings.Join(texts, "; ")
	u.found.Store(&found)
}

func (u *unresolved) get() references {
	if found := u.found.Load(); found != nil {
		return *found
	}
	return references{}
}

// cause returns the references that probably cause a failure or a wait, with their advice; "" if there are none.
func (u *unresolved) cause() (string, advice.Advice) {
	found := u.get()
	if len(found.suspects) == 0 {
		return "", advice.Advice{}
	}
	return found.text, advice.Advice{Cause: advice.UnresolvedReference, Cures: []advice.Cure{
		advice.Restart("Make the config provider return that key, then restart the connector and its tasks."),
		advice.Edit("Or correct the reference in "+strings.Join(found.suspects, " and ")+".", found.suspects...)}}
}

// explain adds the references to an error: before its text if they probably cause it, and otherwise after it.
func (u *unresolved) explain(err error) error {
	_, ofRecord := errors.AsType[*pipeline.PoisonError](err)
	if text, a := u.cause(); text != "" && !ofRecord {
		return &explained{err, text + ": " + err.Error(), a}
	}
	if text := u.get().text; text != "" && !ofRecord {
		return &explained{err: err, text: supervise.Cause(err) + "; " + text}
	}
	return err
}

// explained is an error of the same class with a longer text.
type explained struct {
	err    error
	text   string
	advice advice.Advice
}

func (e *explained) Error() string         { return e.text }
func (e *explained) Unwrap() error         { return e.err }
func (e *explained) JavaClass() string     { return connectors.JavaClass(e.err) }
func (e *explained) Advice() advice.Advice { return e.advice }

func (u *unresolved) warn(log *slog.Logger, connector string) {
	if text := u.get().text; text != "" {
		log.Warn("A reference in the configuration of connector " + connector + " is not resolved: " + text)
	}
}
