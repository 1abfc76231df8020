package harness

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/watch"
	"github.com/troupeio/troupe/restapi"
)

// Audit returns a connector's account of its records.
func (w *Worker) Audit(name string) (a restapi.Audit) {
	w.T.Helper()
	if err := json.Unmarshal([]byte(w.Request(200, "GET", ConnectorPath(name)+"/audit", nil)), &a); err != nil {
		w.T.Fatal(err)
	}
	return a
}

// WaitAccount waits until the connector has an account for this many partitions, with the sum want.
func (w *Worker) WaitAccount(name string, partitions int, want restapi.Account) {
	w.T.Helper()
	Eventually(w.T, func() string {
		a := w.Audit(name)
		if a.Account != want || len(a.Partitions) != partitions || slices.ContainsFunc(a.Partitions, func(p restapi.PartitionAudit) bool { return p.Since == nil }) {
			return fmt.Sprintf("the account of %d partitions is %+v, want %+v", len(a.Partitions), a.Account, want)
		}
		return ""
	})
}

// Metrics returns the lines of /metrics that start with prefix.
func (w *Worker) Metrics(prefix string) []string {
	w.T.Helper()
	lines := strings.Split(w.Request(200, "GET", "/metrics", nil), "\n")
	return slices.DeleteFunc(lines, func(l string) bool { return !strings.HasPrefix(l, prefix) })
}

// Worker is a worker process with its REST interface.
type Worker struct {
	*Command
	URL string
}

// For returns the same worker with failures reported to t, for a subtest that shares the worker.
func (w *Worker) For(t testing.TB) *Worker { return &Worker{&Command{t, w.Process}, w.URL} }

// Launch starts a worker and does not wait for it.
func Launch(t testing.TB, mode string, props map[string]string, connectorFiles ...string) *Worker {
	t.Helper()
	return LaunchAs(t, kafkatest.ProcessSpec{}, mode, props, connectorFiles...)
}

// LaunchAs is [Launch] with another program or working directory.
func LaunchAs(t testing.TB, spec kafkatest.ProcessSpec, mode string, props map[string]string, connectorFiles ...string) *Worker {
	t.Helper()
	spec.Args = append([]string{mode, WriteProps(t, props)}, connectorFiles...)
	_, rest, _ := strings.Cut(props["listeners"], "://")
	return &Worker{StartTroupe(t, spec), "http://" + rest}
}

// StartWorker starts a distributed worker and waits until it is ready.
func StartWorker(t testing.TB, props map[string]string) *Worker {
	t.Helper()
	w := Launch(t, "distributed", props)
	w.WaitReady()
	return w
}

// WaitReady waits until the REST API responds.
func (w *Worker) WaitReady() {
	w.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), Timeout)
	defer cancel()
	if err := kafkatest.WaitREST(ctx, w.URL, w.Done()); err != nil {
		w.T.Fatalf("waiting for %s: %v\n%s", w.URL, err, LogTail(w.Process))
	}
}

// Shutdown sends SIGTERM and fails the test unless the exit code is 0.
func (w *Worker) Shutdown() {
	w.T.Helper()
	w.Signal(syscall.SIGTERM)
	if code := w.WaitExit(Timeout); code != 0 {
		w.T.Fatalf("exit code %d after SIGTERM:\n%s", code, LogTail(w.Process))
	}
}

// Try sends a request and returns the status and body. A string body is sent unchanged, any other as JSON.
func (w *Worker) Try(method, path string, body any) (int, string, error) {
	return w.Send(Timeout, nil, method, path, body)
}

// TryFor is [Worker.Try] with another timeout.
func (w *Worker) TryFor(d time.Duration, method, path string, body any) (int, string, error) {
	return w.Send(d, nil, method, path, body)
}

// Send is [Worker.TryFor] with request headers.
func (w *Worker) Send(d time.Duration, header http.Header, method, path string, body any) (int, string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	status, response, err := watch.Send(ctx, header, method, w.URL+path, body)
	return status, string(response), err
}

// Request sends a request, fails the test unless the response has this status, and returns the body.
func (w *Worker) Request(status int, method, path string, body any) string {
	w.T.Helper()
	got, text, err := w.Try(method, path, body)
	if err != nil {
		w.T.Fatalf("%s %s: %v\n%s", method, path, err, LogTail(w.Process))
	}
	if got != status {
		w.T.Fatalf("%s %s answers %d, want %d: %s", method, path, got, status, text)
	}
	return text
}

// ConnectorPath returns the REST path of a connector.
func ConnectorPath(name string) string { return "/connectors/" + url.PathEscape(name) }

// Put creates or updates a connector.
func (w *Worker) Put(name string, config map[string]string) {
	w.T.Helper()
	got, text, err := w.Try("PUT", ConnectorPath(name)+"/config", config)
	if err != nil || got != 200 && got != 201 {
		w.T.Fatalf("PUT %s: %d %s %v\n%s", name, got, text, err, LogTail(w.Process))
	}
}

// Status returns a connector's status, or the zero value if it has none.
func (w *Worker) Status(name string) watch.Status {
	w.T.Helper()
	var s watch.Status
	code, text, err := w.Try("GET", ConnectorPath(name)+"/status", nil)
	if err != nil {
		w.T.Fatalf("status of %s: %v\n%s", name, err, LogTail(w.Process))
	}
	if code == 200 {
		if err := json.Unmarshal([]byte(text), &s); err != nil {
			w.T.Fatalf("status of %s: %v: %s", name, err, text)
		}
	}
	return s
}

// WaitState waits for the states of the connector and its tasks, such as "RUNNING RUNNING".
func (w *Worker) WaitState(name, want string) watch.Status {
	w.T.Helper()
	var s watch.Status
	Eventually(w.T, func() string {
		if s = w.Status(name); s.String() == want {
			return ""
		}
		return fmt.Sprintf("%s is %q, want %q; trace: %s", name, s, want, s.Traces())
	})
	return s
}

// WaitTrace is [Worker.WaitState], and then checks that the traces contain all of these texts.
func (w *Worker) WaitTrace(name, state string, texts ...string) {
	w.T.Helper()
	s := w.WaitState(name, state)
	for _, text := range texts {
		if !strings.Contains(s.Traces(), text) {
			w.T.Errorf("the trace of %s does not say %q:\n%s", name, text, s.Traces())
		}
	}
}
