package harness

import (
	"strings"
	"testing"
)

// AddUser adds a user with a token to a users file, and returns the login NAME:TOKEN. flags select the roles.
func AddUser(t testing.TB, file, name string, flags ...string) string {
	t.Helper()
	c := RunTroupe(t, nil, append([]string{"users", "token", name, "--file", file}, flags...)...)
	if code := c.WaitExit(Timeout); code != 0 {
		t.Fatalf("adding the user %s: exit code %d\n%s", name, code, c.Log())
	}
	return name + ":" + strings.Fields(c.Log())[0]
}

// As returns the same worker for requests with a login of [AddUser].
func (w *Worker) As(login string) *Worker {
	return &Worker{w.Command, "http://" + login + "@" + w.URL[strings.LastIndexAny(w.URL, "/@")+1:]}
}

// Manage runs a troupe command against the worker. It checks the exit code, and that the output contains text.
func (w *Worker) Manage(code int, text string, args ...string) string {
	w.T.Helper()
	c := RunTroupe(w.T, []string{"TROUPE_URL=" + w.URL}, args...)
	if got := c.WaitExit(Timeout); got != code || !strings.Contains(c.Log(), text) {
		w.T.Errorf("troupe %q exits with %d, want %d and %q:\n%s", args, got, code, text, c.Log())
	}
	return c.Log()
}
