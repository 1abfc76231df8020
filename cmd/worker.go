package cmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"github.com/troupeio/troupe/actors/telemetry"
	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/auditlog"
	"github.com/troupeio/troupe/cluster/finish"
	"github.com/troupeio/troupe/cluster/node"
	"github.com/troupeio/troupe/cluster/plugins"
	"github.com/troupeio/troupe/cluster/workerconfig"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/connectconfig"
	"github.com/troupeio/troupe/internal/certwatch"
	"github.com/troupeio/troupe/internal/redact"
	"github.com/troupeio/troupe/restapi"
)

// process is one worker: REST, and a node's core, which is replaced when a part of it
// fails. All methods but tasks and fail must be called from one goroutine.
type process struct {
	log      *slog.Logger
	plugins  *plugins.Catalog
	jars     jars
	node     *node.Node
	rest     *restapi.Server
	gate     *restapi.Gate
	audit    *auditlog.Log // nil: none is configured
	tracing  *telemetry.Tracing
	metrics  atomic.Pointer[http.Handler]
	core     atomic.Pointer[node.Core] // nil while there is none
	failures failures
	failed   chan error // what ends the process

	flowPorts map[string]int // see [restapi.Options.FlowPorts]
}

// startWorker starts a worker. alone says that nobody else can reach the same topics; work,
// if not nil, hears how far the connectors are.
// What was started is stopped again when it fails.
func startWorker(ctx context.Context, mode workerconfig.Mode, props map[string]string, alone bool,
	logs *telemetry.Logs, builtIn []connectors.Plugin, work *finish.Watch) (*process, error) {
	return new(process).start(ctx, mode, props, alone, logs, builtIn, work)
}

// start is [startWorker] for a process that has its options.
func (p *process) start(ctx context.Context, mode workerconfig.Mode, props map[string]string, alone bool,
	logs *telemetry.Logs, builtIn []connectors.Plugin, work *finish.Watch) (_ *process, err error) {
	begun, log := time.Now(), logs.Logger(telemetry.LogStartup)
	p.log, p.failed = log, make(chan error, 4)
	certwatch.SetLogger(log)
	reg, err := connectors.NewRegistry(builtIn)
	if err != nil {
		return nil, err
	}
	if err := p.jars.open(ctx, props, reg, logs.Logger(telemetry.LogPlugins)); err != nil {
		return nil, err
	}
	p.jars.follow(logs)
	l, wrong := load(ctx, mode, props, reg, &p.jars, log)
	if wrong != nil {
		p.jars.close()
		return nil, fmt.Errorf("the worker's properties are not valid:\n%w", l.resolver.HideIn(wrong))
	}
	logs.Hide(func(text string) string { return redact.Names(l.resolver.Hide(text)) })
	l.rest.UnmaskTap = alone && mode == workerconfig.Distributed // troupe dev
	defer func() {
		if err != nil {
			p.close()
			err = l.resolver.HideIn(err)
		}
	}()
	for _, n := range l.Notes {
		level := slog.LevelInfo
		if n.Slip {
			level = slog.LevelWarn
		}
		log.Log(ctx, level, "worker property: "+l.resolver.Hide(n.Setting+" "+n.Text))
	}
	v := l.Values
	p.plugins = &plugins.Catalog{Registry: reg, Resolver: l.resolver, Props: l.Props, Policy: l.Policy,
		Standalone: mode == workerconfig.Standalone, GroupID: l.Props["group.id"], ExactlyOnce: l.ExactlyOnce, Log: log,
		FlushInterval: l.FlushInterval, Stored: p.storedConfigs,
		Worker: connectconfig.Worker{KeyConverter: v.String("key.converter"),
			ValueConverter: v.String("value.converter"), HeaderConverter: v.String("header.converter")}}
	o := node.Options{Settings: l.Settings, Plugins: p.plugins, Logs: logs, Log: log, Version: version, Commit: commit, Begun: begun, Host: l.host(), Alone: alone, Failed: p.fail, Finish: work,
		ClientPlugins: p.jars.clientPlugins(), Users: l.rest.Users,
		NewPeers: func(keys cluster.SessionKeys) (node.Peers, error) {
			return restapi.NewClient(keys, l.rest.SignatureAlgorithm, l.rest.ClientTLS)
		}}
	if p.jars.set != nil {
		o.PluginMetrics = p.jars.metrics
	}
	if l.rest.HasRoles() {
		o.ProtectedTopics = l.rest.Limits.InternalTopics
	}
	// The port is open while the stores are read; requests wait for the herder.
	p.gate = restapi.NewGate()
	if o.Worker, o.URL, err = p.startREST(ctx, l, alone || mode == workerconfig.Standalone, logs); err != nil {
		return nil, err
	}
	p.tracing = telemetry.FromEnv(ctx, os.Getenv, version, cmp.Or(l.Props["node.id"], o.Worker), log)
	p.tracing.Hide(l.errorInSpan)
	if !alone && mode != workerconfig.Standalone {
		logs.Name(cmp.Or(l.Props["node.id"], o.Worker))
	}
	o.Tracing, o.Requests = p.tracing, telemetry.NewRequests(p.tracing)
	p.rest.Trace(o.Requests)
	p.node = node.New(o)
	if err := p.startCore(ctx); err != nil {
		return nil, err
	}
	log.Info("Kafka Connect started", "worker", o.Worker, "version", version)
	return p, nil
}

