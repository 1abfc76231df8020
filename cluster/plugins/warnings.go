package plugins

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/connectconfig"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// Warnings returns what a worker logs about a connector's configuration. It contacts neither a config provider nor
// the connector's system, so it knows only the references that this node has looked up.
func (p *Catalog) Warnings(_ context.Context, config map[string]string) []cluster.Warning {
	known, all := p.Resolver.Known(config)
	if !all {
		return p.warnings(config, config)
	}
	return append(p.unresolved(config, known), p.warnings(config, known)...)
}

// unresolved returns the references that resolved still has.
func (p *Catalog) unresolved(config, resolved map[string]string) []cluster.Warning {
	out := []cluster.Warning{}
	for _, name := range slices.Sorted(maps.Keys(config)) {
		for _, text := range p.Resolver.Unresolved(map[string]string{name: config[name]}, resolved) {
			out = append(out, cluster.Warning{Setting: name, Message: text})
		}
	}
	return out
}

// warnings returns the warnings other than those about references.
func (p *Catalog) warnings(config, resolved map[string]string) []cluster.Warning {
	out := []cluster.Warning{}
	hide := p.Resolver.HideOf(config)
	add := func(setting, message string) {
		out = append(out, cluster.Warning{Setting: setting, Message: hide(message)})
	}
	for _, u := range worker.Unread(p.Registry, resolved) {
		switch {
		case u.Why != "":
			add(u.Setting, u.Setting+" has no effect: "+u.Why)
		case u.Meant != "":
			add(u.Setting, u.Setting+" is not a known setting; did you mean "+u.Meant+"?")
		default:
			add(u.Setting, u.Setting+" is not a known setting, and has no effect")
		}
		out[len(out)-1].Suggestion = u.Meant
	}
	resolved, repeated := connectconfig.FixLists(connectconfig.FromRegistry(p.Registry), resolved)
	for _, name := range repeated {
		add(name, name+" has blank or repeated elements, which are ignored; a new configuration must not have them")
	}
	p.clientWarnings(resolved, add)
	return append(out, p.PluginWarnings(config, resolved)...)
}

// PluginWarnings returns the warnings of a configuration's built-in connector and transforms.
func (p *Catalog) PluginWarnings(config, resolved map[string]string) (out []cluster.Warning) {
	hide := p.Resolver.HideOf(config)
	_ = recovered(func() error { // a plugin that panics here also fails its validation or its start
		p.pluginWarnings(resolved, func(setting, message string) {
			out = append(out, cluster.Warning{Setting: setting, Message: hide(message)})
		})
		return nil
	})
	return out
}

// clientWarnings reports the overrides of Kafka client properties that change nothing.
func (p *Catalog) clientWarnings(config map[string]string, add func(setting, message string)) {
	fixedByTransactions := p.ExactlyOnce && p.Kind(config) == string(connectors.SourceKind)
	for _, kind := range []kafkaprops.Kind{kafkaprops.Producer, kafkaprops.Consumer, kafkaprops.Admin} {
		overrides := kafkaprops.Overrides(kind, config)
		for _, name := range slices.Sorted(maps.Keys(overrides)) {
			setting := kafkaprops.OverridePrefix(kind) + name
			if e, ok := kafkaprops.Lookup(kind, name); ok && e.Effect == kafkaprops.NoEffect {
				add(setting, strings.TrimSuffix(setting+" has no effect: "+e.Note, ": "))
			} else if fixedByTransactions && kind == kafkaprops.Producer &&
				(name == "transactional.id" || name == "enable.idempotence" && !strings.EqualFold(overrides[name],
					"true")) {
				add(setting, setting+" has no effect, because exactly-once source support is enabled")
			}
		}
	}
}

// pluginWarnings reports the warnings of the built-in connector and transforms. Each begins with its setting.
func (p *Catalog) pluginWarnings(config map[string]string, add func(setting, message string)) {
	under := func(prefix string) func(string) {
		return func(message string) {
			add(prefix+message[:strings.IndexAny(message+" ", " :=")], prefix+message)
		}
	}
	if pl, ok := p.Registry.Choose(connectors.ConnectorChoice(config)); ok && pl.Location == "" {
		if c, ok := pl.NewConnector().(contract.Warner); ok {
			for _, message := range c.Warnings(config) {
				under("")(message)
			}
		}
	}
	for _, alias := range commonconfig.Parse(config).Transforms {
		prefix := "transforms." + alias + "."
		choice := connectors.PartChoice(config, prefix+"type", connectors.TransformationKind)
		pl, ok := p.Registry.Choose(choice)
		if !ok || pl.Location != "" {
			continue
		}
		t, _ := pl.NewTransformation(choice.Config) // validation reports the error
		if logging, ok := t.(connectors.Logging); ok {
			logging.SetLog(slog.New(messageHandler(under(prefix))))
		}
	}
}

// messageHandler is a log handler that passes the messages of warnings to a function.
type messageHandler func(message string)

func (messageHandler) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelWarn }
func (h messageHandler) WithAttrs([]slog.Attr) slog.Handler         { return h }
func (h messageHandler) WithGroup(string) slog.Handler              { return h }

func (h messageHandler) Handle(_ context.Context, r slog.Record) error {
	h(r.Message)
	return nil
}
