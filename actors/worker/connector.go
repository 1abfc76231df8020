package worker

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/commonconfig"
)

// Messages that a connector's actor takes.
type (
	setTarget     struct{ target connectors.TargetState }
	stopConnector struct{}
	// inheritWaiters hands over who waits for a restart that an instance of a newer
	// version carries out.
	inheritWaiters struct {
		name    string
		waiters []chan error
	}
	restartConnector RestartConnector
)

// Events that a connector's run reports to its actor.
type (
	connUp      struct{} // Start has returned
	connSlow    struct{} // Start has not returned for slowStart
	connFailed  struct{ err error }
	connConfigs struct { // task configurations were created
		applied map[string]string
		configs []map[string]string
	}
	connReconfigure struct{} // the plugin asks for new task configurations
	// connWaiting is why the plugin has nothing to give to a task; the zero value ends the wait.
	connWaiting struct {
		reason string
		advice advice.Advice
	}
)

// slowStart is after how long a start is said to wait.
const slowStart = 10 * time.Second

// connector is the actor of one connector instance. Its plugin's methods run on a
// goroutine of the present incarnation, one at a time.
type connector struct {
	w    *Worker
	name string
	want WantedConnector
	info *ConnectorInfo
	log  *slog.Logger

	reload     *reloader
	supervisor *supervise.Supervisor
	target     connectors.TargetState
	failed     bool         // FAILED: only a restart or STOPPED changes that
	waiters    []chan error // of restarts
	refusal    string       // why the running instance's task configurations are not stored; "": they are
	wait       connWaiting  // of the running instance
}

func (w *Worker) connectorProps(name string, want WantedConnector, info *ConnectorInfo, waiters []chan error,
	reload *reloader) *actor.Props {
	return actor.PropsFromProducer(func() actor.Actor {
		k := &connector{w: w, name: name, want: want, info: info, target: want.Target, log: w.Log.With("connector", name),
			waiters: waiters, reload: reload}
		k.supervisor = supervise.New(k, w.Policy)
		return k
	})
}

// Receive implements [actor.Actor].
func (k *connector) Receive(c actor.Context) {
	s := k.supervisor
	switch m := c.Message().(type) {
	case *actor.Started:
		k.Proceed(c)
	case setTarget:
		k.target = m.target
		k.Proceed(c)
	case restartConnector:
		if m.Done != nil {
			k.waiters = append(k.waiters, m.Done)
		}
		k.failed = false
		s.Restart(c)
	case inheritWaiters:
		k.waiters = append(k.waiters, m.waiters...)
		switch idle := s.Current() == nil; {
		case k.failed, idle && k.target == connectors.Started && s.Failure() != nil:
			k.answer(s.Failure())
		case idle && k.target != connectors.Started, !idle && s.Up() && !s.Ending():
			k.answer(nil)
		}
	case stopConnector:
		s.Stop(c)
	case TaskConfigsResult:
		k.showRefusal(m.Err)
	default:
		s.Receive(c)
	}
}

// showRefusal shows in the status why the task configurations cannot be stored. nil restores RUNNING.
func (k *connector) showRefusal(err error) {
	refusal := ""
	problem := &InstanceProblem{State: "RESTARTING", Advice: advice.Advice{Cause: advice.Kafka, Cures: []advice.Cure{
		advice.Edit("The write is retried, and existing tasks keep their old configurations. Raise the limit, "+
			"or raise tasks.max so that each task gets less.", "tasks.max")}}}
	if err != nil {
		problem.Text = "the connector's task configurations cannot be stored: " + err.Error()
		refusal = "Waiting: " + problem.Text + "\n" + problem.Advice.Text()
	}
	if s := k.supervisor; s.Current() == nil || !s.Up() || s.Ending() || refusal == k.refusal {
		return
	}
	if k.refusal = refusal; err != nil {
		k.info.Problem.Store(problem)
		k.w.Listener.ConnectorRestarting(k.name, refusal)
	} else {
		k.showRunning()
	}
}

// showRunning reports RUNNING, and the wait if there is one.
func (k *connector) showRunning() {
	k.info.Problem.Store(nil)
	if k.w.Listener.ConnectorRunning(k.name); k.wait.reason != "" {
		k.showWait()
	}
}

