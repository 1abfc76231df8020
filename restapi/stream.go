package restapi

import (
	"context"
	"fmt"
	"net/http"
	"time"
)

// streamBeat is how often a stream says that the node is there, and how long a client may take to
// read.
const streamBeat = 3 * time.Second

// stream answers GET /events with server-sent events: those of all connectors, from now on. It ends
// when events would be missing: the client is too slow, or the herder was made again.
func (a *watchAPI) stream(w http.ResponseWriter, r *request) {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(a.serving, cancel)()
	watcher, err := a.watch(ctx)
	if err != nil {
		fail(w, err)
		return
	}
	events, stop, err := watcher.Follow(ctx)
	if err != nil {
		fail(w, err)
		return
	}
	defer stop()
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Accel-Buffering", "no") // for nginx
	conn, beat := http.NewResponseController(w), time.NewTicker(streamBeat)
	defer beat.Stop()
	alive := fmt.Sprintf("event: alive\ndata: {\"cluster\":%t}", a.clustered)
	for text := alive; r.Method != http.MethodHead; {
		_ = conn.SetWriteDeadline(time.Now().Add(2 * streamBeat))
		if text != "" {
			if _, err := fmt.Fprint(w, text, "\n\n"); err != nil || conn.Flush() != nil {
				return
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-beat.C:
			if current, err := a.watch(ctx); err != nil || current != watcher {
				return
			}
			// The client reconnects, and gets its new roles or a refusal.
			if !stillAuthorized(ctx) {
				return
			}
			text = alive
		case e, ok := <-events:
			if !ok {
				return
			}
			text = ""
			if event := eventOf(e); a.redaction.of(r).event(&event) {
				text = "data: " + string(encode(event))
			}
		}
	}
}
