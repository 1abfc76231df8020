// Package connectconfig holds the settings that Kafka Connect itself gives to
// connectors (ConnectorConfig, SourceConnectorConfig, SinkConnectorConfig), extends
// them by those of the transformations and predicates that a configuration names,
// and validates a whole connector configuration as PUT
// /connector-plugins/{plugin}/config/validate does. It starts nothing and
// remembers nothing.
package connectconfig

import (
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
)

// Plugin is what validation needs to know of one plugin.
type Plugin struct {
	Class   string // full name
	Kind    connectors.Kind
	Version string
	// Def declares the plugin's own settings; nil where it has none.
	Def *configdef.Def

	own      *asked // nil: Def has its settings
	location string // as in [connectors.Plugin]
}

// Plugins finds the plugins that configurations name.
type Plugins interface {
	// Find returns a plugin of one of the kinds, by class or alias.
	Find(name string, kinds ...connectors.Kind) (Plugin, bool)
	// List returns the plugins of a kind, sorted by class.
	List(kind connectors.Kind) []Plugin
}

// FromRegistry gives access to the plugins of a worker.
func FromRegistry(r *connectors.Registry) Plugins { return registry{r: r} }

type registry struct {
	r   *connectors.Registry
	own func(p *connectors.Plugin, settings map[string]string) (*configdef.Def, error) // nil: plugins are not asked
}

func (r registry) describe(p *connectors.Plugin) Plugin {
	out := Plugin{Class: p.Class, Kind: p.Kind, Version: p.Version, location: p.Location}
	switch {
	case p.Def != nil:
		out.Def = p.Def()
	case p.Validate != nil && r.own != nil && p.Kind != connectors.SourceKind && p.Kind != connectors.SinkKind:
		out.own = &asked{func(settings map[string]string) (*configdef.Def, error) { return r.own(p, settings) }}
	}
	return out
}

func (r registry) Find(name string, kinds ...connectors.Kind) (Plugin, bool) {
	p, ok := r.r.Find(name, kinds...)
	if !ok {
		return Plugin{}, false
	}
	return r.describe(p), true
}

// versioned are [Plugins] that may have several versions of a class.
type versioned interface {
	choose(c connectors.Choice) (Plugin, bool)
	versions(class string, kind connectors.Kind) []string
	// classes is List without what the plugins declare.
	classes(kind connectors.Kind) []string
}

func (r registry) choose(c connectors.Choice) (Plugin, bool) {
	p, ok := r.r.Choose(c)
	if !ok {
		return Plugin{}, false
	}
	return r.describe(p), true
}

func (r registry) versions(class string, kind connectors.Kind) []string {
	var out []string
	for _, p := range r.r.All() {
		if p.Class == class && p.Kind == kind {
			out = append(out, p.Version)
		}
	}
	return out
}

func (r registry) classes(kind connectors.Kind) []string {
	var out []string
	for _, p := range r.r.All() {
		if p.Kind == kind {
			out = append(out, p.Class)
		}
	}
	return out
}

func (r registry) List(kind connectors.Kind) []Plugin {
	var out []Plugin
	for _, p := range r.r.All() {
		if p.Kind == kind {
			out = append(out, r.describe(p))
		}
	}
	return out
}

// catalog answers the questions about classes that go beyond one plugin.
type catalog struct{ Plugins }

// choose returns the plugin that is wanted, in another version if need be: what is wrong
// with the version is told later.
func (c catalog) choose(want connectors.Choice) (Plugin, bool) {
	if some, ok := c.Plugins.(versioned); ok {
		if p, ok := some.choose(want); ok {
			return p, true
		}
	}
	return c.Find(want.Name, want.Kinds...)
}

// partOf is a class of a kind, in a version if one is given, that has the settings of props
// with a prefix.
func partOf(props map[string]*string, prefix, class string, kind connectors.Kind, version *string) connectors.Choice {
	c := connectors.PartChoice(configdef.WithoutNulls(props), prefix+"type", kind)
	c.Name, c.Version = class, ""
	if version != nil {
		c.Version = *version
	}
	return c
}

var allKinds = []connectors.Kind{
	connectors.SinkKind, connectors.SourceKind, connectors.TransformationKind,
	connectors.PredicateKind, connectors.ConverterKind, connectors.HeaderConverterKind,
}

// interfaceName returns the name of the Java interface that plugins of a kind
// implement.
func interfaceName(kind connectors.Kind) string {
	switch kind {
	case connectors.TransformationKind:
		return "Transformation"
	case connectors.PredicateKind:
		return "Predicate"
	case connectors.ConverterKind:
		return "Converter"
	case connectors.HeaderConverterKind:
		return "HeaderConverter"
	}
	return "Connector"
}

// javaLang are classes that every JVM has and that somebody might name by mistake;
// they get Kafka Connect's message about the interface, not that of a missing class.
var javaLang = [...]string{"Boolean", "Byte", "Character", "Double", "Float", "Integer", "Long", "Object", "Short", "String"}