// errorInSpan masks a task's error for a span. A collector knows no roles, so with roles it gets a viewer's version.
func (l *loaded) errorInSpan(err error) error {
	if l.rest.HasRoles() {
		return errors.New(redact.Withheld)
	}
	return errors.New(new(redact.Mask).Text(l.resolver.Hide(err.Error())))
}

// startREST opens the listeners, and returns the worker's name and where other nodes reach
// it.
func (p *process) startREST(ctx context.Context, l loaded, alone bool, logs *telemetry.Logs) (worker, url string, err error) {
	o := l.rest
	o.Watch, o.Copier = p.gate.Watch, p.gate.Copier
	o.Verifier = p.gate.Verifier
	o.Herder, o.Plugins, o.Loggers, o.Log = p.gate.API, p.plugins, loggers{logs, &p.jars}, logs.Logger(telemetry.LogREST)
	o.Logs, o.Peeker = logs.Recent, p.gate.Peeker
	o.Mirrors, o.FlowPorts = p.gate.Mirrors, p.flowPorts
	o.AccessLog, o.ServerHeader = logs.Logger(telemetry.LogREST+".requests"), "Troupe/"+version
	if l.Values.Bool("rest.metrics.enable") {
		o.Metrics = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if h := p.metrics.Load(); h != nil {
				(*h).ServeHTTP(w, r)
				return
			}
			http.Error(w, "the worker is starting", http.StatusServiceUnavailable)
		})
	}
	if !alone {
		o.Nodes, o.Keys = p.gate.Nodes, p.gate
	}
	if p.audit, err = auditlog.Open(l.Settings, o.Log); err != nil {
		return "", "", err
	} else if p.audit != nil {
		o.Audit = p.audit.Write
	}
	if p.rest, err = restapi.Start(ctx, o); err != nil {
		return "", "", err
	}
	failed := p.rest.Failed()
	go func() { // ends with the server, which closes the channel
		if err := <-failed; err != nil {
			p.fail(err)
		}
	}()
	i := restapi.Advertised(l.Props, o.Listeners)
	worker = restapi.WorkerID(l.Props, o.Listeners[i], p.rest.Addrs[i])
	return worker, o.Listeners[i].Scheme + "://" + worker + "/", nil
}

// startCore starts a core and lets requests through to it.
func (p *process) startCore(ctx context.Context) error {
	c, err := p.node.Start(ctx)
	if err != nil {
		return err
	}
	p.metrics.Store(&c.Metrics)
	p.core.Store(c)
	p.gate.Open(c.Services)
	return nil
}

// storedConfigs is [plugins.Catalog.Stored].
func (p *process) storedConfigs(ctx context.Context) plugins.Configs {
	if _, err := p.gate.API(ctx); err == nil {
		if c := p.core.Load(); c != nil {
			return c.Configs()
		}
	}
	return nil
}

// tasks returns the tasks that run now.
func (p *process) tasks() []*worker.TaskInfo {
	if c := p.core.Load(); c != nil {
		return c.Tasks()
	}
	return nil
}

// fail reports what must end the process. It does not block.
func (p *process) fail(err error) {
	select {
	case p.failed <- err:
	default:
	}
}

// stop ends everything gracefully: no more requests, then the tasks, the herder and the
// stores.
func (p *process) stop() error {
	c := p.core.Load()
	if c != nil {
		c.Drain() // while the others still reach this node: it may lead them
	}
	if p.rest != nil {
		rctx, rcancel := context.WithTimeout(context.Background(), 2*time.Second)
		if err := p.rest.Stop(rctx); err != nil {
			// A request that hangs in a plugin must not make a graceful end a failure.
			p.log.Warn("requests were cut off at the end", "err", err)
		}
		rcancel()
		p.rest = nil
	}
	var errs []error
	if c != nil {
		p.core.Store(nil)
		errs = append(errs, c.Stop(5*time.Second))
	}
	p.close()
	p.log.Info("Kafka Connect stopped")
	return errors.Join(errs...)
}

// end stops the worker and returns why it ends. Kafka may be away, so that the last statuses
// could not be written: that is no failure of an end that was asked for.
func (p *process) end(why error) error {
	if err := p.stop(); err != nil {
		p.log.Warn("the other nodes may not know how this one has ended", "err", err)
	}
	return why
}

// close releases what a start that failed has taken.
func (p *process) close() {
	if p.rest != nil {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		_ = p.rest.Stop(ctx)
		cancel()
	}
	if p.audit != nil {
		p.audit.Close()
	}
	if p.node != nil {
		p.node.Close()
	}
	p.jars.close()
	_ = p.tracing.Shutdown(context.Background())
}
