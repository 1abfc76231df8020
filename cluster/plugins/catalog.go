// Package plugins lists the plugins of this node, identifies the plugin of a connector, and validates configurations.
package plugins

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/configprovider"
	"github.com/troupeio/troupe/connectors/connectconfig"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// Catalog describes the plugins of this node and validates configurations against them.
type Catalog struct {
	Registry   *connectors.Registry
	Resolver   *configprovider.Resolver
	Worker     connectconfig.Worker
	Props      map[string]string // the worker's, for its connectors' clients
	Policy     kafkaprops.Policy
	Standalone bool
	GroupID    string
	// ExactlyOnce reports whether source tasks deliver exactly once.
	ExactlyOnce bool
	// FlushInterval is the worker's offset.flush.interval.ms.
	FlushInterval time.Duration
	Log           *slog.Logger // nil: nothing is logged
	// Stored returns the cluster's configurations, or nil if ctx ends before they are read. It is nil without a cluster.
	Stored func(ctx context.Context) Configs

	declared sync.Map // the cache of declarationsOf
	offline  bool     // there is no worker: its files and the connector's system are out of reach
}

// toolsPackage has the connectors that Kafka tests itself with. They answer to their
// names here too, and are not listed, as on a Kafka Connect that was not started for
// tests.
const toolsPackage = "org.apache.kafka.connect.tools."

// undefined is the version of plugins that have none. Kafka Connect doesn't list it.
const undefined = "undefined"

// List returns the plugins that are installed now, or only the connectors among them.
func (p *Catalog) List(ctx context.Context, connectorsOnly bool) any {
	p.Registry.Await(ctx)
	out := []cluster.PluginInfo{}
	for _, pl := range p.Registry.All() {
		if strings.HasPrefix(pl.Class, toolsPackage) {
			continue
		}
		if connectorsOnly && pl.Kind != connectors.SourceKind && pl.Kind != connectors.SinkKind {
			continue
		}
		version := pl.Version
		if version == undefined {
			version = ""
		}
		out = append(out, cluster.PluginInfo{Class: pl.Class, Type: string(pl.Kind), Version: version})
	}
	return out
}

// Config returns the settings of a plugin, by class or alias (KIP-769).
func (p *Catalog) Config(ctx context.Context, name, version string) (any, error) {
	want := connectors.Choice{Name: name, Version: version}
	p.Registry.Await(ctx, want)
	own, ok := p.Registry.Choose(want)
	if !ok {
		own, ok = p.Registry.Find(name) // in another version
	}
	if !ok {
		if strings.HasPrefix(name, "java.") { // a class that every JVM has, and no plugin
			return nil, cluster.Errorf(500, "Instantiation error")
		}
		return nil, cluster.Errorf(404, "Unknown plugin %s.", name)
	}
	pl := connectconfig.Plugin{Class: own.Class, Kind: own.Kind, Version: own.Version}
	if err := connectconfig.CheckVersion(connectconfig.FromRegistry(p.Registry), pl, version); err != nil {
		return nil, cluster.Errorf(400, "%s", err.Error())
	}
	switch {
	case own.Describe != nil:
		var err error
		if pl.Def, err = own.Describe(ctx); err != nil {
			return nil, cluster.Errorf(500, "%s: %s", connectors.JavaClass(err), err)
		}
	case own.Def != nil:
		pl.Def = own.Def()
	}
	return connectconfig.Keys(pl), nil
}

// Validate serves PUT /connector-plugins/{plugin}/config/validate. As in Kafka Connect, plugin only has to match
// the end of the class name. order lists the keys as they were sent, for messages; nil sorts them.
func (p *Catalog) Validate(ctx context.Context, plugin string, config map[string]*string, order []string) (any, error) {
	if err := connectconfig.CheckPath(config["connector.class"], plugin); err != nil {
		return nil, cluster.Errorf(400, "%s", err.Error())
	}
	infos, err := p.validate(ctx, config, order, false)
	if status := statusOfCause(err); status != 0 {
		return nil, cluster.Errorf(status, "%s", err.Error())
	}
	if err != nil {
		// This endpoint shows the exception's text as it stands.
		var lookup *configprovider.LookupError
		if errors.As(err, &lookup) {
			err = lookup.Err
		}
		msg := err.Error()
		if class := connectors.JavaClass(err); class == connectconfig.BadRequestException || strings.HasPrefix(msg, "Failed to find any class") {
			msg = connectconfig.BadRequestException + ": " + msg
		} else {
			msg = class + ": " + msg
		}
		return nil, cluster.Errorf(500, "%s", msg)
	}
	return infos, nil
}

