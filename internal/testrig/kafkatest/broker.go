package kafkatest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// startTimeout bounds one start of the broker: 3 s on an idle machine,
	// many times that when every core is busy with other tests.
	startTimeout = 5 * time.Minute
	// stopGrace is what the broker gets to close its logs before it is killed.
	stopGrace = 2 * time.Minute
	// startAttempts is how often new ports are tried when another process took
	// one between our look and the broker's bind.
	startAttempts = 3
	// pollEvery is the pause between two looks at something that is starting.
	pollEvery = 50 * time.Millisecond
	// tryTimeout bounds one check, which may be a dozen requests to busy brokers.
	tryTimeout = 20 * time.Second
	// tailLines is how much of a log an error carries.
	tailLines = 40
)

// clusterID is any 16 bytes in URL-safe base64, as KRaft wants it.
const clusterID = "dHJvdXBlLWthZmthdGVzdA"

// Option changes how a broker is started.
type Option func(*brokerOptions)

type brokerOptions struct {
	props map[string]string
	jvm   []string
	id    string // of the cluster; "" for clusterID
}

// WithProperty sets one key of server.properties.
func WithProperty(key, value string) Option {
	return func(o *brokerOptions) { o.props[key] = value }
}

// WithJVM replaces the java options, which suit short tests: a small heap and
// the quick compiler alone.
func WithJVM(args ...string) Option {
	return func(o *brokerOptions) { o.jvm = args }
}

// Broker is one Apache Kafka broker: its own controller on a free port of 127.0.0.1, or a member of a
// [Cluster]. The methods that stop, start or disturb it belong to one goroutine.
type Broker struct {
	addr string

	// The rest is empty for a broker that runs elsewhere ([EnvBroker]).
	brokerOptions
	dist        Dist
	host        Host
	main        string // the Java class that runs
	dir         string // of this broker alone; removed by Close
	proc        *Process
	fromOutside bool
}

// Run starts a broker and returns when it answers. The caller closes it.
func Run(ctx context.Context, opts ...Option) (*Broker, error) {
	dist, err := Fetch(ctx)
	if err != nil {
		return nil, err
	}
	for attempt := 1; ; attempt++ {
		b, err := runOnce(ctx, dist, opts)
		if err == nil {
			return b, nil
		}
		if attempt == startAttempts || !strings.Contains(err.Error(), "BindException") {
			return nil, err
		}
	}
}

func runOnce(ctx context.Context, dist Dist, opts []Option) (_ *Broker, err error) {
	b, err := newBroker(dist, Host{})
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			b.Close()
		}
	}()
	controller, err := b.host.FreeAddr()
	if err != nil {
		return nil, err
	}
	b.props = map[string]string{
		"process.roles":                                    "broker,controller",
		"node.id":                                          "1",
		"controller.quorum.voters":                         "1@" + controller,
		"listeners":                                        "PLAINTEXT://" + b.addr + ",CONTROLLER://" + controller,
		"advertised.listeners":                             "PLAINTEXT://" + b.addr,
		"controller.listener.names":                        "CONTROLLER",
		"listener.security.protocol.map":                   "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
		"log.dirs":                                         b.file("data"),
		"offsets.topic.replication.factor":                 "1",
		"offsets.topic.num.partitions":                     "5", // 50 make the first group wait
		"transaction.state.log.num.partitions":             "5",
		"transaction.state.log.replication.factor":         "1",
		"transaction.state.log.min.isr":                    "1",
		"share.coordinator.state.topic.replication.factor": "1",
		"share.coordinator.state.topic.min.isr":            "1",
		"group.initial.rebalance.delay.ms":                 "0",
		"log.cleaner.dedupe.buffer.size":                   "8388608", // 128 MB of heap by default
	}
	for _, opt := range opts {
		opt(&b.brokerOptions)
	}
	if err := b.format(ctx); err != nil {
		return nil, err
	}
	if err := b.start(ctx); err != nil {
		return nil, err
	}
	return b, nil
}

