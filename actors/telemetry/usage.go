package telemetry

import (
	"context"
	"math"
	"runtime"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/troupeio/troupe/internal/retry"
)

// Usage is the CPU and memory of this process, without the JVMs of its plugins.
type Usage struct {
	CPUPercent  float64 `json:"cpu_percent"`            // 100 is one core
	Cores       int     `json:"cores"`                  // available to the process
	MemoryBytes int64   `json:"memory_bytes,omitempty"` // resident; 0 if the platform does not report it
}

// The CPU is averaged since the previous reading. If that is older than longestWindow, it is measured for
// shortestWindow.
const (
	shortestWindow = 250 * time.Millisecond
	longestWindow  = 15 * time.Second
)

// UsageMeter measures on request. The zero value is ready, and it is safe for concurrent use.
type UsageMeter struct {
	mu         sync.Mutex // guards the previous reading
	at         time.Time
	cpuSeconds float64
	usage      Usage
}

// Read returns the recent usage. It may wait for a quarter of a second.
func (m *UsageMeter) Read(ctx context.Context) Usage {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch age := time.Since(m.at); {
	case age < time.Second:
		return m.usage
	case age > longestWindow:
		m.at = time.Now()
		m.cpuSeconds, _ = processTotals()
		retry.Sleep(ctx, shortestWindow)
	}
	cpuSeconds, memory := processTotals()
	cores := max(0, cpuSeconds-m.cpuSeconds) / max(time.Since(m.at), shortestWindow).Seconds()
	m.at, m.cpuSeconds = time.Now(), cpuSeconds
	m.usage = Usage{CPUPercent: math.Round(1000*cores) / 10, Cores: runtime.GOMAXPROCS(0), MemoryBytes: memory}
	return m.usage
}

// processTotals reads the collector of /metrics, which supports each platform.
func processTotals() (cpuSeconds float64, residentBytes int64) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	families, _ := registry.Gather() // the collector omits the values that it cannot read
	for _, f := range families {
		switch f.GetName() {
		case "process_cpu_seconds_total":
			cpuSeconds = f.GetMetric()[0].GetCounter().GetValue()
		case "process_resident_memory_bytes":
			residentBytes = int64(f.GetMetric()[0].GetGauge().GetValue())
		}
	}
	return cpuSeconds, residentBytes
}
