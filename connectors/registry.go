package connectors

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/troupeio/troupe/codec"
	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors/internal/maven"
)

// Kind is the kind of a plugin, as REST names it.
type Kind string

// The kinds of plugins, in the order in which REST lists them.
const (
	SinkKind            Kind = "sink"
	SourceKind          Kind = "source"
	TransformationKind  Kind = "transformation"
	PredicateKind       Kind = "predicate"
	ConverterKind       Kind = "converter"
	HeaderConverterKind Kind = "header_converter"
)

var kindOrder = []Kind{SinkKind, SourceKind, TransformationKind, PredicateKind, ConverterKind, HeaderConverterKind}

// KafkaVersion is the version of Kafka Connect that Troupe speaks; plugins under
// org.apache.kafka report it as theirs.
const KafkaVersion = "4.4.0"

// TroupeVersion is the version of Troupe: of the program, its packages, and the built-in plugins that are not part of
// Kafka Connect, including those with other vendors' class names.
const TroupeVersion = "0.2.0"

// Plugin describes one class that configurations can name. The functions that
// its Kind needs must be set; the others are nil.
type Plugin struct {
	Class   string // Java class name, or ours: "troupe.csv.CsvSourceConnector"
	Kind    Kind
	Version string
	// First says that a short name means this class where others without First have it
	// too. Of several with First none is meant, as of several without.
	First bool
	// Location is the folder or jar that the plugin was found in; "" for those that are part
	// of the program.
	Location string
	// Def returns the settings of the plugin itself. Where a validator answers with
	// [configdef.NotBuilt], a plugin of the same class from plugin.path takes over.
	Def func() *configdef.Def
	// Lacks says what a configuration needs that the plugin can't do and the Java class of
	// that name could, beyond what the validators of Def say; nil: it always can. It is given
	// the plugin's own settings, looks at nothing else, and is called often, by several
	// goroutines.
	Lacks func(config map[string]string) error
	// Takeover returns warnings, by setting, about a valid configuration whose results may
	// change when Troupe takes it over from the Java class of that name; nil: there are none.
	// "troupe doctor takeover" calls it. It may query the connector's system, and changes nothing.
	Takeover func(ctx context.Context, config map[string]string) map[string]string
	// Yields reports whether an installed jar of this class, in the given version, runs by default, because
	// this plugin could write different records with these settings. nil: never. It must report true for the
	// unknown version "" if it does for any. See [PreferSetting].
	Yields func(installed string, config map[string]string) bool
	// Describe and Validate take the place of Def where only the running plugin knows its
	// settings, as that of a jar does. Validate returns the settings too, and a value for
	// each (Connector.validate).
	Describe func(ctx context.Context) (*configdef.Def, error)
	Validate func(ctx context.Context, config map[string]string) (*configdef.Def, []*configdef.ConfigValue, error)

	TaskClass     string // of connectors: what task configs give as task.class; "": TaskConfigs gives it
	NewConnector  func() Connector
	NewSourceTask func() SourceTask
	NewSinkTask   func() SinkTask
	// LongNumbers reports whether a sink takes data.OfLongNumber values. The built-in JsonConverter then does not
	// wrap or round schemaless numbers for it.
	LongNumbers bool

	NewTransformation  func(config map[string]string) (Transformation, error)
	NewPredicate       func(config map[string]string) (Predicate, error)
	NewConverter       func(config map[string]string, isKey bool) (codec.Converter, error)
	NewHeaderConverter func(config map[string]string) (codec.HeaderConverter, error)
}

// aliases returns the short names of the plugin: its simple name, and that
// without the suffix of its kind.
func (p *Plugin) aliases() []string {
	simple := p.Class[strings.LastIndexByte(p.Class, '.')+1:]
	if i := strings.LastIndexByte(simple, '$'); i >= 0 {
		simple = simple[i+1:]
	}
	var suffixes []string
	switch p.Kind {
	case SinkKind, SourceKind:
		suffixes = []string{"Connector"}
	case TransformationKind:
		suffixes = []string{"Transformation"}
	case PredicateKind:
		suffixes = []string{"Predicate"}
	case ConverterKind:
		suffixes = []string{"Converter"}
	case HeaderConverterKind:
		suffixes = []string{"HeaderConverter", "Converter"}
	}
	out := []string{simple}
	for _, s := range suffixes {
		if short, ok := strings.CutSuffix(simple, s); ok && short != "" {
			return append(out, short)
		}
	}
	return out
}