// CheckHere validates a configuration that is to be stored, against the plugins of this node. It refuses null
// values, so the result has every setting that was given.
func (p *Catalog) CheckHere(ctx context.Context, config map[string]*string) (map[string]string, error) {
	infos, err := p.validate(ctx, config, nil, true)
	if status := statusOfCause(err); status != 0 {
		return nil, cluster.Errorf(status, "%s", err.Error())
	}
	if err != nil {
		if class := connectors.JavaClass(err); class == connectconfig.BadRequestException || strings.HasPrefix(err.Error(), "Failed to find any class") {
			if given := config["connector.class"]; p.Log != nil && given != nil {
				p.Log.Warn("A connector was refused: " + connectconfig.NoConnector(connectconfig.FromRegistry(p.Registry), *given))
			}
			return nil, cluster.Errorf(400, "%s", err.Error())
		}
		return nil, cluster.Errorf(500, "%s: %s", connectors.JavaClass(err), err.Error())
	}
	out := configdef.WithoutNulls(config)
	if why := connectconfig.Refusal(infos); why != "" {
		if p.Log != nil {
			worker.WarnOfUnread(p.Log, p.Registry, out)
		}
		return nil, cluster.Errorf(400, "%s", why+p.hints(ctx, out, infos))
	}
	return out, nil
}

// Check is [Catalog.CheckHere] for a REST request. A forwarded request was validated by the node that received it, and
// may need plugins that only that node has; then Check only applies the client override policy.
func (p *Catalog) Check(ctx context.Context, config map[string]*string) (map[string]string, error) {
	if out := configdef.WithoutNulls(config); cluster.Forwarded(ctx) && !p.runsHere(ctx, out) {
		for _, k := range []kafkaprops.Kind{kafkaprops.Producer, kafkaprops.Consumer, kafkaprops.Admin} {
			for _, v := range p.Policy.Check(kafkaprops.Overrides(k, out)) {
				return nil, cluster.Errorf(400, "%s%s: %s", kafkaprops.OverridePrefix(k), v.Name, v.Message)
			}
		}
		return out, nil
	}
	return p.CheckHere(ctx, config)
}

// runsHere reports whether this node has all plugins that a connector needs.
func (p *Catalog) runsHere(ctx context.Context, config map[string]string) bool {
	if resolved, _, err := p.Resolver.Resolve(ctx, config); err == nil {
		config = resolved
	}
	all := connectors.Choices(config)
	p.Registry.Await(ctx, all...)
	return !slices.ContainsFunc(all, func(c connectors.Choice) bool {
		pl, ok := p.Registry.Choose(c)
		c.Jar = false // a wish, and no need
		return !ok || pl.Location == "" && p.Registry.NeedsJar(c)
	})
}

