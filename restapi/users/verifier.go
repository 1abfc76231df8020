package users

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"sync"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/troupeio/troupe/internal/retry"
	"github.com/troupeio/troupe/restapi/access"
)

const (
	// checkWait is how long a request waits for its password check.
	checkWait = 10 * time.Second
	// restFactor is the pause after a failed check, as a multiple of the check's duration. Wrong passwords
	// therefore take at most a quarter of one core.
	restFactor = 3
	// maxCached bounds the number of cached results of each kind.
	maxCached = 4096
	// decoyHash is checked for a user without a password, so that the response time does not reveal who exists.
	decoyHash = "$2a$10$....................................................."
)

// digest identifies a user's name, hash and presented password. It is keyed, so a memory dump holds no fast hash
// that could be attacked without the key.
type digest [sha256.Size]byte

// verifier checks passwords against slow hashes. It caches the results and runs one check at a time. Client addresses
// take turns, so a flood from one address delays a login from another by one check.
type verifier struct {
	key     []byte
	compare func(hash, password []byte) error
	slot    chan struct{} // held during a check and the pause after it

	mu           sync.Mutex // guards the maps and the queues' counts
	right, wrong map[digest]bool
	queues       map[string]*queue // by client address
}

// queue admits one request of an address at a time to the wait for the slot.
type queue struct {
	head    chan struct{}
	waiting int
}

func newVerifier() *verifier {
	return &verifier{key: []byte(rand.Text()), compare: bcrypt.CompareHashAndPassword, slot: make(chan struct{}, 1),
		right: make(map[digest]bool), wrong: make(map[digest]bool), queues: make(map[string]*queue)}
}

// verify reports whether password matches hash. An empty hash matches nothing. The error is [access.ErrBusy].
func (v *verifier) verify(ctx context.Context, address, name, hash, password string) (bool, error) {
	mac := hmac.New(sha256.New, v.key)
	fmt.Fprintf(mac, "%q%q%q", name, hash, password)
	id := digest(mac.Sum(nil))
	if matches, known := v.cached(id); known || len(password) > maxPassword {
		return matches, nil
	}
	ctx, cancel := context.WithTimeout(ctx, checkWait)
	defer cancel()
	q := v.join(address)
	defer v.leave(address, q)
	for _, turn := range []chan struct{}{q.head, v.slot} {
		select {
		case turn <- struct{}{}:
			defer func() { <-turn }()
		case <-ctx.Done():
			return false, access.ErrBusy
		}
		if matches, known := v.cached(id); known { // a browser sends its first requests together
			return matches, nil
		}
	}
	begun := time.Now()
	matches := v.compare([]byte(cmp.Or(hash, decoyHash)), []byte(password)) == nil && hash != ""
	v.remember(id, matches)
	if !matches {
		// A client that disconnects must not shorten the pause.
		retry.Sleep(context.WithoutCancel(ctx), restFactor*time.Since(begun))
	}
	return matches, nil
}

func (v *verifier) cached(id digest) (matches, known bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.right[id], v.right[id] || v.wrong[id]
}

// remember keeps the two kinds of results apart, so that wrong passwords cannot evict right ones.
func (v *verifier) remember(id digest, matches bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	results := v.wrong
	if matches {
		results = v.right
	}
	if len(results) >= maxCached {
		clear(results)
	}
	results[id] = true
}

func (v *verifier) join(address string) *queue {
	v.mu.Lock()
	defer v.mu.Unlock()
	q := v.queues[address]
	if q == nil {
		q = &queue{head: make(chan struct{}, 1)}
		v.queues[address] = q
	}
	q.waiting++
	return q
}

func (v *verifier) leave(address string, q *queue) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if q.waiting--; q.waiting == 0 {
		delete(v.queues, address)
	}
}