// Registry holds the plugins of a worker: those of the program, and those that are found
// elsewhere while it runs ([Registry.Extend]). It may be used by several goroutines.
type Registry struct {
	plugins []*Plugin                         // of the program; they don't change
	defs    map[*Plugin]func() *configdef.Def // theirs, made once
	byName  map[string][]*Plugin              // class or alias; an alias of several classes is dropped
	native  bool                              // the worker prefers them to installed jars
	denied  atomic.Pointer[[]string]          // the patterns of [Registry.Deny]; nil: none

	search func(ctx context.Context) []Plugin // nil: there are no others
	turn   chan struct{}                      // held by whoever searches
	found  atomic.Pointer[found]              // nil: before the first search has ended
}

// NewRegistry returns a registry of the given plugins. Two plugins of one class
// and kind are a mistake in the program, and an error.
func NewRegistry(plugins ...[]Plugin) (*Registry, error) {
	r := &Registry{byName: make(map[string][]*Plugin), defs: make(map[*Plugin]func() *configdef.Def), turn: make(chan struct{}, 1)}
	for _, list := range plugins {
		for i := range list {
			p := &list[i]
			for _, q := range r.byName[p.Class] {
				if q.Kind == p.Kind {
					return nil, fmt.Errorf("registering plugins: %s is there twice as a %s", p.Class, p.Kind)
				}
			}
			r.plugins = append(r.plugins, p)
			r.byName[p.Class] = append(r.byName[p.Class], p)
			if p.Def != nil {
				r.defs[p] = sync.OnceValue(p.Def)
			}
		}
	}
	addAliases(r.byName, r.plugins)
	slices.SortStableFunc(r.plugins, byKind)
	return r, nil
}

// addAliases adds the short names of plugins to a map that has their classes.
func addAliases(byName map[string][]*Plugin, plugins []*Plugin) {
	for a, class := range owners(plugins) {
		if class == "" || a == class {
			continue
		}
		if _, isClass := byName[a]; !isClass {
			byName[a] = byName[class]
		}
	}
}

// byKind is the order in which REST lists plugins.
func byKind(a, b *Plugin) int {
	return cmp.Or(slices.Index(kindOrder, a.Kind)-slices.Index(kindOrder, b.Kind), strings.Compare(a.Class, b.Class), maven.Compare(a.Version, b.Version))
}

// owners returns the class that each short name means, "" where it could be several.
func owners(plugins []*Plugin) map[string]string {
	out, first := make(map[string]string), make(map[string]bool)
	for _, p := range plugins {
		for _, a := range p.aliases() {
			class, seen := out[a]
			switch {
			case !seen || p.First && !first[a]:
				out[a], first[a] = p.Class, p.First
			case class != p.Class && p.First == first[a]:
				out[a] = ""
			}
		}
	}
	return out
}

// Find returns the plugin of one of the given kinds under a class name or alias.
func (r *Registry) Find(name string, kinds ...Kind) (*Plugin, bool) {
	return r.Choose(Choice{Name: name, Kinds: kinds})
}

// Connector returns the source or sink plugin under a class name or alias.
func (r *Registry) Connector(name string) (*Plugin, bool) {
	return r.Find(name, SinkKind, SourceKind)
}

// All returns the plugins as REST lists them: sinks, sources, transformations,
// predicates, converters, header converters, each by class.
func (r *Registry) All() []*Plugin {
	if r.denied.Load() == nil {
		return r.installed()
	}
	return slices.DeleteFunc(slices.Clone(r.installed()), r.isDenied)
}

// installed is [Registry.All] including the denied plugins.
func (r *Registry) installed() []*Plugin {
	if f := r.found.Load(); f != nil {
		return f.all
	}
	return r.plugins
}
