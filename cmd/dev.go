package cmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/spf13/pflag"

	"github.com/troupeio/troupe/actors/telemetry"
	"github.com/troupeio/troupe/cluster/workerconfig"
	"github.com/troupeio/troupe/cmd/dev"
	"github.com/troupeio/troupe/cmd/dev/devbroker"
	"github.com/troupeio/troupe/cmd/dev/devregistry"
	"github.com/troupeio/troupe/cmd/internal/connectorfile"
	"github.com/troupeio/troupe/connectors"
)

const defaultREST = "127.0.0.1:8083"

// devFlags are the flags of `troupe dev`.
type devFlags struct {
	dev.Options
	rest, plugins string
}

func (d *devFlags) define(fs *pflag.FlagSet) {
	fs.StringVar(&d.Data, "data", "", "keep all data in `DIR` (default ~/.local/state/troupe/dev)")
	fs.StringVar(&d.Kafka, "kafka", devbroker.DefaultAddr, "`HOST:PORT` of the broker, or the next free port")
	fs.StringVar(&d.rest, "rest", defaultREST, "`HOST:PORT` of the REST API; only the default moves to a free port")
	fs.StringVar(&d.plugins, "plugins", "", "load Java plugins from `PATH`, in the format of plugin.path")
	fs.StringVar(&d.Registry, "registry", devregistry.DefaultAddr, "`HOST:PORT` of the schema registry, or a free port")
	fs.StringSliceVar((*[]string)(&d.Hosts), "allow-host", nil, "also serve HTTP requests for the host `NAME`")
	fs.BoolVar(&d.Ephemeral, "ephemeral", false, "use a new directory and remove it at the end")
}

// runDev is `troupe dev`: a broker, a schema registry and a worker in this process.
func runDev(ctx context.Context, d devFlags, files []string, logs *telemetry.Logs, out io.Writer, plugins []connectors.Plugin) (err error) {
	d.Logs = logs
	if root, _ := logs.Level("root"); root.Level == "INFO" {
		// A line for each request would drown the rest of what the terminal shows.
		logs.Set(telemetry.LogREST+".requests", "WARN")
	}
	if err := d.Hosts.Validate(); err != nil {
		return &fatal{exitUsage, fmt.Errorf("--allow-host: %w", err)}
	}
	d.Hosts = append(d.Hosts, "host.docker.internal", "host.containers.internal") // this machine, seen from a container
	asked := d.rest
	if d.rest, err = restAddr(asked, asked == defaultREST); err != nil {
		return err
	}
	s, err := dev.Start(ctx, d.Options)
	if err != nil {
		return endedWhileStarting(ctx, err)
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	props := dev.Properties(s.Broker.Addr(), d.rest)
	props[workerconfig.AllowedHosts] = strings.Join(d.Hosts, ",")
	props[workerconfig.RecordsRegistry] = s.Registry.URL()
	if d.plugins != "" {
		props["plugin.path"] = d.plugins
	}
	p, err := startWorker(ctx, workerconfig.Distributed, props, true, logs, plugins, nil)
	if err != nil {
		return endedWhileStarting(ctx, err)
	}
	b := banner{Services: s, rest: "http://" + p.rest.Addrs[0].String(), ephemeral: d.Ephemeral}
	if d.rest != asked {
		b.notes = append(b.notes, fmt.Sprintf("%s is taken, so the REST API listens on %s", asked, d.rest))
	}
	if err = p.createForDev(ctx, files, &b); err != nil {
		_ = p.stop()
		if ctx.Err() != nil {
			return nil
		}
		return &fatal{exitConnector, err}
	}
	b.print(out)
	done := make(chan struct{})
	pctx, cancel := context.WithCancel(ctx)
	go func() { defer close(done); progress(pctx, out, p) }()
	err = p.wait(ctx)
	outliveReaders() // Ctrl-C ends the other commands of a pipeline as well
	cancel()
	<-done
	fmt.Fprintln(out, "Stopping ...")
	return errors.Join(err, p.stop())
}

// createDemo puts the connectors of the demonstration, which leaves those of an earlier run
// as they are when nothing changed: a paused one stays paused. All go at once, since each
// waits for Kafka.
func (p *process) createDemo(ctx context.Context, demo *dev.Demo) error {
	herder, err := p.gate.API(ctx)
	if err != nil {
		return err
	}
	configs := demo.Connectors()
	errs := make([]error, len(configs))
	var wg sync.WaitGroup
	for i, c := range configs {
		wg.Go(func() {
			if info, err := herder.Connector(ctx, c["name"]); err == nil && maps.Equal(info.Config, c) {
				return
			}
			if err := p.create(ctx, &connectorfile.Connector{Name: c["name"], Config: c}); err != nil {
				errs[i] = fmt.Errorf("creating the demonstration's connector %s: %w", c["name"], err)
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// createForDev creates the connectors of the files, or else those of the demonstration, and
// notes for the banner what runs.
func (p *process) createForDev(ctx context.Context, files []string, b *banner) error {
	herder, err := p.gate.API(ctx)
	if err != nil {
		return err
	}
	earlier, err := herder.Connectors(ctx)
	if err != nil {
		return err
	}
	own := map[string]bool{}
	if len(files) == 0 {
		if b.demo, err = dev.NewDemo(b.Dir); err != nil {
			return err
		}
		for _, c := range b.demo.Connectors() {
			own[c["name"]] = true
		}
		err = p.createDemo(ctx, b.demo)
	} else {
		b.created, err = p.createFromFiles(ctx, files)
	}
	for _, name := range b.created {
		own[name] = true
	}
	b.earlier = slices.DeleteFunc(earlier, func(name string) bool { return own[name] })
	return err
}

// restPorts is how many ports are tried.
const restPorts = 100

// restAddr returns where REST is to listen: where it was asked to, or, if that is taken, as by
// a worker of Kafka Connect, and may be moved, at the next free port.
func restAddr(asked string, movable bool) (string, error) {
	host, portText, err := net.SplitHostPort(asked)
	if err != nil {
		return "", &fatal{exitUsage, fmt.Errorf("--rest: %w", err)}
	}
	port, err := strconv.Atoi(portText)
	if err != nil || port < 0 || port > 65535 {
		return "", &fatal{exitUsage, fmt.Errorf("--rest is %s, whose port is no number from 0 to 65535", asked)}
	}
	for next := port; ; next++ {
		addr := net.JoinHostPort(host, strconv.Itoa(next))
		l, err := net.Listen("tcp", addr)
		if err == nil {
			return addr, l.Close()
		}
		if !movable || next == port+restPorts {
			return "", fmt.Errorf("the REST API can't listen at %s, choose another address with --rest: %w", asked, err)
		}
	}
}