// showWait puts the wait into the status of the running instance, or removes it.
func (k *connector) showWait() {
	trace := ""
	if k.wait.reason != "" {
		k.log.Warn("the connector waits: " + k.wait.reason)
		trace = strings.TrimSpace("Waiting: " + k.wait.reason + "\n" + k.wait.advice.Text())
	}
	k.info.Problem.Store(&InstanceProblem{State: "RUNNING", Text: k.wait.reason, Advice: k.wait.advice})
	if l, ok := k.w.Listener.(WaitListener); ok {
		l.ConnectorWaiting(k.name, trace)
	}
}

// Unassigned implements [supervise.Owner].
func (k *connector) Unassigned(c actor.Context) {
	if k.supervisor.Stopping() && len(k.waiters) > 0 { // the worker knows whether a newer version starts in its place
		c.Send(c.Parent(), inheritWaiters{k.name, k.waiters})
		k.waiters = nil
	}
	k.w.Listener.ConnectorUnassigned(k.name)
}

func (k *connector) answer(err error) {
	answerAll(k.waiters, err)
	k.waiters = nil
}

// Proceed implements [supervise.Owner]. It moves the instance towards its target state.
func (k *connector) Proceed(c actor.Context) {
	s := k.supervisor
	if s.Stopping() {
		return
	}
	switch k.target {
	case connectors.Started:
		if k.failed || s.Current() != nil {
			return
		}
		k.refusal, k.wait = "", connWaiting{}
		k.w.Totals.ConnectorStarts.Add(1)
		s.Start(c, func(report func(any)) supervise.Run { return newConnRun(k, s.Runs() == 1, report) })
	default:
		if k.failed && k.target != connectors.Stopped {
			return // a failed connector can only be stopped
		}
		k.failed = false
		s.CancelBackoff()
		if s.Current() != nil {
			s.End(c, nil)
			return
		}
		k.rest()
	}
}

// rest reports PAUSED or STOPPED.
func (k *connector) rest() {
	if k.target == connectors.Paused {
		k.w.Listener.ConnectorPaused(k.name)
	} else {
		k.w.Listener.ConnectorStopped(k.name)
	}
	k.answer(nil)
}

// Reported implements [supervise.Owner].
func (k *connector) Reported(c actor.Context, event any) {
	s := k.supervisor
	switch e := event.(type) {
	case connUp:
		if s.Ending() {
			return
		}
		s.MarkUp()
		k.showRunning()
		k.answer(nil)
	case connWaiting:
		changed := e.reason != k.wait.reason || e.advice.Text() != k.wait.advice.Text()
		if k.wait = e; changed && s.Up() && !s.Ending() && k.refusal == "" {
			k.showWait()
		}
	case connConfigs:
		if !s.Ending() && k.target == connectors.Started {
			k.w.Listener.TaskConfigs(k.name, e.applied, e.configs)
		}
	case connFailed:
		if !s.Up() {
			k.w.Totals.ConnectorStartFailures.Add(1)
		}
		if !s.Restarting() { // else they wait for the next run
			k.answer(e.err)
		}
		s.End(c, e.err)
	case connReconfigure:
		if !s.Ending() {
			s.Current().(*connRun).reconfigure()
		}
	case connSlow:
		if !s.Up() && !s.Ending() {
			const why = "the start of the connector has not returned for 10 seconds: what it connects to is slow or unreachable"
			k.log.Warn("the connector waits: " + why)
			k.info.Problem.Store(nil)
			k.w.Listener.ConnectorRestarting(k.name, "Waiting: "+why)
		}
	}
}