// newBroker reserves a directory and a port. The caller sets the properties and closes the broker.
func newBroker(dist Dist, host Host) (*Broker, error) {
	addr, err := host.FreeAddr()
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "kafkatest-")
	if err != nil {
		return nil, fmt.Errorf("making the broker's directory: %w", err)
	}
	b := &Broker{addr: addr, dist: dist, host: host, main: "kafka.Kafka", dir: dir}
	b.jvm = append([]string{"-Xms128m", "-Xmx512m"}, lightJVM...)
	return b, nil
}

// lightJVM are the java options that spend the least CPU time on a short run.
var lightJVM = []string{"-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData",
	"-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote"}

// log4jProperties prints to standard output, which is the log file.
const log4jProperties = `rootLogger.level=INFO
rootLogger.appenderRefs=stdout
rootLogger.appenderRef.stdout.ref=STDOUT
appender.console.name=STDOUT
appender.console.type=Console
appender.console.layout.type=PatternLayout
appender.console.layout.pattern=[%d] %p %m (%c)%n
`

// log4j1Properties does the same for brokers before 4.0.
const log4j1Properties = `log4j.rootLogger=INFO, stdout
log4j.appender.stdout=org.apache.log4j.ConsoleAppender
log4j.appender.stdout.layout=org.apache.log4j.PatternLayout
log4j.appender.stdout.layout.ConversionPattern=[%d] %p %m (%c)%n
`

func (b *Broker) file(name string) string { return filepath.Join(b.dir, name) }

// configure writes the broker's settings, and returns the java options that name its logging settings
// and its jars.
func (b *Broker) configure() ([]string, error) {
	err := errors.Join(WriteProperties(b.file("server.properties"), b.props),
		os.WriteFile(b.file("log4j2.properties"), []byte(log4jProperties), 0o644),
		os.WriteFile(b.file("log4j.properties"), []byte(log4j1Properties), 0o644))
	logging := "-Dlog4j2.configurationFile=" + b.file("log4j2.properties")
	if b.dist.log4j1 {
		logging = "-Dlog4j.configuration=file:" + b.file("log4j.properties")
	}
	return []string{"-Djava.awt.headless=true", logging, "-cp", b.dist.ClassPath()}, err
}

// format writes the cluster's identity into the data directory.
func (b *Broker) format(ctx context.Context) error {
	common, err := b.configure()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, b.dist.Java, slices.Concat(lightJVM, common, []string{"-Xmx64m",
		"kafka.tools.StorageTool", "format", "--cluster-id", cmp.Or(b.id, clusterID),
		"--config", b.file("server.properties")})...)
	cmd.SysProcAttr = dieWithParent()
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("formatting the broker's storage: %w\n%s", err, out)
	}
	return nil
}

func (b *Broker) start(ctx context.Context) error {
	if err := b.launch(); err != nil {
		return err
	}
	return b.awaitStart(ctx)
}

// launch starts the process and does not wait for it.
func (b *Broker) launch() error {
	common, err := b.configure()
	if err != nil {
		return err
	}
	path, args := b.dist.Java, slices.Concat(b.jvm, common, []string{b.main, b.file("server.properties")})
	if b.host.command != nil {
		path, args = b.host.command(path, args...)
	}
	log := b.file(filepath.Base(b.dir) + ".log") // unique, so that the logs of a cluster can be kept together
	proc, err := StartProcess(ProcessSpec{Path: path, Args: args, Dir: b.dir, LogFile: log})
	if err == nil {
		b.proc = proc
	}
	return err
}

func (b *Broker) awaitStart(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if err := b.waitReady(ctx); err != nil {
		b.proc.Kill()
		return fmt.Errorf("starting the broker: %w; the end of its log:\n%s", err, b.proc.Tail(tailLines))
	}
	return nil
}

// waitReady waits until the broker names itself in its metadata, which it does
// once the controller let it in.
func (b *Broker) waitReady(ctx context.Context) error {
	var ended <-chan struct{}
	if b.proc != nil {
		ended = b.proc.Done()
	}
	return poll(ctx, ended, func(ctx context.Context) error {
		conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", b.addr)
		if err != nil {
			return err // cheaper than the client's own backoff
		}
		_ = conn.Close()
		md, err := b.metadata(ctx)
		if err != nil {
			return err
		}
		for _, listed := range md.Brokers {
			if b.fromOutside || strings.HasSuffix(b.addr, ":"+strconv.Itoa(int(listed.Port))) {
				return nil
			}
		}
		return errors.New("its metadata does not list it yet")
	})
}

