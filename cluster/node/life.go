package node

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"

	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/cluster/group"
	"github.com/troupeio/troupe/internal/atomicfile"
)

// A life is one run of a node's process. A node that starts again reports how its previous
// run ended: others can't see that, and it decides whether the tasks that had just been
// started are suspected (cluster/PROTOCOL.md, quarantine). It reads that from a file: a line
// that the previous run wrote at its start, followed by Go's report if the program crashed.

// keptLives is how many previous runs a node reports: one that died before the others had
// heard of the run before it must not hide that one.
const keptLives = 5

// lifeRecord is the line at the top of the file.
type lifeRecord struct {
	Format  int          `json:"v"`
	Boot    string       `json:"boot"`
	Machine string       `json:"machine,omitempty"` // of the system's start; "" where it has none
	OOM     int64        `json:"oomKills"`          // what the system had killed for memory before
	Ended   bool         `json:"ended,omitempty"`
	Lives   []group.Life `json:"lives,omitempty"` // before this one, the last one last
}

// lives is the record of a node's runs. A nil one keeps nothing: it couldn't be written.
type lives struct {
	path string
	log  *slog.Logger
	rec  lifeRecord
}

// openLives writes the record of a new run into the node's file, and reads how the previous
// run ended. dir is the directory, "" for the default.
func openLives(dir, groupID, node, boot string, log *slog.Logger) *lives {
	dir, err := lifeDir(dir)
	if err == nil {
		err = os.MkdirAll(dir, 0o700)
	}
	if err != nil {
		log.Warn("node.state.dir can't be written: when this node dies its next life can't say how, and tasks that were started just before may be held answerable", "dir", dir, "err", err)
		return nil
	}
	sum := sha256.Sum256([]byte(groupID + "\x00" + node))
	l := &lives{path: filepath.Join(dir, fmt.Sprintf("%s-%x.life", safeName(node), sum[:4])), log: log}
	l.rec = lifeRecord{Format: 1, Boot: boot, Machine: machineBoot(), OOM: oomKills()}
	if former, ok := l.former(); ok {
		l.rec.Lives = former
	}
	l.write()
	nameGoroutines()
	return l
}

// lifeDir is where a node keeps what outlives it on its machine.
func lifeDir(dir string) (string, error) {
	if dir = cmp.Or(dir, os.Getenv("STATE_DIRECTORY")); dir != "" { // systemd's StateDirectory=
		return dir, nil
	}
	state, err := StateDir()
	return filepath.Join(state, "nodes"), err
}

// StateDir returns the user's directory for what programs keep between runs.
func StateDir() (string, error) {
	if d := os.Getenv("XDG_STATE_HOME"); d != "" {
		return filepath.Join(d, "troupe"), nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", fmt.Errorf("finding a directory for the data: %w", err)
	}
	if runtime.GOOS == "windows" {
		return filepath.Join(home, "AppData", "Local", "troupe"), nil
	}
	return filepath.Join(home, ".local", "state", "troupe"), nil
}

// safeName makes the readable part of a file's name.
func safeName(node string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '.' || r == '-' {
			return r
		}
		return '_'
	}, node[:min(len(node), 100)])
}

// former reads what the file says of the lives before this one. A crash is logged, and
// the report is kept beside the file.
func (l *lives) former() ([]group.Life, bool) {
	b, err := os.ReadFile(l.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, false
	}
	line, report, _ := bytes.Cut(b, []byte("\n"))
	var rec lifeRecord
	if err == nil {
		err = json.Unmarshal(line, &rec)
	}
	if err != nil || rec.Boot == "" {
		l.log.Warn("what this node has kept of its former life can't be read", "file", l.path, "err", err)
		return nil, false
	}
	life := group.Life{Boot: rec.Boot, End: endOf(rec, report, l.hasExited(), l.rec)}
	life.Task, life.Connector = culprit(report)
	l.log.Info("this node has lived before", "end", life.End, "boot", rec.Boot)
	if len(report) > 0 {
		kept := strings.TrimSuffix(l.path, ".life") + ".crash"
		if err := os.WriteFile(kept, report, 0o600); err != nil {
			kept = err.Error()
		}
		first, _, _ := bytes.Cut(report, []byte("\n"))
		l.log.Error("this node's former life crashed", "with", string(first), "task", life.Task, "connector", life.Connector, "report", kept)
	}
	return appendLife(rec.Lives, life), true
}

// supervisorFile is where whatever supervises the node, such as systemd, may say how its
// process ended, which no process can find out of the one before: "exited" and the code,
// or "killed" and the signal.
const supervisorFile = "process-ended"

