package tier

import (
	"testing"
	"time"
)

// Eventually polls until ok reports true. Its limit of two minutes only ends a hung test.
func Eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	EventuallyIn(t, 2*time.Minute, what, ok)
}

// EventuallyIn is [Eventually] with another limit.
func EventuallyIn(t testing.TB, limit time.Duration, what string, ok func() bool) {
	t.Helper()
	Poll(t, limit, 2*time.Millisecond, func() string {
		if ok() {
			return ""
		}
		return "still waiting for: " + what
	})
}

// Poll calls check at the given interval until it returns "". After limit it fails the test with the last result.
func Poll(t testing.TB, limit, interval time.Duration, check func() string) {
	t.Helper()
	for end := time.Now().Add(limit); ; time.Sleep(interval) {
		why := check()
		if why == "" {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("after %s: %s", limit, why)
		}
	}
}
