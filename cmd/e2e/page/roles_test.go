package page

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/browsertest"
	"github.com/troupeio/troupe/restapi/access"
	"github.com/troupeio/troupe/restapi/users"
)

// seeControls waits until the view has exactly these buttons in its heading, and these tabs.
func seeControls(b *browsertest.Browser, buttons, tabs string) {
	const labels = `[...document.querySelectorAll(%s)].map(e => e.innerText.trim()).join() == %s`
	b.Until(labels, ".view-header .buttons :is(a, button)", buttons)
	b.Until(labels, ".tabs a", tabs)
}

// TestPageRoles signs in a user who has another role on each connector. The web UI offers only what the role allows,
// and none of its requests is refused.
func TestPageRoles(t *testing.T) {
	harness.Parallel(t)
	b := browsertest.Start(t)
	dir := t.TempDir()
	usersFile := filepath.Join(dir, "users.yaml")
	hash, err := users.HashPassword("correct horse")
	if err != nil {
		t.Fatal(err)
	}
	if err := users.Edit(usersFile, func(f *users.File) error {
		return f.Put(users.User{Name: "ana", Password: hash, Grants: []access.Grant{
			{Role: access.Viewer, Connectors: []string{"viewed"}},
			{Role: access.Operator, Connectors: []string{"op?rated"}},
			{Role: access.Editor, Connectors: []string{"edit*"}},
		}})
	}); err != nil {
		t.Fatal(err)
	}
	input := filepath.Join(dir, "in.txt")
	harness.AppendLines(t, input, "a")
	var files []string
	broker, topics := harness.EmbeddedBroker(t), make(map[string]string)
	for _, name := range []string{"viewed", "operated", "edited", "unseen"} {
		topics[name] = harness.Unique("roles")
		config := harness.FileSource(name, input, topics[name], "api.password", "sesame")
		files = append(files, harness.WriteProps(t, config))
	}
	w := harness.Launch(t, "standalone", harness.DistributedProps(t, broker,
		"offset.storage.file.filename", filepath.Join(dir, "offsets"), "rest.ui.enable", "true",
		"rest.users.file", usersFile), files...)
	waitForLoginPrompt(t, w)
	b.LogIn("ana", "correct horse")
	b.Open(w.URL + "/ui/")
	seeRows(b, "edited operated viewed")
	b.See(".user", "ana.*editor of edit")
	b.Until(`document.querySelectorAll('.row [type=checkbox]').length == 2`)

	const viewerTabs = "Overview,Offsets,Account,Logs,Events,Settings,History"
	const operatorTabs = "Overview,Offsets,Account,Dead letters,Tap,Logs,Events,Settings,History"
	visit(b, "viewed")
	seeControls(b, "", viewerTabs)
	for tab := range strings.SplitSeq(viewerTabs, ",") {
		b.Click(tab)
		b.Until(`!document.querySelector('.loading, [role=alert]')`)
	}
	b.See("main", `^(?!.*Restore).*Revision 1.*api.password\s+\[hidden]`)
	b.Click("Settings")
	b.See("main", `^(?!.*Show secrets).*api.password\s+\[hidden]`)
	b.Eval(`location.hash = '#/c/viewed/edit'`, nil)
	b.See("main", "You need the editor role")

	visit(b, "operated")
	seeControls(b, "Restart,Pause,Stop", operatorTabs)
	b.Click("Pause")
	b.See("output", "Paused; PAUSED")

	visit(b, "edited")
	seeControls(b, "Restart,Pause,Stop,Edit,Delete", operatorTabs)
	b.Click("Edit")
	b.Type("api.password", "[hidden]")
	b.Click("Apply")
	b.See("output", `has \[hidden] in place of a secret`)
	for _, refused := range b.Refused() {
		if strings.Contains(refused, "status of 403") {
			t.Errorf("the web UI sent a request that the role forbids: %s", refused)
		}
	}

	b.Confirm("Flow", true)
	harness.TopicValues(t, broker, topics["edited"], 1)
	b.Open(w.URL + "/ui/#/topics/" + topics["edited"])
	b.See(".records", "0 in partition")
	b.Open(w.URL + "/ui/#/topics/" + topics["viewed"])
	b.See(".records", "needs the role operator")
}

// TestPageUsersDiffer opens the page of a node without users, beside a node that has some.
func TestPageUsersDiffer(t *testing.T) {
	harness.Parallel(t)
	b := browsertest.Start(t)
	usersFile := filepath.Join(t.TempDir(), "users.yaml")
	harness.AddUser(t, usersFile, "ada", "--role", "admin")
	c := harness.StartCluster(t, 1, "rest.ui.enable", "true")
	c.Add("rest.users.file", usersFile).Launch()
	b.Open(c.Nodes[0].URL + "/ui/#/nodes")
	b.See(".users-differ", "n2 has other users or roles than n1")
}
