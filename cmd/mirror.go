package cmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/actors/telemetry"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/group"
	"github.com/troupeio/troupe/cluster/workerconfig"
	"github.com/troupeio/troupe/cmd/internal/mirrorfile"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/retry"
)

// mirrorRun is troupe mirror run.
type mirrorRun struct {
	plugins []connectors.Plugin
	flags   workerFlags
	targets []string
	ports   map[string]int // by flow
}

func mirrorRunCommand(plugins []connectors.Plugin) *cobra.Command {
	m := &mirrorRun{plugins: plugins, ports: make(map[string]int)}
	c := m.flags.bind(&cobra.Command{
		Use:   "run [flags] connect-mirror-maker.properties",
		Short: "run the flows of a MirrorMaker file, as connect-mirror-maker does",
		Long: `Runs one node for each flow of a MirrorMaker file, as connect-mirror-maker does.
Stop all of Java's MirrorMaker processes first.`,
	}, m.run)
	c.Annotations = nil // as in Kafka's script, flags may follow the file
	c.Flags().SetInterspersed(true)
	c.Flags().StringSliceVar(&m.targets, "clusters", nil, "run only the flows into these `ALIASES`")
	return c
}

func (m *mirrorRun) run(ctx context.Context, args []string, logs *telemetry.Logs) error {
	flows, err := m.load(args, logs)
	if err != nil {
		return &fatal{exitUsage, err}
	}
	outliveReaders()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var running sync.WaitGroup
	errs := make([]error, len(flows))
	for i, flow := range flows {
		running.Go(func() {
			defer cancel()
			if err := m.runFlow(ctx, flow); err != nil {
				errs[i] = fmt.Errorf("flow %s: %w", flow, err)
			}
		})
	}
	running.Wait()
	return errors.Join(errs...)
}

func (m *mirrorRun) load(args []string, logs *telemetry.Logs) ([]mirrorfile.Flow, error) {
	if len(args) == 0 || len(args) > 1 && len(m.targets) == 0 {
		return nil, errors.New("troupe mirror run takes one connect-mirror-maker.properties")
	}
	log := logs.Logger(telemetry.LogStartup)
	props, err := loadWorkerFile(args[0], log)
	if err != nil {
		return nil, err
	}
	file, err := mirrorfile.Parse(props, m.plugins)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", args[0], err)
	}
	for _, warning := range file.Warnings() {
		log.Warn(warning, "file", args[0])
	}
	flows, err := file.Flows(append(m.targets, args[1:]...)) // Kafka's script separates the aliases by spaces
	for _, flow := range flows {
		m.ports[flow.String()] = flow.Port
		log.Info("starting the flow "+flow.String(), "enabled", flow.Connectors[0]["enabled"],
			"listeners", flow.Worker["listeners"])
	}
	return flows, err
}

func (m *mirrorRun) runFlow(ctx context.Context, flow mirrorfile.Flow) error {
	logs, closeLogs := m.flags.openLogs()
	defer closeLogs()
	p, err := m.start(ctx, flow, logs)
	if _, same := errors.AsType[*group.Namesake](err); same {
		return fmt.Errorf("%w. Nodes on several machines need %s=true", err, mirrorfile.InternalREST)
	} else if err != nil {
		return endedWhileStarting(ctx, err)
	}
	ctx, cancel := context.WithCancel(ctx)
	var storing sync.WaitGroup
	storing.Go(func() { p.storeConnectors(ctx, flow.Connectors) })
	err = p.wait(ctx)
	cancel()
	storing.Wait()
	return p.end(err)
}

// start waits for an unreachable target, because the other flows are needed most when a cluster is lost.
func (m *mirrorRun) start(ctx context.Context, flow mirrorfile.Flow, logs *telemetry.Logs) (*process, error) {
	for {
		p := &process{flowPorts: m.ports}
		p, err := p.start(ctx, workerconfig.Distributed, flow.Worker, false, logs, m.plugins, nil)
		if !isUnreachable(err) || !retry.Sleep(ctx, time.Second) {
			return p, err
		}
		logs.Logger(telemetry.LogStartup).Warn("the flow "+flow.String()+" waits for its target", "err", err)
	}
}

func isUnreachable(err error) bool {
	op, isNetwork := errors.AsType[*net.OpError](err)
	return err != nil && (!isNetwork || op.Op != "listen") &&
		(kafkaclient.IsOutage(err) || errors.Is(err, context.DeadlineExceeded))
}

// storeConnectors replaces the stored configurations that differ. Only the leader can, so another node keeps trying
// until it leads, or until the leader has the same file.
func (p *process) storeConnectors(ctx context.Context, configs []map[string]string) {
	for attempt := 1; len(configs) > 0; attempt++ {
		err := p.storeConnector(ctx, configs[0])
		refusal, refused := errors.AsType[*cluster.Error](err)
		switch {
		case err == nil:
			configs = configs[1:]
		case refused && refusal.Status == http.StatusBadRequest:
			p.fail(&fatal{exitConnector, fmt.Errorf("%s: %w", configs[0]["name"], err)})
			return
		case !retry.Sleep(ctx, 500*time.Millisecond):
			return
		case attempt%120 == 20:
			p.log.Warn("the stored configuration differs from the file; restart the leading node with the same file",
				"connector", configs[0]["name"], "err", err)
		}
	}
}

func (p *process) storeConnector(ctx context.Context, config map[string]string) error {
	api, err := p.gate.API(ctx)
	if err != nil {
		return err
	}
	if stored, err := api.Connector(ctx, config["name"]); err == nil && maps.Equal(stored.Config, config) {
		return nil
	}
	_, _, err = api.PutConnector(ctx, config["name"], config, nil, true)
	return err
}
