package plugins

import (
	"context"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/kafkaprops"
	"github.com/troupeio/troupe/internal/redact"
	"github.com/troupeio/troupe/internal/topiclimit"
)

// Resolve returns config with its references to config providers replaced.
func (p *Catalog) Resolve(ctx context.Context, config map[string]string) (map[string]string, error) {
	resolved, _, err := p.Resolver.Resolve(ctx, config)
	return resolved, p.Resolver.HideIn(err)
}

// workerSettings are read by the worker, and are missing from the common definition.
var workerSettings = []string{"task.class", connectors.PreferSetting, "plugin.host.isolation", "plugin.host.memory",
	topiclimit.Setting, topiclimit.RoleSetting}

// partSettings are the settings that the worker reads under the prefix of a transform, predicate or converter.
var partSettings = []string{"type", "predicate", "negate", "plugin.version"}

// Mask returns the view of a connector for readers below the editor role.
func (p *Catalog) Mask(ctx context.Context, config map[string]string) *redact.Mask {
	m := &redact.Mask{Settings: config}
	if config == nil {
		return m
	}
	m.Classify, m.OffsetMembers = p.definitionsOf(ctx, config).classify, []string{"kafka_offset"}
	if c, ok := p.builtInSource(config).(contract.PublicOffsets); ok {
		m.OffsetMembers = c.PublicOffsetMembers()
	}
	return m
}

// Passwords returns the settings of config that their plugin or Kafka client declares as PASSWORD. If this node
// cannot describe a plugin, all of that plugin's settings count as passwords.
func (p *Catalog) Passwords(ctx context.Context, config map[string]string) map[string]bool {
	out, d := make(map[string]bool), p.definitionsOf(ctx, config)
	for name := range config {
		out[name] = d.classify(name) == redact.Password
	}
	return out
}

// declarations describe the settings of one plugin.
type declarations struct {
	classes map[string]redact.Class // nil: the plugin cannot be described
	further contract.PublicSettings // may be nil
}

func (d declarations) classify(name string) redact.Class {
	switch {
	case d.classes == nil:
		return redact.Password
	case d.classes[name] == redact.Undeclared && d.further != nil && d.further.IsPublicSetting(name):
		return redact.Plain
	}
	return d.classes[name]
}

// definitions holds the declarations of a configuration's plugins by the prefix of their settings. The connector's
// prefix is empty.
type definitions map[string]declarations

func (p *Catalog) definitionsOf(ctx context.Context, config map[string]string) definitions {
	d := definitions{"": p.declarationsOf(ctx, connectors.ConnectorChoice(config))}
	for key, class := range config {
		if kind, ok := partKind(key); ok && strings.TrimSpace(class) != "" {
			d[strings.TrimSuffix(key, ".type")+"."] = p.declarationsOf(ctx, connectors.PartChoice(config, key, kind))
		}
	}
	return d
}

func (d definitions) classify(name string) redact.Class {
	switch {
	case d[""].classes[name] == redact.Password:
		return redact.Password
	case commonconfig.Declares(name), slices.Contains(workerSettings, name), strings.HasPrefix(name, "topic.creation."):
		return redact.Plain
	}
	for prefix, part := range d {
		if own, ok := strings.CutPrefix(name, prefix); ok && prefix != "" {
			if slices.Contains(partSettings, own) {
				return redact.Plain
			}
			return part.classify(own)
		}
	}
	for _, kind := range []kafkaprops.Kind{kafkaprops.Producer, kafkaprops.Consumer, kafkaprops.Admin} {
		if property, ok := strings.CutPrefix(name, kafkaprops.OverridePrefix(kind)); ok {
			if e, ok := kafkaprops.Lookup(kind, property); ok {
				return classOfType(e.Type == kafkaprops.Password)
			}
		}
	}
	return d[""].classify(name)
}

func classOfType(isPassword bool) redact.Class {
	if isPassword {
		return redact.Password
	}
	return redact.Plain
}

// partKind returns the kind of plugin whose class a setting holds, and whether it holds one.
func partKind(setting string) (connectors.Kind, bool) {
	isType := strings.HasSuffix(setting, ".type") && strings.Count(setting, ".") == 2
	switch {
	case setting == "key.converter", setting == "value.converter":
		return connectors.ConverterKind, true
	case setting == "header.converter":
		return connectors.HeaderConverterKind, true
	case isType && strings.HasPrefix(setting, "transforms."):
		return connectors.TransformationKind, true
	case isType && strings.HasPrefix(setting, "predicates."):
		return connectors.PredicateKind, true
	}
	return "", false
}

// declarationsOf describes a plugin. It caches the result, because a Java plugin needs a JVM to describe itself.
func (p *Catalog) declarationsOf(ctx context.Context, choice connectors.Choice) declarations {
	plugin, ok := p.Registry.Choose(choice)
	if !ok {
		return declarations{}
	}
	id := [3]string{plugin.Class, plugin.Version, plugin.Location}
	if cached, ok := p.declared.Load(id); ok {
		return cached.(declarations)
	}
	var def *configdef.Def
	switch {
	case plugin.Describe != nil:
		var err error
		if def, err = plugin.Describe(ctx); err != nil {
			return declarations{}
		}
	case plugin.Def != nil:
		def = plugin.Def()
	}
	d := declarations{classes: make(map[string]redact.Class)}
	if def != nil {
		for _, key := range def.Keys() {
			d.classes[key.Name] = classOfType(key.Type == configdef.PasswordType)
		}
	}
	if plugin.Location == "" && plugin.NewConnector != nil {
		_ = recovered(func() error { // such a panic also fails the start
			d.further, _ = plugin.NewConnector().(contract.PublicSettings)
			return nil
		})
	}
	p.declared.Store(id, d)
	return d
}
