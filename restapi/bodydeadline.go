package restapi

import (
	"errors"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/troupeio/troupe/cluster"
)

const (
	// clientPatience is how long a client may take for its headers, and how long it may pause within its body.
	clientPatience = 30 * time.Second
	// A whole body may take bodyGrace, plus bodyTimePerByte for each byte that has arrived.
	bodyGrace       = 10 * time.Minute
	bodyTimePerByte = time.Millisecond
)

var errBodyTimeout = cluster.Errorf(http.StatusRequestTimeout,
	"The request's body did not arrive in time; a client may pause for at most %v", clientPatience)

// withBodyDeadline closes the connection of a client that stops sending its body. It sets no deadline on a request
// whose body is complete, so responses can take any time.
func withBodyDeadline(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength != 0 {
			body := &timedBody{ReadCloser: r.Body, conn: http.NewResponseController(w),
				limit: time.Now().Add(bodyGrace)}
			body.extend() // net/http drains a body that the handler does not read
			r = r.WithContext(r.Context())
			r.Body = body
		}
		next.ServeHTTP(w, r)
	})
}

// timedBody moves the connection's read deadline forward while a body arrives. At the end of the body net/http clears
// the deadline.
type timedBody struct {
	io.ReadCloser
	conn  *http.ResponseController
	limit time.Time // for the whole body
	ended bool      // a deadline set after the end would cancel the request's context
}

func (b *timedBody) extend() {
	wait := min(clientPatience, time.Until(b.limit))
	_ = b.conn.SetReadDeadline(time.Now().Add(wait)) // fails only on a closed connection, which Read reports
}

// Read implements [io.Reader].
func (b *timedBody) Read(p []byte) (int, error) {
	if !b.ended {
		b.extend()
	}
	n, err := b.ReadCloser.Read(p)
	b.limit = b.limit.Add(time.Duration(n) * bodyTimePerByte)
	b.ended = b.ended || err != nil
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = errBodyTimeout
	}
	return n, err
}
