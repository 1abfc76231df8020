//go:build !windows

package worker

import (
	"bufio"
	"context"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// TestSignals sends a worker that was started in different ways what a closed terminal or
// a broken pipeline sends it.
func TestSignals(t *testing.T) {
	harness.Parallel(t)
	exe := harness.Program(t)
	// Whoever has a handler for a signal starts children that don't ignore it, also under
	// nohup.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	defer signal.Reset(syscall.SIGHUP)
	for _, row := range []struct {
		name    string
		start   string // the shell's, before the worker takes its place
		hangUp  bool   // nobody reads the log any more
		signals []syscall.Signal
		lives   bool // after the first signal
	}{
		{name: "SIGHUP", signals: []syscall.Signal{syscall.SIGHUP}},
		{name: "SIGHUP under nohup", start: `trap "" HUP;`, signals: []syscall.Signal{syscall.SIGHUP, syscall.SIGTERM}, lives: true},
		{name: "SIGTERM with a log that nobody reads", hangUp: true, signals: []syscall.Signal{syscall.SIGTERM}},
	} {
		t.Run(row.name, func(t *testing.T) {
			props := harness.DistributedProps(t, harness.EmbeddedBroker(t))
			ctx, cancel := context.WithTimeout(t.Context(), harness.Timeout)
			defer cancel()
			cmd := exec.CommandContext(ctx, "sh", "-c", row.start+` exec "$0" distributed "$1"`, exe, harness.WriteProps(t, props))
			log, err := cmd.StderrPipe()
			if err != nil {
				t.Fatal(err)
			}
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			defer cmd.Process.Kill() //nolint:errcheck // it may have ended
			lines := bufio.NewScanner(log)
			for lines.Scan() && !strings.Contains(lines.Text(), "Kafka Connect started") {
			}
			rest := make(chan string, 1)
			if row.hangUp {
				_ = log.Close()
				rest <- "Kafka Connect stopped"
			} else {
				go func() {
					var b strings.Builder
					for lines.Scan() {
						b.WriteString(lines.Text() + "\n")
					}
					rest <- b.String()
				}()
			}
			w := &harness.Worker{Command: &harness.Command{T: t}, URL: strings.TrimSuffix(props["listeners"], "/")}
			for i, s := range row.signals {
				if err := cmd.Process.Signal(s); err != nil {
					t.Fatal(err)
				}
				if row.lives && i == 0 {
					for range 10 { // an end would take less
						if code, _, err := w.Try("GET", "/health", nil); err != nil || code != 200 {
							t.Fatalf("after %v GET /health answers %d, %v", s, code, err)
						}
						time.Sleep(50 * time.Millisecond)
					}
				}
			}
			text := <-rest
			if err := cmd.Wait(); err != nil || !strings.Contains(text, "Kafka Connect stopped") {
				t.Errorf("the worker did not end in order: %v\n%s", err, text)
			}
		})
	}
}

func TestSIGTERMDuringStart(t *testing.T) {
	harness.Parallel(t)
	ln, err := net.Listen("tcp", "127.0.0.1:0") // a broker that answers nothing
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	for name, row := range map[string]struct {
		addr   string
		within time.Duration
	}{
		"nobody there": {tcptest.FreeAddr(t), 10 * time.Second},
		// The client's handshake does not end with its context: see dialWhile.
		"nobody answers": {ln.Addr().String(), 6 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := harness.Launch(t, "distributed", harness.DistributedProps(t, row.addr))
			harness.Eventually(t, func() string { // its listener is open before it finds the broker
				c, err := net.Dial("tcp", strings.TrimPrefix(w.URL, "http://"))
				if err != nil {
					return err.Error()
				}
				_ = c.Close()
				return ""
			})
			begun := time.Now()
			w.Signal(syscall.SIGTERM)
			if code := w.WaitExit(harness.Timeout + row.within); code != 0 {
				t.Errorf("exit code %d", code)
			}
			tier.Within(t, "the stop", time.Since(begun), row.within)
		})
	}
}

func TestSIGTERMWithHangingSink(t *testing.T) {
	harness.Parallel(t)
	addr := harness.EmbeddedBroker(t)
	w := harness.StartWorker(t, harness.DistributedProps(t, addr, "task.shutdown.graceful.timeout.ms", "2000"))
	name, topic, out := harness.Unique("hang"), harness.Unique("hang-topic"), filepath.Join(t.TempDir(), "out.txt")
	harness.ProduceLines(t, addr, topic, "x")
	w.Put(name, map[string]string{"name": name, "connector.class": "troupe.probe.ProbeSinkConnector", "topics": topic, "fault": "hang"})
	w.Put(name+"-file", harness.FileSink(name+"-file", out, topic))
	harness.WaitFile(t, out, []string{"x"})
	w.WaitState(name, "RUNNING RUNNING")
	harness.Eventually(t, func() string {
		if got := w.Request(200, "GET", harness.ConnectorPath(name)+"/topics", nil); !strings.Contains(got, topic) {
			return "the hanging sink was given nothing yet: " + got
		}
		return ""
	})
	begun := time.Now()
	w.Signal(syscall.SIGTERM)
	if code := w.WaitExit(harness.Timeout); code != 0 {
		t.Errorf("exit code %d, want 0", code)
	}
	tier.Within(t, "the stop with a grace of 2 s", time.Since(begun), 15*time.Second)
	w.WaitLog("the task ignores its stop signal and is left behind", name)
}

func TestSIGQUITDumpsGoroutines(t *testing.T) {
	harness.Parallel(t)
	w := harness.StartWorker(t, harness.DistributedProps(t, harness.EmbeddedBroker(t)))
	for i := range 2 {
		w.Signal(syscall.SIGQUIT)
		waitLogTimes(w.Command, i+1, "goroutine 1 [")
		w.WaitLog("cmd.dumpOnQuit")
	}
	w.Request(200, "GET", "/connectors", nil)
	w.Shutdown()
}
