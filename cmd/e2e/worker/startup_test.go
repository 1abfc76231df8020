package worker

import (
	"net"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

func TestUnfitInternalTopics(t *testing.T) {
	harness.Parallel(t)
	onBothBrokers(t, func(t *testing.T, addr string) {
		for name, row := range map[string]struct {
			setting    string
			partitions int32
			policy     string
			say        []string
		}{
			"offsets deleted":      {"offset.storage.topic", 1, "delete", []string{"'offset.storage.topic' property is required to have 'cleanup.policy=compact'", "currently has 'cleanup.policy=delete'"}},
			"statuses both":        {"status.storage.topic", 1, "compact,delete", []string{"'status.storage.topic' property is required to have 'cleanup.policy=compact'", "delete"}},
			"configs deleted":      {"config.storage.topic", 1, "delete", []string{"'config.storage.topic' property is required to have 'cleanup.policy=compact'"}},
			"configs in 3 parts":   {"config.storage.topic", 3, "compact", []string{"'config.storage.topic' property is required to have a single partition", "but found 3 partitions"}},
			"offsets in 3 is fine": {"offset.storage.topic", 3, "compact", nil},
		} {
			t.Run(name, func(t *testing.T) {
				props := harness.DistributedProps(t, addr)
				harness.CreateTopic(t, addr, props[row.setting], row.partitions, "cleanup.policy", row.policy)
				w := harness.Launch(t, "distributed", props)
				if row.say == nil {
					w.WaitReady()
					w.Shutdown()
					return
				}
				if code := w.WaitExit(harness.Timeout); code != harness.ExitStart {
					t.Errorf("exit code %d, want %d", code, harness.ExitStart)
				}
				w.WaitLog(append(row.say, props[row.setting])...)
			})
		}
	})
}

func TestPortTaken(t *testing.T) {
	harness.Parallel(t)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	w := harness.Launch(t, "distributed", harness.DistributedProps(t, harness.EmbeddedBroker(t), "listeners", "http://"+ln.Addr().String()))
	if code := w.WaitExit(harness.Timeout); code != harness.ExitStart {
		t.Errorf("exit code %d, want %d", code, harness.ExitStart)
	}
	w.WaitLog("listening on http://"+ln.Addr().String(), "address already in use")
}

func TestUnwritableDirectory(t *testing.T) {
	harness.Parallel(t)
	file := filepath.Join(t.TempDir(), "file")
	harness.AppendLines(t, file, "x")
	below := filepath.Join(file, "data")
	p := harness.RunTroupe(t, nil, "dev", "--data", below, "--kafka", "127.0.0.1:0", "--rest", "127.0.0.1:0", "--registry", "127.0.0.1:0")
	if code := p.WaitExit(harness.Timeout); code != harness.ExitStart {
		t.Errorf("exit code %d, want %d", code, harness.ExitStart)
	}
	p.WaitLog(below, "not a directory")

	w := harness.Launch(t, "standalone", map[string]string{"bootstrap.servers": harness.EmbeddedBroker(t), "listeners": "http://127.0.0.1:" + strconv.Itoa(tcptest.FreePort(t)),
		"key.converter": harness.JSONConverter, "value.converter": harness.JSONConverter, "offset.storage.file.filename": filepath.Join(below, "offsets")})
	if code := w.WaitExit(harness.Timeout); code != harness.ExitStart {
		t.Errorf("exit code %d, want %d", code, harness.ExitStart)
	}
	w.WaitLog(below, "not a directory")
}

// TestDevDirectoryInUse starts a second `troupe dev` on the first one's data.
func TestDevDirectoryInUse(t *testing.T) {
	harness.Parallel(t)
	dir := t.TempDir()
	first := harness.RunTroupe(t, nil, "dev", "--data", dir, "--kafka", "127.0.0.1:0", "--rest", "127.0.0.1:0", "--registry", "127.0.0.1:0")
	first.WaitLog("Ctrl-C stops it")
	second := harness.RunTroupe(t, nil, "dev", "--data", dir, "--kafka", "127.0.0.1:0", "--rest", "127.0.0.1:0", "--registry", "127.0.0.1:0")
	if code := second.WaitExit(harness.Timeout); code != harness.ExitStart {
		t.Errorf("exit code %d, want %d", code, harness.ExitStart)
	}
	second.WaitLog(dir, "in use by another process", strconv.Itoa(first.PID()))
	first.Signal(syscall.SIGTERM)
	if code := first.WaitExit(harness.Timeout); code != 0 {
		t.Errorf("exit code %d after SIGTERM", code)
	}
}

func TestExitCodes(t *testing.T) {
	harness.Parallel(t)
	addr, dir := harness.EmbeddedBroker(t), t.TempDir()
	standalone := func(extra ...string) string {
		return harness.WriteProps(t, harness.With(map[string]string{"bootstrap.servers": addr, "listeners": "http://127.0.0.1:" + strconv.Itoa(tcptest.FreePort(t)),
			"key.converter": harness.JSONConverter, "value.converter": harness.JSONConverter, "offset.storage.file.filename": filepath.Join(dir, "offsets")}, extra...))
	}
	text := func(name, s string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(s), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	unnamed := harness.DistributedProps(t, addr)
	delete(unnamed, "group.id")
	for name, row := range map[string]struct {
		args []string
		code int
		say  string
	}{
		"unknown command":           {[]string{"distribute"}, harness.ExitUsage, `there is no command "distribute"`},
		"no properties":             {[]string{"distributed"}, harness.ExitUsage, "takes one worker.properties"},
		"unknown flag":              {[]string{"standalone", "--fast"}, harness.ExitUsage, "-fast"},
		"missing properties":        {[]string{"distributed", filepath.Join(dir, "none")}, harness.ExitUsage, "none"},
		"no group.id":               {[]string{"distributed", harness.WriteProps(t, unnamed)}, harness.ExitStart, "group.id"},
		"bad number":                {[]string{"distributed", harness.WriteProps(t, harness.DistributedProps(t, addr, "offset.flush.interval.ms", "soon"))}, harness.ExitStart, "offset.flush.interval.ms"},
		"unknown converter":         {[]string{"distributed", harness.WriteProps(t, harness.DistributedProps(t, addr, "value.converter", "com.example.X"))}, harness.ExitStart, "value.converter"},
		"bad listener":              {[]string{"distributed", harness.WriteProps(t, harness.DistributedProps(t, addr, "listeners", "ftp://x:1"))}, harness.ExitStart, "listeners"},
		"once, with a file":         {[]string{"standalone", standalone("exactly.once.source.support", "enabled")}, harness.ExitStart, "exactly.once.source.support"},
		"missing connector file":    {[]string{"standalone", standalone(), filepath.Join(dir, "none.properties")}, harness.ExitConnector, "none.properties"},
		"connector file of garbage": {[]string{"standalone", standalone(), text("garbage.json", "{]")}, harness.ExitConnector, "garbage.json"},
		"connector is not valid":    {[]string{"standalone", standalone(), text("class.properties", "name=x\nconnector.class=com.example.Y\n")}, harness.ExitConnector, "com.example.Y"},
		"no topics to create":       {[]string{"internal-topics"}, harness.ExitUsage, "create --worker-config FILE"},
		"topics of no file":         {[]string{"internal-topics", "create", "--worker-config", filepath.Join(dir, "none")}, 2, "none"},
		"topics without names":      {[]string{"internal-topics", "create", "--worker-config", standalone()}, 2, "config.storage.topic"},
		"topics without Kafka":      {[]string{"internal-topics", "create", "--worker-config", harness.WriteProps(t, harness.DistributedProps(t, tcptest.FreeAddr(t)))}, 3, "dial"},
		"version":                   {[]string{"version"}, 0, "speaks Kafka Connect 4.4.0"},
	} {
		t.Run(name, func(t *testing.T) {
			p := harness.RunTroupe(t, nil, row.args...)
			if code := p.WaitExit(harness.Timeout); code != row.code {
				t.Errorf("exit code %d, want %d", code, row.code)
			}
			p.WaitLog(row.say)
		})
	}
}

// TestSecondWorker starts a second worker of a group on the same machine, with nothing
// of its own but its port, and stops it again: nobody notices.
func TestSecondWorker(t *testing.T) {
	harness.Parallel(t)
	onBothBrokers(t, func(t *testing.T, addr string) {
		props := harness.DistributedProps(t, addr, "gossip.enable", gossipEnabled())
		if !tier.Proofs() {
			props["rebalance.settle.ms"] = "600000" // the second worker gets no tasks, however long it stays
		}
		w := harness.StartWorker(t, props)
		s := newBystanders(w)
		s.moves(t)
		second := harness.StartWorker(t, harness.With(props, "listeners", "http://127.0.0.1:"+strconv.Itoa(tcptest.FreePort(t))))
		s.moves(t)
		second.Shutdown()
		s.moves(t)
		w.Shutdown()
		s.whole(t)
	})
}
