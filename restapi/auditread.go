package restapi

import (
	"crypto/sha256"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/troupeio/troupe/cluster/auditlog"
)

const (
	// rereadInterval is the time in which repetitions of a read share one audit record. The web UI and the commands
	// poll every second.
	rereadInterval = time.Minute
	maxRecentReads = 10_000
)

// noteRead records for the audit log that the response reveals secrets or records. The audit record includes the
// request's path and query, so neither may hold record data. A response with an error status is not recorded.
func noteRead(r *request, content auditlog.Content) {
	note(r.Request, func(s *about) {
		if !slices.Contains(s.read, content) {
			s.read = append(s.read, content)
		}
	})
}

// revealing returns a handler whose every response counts as a read of content.
func revealing(content auditlog.Content, next handler) handler {
	return func(w http.ResponseWriter, r *request) {
		noteRead(r, content)
		next(w, r)
	}
}

// recentReads remembers the reads that the audit log has recorded. The zero value is empty.
type recentReads struct {
	mu sync.Mutex // guards at
	at map[[sha256.Size]byte]time.Time
}

// repeats reports whether an equal read was recorded within rereadInterval. Otherwise it remembers this one. uri is
// the unclipped path and query.
func (rr *recentReads) repeats(record auditlog.Record, uri string) bool {
	now := record.Time
	record.Time, record.Path = time.Time{}, uri
	id := sha256.Sum256(encode(record))
	rr.mu.Lock()
	defer rr.mu.Unlock()
	if now.Sub(rr.at[id]).Abs() < rereadInterval {
		return true
	}
	if rr.at == nil || len(rr.at) >= maxRecentReads {
		rr.at = make(map[[sha256.Size]byte]time.Time)
	}
	rr.at[id] = now
	return false
}
