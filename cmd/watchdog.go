package cmd

import (
	"context"
	"os"
	"strconv"
	"sync"
	"time"
)

// watchdogPings is how many checks fit into the watchdog's timeout, so that one slow check does not end the worker.
const watchdogPings = 4

// watchdogTimeout returns the WatchdogSec of the worker's systemd unit, or 0 if this process has no watchdog.
func watchdogTimeout() time.Duration {
	if pid := os.Getenv("WATCHDOG_PID"); pid != "" && pid != strconv.Itoa(os.Getpid()) {
		return 0
	}
	microseconds, err := strconv.ParseInt(os.Getenv("WATCHDOG_USEC"), 10, 64)
	if err != nil || microseconds <= 0 {
		return 0
	}
	return time.Duration(microseconds) * time.Microsecond
}

// feedWatchdog notifies systemd's watchdog each time that responds returns true, until stop is called.
func (p *process) feedWatchdog(ctx context.Context, responds func(context.Context) bool) (stop func()) {
	interval := watchdogTimeout() / watchdogPings
	if interval == 0 {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var feeder sync.WaitGroup
	feeder.Go(func() {
		for ctx.Err() == nil {
			check, cancelCheck := context.WithTimeout(ctx, interval)
			if responds(check) {
				p.notify(serviceAlive)
			} else if ctx.Err() == nil {
				p.log.Warn("the worker did not respond to its own check; systemd restarts it if that continues",
					"timeout", interval)
			}
			<-check.Done()
			cancelCheck()
		}
	})
	return func() {
		cancel()
		feeder.Wait()
	}
}

// responds reports whether the worker handles a request before ctx ends. It ignores the response, because a restart
// fixes neither an outage of Kafka nor a missing permission. A rebuild of the core has its own limits.
func (p *process) responds(ctx context.Context) bool {
	if c := p.core.Load(); c != nil {
		c.Services.API.Health(ctx)
	}
	return ctx.Err() == nil
}
