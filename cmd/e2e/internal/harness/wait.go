package harness

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/troupeio/troupe/internal/testrig/tier"
)

// Timeout limits each wait for something that takes a fraction of a second on an idle machine. In
// make proofs it is also a bound on wall time. In the other tiers it only ends hung tests.
var Timeout = func() time.Duration {
	if tier.Proofs() {
		return 30 * time.Second
	}
	return 90 * time.Second
}()

// Patient raises [Timeout] until the test ends. It is for a proof that states its own bounds on wall time,
// and that does not run in parallel with other tests.
func Patient(t testing.TB, timeout time.Duration) {
	usual := Timeout
	Timeout = timeout
	t.Cleanup(func() { Timeout = usual })
}

// Eventually polls check until it returns "". After [Timeout] it fails the test with the last result.
func Eventually(t testing.TB, check func() string) {
	t.Helper()
	EventuallyIn(t, Timeout, check)
}

// EventuallyIn is [Eventually] with another timeout.
func EventuallyIn(t testing.TB, d time.Duration, check func() string) {
	t.Helper()
	tier.Poll(t, d, 30*time.Millisecond, check) // most checks send requests to a worker
}

// Promptly fails the test unless check returns "". Use it for a result that the product delivers only
// within a fixed time: make proofs checks it once, and the other tiers wait for it.
func Promptly(t testing.TB, check func() string) {
	t.Helper()
	if !tier.Proofs() {
		Eventually(t, check)
	} else if why := check(); why != "" {
		t.Error(why)
	}
}

// Context returns a context that ends after [Timeout], or with the test.
func Context(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), Timeout)
	t.Cleanup(cancel)
	return ctx
}

// Sleep waits for d, or until ctx ends.
func Sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// Unique returns a name that no other test uses.
func Unique(prefix string) string {
	var b [5]byte
	_, _ = rand.Read(b[:]) // never fails
	return prefix + "-" + hex.EncodeToString(b[:])
}

// KillsEnv sets how many times the kill tests kill a worker.
const KillsEnv = "TROUPE_KILLS"

// IntFromEnv returns the number in an environment variable, or def if the variable is not set.
func IntFromEnv(t *testing.T, name string, def uint64) uint64 {
	t.Helper()
	s := os.Getenv(name)
	if s == "" {
		return def
	}
	n, err := strconv.ParseUint(s, 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}
