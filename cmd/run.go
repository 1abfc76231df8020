package cmd

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/troupeio/troupe/actors/telemetry"
	"github.com/troupeio/troupe/cluster/workerconfig"
	"github.com/troupeio/troupe/connectors"
)

// runDistributed is `troupe distributed [worker.properties]`. levelGiven reports whether --log-level was given, which
// wins over the environment's level.
func runDistributed(ctx context.Context, args []string, logs *telemetry.Logs, levelGiven bool, plugins []connectors.Plugin) (err error) {
	log := logs.Logger(telemetry.LogStartup)
	var props, loggers map[string]string
	switch len(args) {
	case 0:
		w, err := imageWorker("troupe distributed")
		if err != nil {
			return &fatal{exitUsage, err}
		}
		if w.LogLevel != "" && !levelGiven {
			setLevel(logs, "root", w.LogLevel)
		}
		log.Info("the worker's settings come from the environment", "image", w.Image, "file", w.File)
		if err := w.LinkJars(); err != nil {
			log.Warn("the image's optional jars are not linked; copy them into each plugin's folder", "err", err)
		}
		for _, warning := range w.Warnings {
			log.Warn(warning)
		}
		props, loggers = w.Props, w.Loggers
	case 1:
		if props, err = loadWorkerFile(args[0], log); err != nil {
			return err
		}
	default:
		return &fatal{exitUsage, errors.New("troupe distributed takes one worker.properties")}
	}
	outliveReaders()
	p, err := startWorker(ctx, workerconfig.Distributed, props, false, logs, plugins, nil)
	if err != nil {
		return endedWhileStarting(ctx, err)
	}
	for _, name := range slices.Sorted(maps.Keys(loggers)) { // parents first; the JVMs follow only once the worker runs
		setLevel(logs, name, loggers[name])
	}
	return p.end(p.wait(ctx))
}

// endedWhileStarting tells a start that was cut short by a signal from one that
// failed.
func endedWhileStarting(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// runStandalone is `troupe standalone worker.properties connector...`.
func runStandalone(ctx context.Context, j jobFlags, args []string, logs *telemetry.Logs, plugins []connectors.Plugin) error {
	if len(args) == 0 {
		return &fatal{exitUsage, errors.New("troupe standalone takes a worker.properties and any number of connector files")}
	}
	props, err := loadWorkerFile(args[0], logs.Logger(telemetry.LogStartup))
	if err != nil {
		return err
	}
	outliveReaders()
	if j.untilDone {
		return runJob(ctx, j, props, args[1:], logs, plugins)
	}
	p, err := startWorker(ctx, workerconfig.Standalone, props, true, logs, plugins, nil)
	if err != nil {
		return endedWhileStarting(ctx, err)
	}
	if _, err := p.createFromFiles(ctx, args[1:]); err != nil {
		_ = p.stop()
		return &fatal{exitConnector, err}
	}
	return p.end(p.wait(ctx))
}
