package cmd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/troupeio/troupe/actors/telemetry"
	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/cluster/finish"
	"github.com/troupeio/troupe/cluster/workerconfig"
	"github.com/troupeio/troupe/cmd/internal/connectorfile"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/retry"
)

// jobFlags have `troupe standalone` end with its connectors' work.
type jobFlags struct {
	untilDone bool
	timeout   time.Duration
}

func (j *jobFlags) define(fs *pflag.FlagSet) {
	fs.BoolVar(&j.untilDone, "until-done", false, "exit when the sources have read and the sinks have written all data")
	fs.DurationVar(&j.timeout, "timeout", 0, "with --until-done: give up after `DURATION`, such as 30m (default never)")
}

// check refuses the flags where they mean nothing. files are what follows the flags.
func (j *jobFlags) check(cmd string, files []string) error {
	late := slices.IndexFunc(files, func(f string) bool { return strings.HasPrefix(f, "--") })
	switch {
	case late >= 0:
		return fmt.Errorf("%s stands after a file; flags stand before files", files[late])
	case !j.untilDone && j.timeout == 0:
		return nil
	case cmd != "standalone":
		return fmt.Errorf("--until-done and --timeout are for troupe standalone; troupe %s runs until it is stopped", cmd)
	case !j.untilDone:
		return errors.New("--timeout needs --until-done")
	case j.timeout < 0:
		return fmt.Errorf("--timeout is %s; it can't be negative", j.timeout)
	case len(files) < 2:
		return errors.New("--until-done needs a worker.properties and at least one connector file")
	}
	return nil
}

// errTimeout is why a job ends that takes too long.
var errTimeout = errors.New("it took longer than --timeout")

// runJob is `troupe standalone --until-done`: the worker ends when its connectors have done
// their work.
func runJob(ctx context.Context, j jobFlags, props map[string]string, files []string, logs *telemetry.Logs, plugins []connectors.Plugin) error {
	begun := time.Now()
	if j.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, j.timeout, errTimeout)
		defer cancel()
	}
	work := finish.New(logs.Logger(telemetry.LogStartup))
	p, err := startWorker(ctx, workerconfig.Standalone, props, true, logs, plugins, work)
	if err != nil {
		if ctx.Err() != nil {
			return unfinished(ctx, []string{"the worker was starting"})
		}
		return err
	}
	if err := p.createJob(ctx, files); err != nil {
		_ = p.stop()
		if ctx.Err() != nil {
			return unfinished(ctx, []string{"connectors were starting"})
		}
		return &fatal{exitConnector, err}
	}
	log := &account{tasks: make(map[*worker.TaskInfo]bool)}
	err = p.end(p.untilDone(ctx, work, log))
	log.write(p.log, time.Since(begun), err == nil)
	return err
}

// createJob creates the connectors, unless one of them can't be done.
func (p *process) createJob(ctx context.Context, files []string) error {
	for _, path := range files {
		list, err := readConnectors(path)
		for i := 0; err == nil && i < len(list); i++ {
			err = p.canFinish(ctx, list[i])
		}
		if err != nil {
			return fmt.Errorf("creating the connector of %s: %w", path, err)
		}
	}
	_, err := p.createFromFiles(ctx, files)
	return err
}

// canFinish refuses a source that never says that it has read everything.
func (p *process) canFinish(ctx context.Context, f *connectorfile.Connector) error {
	config, _, err := p.plugins.Resolver.Resolve(ctx, f.Config)
	if err != nil {
		return err
	}
	plugin, ok := p.plugins.Registry.Connector(config["connector.class"])
	if !ok || plugin.Kind != connectors.SourceKind {
		return nil
	}
	if _, ok := plugin.NewSourceTask().(connectors.Finisher); !ok {
		return fmt.Errorf("%s can't say when it has read everything, so --until-done would never end", plugin.Class)
	}
	return nil
}

// reminders is how long a job waits before each log line that names what it is waiting for.
var reminders = retry.Backoff{Initial: time.Minute, Max: math.MaxInt64}

// untilDone returns when the connectors have done their work; the error says what was not
// done.
func (p *process) untilDone(ctx context.Context, work *finish.Watch, log *account) error {
	p.notify(serviceReady)
	defer p.notify(serviceStopping)
	defer p.feedWatchdog(ctx, p.responds)()
	reminded := 0
	word := time.NewTimer(reminders.Delay(reminded))
	defer word.Stop()
	for {
		c := p.core.Load()
		s := c.Progress(ctx, work)
		log.note(len(c.Configs().Connectors()), c.Tasks())
		if len(s.Waits) == 0 && ctx.Err() == nil {
			if len(s.Failed) > 0 {
				return &fatal{exitFailed, fmt.Errorf("not everything was done: %s", strings.Join(s.Failed, "; "))}
			}
			return nil
		}
		var again <-chan time.Time
		if s.Again {
			again = time.After(time.Second)
		}
		select {
		case <-work.Changed():
		case <-again:
		case <-word.C:
			p.log.Info("The work is not done yet", "waiting_for", s.Waits)
			reminded++
			word.Reset(reminders.Delay(reminded))
		case <-ctx.Done():
			return unfinished(ctx, append(s.Failed, s.Waits...))
		case err := <-p.failed:
			return err
		case err := <-c.Failed():
			return err
		}
	}
}

// unfinished is the error of a job that was told to stop, or took too long.
func unfinished(ctx context.Context, left []string) error {
	why := errors.New("it was told to stop")
	if cause := context.Cause(ctx); errors.Is(cause, errTimeout) {
		why = cause
	}
	return &fatal{exitUnfinished, fmt.Errorf("the work was not done, because %w; the next run continues it. At the end %s", why, strings.Join(left, "; "))}
}

// account counts what a job has done.
type account struct {
	connectors int
	tasks      map[*worker.TaskInfo]bool // all that there were
}

func (a *account) note(connectors int, tasks []*worker.TaskInfo) {
	a.connectors = connectors
	for _, t := range tasks {
		a.tasks[t] = true
	}
}

// write logs the account in one line.
func (a *account) write(log *slog.Logger, took time.Duration, done bool) {
	var read, written int64
	for t := range a.tasks {
		read += t.Metrics.Polled.Load()
		written += t.Metrics.Sent.Load()
	}
	text := "The work is done"
	if !done {
		text = "The work is not done"
	}
	log.Info(text, "connectors", a.connectors, "read_by_sources", read, "written_by_sinks", written, "seconds", math.Round(took.Seconds()*100)/100)
}
