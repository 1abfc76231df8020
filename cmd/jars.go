package cmd

import (
	"context"
	"log/slog"
	"slices"
	"sync"

	"github.com/troupeio/troupe/actors/telemetry"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/configprovider"
	"github.com/troupeio/troupe/connectors/jar"
	"github.com/troupeio/troupe/internal/clientplugin"
	"github.com/troupeio/troupe/internal/secretstore"
)

// jars are the plugins of plugin.path, which are searched for while the worker starts. The
// zero value has none.
type jars struct {
	set    *jar.Set
	cancel context.CancelFunc
	search sync.WaitGroup
	// onlyLook keeps plugins from being asked for their settings, for which a JVM is started.
	onlyLook bool
	// stores are the built-in config providers that a jar of the same class name would replace.
	stores secretstore.Set
}

// open has a registry find the plugins of plugin.path. It waits for the search only where
// plugin.discovery=hybrid_fail may forbid the start.
func (j *jars) open(ctx context.Context, props map[string]string, reg *connectors.Registry, log *slog.Logger) (err error) {
	if j.set, err = jar.Open(ctx, props, log); err != nil || j.set == nil {
		return err
	}
	reg.Extend(j.plugins)
	reg.Configure(props)
	j.set.Learned = func(ctx context.Context) { reg.Await(ctx) }
	ctx, j.cancel = context.WithCancel(context.WithoutCancel(ctx))
	j.search.Go(func() { reg.Await(ctx) })
	return nil
}

// plugins returns what is on plugin.path now.
func (j *jars) plugins(ctx context.Context) []connectors.Plugin {
	list := j.set.Plugins(ctx)
	for i := range list {
		if p := &list[i]; j.onlyLook {
			p.Describe, p.Validate, p.NewConnector = nil, nil, func() connectors.Connector { return nil }
		}
	}
	return list
}

// providers finds config providers on plugin.path, and then among those for secret stores. An installed jar comes
// first, because a short name such as VaultConfigProvider may have meant it before.
func (j *jars) providers(ctx context.Context, reg *connectors.Registry, log *slog.Logger) configprovider.Option {
	return configprovider.WithFinder(func(class string) configprovider.Factory {
		if j.set != nil {
			reg.Await(ctx)
			if factory := j.set.Provider(class); factory != nil {
				return factory
			}
		}
		if !secretstore.Has(class) {
			return nil
		}
		return func(params map[string]string, prefix string) (configprovider.Provider, error) {
			return j.stores.Open(class, params, prefix, log)
		}
	})
}

// missing returns what a plugin of plugin.path needs and this machine doesn't have.
func (j *jars) missing(p *connectors.Plugin) error { return j.set.Missing(p.Location) }

// clientPlugins returns the host of interceptors and partitioners, or nil if no jar could hold one.
func (j *jars) clientPlugins() clientplugin.Host {
	if j.set == nil {
		return nil
	}
	return j.set.ClientPlugins()
}

// follow has the loggers of plugins follow those of the worker.
func (j *jars) follow(logs *telemetry.Logs) {
	if j.set == nil {
		return
	}
	if root, _ := logs.Level("root"); slices.Contains([]string{"WARN", "ERROR", "FATAL", "OFF"}, root.Level) {
		j.set.SetLevel("root", root.Level, 0) // --log-level keeps plugins quiet, too
	}
	logs.Follow(j.set.SetLevel)
}

// metrics reads what is measured in the JVMs.
func (j *jars) metrics(ctx context.Context) []telemetry.Sample {
	all := j.set.Metrics(ctx)
	out := make([]telemetry.Sample, len(all))
	for i, m := range all {
		out[i] = telemetry.Sample(m)
	}
	return out
}

// close ends the search, every JVM, and the providers for secret stores.
func (j *jars) close() {
	j.stores.Close()
	if j.set != nil {
		j.cancel()
		j.search.Wait()
		j.set.Close()
	}
}
