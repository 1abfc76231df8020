package page

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/troupeio/troupe/internal/testrig/browsertest"
)

const windowWidth, windowHeight = 1280, 800

// violations is a script that returns the serious findings of axe-core. Its argument has more options.
const violations = `axe.run({preload: false, resultTypes: ['violations'], %s}).then(result => result.violations
	.filter(v => /serious|critical/.test(v.impact))
	.map(v => v.id + ': ' + v.nodes[0].html + ' ' + v.nodes[0].failureSummary))`

// inspect checks the current view with axe-core in both color schemes, and at the width of a phone.
// If picture is a name that ends in light or dark, `make pictures` keeps the view in that scheme for the docs.
func inspect(t *testing.T, b *browsertest.Browser, picture string) {
	t.Helper()
	var loaded bool
	if b.Eval("!!window.axe", &loaded); !loaded {
		axe, err := os.ReadFile("testdata/axe/axe.min.js")
		if err != nil {
			t.Fatal(err)
		}
		b.Eval(string(axe), nil)
	}
	inspectNarrow(t, b)
	b.Size(windowWidth, windowHeight)
	b.Eval(`scrollTo(0, 0)`, nil)

	// The schemes differ only in their colors, so the other rules run once.
	for _, scheme := range [][2]string{{"dark", "runOnly: ['color-contrast', 'link-in-text-block']"}, {"light", ""}} {
		b.Scheme(scheme[0])
		var found []string
		if b.Eval(fmt.Sprintf(violations, scheme[1]), &found); len(found) > 0 {
			t.Errorf("axe, in %s: %s", scheme[0], strings.Join(found, "\n"))
		}
		keepScreenshot(t, b, scheme[0])
		if strings.HasSuffix(picture, scheme[0]) && os.Getenv("TROUPE_WRITE_DOCS") != "" {
			if err := os.WriteFile("docs/web-ui/"+picture+".png", b.Picture(), 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// offScreen is a script that returns the elements that scroll sideways, or that a panel cuts off.
const offScreen = `[...document.querySelectorAll('html, .panel, .table-scroller, .tabs, .flow, dialog')]
	.filter(e => e.scrollWidth > e.clientWidth + 1).map(e => e.scrollWidth + ' px: ' + e.outerHTML.slice(0, 200))`

// inspectNarrow checks that phones show the whole width of the current view.
func inspectNarrow(t *testing.T, b *browsertest.Browser) {
	t.Helper()
	for _, width := range []int{375, 390} {
		b.Size(width, 1100)
		var found []string
		// Charts adapt to a new size in the next frame.
		b.Eval(`new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done))).then(() => `+offScreen+`)`,
			&found)
		if len(found) > 0 {
			t.Errorf("at a width of %d px, content is off the screen:\n%s", width, strings.Join(found, "\n"))
		}
	}
	keepScreenshot(t, b, "narrow")
}

// keepScreenshot saves the window if TROUPE_TEST_SCREENSHOTS names a directory.
func keepScreenshot(t *testing.T, b *browsertest.Browser, variant string) {
	if dir := os.Getenv("TROUPE_TEST_SCREENSHOTS"); dir != "" {
		name := fmt.Sprintf("%s-%d-%s.png", filepath.Base(t.Name()), time.Now().UnixMilli(), variant)
		if err := os.WriteFile(filepath.Join(dir, name), b.Picture(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// masksLikeTheServer runs the web UI's rule for secrets on the test vectors of the server's rule.
func masksLikeTheServer(t *testing.T, b *browsertest.Browser) {
	text, err := os.ReadFile("internal/redact/testdata/values.json")
	if err != nil {
		t.Fatal(err)
	}
	var vectors []struct{ Key, Value, Want, Shown string }
	if err := json.Unmarshal(text, &vectors); err != nil || len(vectors) == 0 {
		t.Fatalf("%d vectors: %v", len(vectors), err)
	}
	var got []string
	b.Eval(`import(location.pathname + 'common/secrets.js').then(({masked}) => `+string(text)+
		`.map(v => masked(v.key, v.value, v.password)))`, &got)
	for i, v := range vectors {
		if want := cmp.Or(v.Shown, v.Want); got[i] != want {
			t.Errorf("%s=%s is shown as %q, want %q", v.Key, v.Value, got[i], want)
		}
	}
}
