package harness

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/troupeio/troupe/internal/testrig/kafkatest"
)

var residentKB = regexp.MustCompile(`VmRSS:\s+(\d+) kB`)

// Resident returns the resident memory of a process, in MB.
func Resident(t *testing.T, pid int) int {
	t.Helper()
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		t.Fatal(err)
	}
	kb, _ := strconv.Atoi(string(residentKB.FindSubmatch(b)[1]))
	return kb >> 10
}

// RunDoctor runs troupe doctor to its end, or interrupts it after stopAfter.
func RunDoctor(t *testing.T, stopAfter time.Duration, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	Program(t) // building it does not count towards stopAfter
	ctx, cancel := context.WithTimeout(t.Context(), stopAfter)
	defer cancel()
	return RunDoctorContext(ctx, t, nil, args...)
}

// RunDoctorContext runs troupe doctor with additional environment variables, and interrupts it when ctx ends.
func RunDoctorContext(
	ctx context.Context, t *testing.T, env []string, args ...string,
) (stdout, stderr string, code int) {
	t.Helper()
	c := exec.CommandContext(ctx, Program(t), append([]string{"doctor"}, args...)...)
	c.Env = append(os.Environ(), env...)
	c.Cancel, c.WaitDelay = func() error { return c.Process.Signal(os.Interrupt) }, Timeout
	var out, errs bytes.Buffer
	c.Stdout, c.Stderr = &out, &errs
	if err := c.Run(); err != nil && c.ProcessState == nil {
		t.Fatal(err)
	}
	return out.String(), errs.String(), c.ProcessState.ExitCode()
}

// HelpText returns the output of troupe help.
func HelpText(t *testing.T) string {
	t.Helper()
	p := RunTroupe(t, nil, "help")
	if code := p.WaitExit(Timeout); code != 0 {
		t.Fatalf("troupe help ends with code %d", code)
	}
	return p.Log()
}

// Exit codes of the command, as the docs have them.
const (
	ExitUsage           = 1
	ExitTopics          = 1
	ExitGaveUp          = 1
	ExitNotAll          = 1 // troupe doctor
	ExitStart           = 2
	ExitNoVerdict       = 2 // troupe doctor
	ExitConnector       = 3
	ExitDuplicateNodeID = 4
)

// Command is a troupe process that is killed when the test ends.
type Command struct {
	T testing.TB
	*kafkatest.Process
}

var processes atomic.Int64 // numbers log files

// RunTroupe starts the command. The end of its log is printed if the test fails.
func RunTroupe(t testing.TB, env []string, args ...string) *Command {
	t.Helper()
	return StartTroupe(t, kafkatest.ProcessSpec{Env: env, Args: args})
}

// StartTroupe starts a process with its own log file. An empty spec.Path means [Program].
func StartTroupe(t testing.TB, spec kafkatest.ProcessSpec) *Command {
	t.Helper()
	if spec.Path == "" {
		spec.Path = Program(t)
	}
	spec.LogFile = filepath.Join(t.TempDir(), fmt.Sprintf("%s-%d.log", spec.Args[0], processes.Add(1)))
	p, err := kafkatest.StartProcess(spec)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		tail := ""
		if t.Failed() {
			tail = LogTail(p)
			DumpGoroutines(p)
		}
		p.Kill()
		if t.Failed() {
			t.Logf("the end of the log of troupe %s:\n%s", strings.Join(spec.Args, " "), tail)
			KeepLog(t, spec.LogFile)
		}
	})
	return &Command{t, p}
}

// LogsEnv names a directory that receives the complete logs of failed tests.
const LogsEnv = "TROUPE_TEST_LOGS"

// DumpGoroutines makes a running process log its goroutines, if [LogsEnv] is set.
func DumpGoroutines(p *kafkatest.Process) {
	if p.Running() && os.Getenv(LogsEnv) != "" {
		p.Signal(syscall.SIGQUIT)
		time.Sleep(500 * time.Millisecond)
	}
}

// KeepLog copies a log file into the directory that [LogsEnv] names, if it is set.
func KeepLog(t testing.TB, path string) {
	dir := os.Getenv(LogsEnv)
	if dir == "" {
		return
	}
	b, err := os.ReadFile(path)
	if err == nil {
		name := strings.NewReplacer("/", "_", " ", "_").Replace(t.Name()) + "-" + filepath.Base(path)
		err = os.WriteFile(filepath.Join(dir, name), b, 0o600)
	}
	if err != nil {
		t.Log(err)
	}
}

// LogTail returns the last lines of a log, without the test's own requests.
func LogTail(p *kafkatest.Process) string {
	var out []string
	for l := range strings.SplitSeq(p.Tail(2000), "\n") {
		if !strings.Contains(l, "msg=request ") && !strings.HasPrefix(l, `{"name":`) {
			out = append(out, l)
		}
	}
	return strings.Join(out[max(0, len(out)-60):], "\n")
}

// Log returns everything that the process has printed so far.
func (p *Command) Log() string {
	b, err := os.ReadFile(p.LogFile())
	if err != nil {
		p.T.Fatal(err)
	}
	return string(b)
}

// WaitLog waits until the process has printed all of these texts.
func (p *Command) WaitLog(texts ...string) {
	p.T.Helper()
	Eventually(p.T, func() string {
		log := p.Log()
		for _, s := range texts {
			if !strings.Contains(log, s) {
				return fmt.Sprintf("the log does not say %q:\n%s", s, LogTail(p.Process))
			}
		}
		return ""
	})
}

// WaitExit waits for the process to exit and returns its exit code, or -1 after a signal.
func (p *Command) WaitExit(within time.Duration) int {
	p.T.Helper()
	select {
	case <-p.Done():
	case <-time.After(within):
		p.Signal(syscall.SIGQUIT) // its goroutines, into the log
		time.Sleep(500 * time.Millisecond)
		p.T.Fatalf("the process still runs after %s:\n%s", within, p.Tail(80))
	}
	err := p.Err()
	var ee *exec.ExitError
	if errors.As(err, &ee) {
		return ee.ExitCode()
	}
	if err != nil {
		p.T.Fatal(err)
	}
	return 0
}