// hasExited reports whether the supervisor says that the previous run ended by an exit.
func (l *lives) hasExited() bool {
	path := filepath.Join(filepath.Dir(l.path), supervisorFile)
	b, err := os.ReadFile(path)
	if err != nil {
		return false
	}
	said, err := os.Stat(path)
	began, lerr := os.Stat(l.path)
	if err := errors.Join(err, lerr, os.Remove(path)); err != nil {
		l.log.Warn("what the supervisor says of this node's former life can't be read", "file", path, "err", err)
		return false
	}
	return !said.ModTime().Before(began.ModTime()) && bytes.HasPrefix(b, []byte("exited"))
}

// endOf returns how a run ended, from its record, what the runtime added to it, what the
// supervisor says, and how things are now.
func endOf(was lifeRecord, report []byte, exited bool, now lifeRecord) group.End {
	switch {
	case fromOutside(report):
		return group.Killed
	case len(report) > 0:
		return group.Crashed
	case was.Ended:
		return group.Ended
	case exited: // the worker's own ways out all note that it ends
		return group.Exited
	case was.Machine != now.Machine:
		return group.Rebooted
	case was.OOM != now.OOM:
		return group.OutOfMemory
	}
	return group.Killed
}

// crashedOn finds the goroutine that crashed, the first one in a report: its labels and
// its stack.
var crashedOn = regexp.MustCompile(`(?s)^.*?\ngoroutine \d+ [^\n]*\[running[^\n]* labels:\{([^\n]*)\}\]:\n(.*?)(?:\n\n|$)`)

// culprit names the task or the connector that the goroutine worked for that crashed, by
// the labels that the worker gives to those of plugins. Want of memory says nothing of
// whoever asked last, and a goroutine that runs an actor has the labels of one that sent
// it something.
func culprit(report []byte) (unit, connector string) {
	m := crashedOn.FindSubmatch(report)
	if m == nil || fromOutside(report) || bytes.Contains(report, []byte("out of memory")) || bytes.Contains(m[2], []byte("protoactor-go/actor.")) {
		return "", ""
	}
	label := func(key string) string {
		_, rest, _ := strings.Cut(string(m[1]), strconv.Quote(key)+": ")
		quoted, _ := strconv.QuotedPrefix(rest)
		value, _ := strconv.Unquote(quoted)
		return value
	}
	return label(supervise.TaskLabel), label(supervise.ConnectorLabel)
}

// nameGoroutines has the report of a crash say what its goroutine worked for.
func nameGoroutines() {
	const setting = "tracebacklabels="
	if v := os.Getenv("GODEBUG"); !strings.Contains(v, setting) {
		_ = os.Setenv("GODEBUG", strings.TrimPrefix(v+","+setting+"1", ",")) // names and values are fine
	}
}

// fromOutside reports whether a report is about a signal that another process has sent,
// as kill -ABRT does.
func fromOutside(report []byte) bool {
	return bytes.HasPrefix(report, []byte("SIG")) && bytes.Contains(report[:min(len(report), 200)], []byte(" sigcode=0\n"))
}

func appendLife(old []group.Life, l group.Life) []group.Life {
	out := append(slices.Clone(old), l)
	return out[max(0, len(out)-keptLives):]
}

// write writes the record into a new file, which gets what the runtime says from now on.
func (l *lives) write() {
	err := func() error {
		line, err := json.Marshal(l.rec)
		if err != nil {
			return err
		}
		if err := atomicfile.Write(l.path, append(line, '\n'), 0o600); err != nil {
			return err
		}
		f, err := os.OpenFile(l.path, os.O_WRONLY|os.O_APPEND, 0)
		if err != nil {
			return err
		}
		defer f.Close() //nolint:errcheck // the runtime has a descriptor of its own
		return debug.SetCrashOutput(f, debug.CrashOptions{})
	}()
	if err != nil {
		l.log.Warn("what this node keeps of its life can't be written (node.state.dir)", "file", l.path, "err", err)
	}
}

// renew begins another run within the same process, after a graceful end.
func (l *lives) renew(boot string) {
	if l == nil {
		return
	}
	l.rec.Lives = appendLife(l.rec.Lives, group.Life{Boot: l.rec.Boot, End: group.Ended})
	l.rec.Boot = boot
	l.write()
}

// end notes that this run ends gracefully.
func (l *lives) end() {
	if l == nil {
		return
	}
	l.rec.Ended = true
	l.write()
}

// told returns what the node reports to the others.
func (l *lives) told() []group.Life {
	if l == nil {
		return nil
	}
	return l.rec.Lives
}

// machineBoot names the start of the system that this process runs on; "" where there
// is no such name.
func machineBoot() string {
	b, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return string(bytes.TrimSpace(b))
}

// oomKills is how often the system has killed for want of memory since its start; 0
// where it doesn't tell.
func oomKills() int64 {
	b, _ := os.ReadFile("/proc/vmstat")
	for line := range strings.Lines(string(b)) {
		if n, ok := strings.CutPrefix(line, "oom_kill "); ok {
			v, _ := strconv.ParseInt(strings.TrimSpace(n), 10, 64)
			return v
		}
	}
	return 0
}
