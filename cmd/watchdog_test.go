package cmd

import (
	"context"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"testing"
	"time"
)

func TestWatchdogTimeout(t *testing.T) {
	for _, row := range []struct {
		usec, pid string
		want      time.Duration
	}{
		{"", "", 0},
		{"soon", "", 0},
		{"60000000", "", time.Minute},
		{"60000000", strconv.Itoa(os.Getpid()), time.Minute},
		{"60000000", strconv.Itoa(os.Getpid() + 1), 0},
	} {
		t.Setenv("WATCHDOG_USEC", row.usec)
		t.Setenv("WATCHDOG_PID", row.pid)
		if got := watchdogTimeout(); got != row.want {
			t.Errorf("%+v: got %s", row, got)
		}
	}
}

// TestWatchdogIsFedOnlyAfterACheck counts the notifications for five checks, of which two succeed.
func TestWatchdogIsFedOnlyAfterACheck(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no datagram sockets in the file system")
	}
	socket := filepath.Join(t.TempDir(), "s")
	manager, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer manager.Close()
	t.Setenv("NOTIFY_SOCKET", socket)
	t.Setenv("WATCHDOG_USEC", "4000")
	t.Setenv("WATCHDOG_PID", "")

	results := make(chan bool)
	p := &process{log: slog.New(slog.DiscardHandler)}
	stop := p.feedWatchdog(t.Context(), func(context.Context) bool { return <-results })
	for _, responds := range []bool{false, true, false, true, false} {
		results <- responds
	}
	close(results)
	stop()
	p.notify(serviceStopping)

	for _, want := range []string{serviceAlive, serviceAlive, serviceStopping} {
		b := make([]byte, 100)
		n, err := manager.Read(b)
		if err != nil || string(b[:n]) != want {
			t.Fatalf("systemd received %q, %v; want %q", b[:n], err, want)
		}
	}
}
