package plugins

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/configprovider"
	"github.com/troupeio/troupe/connectors/connectconfig"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

const classSetting = "connector.class"

// Review returns the errors for which this worker would refuse a configuration, and its warnings about it.
func (p *Catalog) Review(ctx context.Context, config map[string]*string) cluster.ConfigCheck {
	given := configdef.WithoutNulls(config)
	out := cluster.ConfigCheck{Errors: []cluster.Warning{}, Warnings: []cluster.Warning{}}
	infos, err := p.validate(ctx, config, nil, true)
	if err != nil {
		out.Errors = append(out.Errors, p.fatal(given, err))
		return out
	}
	resolved, _, err := p.Resolver.Resolve(ctx, given)
	if err != nil {
		resolved = given
	} else if !p.offline {
		out.Warnings = p.unresolved(given, resolved)
	}
	for _, c := range infos.Configs {
		for _, message := range c.Value.Errors {
			e := cluster.Warning{Setting: c.Value.Name, Message: message}
			if meant := p.nearestClass(e.Setting, given[e.Setting]); meant != "" && given[e.Setting] != "" {
				e.Message = strings.TrimSuffix(e.Message, ".") + "; did you mean " + meant + "?"
			}
			out.Errors = append(out.Errors, e)
		}
	}
	out.Errors, out.Warnings = referencesFirst(out.Errors, out.Warnings)
	for _, w := range p.warnings(given, resolved) {
		if w.Suggestion != "" || !hasSetting(out.Errors, w.Setting) {
			out.Warnings = append(out.Warnings, w)
		}
	}
	if len(out.Errors) == 0 {
		risks, _ := p.AllRisks(ctx, given, resolved) // validation has just reached the database
		for _, risk := range risks {
			out.Warnings = append(out.Warnings, cluster.WarningOf(risk))
		}
	}
	return out
}

func hasSetting(list []cluster.Warning, setting string) bool {
	return slices.ContainsFunc(list, func(w cluster.Warning) bool { return w.Setting == setting })
}

// referencesFirst moves the unresolved references of settings with errors before all other errors.
func referencesFirst(errs, references []cluster.Warning) (allErrors, otherReferences []cluster.Warning) {
	allErrors, otherReferences = []cluster.Warning{}, []cluster.Warning{}
	for _, r := range references {
		if hasSetting(errs, r.Setting) {
			allErrors = append(allErrors, r)
		} else {
			otherReferences = append(otherReferences, r)
		}
	}
	errs = slices.DeleteFunc(errs, func(e cluster.Warning) bool { return slices.Contains(allErrors, e) })
	return append(allErrors, errs...), otherReferences
}

// fatal describes an error that has ended a validation.
func (p *Catalog) fatal(config map[string]string, err error) cluster.Warning {
	if lookup, ok := errors.AsType[*configprovider.LookupError](err); ok {
		return cluster.Warning{Setting: lookup.Setting, Message: p.Resolver.Hide(lookup.Error())}
	}
	switch _, denied := errors.AsType[deniedConnector](err); {
	case denied:
		return cluster.Warning{Setting: classSetting, Message: err.Error()}
	case strings.TrimSpace(config[classSetting]) == "":
		return cluster.Warning{Setting: classSetting, Message: classSetting + " is missing"}
	case strings.HasPrefix(err.Error(), "Failed to find any class"):
		return cluster.Warning{Setting: classSetting,
			Message: connectconfig.NoConnector(connectconfig.FromRegistry(p.Registry), config[classSetting])}
	}
	return cluster.Warning{Message: err.Error()}
}