// Ended implements [supervise.Owner].
func (k *connector) Ended(c actor.Context, failure error) {
	if failure == nil || k.target == connectors.Stopped {
		k.Proceed(c)
		return
	}
	class := kafkaclient.ClassOf(failure)
	if k.w.Done != nil && errors.Is(failure, fs.ErrNotExist) {
		class = connectors.Configuration // a worker that ends with its work does not wait for a directory
	}
	v, cause := k.supervisor.Backoff(c, class), supervise.Cause(failure)
	if !v.Restart {
		k.failed = true
		k.log.Error(fmt.Sprintf("Connector %s failed and is not restarted by itself: %s", k.name, cause),
			"class", v.Class.String())
		const fallback = "Fix the cause and restart the connector; its running tasks are left alone."
		k.info.Problem.Store(&InstanceProblem{State: "FAILED", Text: cause, Advice: advice.Of(failure)})
		k.w.Listener.ConnectorFailed(k.name, supervise.Trace(failure, fallback))
		return
	}
	k.info.Restarts.Add(1)
	after := v.Delay.Round(time.Millisecond)
	k.log.Warn(fmt.Sprintf("Connector %s failed; it is restarted: %s", k.name, cause),
		"after", after, "class", v.Class.String())
	k.info.Problem.Store(&InstanceProblem{State: "RESTARTING", Text: cause, Advice: advice.Of(failure)})
	k.w.Listener.ConnectorRestarting(k.name, supervise.RestartTrace(failure, v))
}

// connRun is one incarnation of a connector.
type connRun struct {
	k      *connector
	first  bool // the actor's first run
	report func(event any)
	ctx    context.Context //nolint:containedctx // the incarnation's life
	cancel context.CancelFunc
	loops  sync.WaitGroup
	again  chan struct{}                                          // capacity 1: new task configurations are wanted
	call   func(name string, f func(context.Context) error) error // a method of the plugin
	offset connectors.OffsetReader
	begun  chan struct{} // closed once Start has returned, and that was told

	unresolved  unresolved
	goroutines  *supervise.Goroutines
	offsetReads supervise.OffsetReads
}

func newConnRun(k *connector, first bool, report func(any)) *connRun {
	r := &connRun{k: k, first: first, report: report, again: make(chan struct{}, 1), begun: make(chan struct{})}
	labels := pprof.Labels(supervise.ConnectorLabel, k.name)
	r.ctx, r.cancel = context.WithCancel(pprof.WithLabels(context.Background(), labels))
	r.goroutines = supervise.NewGoroutines(r.ctx, k.log, new(atomic.Int64), func(err error) {
		r.awaitBegin()
		report(connFailed{err})
	})
	return r
}

// Begin implements [supervise.Run].
func (r *connRun) Begin(actor.Context) { r.loops.Go(r.loop) }

func (r *connRun) reconfigure() {
	select {
	case r.again <- struct{}{}:
	default:
	}
}

// loop runs the plugin: Start, TaskConfigs as often as wanted, Stop.
func (r *connRun) loop() {
	pprof.SetGoroutineLabels(r.ctx)
	// Guarded as a whole: config providers and constructors are plugin code too.
	if err := supervise.Guard(r.run); err != nil && r.ctx.Err() == nil {
		r.report(connFailed{err: r.unresolved.explain(err)})
	}
}

