package page

import (
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/browsertest"
)

// findings dismisses a loss whose subject looks like markup: once, and then for good.
func (s pageStory) findings(t *testing.T, b *browsertest.Browser) {
	harness.CreateTopic(t, s.Addr, "forms", 1)
	s.Nodes[0].Put("filer", harness.FileSink("filer", "forms.txt", "forms"))
	raise := func() {
		s.Nodes[0].Request(200, "POST", harness.ConnectorPath("filer")+"/findings", map[string]any{
			"findings": []map[string]any{{"kind": "loss", "code": "records_deleted", "subject": "<b>forms</b>-0",
				"message": "Kafka deleted records before the sink read them.", "count": 1200,
				"offsets": map[string]int{"first": 3, "last": 1202},
				"cure":    map[string]any{"text": "Raise tasks.max.", "edit": []string{"tasks.max"}}}}})
		b.See("[data-finding]", `LOSS\s+records_deleted\s+Count 1\S+\s+Offsets 3 to 1202.*<b>forms</b>-0: Kafka deleted`)
		b.See("h1 + .state", "INCOMPLETE")
	}
	b.Open(s.Nodes[0].URL + "/ui/#/c/filer")
	b.See("h1 + .state", "RUNNING")
	raise()
	inspect(t, b, "")
	b.Click("Dismiss")
	b.See("h1 + .state", "RUNNING")
	raise()
	b.Confirm("Dismiss always", true)
	b.See("[data-diagnosis]", `Dismissed: records_deleted of <b>forms</b>-0`)
	b.See("h1 + .state", "RUNNING")
	b.Click("Undo")
	b.Until(`!document.querySelector('[data-diagnosis]').innerText.includes('Dismissed')`)
	b.Open(s.Nodes[0].URL + "/ui/#/")
	s.Nodes[0].Request(204, "DELETE", harness.ConnectorPath("filer"), nil)
}
