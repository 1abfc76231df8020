package packages

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
)

// machine is a container that runs systemd on a temporary copy of this machine's root file system. It shares the
// network, has the packages in /mnt/dist, and cannot see the checkout.
type machine struct {
	t   *testing.T
	pid string // of its systemd
}

// bootScript gets a scratch folder, the folder of the packages, and the checkout. It starts no enabled service.
const bootScript = `set -e
mount -t tmpfs tmpfs "$1"
mkdir "$1/changes" "$1/work" "$1/root"
mount -t overlay overlay -o "lowerdir=/,upperdir=$1/changes,workdir=$1/work" "$1/root"
mkdir -p "$1/root$3"
mount -t tmpfs tmpfs "$1/root$3"
echo uninitialized >"$1/root/etc/machine-id"
exec systemd-nspawn --quiet --boot --register=no --keep-unit --console=pipe --link-journal=no --directory "$1/root" \
  --machine "troupe-test-$$" --bind-ro "$2:/mnt/dist" -- \
  systemd.unit=sysinit.target systemd.firstboot=off systemd.condition-first-boot=no \
  systemd.mask=systemd-networkd-wait-online.service systemd.mask=systemd-resolved.service`

func bootMachine(t *testing.T) *machine {
	t.Helper()
	packages := filepath.Dir(artifact(t, "SHA256SUMS"))
	checkout, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	container, err := kafkatest.StartProcess(kafkatest.ProcessSpec{
		Path: "unshare", Args: []string{"--mount", "sh", "-c", bootScript, "sh", t.TempDir(), packages, checkout},
		LogFile: filepath.Join(t.TempDir(), "console"),
	})
	if err != nil {
		t.Fatal(err)
	}
	m := &machine{t: t}
	t.Cleanup(func() {
		if t.Failed() {
			journal, _ := m.try("journalctl --no-pager --lines 60")
			t.Log(journal)
		}
		_ = container.Stop(harness.Timeout) // SIGTERM shuts the container down
	})
	harness.Eventually(t, func() string {
		if !container.Running() {
			t.Fatalf("the container did not boot:\n%s", container.Tail(30))
		}
		m.pid = childOf(container.PID())
		if out, err := m.try("systemctl is-active sysinit.target"); err != nil {
			return "the container has not booted: " + out
		}
		return ""
	})
	return m
}

// childOf returns the id of the child of a process that is process 1 of a container, or "".
func childOf(pid int) string {
	children, _ := exec.Command("pgrep", "--parent", fmt.Sprint(pid)).Output()
	for child := range strings.FieldsSeq(string(children)) {
		status, _ := os.ReadFile("/proc/" + child + "/status")
		if strings.Contains(string(status), "\nNSpid:\t"+child+"\t1\n") {
			return child
		}
	}
	return ""
}

// try runs a shell script in the machine, as root.
func (m *machine) try(script string) (string, error) {
	// Until the container has its own root folder, a command would run on this machine.
	if _, err := os.Stat("/proc/" + m.pid + "/root/run/host/container-manager"); m.pid == "" || err != nil {
		return "", fmt.Errorf("the container does not run: %w", err)
	}
	cmd := exec.Command("nsenter", "--target", m.pid, "--all", "--root", "--wd", "sh", "-ec", script)
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "DEBIAN_FRONTEND=noninteractive"}
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// sh returns the output of a script that must succeed.
func (m *machine) sh(script string) string {
	m.t.Helper()
	out, err := m.try(script)
	if err != nil {
		m.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}

// await waits until a script prints want.
func (m *machine) await(script, want string) {
	m.t.Helper()
	harness.EventuallyIn(m.t, 3*time.Minute, func() string {
		if got, _ := m.try(script); got != want {
			return fmt.Sprintf("%s prints %q, want %q", script, got, want)
		}
		return ""
	})
}

// path returns the name under which the test reaches a file of the machine.
func (m *machine) path(name string) string { return "/proc/" + m.pid + "/root" + name }
