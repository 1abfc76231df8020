package restapi

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/store"
)

func TestPageFiles(t *testing.T) {
	if w := ask(handlerOf(Options{}), "GET", "/ui/", ""); w.Code != 404 || !strings.Contains(w.Body.String(), "rest.ui.enable") {
		t.Errorf("without the setting: %d %s", w.Code, w.Body)
	}
	h := handlerOf(Options{Page: true})
	for path, want := range map[string]int{
		"/ui": 302, "/ui/": 200, "/ui/app.js": 200, "/ui/api/rest.js": 200, "/ui/vendor/uplot.LICENSE": 200,
		"/ui/none.js": 404, "/ui/..%2Fopenapi.yaml": 404, "/ui/.": 404, "/ui/api": 404, "/ui/../app.js": 404,
		"/ui/.tools/package.json": 404,
	} {
		w := ask(h, "GET", path, "")
		if w.Code != want {
			t.Errorf("%s: %d, want %d", path, w.Code, want)
		}
		if want != 200 {
			continue
		}
		if policy := w.Header().Get("Content-Security-Policy"); !strings.HasPrefix(policy, "default-src 'self';") {
			t.Errorf("%s has the policy %q", path, policy)
		}
		if again := ask(h, "GET", path, "", "If-None-Match", w.Header().Get("ETag")); again.Code != 304 {
			t.Errorf("%s again: %d", path, again.Code)
		}
	}
}

type rootHerder struct{ cluster.API }

func (rootHerder) Server(context.Context) (s cluster.ServerInfo, _ error) { return s, nil }

func TestRootLeadsOnlyBrowsersToPage(t *testing.T) {
	browser := []string{"Accept", "text/html,application/xhtml+xml,*/*;q=0.8", "Upgrade-Insecure-Requests", "1"}
	for _, c := range []struct {
		client   string
		page     bool
		headers  []string
		redirect bool
	}{
		{"a browser", true, browser, true},
		{"a browser without the web UI", false, browser, false},
		{"curl", true, []string{"Accept", "*/*"}, false},
		{"Java", true, []string{"Accept", "text/html, image/gif, image/jpeg, *; q=.2, */*; q=.2"}, false},
	} {
		w := ask(handlerOf(Options{Page: c.page, Herder: herderOf(rootHerder{})}), "GET", "/", "", c.headers...)
		redirected := w.Code == http.StatusFound && w.Header().Get("Location") == "ui/"
		if redirected != c.redirect || !redirected && !strings.Contains(w.Body.String(), "kafka_cluster_id") {
			t.Errorf("%s: %d %s", c.client, w.Code, w.Body)
		}
	}
}

type followed struct {
	cluster.Watcher
	events *store.Events
}

func (f followed) Follow(context.Context) (<-chan *cluster.Event, func(), error) {
	events, stop := f.events.Follow()
	return events, stop, nil
}

// TestStream: events come as they happen, a follower that does not read holds nobody up, and a
// stream ends with the server.
func TestStream(t *testing.T) {
	f := followed{events: store.NewEvents()}
	deaf, stop := f.events.Follow()
	defer stop()
	for range cap(deaf) + 1 {
		f.events.Add("earlier", store.Event{What: store.Changed})
	}
	for range deaf { // it ends
	}

	s := start(t, Options{Watch: func(context.Context) (cluster.Watcher, error) { return f, nil }})
	resp, err := http.Get("http://" + s.Addrs[0].String() + "/events")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	f.events.Add("a\nb", store.Event{Task: 1, What: "FAILED", Text: "cause\ntrace"})
	lines := bufio.NewScanner(resp.Body)
	for lines.Scan() && !strings.Contains(lines.Text(), "connector") {
	}
	if want := `data: {"connector":"a\nb","at":null,"task":1,"what":"FAILED","text":"cause"}`; lines.Text() != want {
		t.Errorf("got  %s\nwant %s", lines.Text(), want)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := s.Stop(ctx); err != nil {
		t.Error(err)
	}
	if _, err := io.ReadAll(resp.Body); err != nil {
		t.Error(err)
	}
}