// request sends a request to this broker and to no other, on a new connection.
func (b *Broker) request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.addr))
	if err != nil {
		return nil, fmt.Errorf("making a client for %s: %w", b.addr, err)
	}
	defer cl.Close()
	return cl.SeedBrokers()[0].Request(ctx, req)
}

// metadata returns this broker's view of the brokers and of all topics.
func (b *Broker) metadata(ctx context.Context) (*kmsg.MetadataResponse, error) {
	resp, err := b.request(ctx, kmsg.NewPtrMetadataRequest())
	if err != nil {
		return nil, err
	}
	return resp.(*kmsg.MetadataResponse), nil
}

// poll calls try until it returns nil. It ends early with ctx, or when the
// process behind ended is gone. Each try gets tryTimeout.
func poll(ctx context.Context, ended <-chan struct{}, try func(context.Context) error) error {
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for {
		once, cancel := context.WithTimeout(ctx, tryTimeout)
		err := try(once)
		cancel()
		if err == nil {
			return nil
		}
		select {
		case <-tick.C:
		case <-ended:
			return errors.New("the process ended")
		case <-ctx.Done():
			return fmt.Errorf("%w; last try: %w", ctx.Err(), err)
		}
	}
}

// Addr is the broker's host:port, for bootstrap.servers.
func (b *Broker) Addr() string { return b.addr }

// PID is the broker's process id, 0 when it runs elsewhere.
func (b *Broker) PID() int {
	if b.proc == nil {
		return 0
	}
	return b.proc.PID()
}

// LogFile is where the broker's output is, empty when it runs elsewhere.
func (b *Broker) LogFile() string {
	if b.proc == nil {
		return ""
	}
	return b.proc.LogFile()
}

// ErrOutside refuses to stop a broker that somebody else started.
var ErrOutside = errors.New("the broker was started elsewhere (" + EnvBroker + "); use Start for one to stop or kill")

// Stop shuts the broker down in order. Ports and data stay for Restart.
func (b *Broker) Stop() error {
	if b.fromOutside {
		return ErrOutside
	}
	return b.proc.Stop(stopGrace)
}

// Kill ends the broker as kill -9 does.
func (b *Broker) Kill() error {
	if b.fromOutside {
		return ErrOutside
	}
	b.proc.Kill()
	return nil
}

// Restart stops the broker if it still runs, starts it with the same ports and
// data, and returns when it answers.
func (b *Broker) Restart(ctx context.Context) error {
	if b.fromOutside {
		return ErrOutside
	}
	if b.proc.Running() {
		if err := b.Stop(); err != nil {
			return err
		}
	}
	return b.start(ctx)
}

// MoveTo is Restart at another address of the broker's host, such as [Broker.FreeAddr] returns.
func (b *Broker) MoveTo(ctx context.Context, addr string) error {
	b.Readdress(b.addr, addr)
	b.addr = addr
	return b.Restart(ctx)
}

// Readdress replaces an address in the broker's listeners and advertised listeners, from its next start on.
func (b *Broker) Readdress(from, to string) {
	for _, key := range []string{"listeners", "advertised.listeners"} {
		b.props[key] = strings.ReplaceAll(b.props[key], "//"+from, "//"+to)
	}
}

// FreeAddr reserves an unused host:port on the broker's host.
func (b *Broker) FreeAddr() (string, error) { return b.host.FreeAddr() }

// Close kills the broker and removes its data. A second call does nothing.
func (b *Broker) Close() {
	if b.fromOutside {
		return
	}
	if b.proc != nil {
		b.proc.Kill()
	}
	// What could not be removed is in the system's temporary directory, and
	// the process is gone: nothing that a caller could do about it.
	_ = os.RemoveAll(b.dir)
}