func (r *connRun) run() error {
	w := r.k.w
	config, ttls, err := w.Resolver.Resolve(r.ctx, r.k.want.Config)
	if err != nil {
		return configurationError("resolving the configuration of connector "+r.k.name, err)
	}
	r.k.reload.watch(lookup{r.k.want.Config, config, ttls})
	choice := connectors.ConnectorChoice(config)
	w.Registry.Await(r.ctx, choice)
	p, ok := w.Registry.Choose(choice)
	if !ok {
		return w.missingPlugin(choice)
	}
	if err := w.checkRestrictions(config); err != nil {
		return err
	}
	r.unresolved.find(w, r.k.want.Config, config)
	if r.first { // not again with each restart
		r.unresolved.warn(r.k.log, r.k.name)
		WarnOfUnread(r.k.log, w.Registry, config)
		w.logChoices(r.ctx, r.k.log, config)
	}
	r.k.info.Kind.Store(p.Kind)
	r.k.info.Class.Store(p.Class)
	r.k.info.Ver.Store(p.Version)
	if p.Kind == connectors.SourceKind {
		r.offset = r.offsetReads.Reader(w.Offsets(r.k.name, r.k.want.Epoch, commonconfig.Parse(config).OffsetsTopic))
		if err := checkTopicCreation(w.TopicCreation, config); err != nil {
			return err
		}
	}
	plugin := p.NewConnector()
	stop := func() {
		if err := supervise.Call(context.WithoutCancel(r.ctx), "stopping the connector", w.Grace, plugin.Stop, nil); err != nil {
			r.k.log.Warn("stopping the connector's plugin failed", "err", err)
		}
	}
	// A plugin inside a call that was left behind is stopped when it returns, not
	// beside it.
	var left bool
	defer func() {
		if !left {
			stop()
		}
	}()
	r.call = func(name string, f func(context.Context) error) error {
		err := supervise.Call(r.ctx, name, w.CallTimeout, f, stop)
		left = left || supervise.Abandoned(err)
		return r.offsetReads.Classify(err)
	}
	begun := sync.OnceFunc(func() { close(r.begun) })
	defer begun()
	slow := time.AfterFunc(slowStart, func() { r.report(connSlow{}) })
	err = r.call("starting the connector", func(ctx context.Context) error {
		return plugin.Start(ctx, r.pluginContext(), config)
	})
	slow.Stop()
	if err != nil {
		return connectors.Errorf("starting: %w", err)
	}
	r.report(connUp{})
	begun()
	if now, ok := w.Registry.Choose(choice); ok {
		r.k.info.Ver.Store(now.Version) // a plugin from plugin.path may have told it only now
	}
	for {
		if err := r.makeConfigs(plugin, p, config); err != nil {
			return err
		}
		select {
		case <-r.ctx.Done():
			return nil
		case <-r.again:
		}
	}
}

// makeConfigs asks the plugin for its tasks' configurations.
func (r *connRun) makeConfigs(plugin connectors.Connector, p *connectors.Plugin, config map[string]string) error {
	if err := commonconfig.Check(config, commonconfig.TasksMax); err != nil {
		return err
	}
	settings := commonconfig.Parse(config)
	maxTasks := settings.TasksMax
	made := make(chan []map[string]string, 1)
	if err := r.call("making task configurations", func(ctx context.Context) error {
		configs, err := plugin.TaskConfigs(ctx, maxTasks)
		made <- configs
		return err
	}); err != nil {
		return connectors.Errorf("making task configurations: %w", err)
	}
	configs := slices.Clone(<-made) // the plugin may keep its slice
	if len(configs) > maxTasks {
		if settings.EnforceTasksMax {
			return &connectors.Error{JavaClass: "org.apache.kafka.connect.runtime.TooManyTasksException", Class: connectors.Configuration,
				Msg: fmt.Sprintf("The connector %s has generated %d tasks, which is greater than %d, the maximum number of tasks it is configured to create. This behaviour should be considered a bug and is disallowed. If necessary, it can be permitted by reconfiguring the connector with 'tasks.max.enforce' set to false; however, this option will be removed in a future release of Kafka Connect.", r.k.name, len(configs), maxTasks)}
		}
		r.k.log.Warn("the connector made more task configurations than tasks.max allows; tasks.max.enforce=false lets them run", "tasks", len(configs), "tasks.max", maxTasks)
	}
	for i := range configs {
		full := make(map[string]string, len(configs[i])+2)
		for key, v := range configs[i] {
			full[key] = v
		}
		if p.TaskClass != "" {
			full["task.class"] = p.TaskClass
		}
		for _, key := range []string{"topics", "topics.regex"} {
			if v, ok := config[key]; ok && p.Kind == connectors.SinkKind {
				full[key] = v
			}
		}
		configs[i] = full
	}
	r.report(connConfigs{applied: r.k.want.Config, configs: configs})
	return nil
}

// End implements [supervise.Run]. The plugin's Stop has the grace period, after which the run is abandoned.
func (r *connRun) End(bool) {
	r.cancel()
	grace := r.k.w.Grace
	deadline := time.Now().Add(grace + time.Second)
	stopped := supervise.WaitFor(&r.loops, time.Until(deadline))
	if !r.goroutines.Wait(time.Until(deadline)) || !stopped {
		r.k.log.Warn("the connector ignores its stop signal and is left behind", "waited", grace)
	}
}
