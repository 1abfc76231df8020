package compat

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"reflect"
	"strings"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
)

// storedHistory is the part of a connector's configuration history that expected.json lists, the newest revision first.
type storedHistory struct {
	Revisions []struct {
		Revision       int
		At, User, From string
		Deleted        bool
		Config         map[string]string
	}
}

// extendFormat3 checks what format 3 added: the users file, the configuration history and the export file.
func (s *storedSystem) extendFormat3() {
	s.worker.WaitState("group-out", "RUNNING RUNNING")
	s.checkUsers()
	s.checkHistories()
	s.importBackup()
	harness.AppendLines(s.t, s.file("in.txt"), "gamma")
}

// checkUsers checks the stored token and its role. Every other request to the worker uses the stored password.
func (s *storedSystem) checkUsers() {
	token := "Bearer " + harness.FileLines(filepath.Join(s.dir, "token"))[0]
	for _, c := range []struct {
		authorization, method, path string
		status                      int
		body                        string
	}{
		{token, "GET", "/connectors", 200, `["group-out"]`},
		{token, "DELETE", "/connectors/group-out", 403, ""},
		{"Bearer unknown", "GET", "/connectors", 401, ""},
	} {
		header := http.Header{"Authorization": {c.authorization}}
		status, body, err := s.worker.Send(harness.Timeout, header, c.method, c.path, nil)
		if err != nil || status != c.status || !strings.HasPrefix(body, c.body) {
			s.t.Errorf("%s %s returns %d %s (%v), want %d %s", c.method, c.path, status, body, err, c.status, c.body)
		}
	}
}

func (s *storedSystem) checkHistories() {
	if len(s.histories) != 2 {
		s.t.Fatalf("expected.json has %d histories, want those of a live and a deleted connector", len(s.histories))
	}
	for name, want := range s.histories {
		harness.Eventually(s.t, func() string {
			var got storedHistory
			_, text, err := s.worker.Try("GET", harness.ConnectorPath(name)+"/history", nil)
			if err != nil || json.Unmarshal([]byte(text), &got) != nil || !reflect.DeepEqual(got, want) {
				return fmt.Sprintf("%s has the history %s (%v), want %+v", name, text, err, want)
			}
			return ""
		})
	}
}

// importBackup deletes the source with its offset, and restores both from the export file. If the import lost the
// offset, the sink would receive the old lines again.
func (s *storedSystem) importBackup() {
	const offsets = `{"offsets":[{"partition":{"filename":"files/in.txt"},"offset":{"position":11}}]}`
	name, path := s.format.source, harness.ConnectorPath(s.format.source)
	if got := s.dev.Request(200, "GET", path+"/offsets", nil); !harness.SameJSON(s.t, got, offsets) {
		s.t.Errorf("%s has the stored offsets %s, want %s", name, got, offsets)
	}
	s.dev.Request(204, "PUT", path+"/stop", nil)
	s.dev.WaitState(name, "STOPPED")
	s.dev.Request(200, "DELETE", path+"/offsets", nil)
	s.dev.Request(204, "DELETE", path, nil)
	command := harness.StartTroupe(s.t, kafkatest.ProcessSpec{Dir: s.dir,
		Args: []string{"import", "backup.json", "--offsets", "file", "--to", s.dev.URL}})
	if code := command.WaitExit(harness.Timeout); code != 0 {
		s.t.Fatalf("troupe import exits with code %d", code)
	}
	s.waitExpected()
}
