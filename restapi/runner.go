package restapi

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/troupeio/troupe/cluster"
)

// requestTimeout is the default deadline of a request, as in Kafka Connect.
const requestTimeout = 90 * time.Second

// runner applies the deadline to a request, and forwards it if another node must carry it out.
type runner struct {
	timeout time.Duration // 0: requestTimeout
	forward *forwarder    // nil: there are no other nodes
}

// within runs f with the request's deadline and writes its error as the response. f may run more than once, so it
// must write a response only when it succeeds. If another node carries the request out, its response is relayed.
func (rn *runner) within(w http.ResponseWriter, r *request, f func(ctx context.Context) error) {
	// Read the body first, so that a slow upload does not use up the deadline.
	if _, err := r.bytes(); err != nil {
		fail(w, err)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), cmp.Or(rn.timeout, requestTimeout))
	defer cancel()
	if rn.forward != nil && cluster.AttemptOf(ctx) == nil {
		ctx = cluster.WithAttempt(ctx, new(cluster.Attempt))
	}
	err := f(ctx)
	if err != nil && rn.forward != nil {
		err = rn.forward.settle(ctx, w, r, f, err)
	}
	switch {
	case err == nil:
	case errors.Is(err, context.DeadlineExceeded) && ctx.Err() != nil:
		writeError(w, http.StatusInternalServerError, "Request timed out")
	default:
		fail(w, err)
	}
}
