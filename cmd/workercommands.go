package cmd

import (
	"context"
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupeio/troupe/actors/telemetry"
	"github.com/troupeio/troupe/connectors"
)

func devCommand(plugins []connectors.Plugin) *cobra.Command {
	var flags workerFlags
	var dev devFlags
	c := &cobra.Command{
		Use:   "dev [flags] [connector.properties|.json ...]",
		Short: "run a worker, a Kafka broker and a schema registry in one process",
		Long: `Runs a worker, a Kafka broker and a schema registry in one process, to try things out.
Without connector files it starts a small demonstration.`,
	}
	dev.define(c.Flags())
	return flags.bind(c, func(ctx context.Context, files []string, logs *telemetry.Logs) error {
		return runDev(ctx, dev, files, logs, c.OutOrStdout(), plugins)
	})
}

func standaloneCommand(plugins []connectors.Plugin) *cobra.Command {
	var flags workerFlags
	c := &cobra.Command{
		Use:   "standalone [flags] worker.properties [connector.properties|.json ...]",
		Short: "run one worker that keeps offsets in a file, as connect-standalone does",
		Long: `Runs one worker that keeps offsets in a file, as connect-standalone does.
With --until-done it exits when the work is done, for cron and pipelines.`,
	}
	return flags.bind(c, func(ctx context.Context, files []string, logs *telemetry.Logs) error {
		return runStandalone(ctx, flags.job, files, logs, plugins)
	})
}

func distributedCommand(plugins []connectors.Plugin) *cobra.Command {
	var flags workerFlags
	c := &cobra.Command{
		Use:   "distributed [flags] [worker.properties]",
		Short: "run a node of a cluster, as connect-distributed does",
		Long: `Runs a node of a cluster, as connect-distributed does. Without a file it reads
CONNECT_* variables, as Confluent's and Debezium's container images do.`,
	}
	return flags.bind(c, func(ctx context.Context, files []string, logs *telemetry.Logs) error {
		return runDistributed(ctx, files, logs, c.Flags().Changed("log-level"), plugins)
	})
}

// runsWorker is the annotation of dev, standalone and distributed. Their flags come before their files.
const runsWorker = "runs-worker"

// workerFlags are the flags that dev, standalone and distributed share.
type workerFlags struct {
	logFormat, logLevel string
	job                 jobFlags
	// openLogs creates the logs of one worker. run sets it.
	openLogs func() (_ *telemetry.Logs, closeLogs func())
}

// A workerFunc runs a worker until ctx is canceled.
type workerFunc func(ctx context.Context, files []string, logs *telemetry.Logs) error

// bind adds the flags to c, makes c call start, and returns c.
func (w *workerFlags) bind(c *cobra.Command, start workerFunc) *cobra.Command {
	c.Annotations = map[string]string{runsWorker: "true"}
	c.RunE = func(c *cobra.Command, files []string) error { return w.run(c, files, start) }
	fs := c.Flags()
	fs.SetInterspersed(false)
	fs.StringVar(&w.logFormat, "log-format", "text", "`FORMAT` of log lines on standard error: text or json")
	fs.StringVar(&w.logLevel, "log-level", "INFO", "log `LEVEL`: OFF, FATAL, ERROR, WARN, INFO, DEBUG, TRACE or ALL")
	for name, values := range map[string][]string{
		"log-format": {"text", "json"},
		"log-level":  {"OFF", "FATAL", "ERROR", "WARN", "INFO", "DEBUG", "TRACE", "ALL"},
	} {
		// Registration fails only for a flag that does not exist or already has a function.
		_ = c.RegisterFlagCompletionFunc(name, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp))
	}
	// The other workers parse the flags of standalone too, so that jobFlags.check can name the right command.
	job := pflag.NewFlagSet("", pflag.ContinueOnError)
	w.job.define(job)
	job.VisitAll(func(f *pflag.Flag) { f.Hidden = c.Name() != "standalone" })
	fs.AddFlagSet(job)
	return c
}

// run checks the flags, sets up logs and signals, and calls start.
func (w *workerFlags) run(c *cobra.Command, files []string, start workerFunc) error {
	level, err := telemetry.ParseLevel(w.logLevel)
	if err != nil {
		return &fatal{exitUsage, err}
	}
	if w.logFormat != "text" && w.logFormat != "json" {
		return &fatal{exitUsage, fmt.Errorf("--log-format is %q; text and json are known", w.logFormat)}
	}
	if err := w.job.check(c.Name(), files); err != nil {
		return &fatal{exitUsage, err}
	}
	lines := c.ErrOrStderr()
	if c.Name() == "dev" && w.logFormat == "text" {
		lines = coloured(lines, os.Getenv)
	}
	w.openLogs = func() (*telemetry.Logs, func()) {
		logs := telemetry.NewLogs(lines, w.logFormat == "json", level)
		return logs, logs.PushLogs(context.Background(), os.Getenv, version)
	}
	logs, closeLogs := w.openLogs()
	defer closeLogs()

	ctx, stop := untilTold()
	defer stop()
	defer dumpOnQuit(c.ErrOrStderr())()
	nameJVMVariables(logs.Logger(telemetry.LogStartup))
	return start(ctx, files, logs)
}
