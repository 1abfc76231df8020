package manage

import "testing"

func TestNodesBeforeTheNodeHasJoined(t *testing.T) {
	n := &fakeNode{responses: map[string]string{"GET /cluster": `{"group":"g","nodes":[]}`}}
	n.expect(t, "nodes", 1, "has not joined the group g yet")
	(&fakeNode{}).expect(t, "nodes", 1, "there is no cluster")
}
