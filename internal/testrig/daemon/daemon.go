// Package daemon runs a server process for a test rig. The process dies with its parent.
package daemon

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// ErrUnavailable reports that a server is not installed. The wrapping error names the installer.
var ErrUnavailable = errors.New("not installed")

// startWait only ends a hung start.
const startWait = 10 * time.Minute

// nobody is the user and group that root's unprivileged servers run as.
const nobody = 65534

// Daemon is a server process with a temporary directory. The zero value stands for a server that another process
// runs, which must not be killed.
type Daemon struct {
	// Spec starts the process. Its Dir is removed by Close.
	Spec kafkatest.ProcessSpec
	// Ready returns nil when the server accepts requests.
	Ready func(context.Context) error

	process *kafkatest.Process
}

// Installed returns the directory into which scripts/test-deps.sh has installed a part.
func Installed(part, version string) (string, error) {
	for _, base := range []string{"/opt/troupe", tier.CacheDir()} {
		dir := filepath.Join(base, part+"-"+version)
		if _, err := os.Stat(filepath.Join(dir, ".complete")); err == nil {
			return dir, nil
		}
	}
	return "", fmt.Errorf("%s %s is %w: run scripts/test-deps.sh %[1]s", part, version, ErrUnavailable)
}

// Check ends the test if err is not nil. A missing server is handled by [tier.Missing].
func Check(t testing.TB, err error) {
	t.Helper()
	if errors.Is(err, ErrUnavailable) {
		tier.Missing(t, err)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// SharedAddr returns the loopback address in an environment variable, or "" if the variable is not set.
func SharedAddr(t testing.TB, variable string) string {
	t.Helper()
	text := os.Getenv(variable)
	if addr, err := netip.ParseAddrPort(text); text != "" && (err != nil || !addr.Addr().IsLoopback()) {
		t.Fatalf("%s is %q, want 127.0.0.1:PORT", variable, text)
	}
	return text
}

// DropPrivileges makes root run the server as nobody, and gives that user the server's directory.
func (d *Daemon) DropPrivileges() error {
	if os.Getuid() != 0 {
		return nil
	}
	d.Spec.Attributes = unprivileged()
	return filepath.WalkDir(d.Spec.Dir, func(path string, _ fs.DirEntry, err error) error {
		return errors.Join(err, os.Lchown(path, nobody, nobody))
	})
}

// Start starts the server and waits until it is ready. After Kill or Stop it has the same data and ports.
func (d *Daemon) Start(ctx context.Context) (err error) {
	d.Spec.LogFile = filepath.Join(d.Spec.Dir, "log")
	if d.process, err = kafkatest.StartProcess(d.Spec); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, startWait)
	defer cancel()
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for {
		if err = d.Ready(ctx); err == nil {
			return nil
		}
		select {
		case <-tick.C:
			continue
		case <-d.process.Done():
		case <-ctx.Done():
		}
		return fmt.Errorf("%s did not start: %w\n%s", d.Spec.Path, err, d.process.Tail(50))
	}
}

// Running reports whether the process has started and not yet exited.
func (d *Daemon) Running() bool { return d.process != nil && d.process.Running() }

// Kill ends the server as a crash does, and keeps its data.
func (d *Daemon) Kill() {
	if d.Spec.Path == "" {
		panic("daemon: a shared server must not be killed; start a server for this test")
	}
	if d.process != nil {
		d.process.Kill()
	}
}

// Stop shuts the server down, and keeps its data.
func (d *Daemon) Stop(ctx context.Context) error {
	d.process.Signal(syscall.SIGTERM)
	select {
	case <-d.process.Done():
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%s did not shut down: %w\n%s", d.Spec.Path, ctx.Err(), d.process.Tail(20))
	}
}

// Close kills the server and removes its data.
func (d *Daemon) Close() {
	d.Kill()
	_ = os.RemoveAll(d.Spec.Dir)
}
