package restore

import (
	"context"
	"io"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/s3/store"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/retry"
)

const minPause = 10 * time.Millisecond

// bucket is the store as a task uses it: calls wait until an outage is over.
type bucket struct {
	client *store.Client
	pause  time.Duration
	tc     connectors.SourceTaskContext
}

// retrying calls f until its result is not an outage, and reports the wait in the task's status.
func (b *bucket) retrying(ctx context.Context, f func() error) error {
	err := f()
	if !connectors.IsRetriable(err) {
		return err
	}
	defer connectors.Waiting(b.tc, "")
	for ; connectors.IsRetriable(err); err = f() {
		advice.Waiting(b.tc, err.Error(), advice.Of(err))
		if !retry.Sleep(ctx, max(b.pause, minPause)) {
			return ctx.Err()
		}
	}
	return err
}

// download reads one file, as a stream or by ranges. After a lost connection it continues at the same byte.
type download struct {
	ctx    context.Context
	bucket *bucket
	object store.Object

	position, end int64
	body          io.ReadCloser // nil between requests
	// failure is the store's error. Decoders report it as their own, and it must not count as a damaged file.
	failure error
}

func (b *bucket) download(ctx context.Context, o store.Object) *download {
	return &download{ctx: ctx, bucket: b, object: o, end: o.Size}
}

func (d *download) Read(p []byte) (n int, err error) {
	if d.position >= d.end {
		return 0, io.EOF
	}
	if d.failure != nil || len(p) == 0 {
		return 0, d.failure
	}
	p = p[:min(int64(len(p)), d.end-d.position)]
	if d.body != nil {
		// A server closes a connection that backpressure has left idle. That is not yet an outage.
		n, _ = d.readBody(p)
	}
	if n == 0 {
		d.failure = d.bucket.retrying(d.ctx, func() (err error) {
			if d.body, err = d.bucket.client.Get(d.ctx, d.object, d.position, d.end-d.position); err == nil {
				n, err = d.readBody(p)
			}
			return err
		})
	}
	return n, d.failure
}

// readBody returns either bytes or an error.
func (d *download) readBody(p []byte) (int, error) {
	n, err := io.ReadAtLeast(d.body, p, 1)
	if d.position += int64(n); err != nil || d.position == d.end {
		d.close()
	}
	if err == io.EOF {
		err = store.ErrChanged // the file is shorter than it was listed
	}
	return n, err
}

func (d *download) ReadAt(p []byte, offset int64) (int, error) {
	if offset < 0 {
		return 0, io.EOF
	}
	d.close()
	d.position, d.end = offset, min(offset+int64(len(p)), d.object.Size)
	return io.ReadFull(d, p)
}

func (d *download) close() {
	if d.body != nil {
		d.body.Close()
		d.body = nil
	}
}
