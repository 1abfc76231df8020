package source

import (
	"testing"

	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/actors/task"
)

// TestIdleRunIsSmall: a run without a batch reserves no memory for one.
func TestIdleRunIsSmall(t *testing.T) {
	r := testing.Benchmark(func(b *testing.B) {
		b.ReportAllocs()
		for range b.N {
			c := task.Common{Metrics: &stats.Metrics{}, Budget: 16 << 20}
			newRun(Spec{Common: c}, task.NewRun(c, func(any) {}))
		}
	})
	if n := r.AllocedBytesPerOp(); n > 6<<10+512 {
		t.Errorf("a run takes %d bytes", n)
	}
}
