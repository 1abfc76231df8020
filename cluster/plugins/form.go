package plugins

import (
	"context"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/tablecopy"
)

// form is the short form of a built-in connector, which the web UI and troupe new show.
type form struct {
	keywords string  // further words that find the plugin, separated by spaces
	fields   []field // the settings that a user chooses, in their order
	// values are the initial values of fields, and the settings that keep data exact where compatibility keeps a
	// worse default.
	values settings
	// keepsNulls reports whether a sink's converter should pass on a NULL instead of the field's default.
	keepsNulls bool
	// inert lists the settings without effect, apart from those that keydef.NoEffect describes.
	inert []string
	// listing replaces settings while the tables are listed: it removes filters, and fills the required settings
	// that the connection does not need.
	listing settings
}

type (
	field    = cluster.FormField
	settings = map[string]string
)

func required(name, help string) field { return field{Name: name, Required: true, Help: help} }
func optional(name, help string) field { return field{Name: name, Help: help} }

func offering(choices string, f field) field {
	f.Offers = choices
	return f
}

// noEffect ends the description of a setting that is only accepted.
const noEffect = "It has no effect."

// addForm completes the summary of a built-in connector. It gets no form if a jar runs in its place.
func (p *Catalog) addForm(s *cluster.PluginSummary) {
	f := formOf(s.Class)
	s.Keywords = strings.Fields(f.keywords)
	pl, ok := p.Registry.Choose(connectors.ConnectorChoice(settings{classSetting: s.Class}))
	if !ok || pl.Location != "" || pl.Def == nil || f.fields == nil {
		return
	}
	s.Form, s.Suggested, s.Inert = f.fields, settings{}, f.inert
	maps.Copy(s.Suggested, f.values)
	if f.keepsNulls {
		maps.Copy(s.Suggested, p.converterKeepingNulls())
	}
	for _, k := range pl.Def().Keys() {
		if strings.HasSuffix(k.Doc, noEffect) {
			s.Inert = append(s.Inert, k.Name)
		}
	}
}

// converterKeepingNulls repeats the worker's JsonConverter with the setting that keeps NULLs, because a connector
// inherits a converter only as a whole. It returns nil for other converters, whose settings may have secrets.
func (p *Catalog) converterKeepingNulls() settings {
	const key, class = "value.converter", "org.apache.kafka.connect.json.JsonConverter"
	if pl, ok := p.Registry.Find(p.Worker.ValueConverter, connectors.ConverterKind); !ok || pl.Class != class ||
		p.Props[key+".schema.content"] != "" ||
		strings.EqualFold(strings.TrimSpace(p.Props[key+".schemas.enable"]), "false") {
		return nil
	}
	return settings{key: class, key + ".replace.null.with.default": "false"}
}

// Tables lists the tables that a capture could select. Only the settings of its connection must be complete.
func (p *Catalog) Tables(ctx context.Context, config map[string]string) ([]cluster.Choice, error) {
	var listing settings
	if pl, ok := p.Registry.Choose(connectors.ConnectorChoice(config)); ok {
		listing = formOf(pl.Class).listing
	}
	if listing == nil {
		return nil, cluster.Errorf(http.StatusBadRequest, "%s: this class cannot list tables", classSetting)
	}
	// A role's limits are checked only if all references resolve, including those that listing replaces.
	if _, err := p.Resolve(ctx, config); err != nil {
		return nil, p.HideSecrets(cluster.Errorf(http.StatusBadRequest, "A reference cannot be resolved: %v", err))
	}
	config = maps.Clone(config)
	maps.Copy(config, listing)
	maps.DeleteFunc(config, func(_, value string) bool { return value == "" })
	var tables []tablecopy.Table
	err := recovered(func() error {
		source, resolved, err := BuiltIn[tablecopy.Source](ctx, p, config)
		if err == nil {
			tables, err = source.SourceTables(ctx, resolved)
		}
		return err
	})
	if err != nil {
		return nil, p.HideSecrets(cluster.Errorf(http.StatusBadRequest, "The tables cannot be listed: %v", err))
	}
	return tableChoices(tables), nil
}

// tableChoices returns each table with the pattern that selects it. A capture's filters ignore case by default.
func tableChoices(tables []tablecopy.Table) []cluster.Choice {
	escape := strings.NewReplacer(",", `\x2c`, " ", `\x20`)
	out, spellings := []cluster.Choice{}, make(map[string]int)
	for _, t := range tables {
		spellings[strings.ToLower(t.Schema+"."+t.Name)]++
	}
	for _, t := range tables {
		c := cluster.Choice{Name: t.Schema + "." + t.Name,
			Value: escape.Replace(regexp.QuoteMeta(t.Schema) + "." + regexp.QuoteMeta(t.Name))}
		if spellings[strings.ToLower(c.Name)] > 1 {
			c.Value = "(?-i)" + c.Value
		}
		out = append(out, c)
	}
	slices.SortFunc(out, func(a, b cluster.Choice) int { return strings.Compare(a.Name, b.Name) })
	return out
}
