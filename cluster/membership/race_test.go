//go:build race

package membership_test

import "runtime"

// share divides what is done again and again only to meet rare cases: the race detector
// sees the same goroutines meet each time. It takes long with millions of meetings, and
// its runtime has failed on them (a CHECK of its own, tsan_rtl.cpp).
const share = 5

// With the race detector, Go 1.26 has crashed while it ran a ticker of a synctest bubble
// (SIGSEGV in timer.maybeRunChan), probably because two threads did so at once. With one
// thread they can't, and races are found all the same.
func init() { runtime.GOMAXPROCS(1) }
