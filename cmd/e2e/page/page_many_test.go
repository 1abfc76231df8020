package page

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/browsertest"
	"github.com/troupeio/troupe/internal/testrig/tier"
	"github.com/troupeio/troupe/restapi"
)

// TestPageMany shows more connectors than the list renders at once, on a worker that requires a
// password. In make proofs it shows 1,000 and measures the page's speed.
func TestPageMany(t *testing.T) {
	harness.Parallel(t)
	connectors, shown, scrolls := 150, "150", 10
	if tier.Proofs() {
		connectors, shown, scrolls = 1000, "1,000", 240
	}
	b := browsertest.Start(t)
	dir := t.TempDir()
	empty := filepath.Join(dir, "empty")
	if err := os.WriteFile(empty, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	var files []string
	for i := range connectors {
		files = append(files, harness.WriteProps(t, harness.FileSource(fmt.Sprintf("c%03d", i), empty, "unused")))
	}
	w := harness.Launch(t, "standalone", harness.DistributedProps(t, harness.EmbeddedBroker(t), "offset.storage.file.filename", filepath.Join(dir, "offsets"), "rest.ui.enable", "true",
		"rest.extension.classes", restapi.BasicAuthExtension, "rest.basic.auth.credentials.file", harness.WriteProps(t, map[string]string{"alice": "secret"})), files...)
	waitForLoginPrompt(t, w)
	b.LogIn("alice", "secret")
	b.Open(w.URL + "/ui/#/nodes")
	b.See("main", "runs alone")
	b.Click("Connectors")
	b.See(".tiles", `^All\s+`+shown+`\s+`+shown+` tasks`)
	b.See(".row", `RUNNING\s+c000`)

	b.Open(w.URL + "/ui/?again")
	b.Until(`location.search && document.querySelector('.row')`)
	var first float64
	b.Eval(`performance.now()`, &first)
	var frames []float64
	b.Eval(fmt.Sprintf(`(async () => {
		const frames = [], frame = () => new Promise(requestAnimationFrame)
		for (let last = await frame(); frames.length < %d;) {
			scrollBy(0, 60)
			const now = await frame()
			frames.push(now - last), last = now
		}
		return frames
	})()`, scrolls), &frames)
	slices.Sort(frames)
	slow := frames[len(frames)*95/100]
	t.Logf("first view after %.0f ms; frames while scrolling: median %.0f ms, 95 %% %.0f ms, longest %.0f ms", first, frames[len(frames)/2], slow, frames[len(frames)-1])
	const ms = float64(time.Millisecond)
	tier.Within(t, "the first view", time.Duration(first*ms), time.Second)
	tier.Within(t, "the 95th percentile of frames", time.Duration(slow*ms), 51*time.Millisecond)
	b.Eval(`scrollTo(0, 1e6)`, nil)
	b.See(".row", fmt.Sprintf("c%03d", connectors-1))
	b.Until(`document.querySelectorAll('.row').length < 60 && document.elementFromPoint(600, 10).closest('.row')`)
	b.Type("Filter", "c05")
	b.Click("Select all")
	b.Click("Pause")
	b.See("output", "Paused: 10 PAUSED")
}

// waitForLoginPrompt waits until a worker refuses a request without a password.
func waitForLoginPrompt(t *testing.T, w *harness.Worker) {
	harness.Eventually(t, func() string {
		if code, _, err := w.Try("GET", "/ui/", nil); code != 401 {
			return fmt.Sprint("without a password: ", code, " ", err)
		}
		return ""
	})
}
