// Package browsertest drives Chromium for tests, by its DevTools protocol over a pipe.
package browsertest

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	"github.com/troupeio/troupe/internal/testrig/tier"
)

// patience bounds every wait.
const patience = time.Minute

// Browser is one tab of a Chromium of its own.
type Browser struct {
	t testing.TB
	*tab
}

type tab struct {
	out *os.File

	mu       sync.Mutex
	session  string
	id       int
	waiting  map[int]chan message
	problems []string
	refused  []string // requests that failed
	login    object
}

type object = map[string]any

type message struct {
	ID             int
	Method         string
	Params, Result json.RawMessage
	Error          *struct{ Message string }
}

// Start starts Chromium, which ends with the test. The test is skipped under -short, and
// fails if the page throws an exception or logs an error. For failed requests see [Browser.Refused].
func Start(t testing.TB) *Browser {
	t.Helper()
	tier.Integration(t)
	var path string
	for _, name := range []string{"google-chrome", "chromium-browser", "chromium"} {
		if found, err := exec.LookPath(name); err == nil {
			path = found
		}
	}
	if path == "" {
		tier.Missing(t, errors.New("Chromium is not on PATH: install the packages chromium and fonts-dejavu-core "+
			"(scripts/test-deps.sh)"))
	}
	must := func(err error) {
		if err != nil {
			t.Fatal("starting Chromium: ", err)
		}
	}
	dir, err := os.MkdirTemp("", "browsertest-") // not the test's: Chromium's children write there a moment longer
	must(err)
	cmd := exec.Command(path, "--headless", "--remote-debugging-pipe", "--user-data-dir="+dir, "--disable-gpu", "--disable-quic", "--no-first-run", "--no-proxy-server",
		"--disable-background-networking", "--disable-component-update", "--disable-sync", "--disable-dev-shm-usage", "--hide-scrollbars", "--disable-lcd-text",
		"--host-resolver-rules=MAP *.test 127.0.0.1, MAP localhost 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1")
	if os.Geteuid() == 0 {
		cmd.Args = append(cmd.Args, "--no-sandbox")
	}
	commands, out, err := os.Pipe()
	must(err)
	in, answers, err := os.Pipe()
	must(err)
	cmd.ExtraFiles = []*os.File{commands, answers}
	must(cmd.Start())
	_, _ = commands.Close(), answers.Close()
	b := &Browser{t, &tab{out: out, waiting: make(map[int]chan message)}}
	var reading sync.WaitGroup
	reading.Go(func() { b.read(bufio.NewReader(in)) })
	t.Cleanup(func() {
		_ = out.Close() // which ends Chromium
		defer time.AfterFunc(5*time.Second, func() { _ = cmd.Process.Kill() }).Stop()
		_, _ = cmd.Wait(), in.Close()
		reading.Wait()
		_ = os.RemoveAll(dir)
		for _, p := range b.problems {
			t.Errorf("the console has: %.1000s", p)
		}
	})
	var got struct{ TargetID, SessionID string }
	b.call("Target.createTarget", object{"url": "about:blank"}, &got)
	b.call("Target.attachToTarget", object{"targetId": got.TargetID, "flatten": true}, &got)
	b.mu.Lock()
	b.session = got.SessionID
	b.mu.Unlock()
	for _, domain := range []string{"Page", "Runtime", "Log"} {
		b.call(domain+".enable", object{}, nil)
	}
	b.call("Emulation.setFocusEmulationEnabled", object{"enabled": true}, nil)
	b.Size(1200, 760)
	return b
}

// In returns the browser for a subtest.
func (b *Browser) In(t testing.TB) *Browser { return &Browser{t, b.tab} }

// send writes a command. The lock is held.
func (c *tab) send(method string, params object) <-chan message {
	c.id++
	answer := make(chan message, 1)
	c.waiting[c.id] = answer
	m := object{"id": c.id, "method": method, "params": params}
	if c.session != "" {
		m["sessionId"] = c.session
	}
	text, _ := json.Marshal(m)
	_, _ = c.out.Write(append(text, 0)) // without it no answer comes, which is reported
	return answer
}

func (c *tab) try(method string, params object, result any) error {
	c.mu.Lock()
	answer := c.send(method, params)
	c.mu.Unlock()
	select {
	case <-time.After(patience):
		return fmt.Errorf("%s: Chromium does not answer", method)
	case m := <-answer:
		if m.Error != nil {
			return fmt.Errorf("%s: %s", method, m.Error.Message)
		}
		if result == nil {
			return nil
		}
		return json.Unmarshal(m.Result, result)
	}
}

func (b *Browser) call(method string, params object, result any) {
	b.t.Helper()
	if err := b.try(method, params, result); err != nil {
		b.t.Fatal(err)
	}
}

func (c *tab) read(in *bufio.Reader) {
	for {
		text, err := in.ReadBytes(0)
		var m message
		if err != nil || json.Unmarshal(text[:len(text)-1], &m) != nil {
			return
		}
		c.take(m)
	}
}

// take handles an answer or an event.
func (c *tab) take(m message) {
	var p struct {
		Type, Message, RequestID string
		Entry                    struct{ Source, Level, Text, URL string }
	}
	_ = json.Unmarshal(m.Params, &p) // other events have other fields
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.waiting[m.ID] != nil:
		c.waiting[m.ID] <- m
		delete(c.waiting, m.ID)
	case p.Entry.Level == "error" && p.Entry.Source == "network":
		c.refused = append(c.refused, p.Entry.URL+": "+p.Entry.Text)
	case m.Method == "Runtime.exceptionThrown", p.Type == "error", p.Entry.Level == "error":
		c.problems = append(c.problems, string(m.Params))
	case m.Method == "Page.javascriptDialogOpening":
		if p.Type != "beforeunload" { // the web UI has its own dialogs
			c.problems = append(c.problems, "a script opened a dialog: "+p.Message)
		}
		c.send("Page.handleJavaScriptDialog", object{"accept": true})
	case m.Method == "Fetch.requestPaused":
		c.send("Fetch.continueRequest", object{"requestId": p.RequestID})
	case m.Method == "Fetch.authRequired":
		c.send("Fetch.continueWithAuth", object{"requestId": p.RequestID, "authChallengeResponse": c.login})
		c.login = object{"response": "CancelAuth"}
	}
}

// Refused returns the requests that have failed since the last call.
func (b *Browser) Refused() (all []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	all, b.refused = b.refused, nil
	return all
}

// LogIn answers the browser's next question for a password, and no later one.
func (b *Browser) LogIn(user, password string) {
	b.mu.Lock()
	b.login = object{"response": "ProvideCredentials", "username": user, "password": password}
	b.mu.Unlock()
	b.call("Fetch.enable", object{"handleAuthRequests": true}, nil)
}
