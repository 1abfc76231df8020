package page

import (
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/browsertest"
)

// The steps of TestPage that create and change connectors.

func (s pageStory) edit(t *testing.T, b *browsertest.Browser) {
	visit(b, "billing")
	b.Click("Edit transforms.number.spec")
	b.Type("transforms.number.spec", "text")
	b.Click("Apply")
	b.See("output", "1 error: see transforms.number.spec")
	b.See(".field:has([aria-invalid=true])", `transforms.number.spec.*Invalid`)
	b.See("tr", `transforms.number.spec\s+int32\s+text`)
	inspect(t, b, "")
	s.Nodes[1].Request(200, "PATCH", harness.ConnectorPath("billing")+"/config", map[string]string{"api.password": "sesame"}) // a colleague
	b.Type("transforms.number.spec", "string")
	b.Click("Apply")
	b.See("output", "Applied; RUNNING after")
	b.Until(`document.querySelector('[aria-label=JSON]').value.includes('"api.password": "[hidden]"')`)
	var text string
	b.Eval(`document.querySelector('[aria-label=JSON]').value`, &text)
	b.Type("JSON", strings.Replace(text, "{", `{"errors.retry.timeout": 9007199254740993,`, 1))
	b.Click("Apply")
	b.See(".changes", "No changes")
	b.Type("Find or add a setting", "note")
	b.Type("note", "a")
	b.Eval(`{const clipboardData = new DataTransfer; clipboardData.setData('text', ' -- b\nc'); document.activeElement.dispatchEvent(new ClipboardEvent('paste', {clipboardData}))}`, nil)
	b.Until(`JSON.parse(document.querySelector('[aria-label=JSON]').value).note == %s`, "a -- b\nc")
	b.Confirm("billing", true)
	b.Click("Settings")
	b.See("table", `api.password\s+\[hidden].*9007199254740993`)
	b.Click("Show secrets")
	b.See("table", "sesame")
	inspect(t, b, "")
}

func (s pageStory) history(t *testing.T, b *browsertest.Browser) {
	b.Click("History")
	b.See(".revision", `Revision 4.*current.*errors.retry.timeout`)
	b.See(".revision", `Revision 3.*transforms.number.spec\s+int32\s+string`)
	b.See("main", `^(?!.*sesame).*api.password\s+\[hidden]`)
	inspect(t, b, "")
	if q := b.Confirm("Restore revision 3", true); !strings.Contains(q, "errors.retry.timeout") {
		t.Errorf("it asks %q", q)
	}
	b.See("output", "Restored revision 3; RUNNING")
	config := s.config("billing")
	if config["api.password"] != "sesame" || config["errors.retry.timeout"] != "" {
		t.Errorf("after the rollback the configuration is %v", config)
	}
}

// guidedForm builds a sink with a transform and a dead letter queue, without typing the name of a setting.
func (s pageStory) guidedForm(t *testing.T, b *browsertest.Browser) {
	b.Click("Connectors")
	b.Click("New connector")
	b.See(".plugin", `^JdbcSink\s+\w+ .*\.\s+Built in`)
	b.Until(`[...document.querySelectorAll('.plugin a')].map(e => e.innerText).filter(t => /JdbcSink/.test(t))
		.join() == 'JdbcSink,io.debezium.connector.jdbc.JdbcSinkConnector'`)
	inspect(t, b, "")
	b.Click("FileStreamSink")
	b.See(".field", "^topics")
	b.Until(`!document.querySelector('[aria-invalid=true], .finding')`)
	b.Click("Advanced")
	b.See(".form", `^(?!.*</?code>).*config.action.reload`)
	b.Click("Advanced")
	b.Click("Check")
	b.See(".field:has([aria-invalid=true])", "^name")

	b.Type("name", "guided")
	b.Click("Choose topics")
	b.See(".choices", `^dead\s+orders\s+products$`)
	b.ClickOn(".choices label", "orders")
	b.Type("file", "guided.txt")
	for _, transform := range []string{"HoistField$Value", "Cast$Value", "Filter"} {
		b.Choose("Transform", transform)
		b.Click("Add transform")
	}
	b.Type("transforms.hoistField.field", "n")
	b.Type("transforms.cast.spec", "int32")
	b.Click("Move cast up")
	b.Click("Remove filter")
	b.Click("Add a dead letter queue")
	b.Type("Find or add a setting", "error.tolerance")
	b.Type("error.tolerance", "all")
	b.Click("Check")
	b.See(".field .finding.warn", "errors.tolerance")
	b.Type("error.tolerance", "")
	b.Type("Find or add a setting", "")
	if q := b.Confirm("Flow", false); !strings.Contains(q, "Discard") {
		t.Errorf("it asks %q", q)
	}
	b.Until(`location.hash.startsWith('#/new/')`)
	b.Click("Check")
	b.See("output", "is valid\\.")
	inspect(t, b, "")
	b.Click("Create")
	harness.WaitFile(t, s.file("guided.txt"), []string{"Struct{n=1}", "Struct{n=3}"})
	b.See("output", "Created")
	visit(b, "guided")
	b.Click("Dead letters")
	b.See("table", `orders-0@3.*orders-0@1`)

	b.Confirm("Delete", true)
	b.See(".tiles", `^All\s+5\s`)
	b.Eval(`location.hash = '#/c/guided/'`, nil)
	b.See("h1", "There is no connector guided")
	b.See("main", "was deleted.*Restore revision 1")
	b.Refused() // requests about the connector may have followed its deletion
}

func (s pageStory) names(t *testing.T, b *browsertest.Browser) {
	for i, name := range []string{`<img src=x onerror="console.error('run')"> & 'a/b?c#d%'`, strings.Repeat("ü0123", 40), "..", "__proto__"} {
		b.Click("Connectors")
		b.Click("New connector")
		b.Click("FileStreamSource")
		b.Type("file", "orders.txt")
		b.Type("topic", "other")
		if i == 0 {
			b.Type("name", "orders")
			b.Click("Check")
			b.See("output", "valid")
			b.Click("Create")
			b.See("output", "already exists")
		}
		b.Type("name", name)
		b.Click("Create")
		b.See("output", "Created; RUNNING")
		visit(b, name)
		b.See(".all-clear", `\w`)
		if i == 1 {
			inspect(t, b, "")
		}
		if q := b.Confirm("Delete", false); !strings.Contains(q, name) || !strings.Contains(q, "configuration is removed") {
			t.Errorf("it asks %q", q)
		}
		b.Click("Pause")
		b.See("output", "Paused; PAUSED")
		b.Confirm("Delete", true)
		b.See(".tiles", `^All\s+5\s`)
	}
}
