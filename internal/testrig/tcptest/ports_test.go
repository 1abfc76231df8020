package tcptest

import "testing"

// TestPortsAreReserved gives each pool the role of one process. Without the locks, 40 pools with two
// of 400 blocks each would almost certainly overlap.
func TestPortsAreReserved(t *testing.T) {
	owners := make(map[int]int)
	for i := range 40 {
		var pool portPool
		t.Cleanup(func() {
			for _, lock := range pool.locks {
				_ = lock.Close()
			}
		})
		ports, err := pool.take(blockSize)
		if err != nil {
			t.Fatal(err)
		}
		for _, port := range ports {
			if owner, taken := owners[port]; taken {
				t.Fatalf("pools %d and %d both returned port %d", owner, i, port)
			}
			owners[port] = i
		}
	}
}
