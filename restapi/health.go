package restapi

import (
	"context"
	"net/http"
	"time"

	"github.com/troupeio/troupe/cluster"
)

// healthTimeout is how long a worker may take to respond before it counts as unhealthy (KIP-1017).
const healthTimeout = 10 * time.Second

func (a *herderAPI) checkHealth(r *request) cluster.Health {
	ctx, cancel := context.WithTimeout(r.Context(), healthTimeout)
	defer cancel()
	herder, err := a.herder(ctx)
	if err != nil {
		return cluster.Health{Status: "starting", Message: "Worker is still starting up."}
	}
	health := herder.Health(ctx)
	for _, link := range a.watch.nodeProblems(ctx, true).Links {
		health.Message += " Warning: " + link.String() + "."
	}
	return health
}

// health is the liveness check. It stays 200 during an outage of Kafka, which a restart would not end.
func (a *herderAPI) health(w http.ResponseWriter, r *request) {
	h := a.checkHealth(r)
	status := map[string]int{"healthy": http.StatusOK, "starting": http.StatusServiceUnavailable}[h.Status]
	if status == 0 {
		status = http.StatusInternalServerError
	}
	writeJSON(w, status, struct {
		Status  string `json:"status"`
		Message string `json:"message"`
	}{h.Status, h.Message})
}

// ready is the readiness check: 200 only while the worker can move records.
func (a *herderAPI) ready(w http.ResponseWriter, r *request) {
	h := a.checkHealth(r)
	status := http.StatusServiceUnavailable
	if h.Ready {
		status = http.StatusOK
	} else if h.Joining {
		h.Message = "Worker has not joined its group yet."
	}
	writeJSON(w, status, struct {
		Ready      bool                `json:"ready"`
		Message    string              `json:"message"`
		Standstill *cluster.Standstill `json:"standstill"`
	}{h.Ready, h.Message, h.Standstill})
}