// hints are lines about settings that are wrong for a reason which their errors don't know: a
// required one that is there with a slip in its name, or a reference that is not resolved.
func (p *Catalog) hints(ctx context.Context, config map[string]string, infos configdef.Infos) string {
	wrong, given := make(map[string]bool), make(map[string]string)
	for _, c := range infos.Configs {
		if name := c.Value.Name; len(c.Value.Errors) > 0 {
			wrong[name] = true
			if v, ok := config[name]; ok {
				given[name] = v
			}
		}
	}
	var b strings.Builder
	for _, u := range worker.Unread(p.Registry, config) {
		if wrong[u.Meant] {
			b.WriteString("\n" + u.Setting + " is not known; did you mean " + u.Meant + "?")
		}
	}
	for _, u := range worker.Explained(p.Registry, config) {
		if !wrong[u.Setting] {
			b.WriteString("\n" + u.Setting + " has no effect: " + u.Why)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if meant := p.nearestClass(name, given[name]); meant != "" {
			b.WriteString("\n" + name + ": did you mean " + meant + "?")
		}
	}
	if resolved, _, err := p.Resolver.Resolve(ctx, given); err == nil {
		for _, text := range p.Resolver.Unresolved(given, resolved) {
			if !strings.Contains(connectconfig.Refusal(infos), text) {
				b.WriteString("\n" + text)
			}
		}
	}
	return b.String()
}

// nearestClass returns the plugin that the class in a setting was probably meant to be; "" if
// the setting has none, or a known one.
func (p *Catalog) nearestClass(setting, class string) string {
	kind := classKind(setting)
	if _, known := p.Registry.Find(class, kind); known || kind == "" {
		return ""
	}
	meant := connectconfig.Nearest(connectconfig.FromRegistry(p.Registry), class, kind)
	if near, ok := p.Registry.Find(meant, kind); archiveOf(class) != "" && (!ok || archiveOf(near.Class) == "") {
		return "" // Debezium's Filter is no misspelling of Kafka's
	}
	return meant
}

// classKind returns the kind of the transform, predicate or converter whose class a setting names, or "".
func classKind(setting string) connectors.Kind {
	switch {
	case setting == "key.converter", setting == "value.converter":
		return connectors.ConverterKind
	case setting == "header.converter":
		return connectors.HeaderConverterKind
	case strings.HasPrefix(setting, "transforms.") && strings.HasSuffix(setting, ".type"):
		return connectors.TransformationKind
	case strings.HasPrefix(setting, "predicates.") && strings.HasSuffix(setting, ".type"):
		return connectors.PredicateKind
	}
	return ""
}

// validate checks a configuration. toStore says that a connector is accepted that can't run
// here for want of something that is to be installed: its status will say so.
func (p *Catalog) validate(ctx context.Context, config map[string]*string, order []string,
	toStore bool) (configdef.Infos, error) {
	given := maps.Clone(config)
	maps.DeleteFunc(given, func(k string, _ *string) bool { return ofProviders(k) })
	values := make(map[string]string, len(given))
	for k, v := range given {
		if v != nil {
			values[k] = *v
		}
	}
	resolved := values
	if class := given["connector.class"]; class != nil { // else nothing will be looked at
		var err error
		if resolved, _, err = p.Resolver.Resolve(ctx, values); err != nil {
			return configdef.Infos{}, &connectors.Error{JavaClass: connectors.ConfigException, Class: connectors.Configuration, Cause: err}
		}
		resolved["connector.class"] = *class // it is looked up as it was given
	}
	p.Registry.Await(ctx, connectors.Choices(resolved)...)
	refusals, err := p.withholdRefused(resolved)
	if err != nil {
		return configdef.Infos{}, err
	}
	full := maps.Clone(given)
	for k, v := range resolved {
		full[k] = &v
	}
	if order == nil {
		order = slices.Sorted(maps.Keys(full))
	}
	order = slices.DeleteFunc(slices.Clone(order), ofProviders)
	order = connectconfig.HashOrder(order, connectconfig.CopiedBuckets(len(full)))
	req := connectconfig.Request{Config: full, Given: given, Hide: p.Resolver.HideOf(values), Order: order, Plugins: connectconfig.Asking(ctx, p.Registry, !toStore), Worker: p.Worker, Extra: connectconfig.ThrottleDef(),
		Policy: connectconfig.Policy(p.Policy.Name), Allowlist: p.Policy.Allowed, ClientConfig: clientConfig,
		ClientFaults: func(client connectconfig.Client) []*configdef.Error { return p.tlsFaults(client, resolved) }}
	if !p.Standalone {
		req.Distributed = &connectconfig.Distributed{GroupID: p.GroupID, ExactlyOnceSource: p.ExactlyOnce}
	}
	if class := full["connector.class"]; class != nil {
		if pl, ok := p.Registry.Choose(connectors.ConnectorChoice(resolved)); ok {
			plugin := pl.NewConnector()
			req.Validator = p.pluginValidator(ctx, pl.Class, plugin, values, resolved)
			if e, ok := plugin.(connectors.ExactlyOnceSupport); ok {
				req.ExactlyOnce = e
			}
			if pl.Validate != nil {
				req.Own = func(config map[string]string) (*configdef.Def, []*configdef.ConfigValue, error) {
					def, values, err := pl.Validate(ctx, config)
					var missing *connectors.NotInstalledError
					if toStore && errors.As(err, &missing) {
						return nil, nil, nil
					}
					return def, values, err
				}
			}
		}
	}
	var infos configdef.Infos
	err = recovered(func() (err error) {
		infos, err = connectconfig.Validate(req)
		return err
	})
	if err != nil && req.Hide(err.Error()) != err.Error() {
		err = &connectors.Error{JavaClass: connectors.JavaClass(err), Class: connectors.ClassOf(err), Msg: req.Hide(err.Error())}
	}
	if err == nil {
		addRefusals(&infos, append(refusals, p.newHarm(ctx, values, resolved)...), given, req.Hide)
	}
	if err == nil && p.ExactlyOnce {
		p.checkInterval(&infos, resolved, req.Hide)
	}
	if err == nil {
		addOwnErrors(&infos, values)
		nameArchives(&infos, values)
	}
	if err == nil && infos.ErrorCount == 0 && !p.offline {
		addRefusals(&infos, worker.RefusedMatches(ctx, worker.Config{Props: p.Props}, resolved), given, req.Hide)
	}
	return infos, err
}

// checkInterval adds an error to a source's transaction interval if it is above the transaction timeout.
func (p *Catalog) checkInterval(infos *configdef.Infos, config map[string]string, hide func(string) string) {
	err := worker.CheckInterval(p.Props, config, p.FlushInterval)
	for _, c := range infos.Configs {
		if v := c.Value; err != nil && v.Name == commonconfig.BoundaryInterval {
			v.Errors = append(v.Errors, hide(err.Error()))
			infos.ErrorCount++
		}
	}
}

// ofProviders reports whether a setting configures providers. They are the worker's: a
// connector has none of its own.
func ofProviders(setting string) bool {
	return setting == "config.providers" || strings.HasPrefix(setting, "config.providers.")
}

// tlsFaults returns what is wrong with the TLS of a connector's client, where it has
// TLS: files are looked for on this node.
func (p *Catalog) tlsFaults(client connectconfig.Client, config map[string]string) []*configdef.Error {
	var props map[string]string
	switch client {
	case connectconfig.Producer:
		props = kafkaprops.ProducerProps(p.Props, config, "")
	case connectconfig.Consumer:
		props = kafkaprops.ConsumerProps(p.Props, config, config["name"], "")
	default:
		props = kafkaprops.AdminProps(p.Props, config, "")
	}
	if p.offline || !strings.HasSuffix(strings.ToUpper(strings.TrimSpace(props["security.protocol"])), "SSL") {
		return nil
	}
	_, err := kafkaprops.TLSConfig(props, false)
	return configdef.Errors(err)
}

// recovered turns a plugin's panic during validation into an error.
func recovered(f func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = &connectors.Error{JavaClass: "java.lang.RuntimeException", Msg: fmt.Sprintf("panic: %v", r)}
			if e, ok := r.(error); ok {
				err = errors.Join(err, e)
			}
		}
	}()
	return f()
}

// clientConfig declares the properties of Kafka's clients for validation.
func clientConfig(client connectconfig.Client, property string) (configdef.Key, bool) {
	kind := map[connectconfig.Client]kafkaprops.Kind{connectconfig.Producer: kafkaprops.Producer, connectconfig.Consumer: kafkaprops.Consumer, connectconfig.Admin: kafkaprops.Admin}[client]
	e, ok := kafkaprops.Lookup(kind, property)
	if !ok || e.Documentation == "" { // or not declared in Kafka
		return configdef.Key{}, false
	}
	k := configdef.Key{Name: e.Name, Doc: e.Documentation, Type: e.Type.Def(), Importance: clientImportance[e.Importance]}
	switch {
	case e.Required:
		k.Default = configdef.Required
	case property == "partition.assignment.strategy": // a list of classes, not of their names
		k.Default = "class " + strings.ReplaceAll(e.Default, ",", ",class ")
	case !e.Null:
		k.Default = e.Default
	}
	return k, true
}

var clientImportance = map[string]configdef.Importance{"HIGH": configdef.High, "MEDIUM": configdef.Medium, "LOW": configdef.Low}