// ReviewOffline is [Catalog.Review] without a worker. It contacts no config provider and no database, and it does not
// judge a setting that has a reference. A class that is not built in, and resembles none that is, may be in a jar on
// the workers: it gets a warning.
func ReviewOffline(ctx context.Context, reg *connectors.Registry, config map[string]string) cluster.ConfigCheck {
	resolver, err := configprovider.New(nil)
	if err != nil {
		return cluster.ConfigCheck{Errors: []cluster.Warning{{Message: err.Error()}}, Warnings: []cluster.Warning{}}
	}
	if class := config[classSetting]; needsInstalledJar(reg, config) {
		return cluster.ConfigCheck{Errors: []cluster.Warning{}, Warnings: []cluster.Warning{{Setting: classSetting,
			Message: classSetting + ": these settings need the jar of " + class + ", so they were not checked"}}}
	}
	const converter = "org.apache.kafka.connect.json.JsonConverter"
	p := &Catalog{Registry: reg, Resolver: resolver, Policy: kafkaprops.All, Standalone: true, offline: true,
		Worker: connectconfig.Worker{KeyConverter: converter, ValueConverter: converter}}
	out := p.Review(ctx, configdef.Nullable(config))
	references := p.unresolved(config, config)
	out.Errors = slices.DeleteFunc(out.Errors, func(e cluster.Warning) bool {
		if hasSetting(references, e.Setting) {
			return true
		}
		if !p.mayBeInJar(e.Setting, config[e.Setting]) {
			return false
		}
		if !hasSetting(out.Warnings, e.Setting) {
			out.Warnings = append(out.Warnings, cluster.Warning{Setting: e.Setting,
				Message: e.Setting + ": " + config[e.Setting] + " is not built in, so its settings were not checked"})
		}
		return true
	})
	return out
}

// needsInstalledJar reports whether a configuration is valid only for the jar that its built-in class yields to.
func needsInstalledJar(reg *connectors.Registry, config map[string]string) bool {
	choice := connectors.ConnectorChoice(config)
	builtIn, ok := reg.Find(choice.Name, choice.Kinds...)
	return ok && builtIn.Yields != nil && !choice.Native && reg.NeedsJar(choice)
}

// mayBeInJar reports whether a setting names a class of another vendor.
func (p *Catalog) mayBeInJar(setting, class string) bool {
	kinds := []connectors.Kind{connectors.SourceKind, connectors.SinkKind}
	if setting != classSetting {
		kinds = []connectors.Kind{classKind(setting)}
	}
	if _, known := p.Registry.Find(class, kinds...); known || kinds[0] == "" || !strings.Contains(class, ".") {
		return false
	}
	var builtIn []string
	for _, pl := range p.Registry.All() {
		builtIn = append(builtIn, pl.Class)
	}
	return !slices.Contains(builtIn, class) && configdef.Nearest(class, builtIn) == ""
}

// pluginValidator returns a connector's own check of its settings, or nil if it has none.
func (p *Catalog) pluginValidator(ctx context.Context, class string, plugin connectors.Connector,
	given, resolved map[string]string) func(map[string]string) (map[string][]string, error) {
	v, ok := plugin.(connectors.Validator)
	if !ok {
		return nil
	}
	return func(config map[string]string) (out map[string][]string, err error) {
		err = recovered(func() (err error) {
			if r, ok := plugin.(contract.JarReplacement); ok {
				if out = r.ValidateReplacing(p.Registry.InstalledVersion(ctx, class), config); out != nil {
					return nil
				}
			}
			if o, ok := plugin.(contract.OfflineValidator); ok && p.offline {
				out = o.ValidateOffline(config)
			} else if out, err = v.Validate(ctx, config); !p.offline {
				out = blameReferences(out, p.unresolved(given, resolved))
			}
			return err
		})
		return out, err
	}
}

// blameReferences moves a connector's errors behind the unresolved reference that probably causes them, which is one
// in a setting with the same first word. A database blames connection.user for a connection.password that is wrong.
func blameReferences(errs map[string][]string, references []cluster.Warning) map[string][]string {
	family := func(setting string) string { return setting[:strings.IndexByte(setting+".", '.')] }
	out := make(map[string][]string, len(errs))
	for _, setting := range slices.Sorted(maps.Keys(errs)) {
		i := slices.IndexFunc(references, func(r cluster.Warning) bool { return family(r.Setting) == family(setting) })
		if i < 0 || len(errs[setting]) == 0 {
			out[setting] = append(out[setting], errs[setting]...)
			continue
		}
		r := references[i]
		if len(out[r.Setting]) == 0 {
			out[r.Setting] = []string{r.Message}
		}
		out[r.Setting] = append(out[r.Setting], errs[setting]...)
	}
	return out
}