// interfaces are Kafka Connect's own, which somebody might name in place of a plugin.
var interfaces = map[string]connectors.Kind{
	"org.apache.kafka.connect.storage.Converter":               connectors.ConverterKind,
	"org.apache.kafka.connect.storage.HeaderConverter":         connectors.HeaderConverterKind,
	"org.apache.kafka.connect.transforms.Transformation":       connectors.TransformationKind,
	"org.apache.kafka.connect.transforms.predicates.Predicate": connectors.PredicateKind,
}

// ResolveClass finds a class of any kind, an abstract one with nested plugins too.
func (c catalog) ResolveClass(name string) (string, bool) {
	if p, ok := c.Find(name); ok {
		return p.Class, true
	}
	if simple, ok := strings.CutPrefix(name, "java.lang."); ok && slices.Contains(javaLang[:], simple) {
		return name, true
	}
	if _, ok := interfaces[name]; ok {
		return name, true
	}
	for _, kind := range allKinds {
		if len(c.nested(name, kind)) > 0 {
			return name, true
		}
	}
	return c.abstract(name)
}

// nested returns the plugins of a kind that are nested in an abstract class, such
// as Cast$Key and Cast$Value in Cast.
func (c catalog) nested(class string, kind connectors.Kind) []string {
	var out []string
	for _, p := range c.List(kind) {
		if strings.HasPrefix(p.Class, class+"$") {
			out = append(out, p.Class)
		}
	}
	return out
}

// versions returns the versions of each plugin of that class, whatever its kind.
func (c catalog) versions(class string, kinds ...connectors.Kind) []string {
	var out []string
	for _, kind := range kinds {
		if some, ok := c.Plugins.(versioned); ok {
			out = append(out, some.versions(class, kind)...)
		} else if p, ok := c.Find(class, kind); ok && p.Class == class {
			out = append(out, p.Version)
		}
	}
	return out
}

// check says what is wrong with a class that was found: not of the kind, abstract,
// or not there in a wanted version.
func (c catalog) check(want connectors.Choice, version *string) error {
	class, kind := want.Name, want.Kinds[0]
	p, ok := c.choose(want)
	if ok {
		return c.checkVersion(p, version)
	}
	if nested := c.nested(class, kind); len(nested) > 0 {
		return configdef.Errorf("This class is abstract and cannot be created. Did you mean %s?", strings.Join(nested, ", "))
	}
	what := "class"
	if is, ok := interfaces[class]; ok {
		if is == kind {
			return configdef.Errorf("This class is abstract and cannot be created.")
		}
		what = "interface"
	}
	return configdef.Errorf("Class %s %s does not implement the %s interface", what, class, interfaceName(kind))
}

// checkVersion says whether a plugin is there in a wanted version.
func (c catalog) checkVersion(p Plugin, version *string) error {
	if version == nil {
		return nil
	}
	r, err := parseVersionRange(*version)
	installed := &connectors.Plugin{Version: p.Version, Location: p.location}
	if err != nil || *version != "" && (connectors.Choice{Version: *version}).Accepts(installed) {
		return err
	}
	return configdef.Errorf("Plugin %s not found that matches the version range %s, available versions: [%s]",
		p.Class, r, strings.Join(c.versions(p.Class, allKinds...), ", "))
}

// classRecommender proposes all plugins of a kind.
type classRecommender struct {
	plugins catalog
	kind    connectors.Kind
}

func (r classRecommender) ValidValues(string, map[string]any) ([]any, error) {
	var out []any
	if some, ok := r.plugins.Plugins.(versioned); ok {
		for _, class := range some.classes(r.kind) {
			out = append(out, configdef.Class(class))
		}
		return out, nil
	}
	for _, p := range r.plugins.List(r.kind) {
		out = append(out, configdef.Class(p.Class))
	}
	return out, nil
}

func (classRecommender) Visible(string, map[string]any) bool { return true }

// versionRecommender proposes the versions of the class that another key names.
type versionRecommender struct {
	plugins    catalog
	kinds      []connectors.Kind
	class      string // the key of the class, or
	fixed      string // the class itself
	alwaysSeen bool
	silent     bool // proposes nothing
}

func (r versionRecommender) named(parsed map[string]any) (string, bool) {
	if r.fixed != "" {
		return r.fixed, true
	}
	class, ok := parsed[r.class].(configdef.Class)
	return string(class), ok
}

func (r versionRecommender) ValidValues(_ string, parsed map[string]any) ([]any, error) {
	if class, ok := r.named(parsed); ok && !r.silent {
		if p, ok := r.plugins.Find(class, r.kinds...); ok {
			var out []any
			for _, v := range r.plugins.versions(p.Class, r.kinds...) {
				out = append(out, v)
			}
			return out, nil
		}
	}
	return nil, nil
}

func (r versionRecommender) Visible(_ string, parsed map[string]any) bool {
	_, ok := r.named(parsed)
	return ok || r.alwaysSeen
}
