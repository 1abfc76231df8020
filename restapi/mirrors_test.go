package restapi

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestFlowNodesServeOnlyLocalClients(t *testing.T) {
	h := limitFlowClients(Options{FlowPorts: map[string]int{"a->b": 8083}}, http.NotFoundHandler())
	for client, want := range map[string]int{"127.0.0.1:1": 404, "[::1]:1": 404, "192.0.2.1:1": 403} {
		r, w := httptest.NewRequest(http.MethodGet, "/", nil), httptest.NewRecorder()
		r.RemoteAddr = client
		if h.ServeHTTP(w, r); w.Code != want {
			t.Errorf("%s gets %d, want %d", client, w.Code, want)
		}
	}
}
