package cdc

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"golang.org/x/sys/unix"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
)

// terminal is a command whose standard input is its controlling terminal.
type terminal struct {
	*harness.Command
	t        *testing.T
	keyboard *os.File
}

func runOnTerminal(t *testing.T, n *node, args ...string) terminal {
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	must(t, err)
	t.Cleanup(func() { must(t, keyboard.Close()) })
	must(t, unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetUint32(int(keyboard.Fd()), unix.TIOCGPTN)
	must(t, err)
	return terminal{harness.StartTroupe(t, kafkatest.ProcessSpec{Path: "sh", Env: []string{"TROUPE_URL=" + n.URL},
		Args:       append([]string{"-c", fmt.Sprint(`exec "$0" "$@" </dev/pts/`, number), harness.Program(t)}, args...),
		Attributes: &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL}}), t, keyboard}
}

func (c terminal) echoes() bool {
	mode, err := unix.IoctlGetTermios(int(c.keyboard.Fd()), unix.TCGETS)
	must(c.t, err)
	return mode.Lflag&unix.ECHO != 0
}

func (c terminal) press(keys string) {
	_, err := io.WriteString(c.keyboard, keys)
	must(c.t, err)
}

func (c terminal) typePassword(keys string) {
	c.WaitLog("Password of the source: ")
	harness.Eventually(c.t, func() string { return unless(!c.echoes(), "the password would be shown") })
	c.press(keys)
}

func (c terminal) exits(code int, text string) {
	c.t.Helper()
	if got := c.WaitExit(harness.Timeout); got != code || !strings.Contains(c.Log(), text) || !c.echoes() {
		c.t.Fatalf("got the exit code %d, want %d, %q and a restored echo:\n%s", got, code, text, c.Log())
	}
}

// TestCopyOnATerminal types a password and Ctrl-C. Its broker creates no topics automatically.
func TestCopyOnATerminal(t *testing.T) {
	harness.Parallel(t)
	const ctrlC, password = "\x03", "pä55 w0rd"
	source, target := startDatabase(t, dbtest.KindMariaDB), sharedDatabase(t, dbtest.KindPostgreSQL)
	source.execute("CREATE USER typist IDENTIFIED BY '"+password+"'", "GRANT ALL ON *.* TO typist",
		"CREATE TABLE orders (id int PRIMARY KEY)", "INSERT INTO orders SELECT seq FROM seq_1_to_500",
		"CREATE TABLE unused (id int PRIMARY KEY)")
	broker, err := kfake.NewCluster(kfake.NumBrokers(1))
	must(t, err)
	t.Cleanup(broker.Close)
	n := startNodeWith(t, harness.DistributedProps(t, broker.ListenAddrs()[0]), false)
	copying := func(args ...string) terminal {
		from := fmt.Sprintf("mariadb://typist@%s/%s", source.server.Addr(), source.server.Name)
		return runOnTerminal(t, n, append([]string{"copy", "--name", "shop", from}, args...)...)
	}

	c := copying(target.url())
	c.typePassword("abc" + ctrlC)
	c.exits(1, "interrupted")
	c = copying(target.url())
	c.typePassword("wrong\r")
	c.exits(2, "nothing was changed")

	dir := t.TempDir()
	c = copying("sqlite:"+filepath.Join(dir, "shop.db"), "--dry-run")
	c.typePassword(password + "\r")
	c.exits(0, "CREATE TABLE")
	if files, err := os.ReadDir(dir); err != nil || len(files) > 0 || strings.Contains(c.Log(), password) {
		t.Fatalf("the dry run left %v (%v), and printed:\n%s", files, err, c.Log())
	}

	c = copying(target.url(), "--source-set", "throttle.records.per.second=5")
	c.typePassword(password + "\r")
	c.WaitLog("Copying")
	c.press(ctrlC)
	c.exits(1, "The copy continues")
	copying(target.url(), "--source-set", "throttle.records.per.second=100000").exits(0, "copied")
	source.execute("CREATE TABLE later (id int PRIMARY KEY)", "INSERT INTO later VALUES (1)")
	harness.Eventually(t, func() string { return source.differenceTo(target, "orders", "unused", "later") })
	source.execute("CREATE TABLE vacant (id int PRIMARY KEY)")
	copying(target.url()).exits(0, "vacant")
	target.execute("SELECT id FROM vacant")
}
