package manage

import (
	"strings"
	"testing"
)

func TestDeleteWithoutCleanupRoute(t *testing.T) {
	n := &fakeNode{responses: map[string]string{"GET /connectors": `["a"]`, "DELETE /connectors/a": ``}}
	n.expect(t, "delete a --cleanup", 2, "not deleted")
	if len(n.writes) > 0 {
		t.Errorf("the refused cleanup has sent %v", n.writes)
	}
	n.expect(t, "delete a", 0, "a  deleted")
}

func TestDeleteResetsOffsetsAfterTheStop(t *testing.T) {
	for _, c := range []struct {
		state  string
		code   int
		writes string
	}{
		{running, 2, "PUT /connectors/a/stop"},
		{stopped, 0, "PUT /connectors/a/stop, DELETE /connectors/a/offsets, DELETE /connectors/a"},
	} {
		n := &fakeNode{responses: map[string]string{"GET /connectors": `["a"]`,
			"GET /connectors/a/status": `{"connector":{"state":"` + c.state + `"},"tasks":[]}`}}
		n.expect(t, "delete a --reset-offsets --wait 0", c.code)
		if got := strings.Join(n.writes, ", "); got != c.writes {
			t.Errorf("a %s connector gets %s, want %s", c.state, got, c.writes)
		}
	}
}
