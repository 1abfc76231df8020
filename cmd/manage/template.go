package manage

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/codec/configdef"
)

// genericFields is the size to which important settings fill the template of a plugin without a short form.
const genericFields = 20

func newCommand() *command {
	var all bool
	return &command{name: "new", args: "CLASS", help: "print a configuration template for a connector class",
		least: 1, most: 1, complete: firstOnly(connectorClasses),
		flags: func(fs *pflag.FlagSet, _ *call) { fs.BoolVar(&all, "all", false, "also list the advanced settings") },
		run: func(ctx context.Context, c *call) error {
			t, err := c.loadTemplate(ctx, c.args[0])
			if err != nil {
				return err
			}
			if c.output == "json" {
				return c.encode(t.config())
			}
			_, err = fmt.Fprint(c.Out, t.text(all))
			return err
		}}
}

// template is the connector file with which a user starts.
type template struct {
	class       string
	fields      []cluster.FormField
	values      map[string]string   // of fields, and of the settings that keep data exact
	definitions []configdef.KeyInfo // the settings with an effect, the most important first
}

func (c *call) loadTemplate(ctx context.Context, class string) (*template, error) {
	t := &template{class: class}
	if err := c.get(ctx, "/connector-plugins/"+url.PathEscape(class)+"/config", &t.definitions); err != nil {
		if isStatus(err, http.StatusNotFound) || isStatus(err, http.StatusBadRequest) {
			return nil, wrong("%s", c.explainClassError(ctx, class, err))
		}
		return nil, err
	}
	summary := c.pluginSummary(ctx, class)
	t.definitions = slices.DeleteFunc(t.definitions, func(k configdef.KeyInfo) bool {
		return isIdentity(k.Name) || slices.Contains(summary.Inert, k.Name)
	})
	importance := []string{"HIGH", "MEDIUM", "LOW"}
	slices.SortStableFunc(t.definitions, func(a, b configdef.KeyInfo) int {
		return slices.Index(importance, a.Importance) - slices.Index(importance, b.Importance)
	})
	t.fields, t.values = summary.Form, summary.Suggested
	if slices.Contains(summary.Also, class) { // another vendor's class lacks some settings
		t.fields = slices.DeleteFunc(t.fields, func(f cluster.FormField) bool { return !t.defines(f.Name) })
		maps.DeleteFunc(t.values, func(name, _ string) bool {
			return !t.defines(name) && !strings.HasPrefix(name, "value.converter")
		})
	}
	if len(t.fields) > 0 {
		return t, nil
	}
	return t, c.deriveFields(ctx, t)
}

func isIdentity(setting string) bool { return setting == "name" || setting == "connector.class" }

// pluginSummary returns the summary of a connector class, or the zero value.
func (c *client) pluginSummary(ctx context.Context, class string) cluster.PluginSummary {
	var all []cluster.PluginSummary
	_ = c.get(ctx, "/plugins", &all) // Kafka Connect lacks the route
	for _, p := range all {
		if class == p.Class || class == p.Name || class == p.Name+"Connector" || slices.Contains(p.Also, class) {
			return p
		}
	}
	return cluster.PluginSummary{}
}

// deriveFields chooses the fields of a plugin without a short form. A setting also counts as required if validation
// rejects a configuration without it: many connectors declare a default and then check the setting themselves.
func (c *client) deriveFields(ctx context.Context, t *template) error {
	result, err := c.validateConfig(ctx, map[string]string{"name": "my-connector", "connector.class": t.class})
	// The definitions must do for a plugin whose validation fails, and for a user who may not validate.
	if _, refused := errors.AsType[*responseError](err); err != nil && !refused {
		return err
	}
	add := func(k configdef.KeyInfo, required bool) {
		if !isIdentity(k.Name) && !t.hasField(k.Name) {
			t.fields = append(t.fields, cluster.FormField{Name: k.Name, Required: required, Help: k.Documentation})
		}
	}
	messages := make(map[string]bool)
	for _, s := range result.Configs {
		// Alternatives, such as topics and topics.regex, share their error. The first one is enough.
		if s.Definition != nil && s.Value != nil && len(s.Value.Errors) > 0 && !messages[s.Value.Errors[0]] {
			messages[s.Value.Errors[0]] = true
			add(*s.Definition, true)
		}
	}
	for _, k := range t.definitions {
		if k.Required {
			add(k, true)
		}
	}
	for _, k := range t.definitions {
		if k.Importance == "HIGH" && len(t.fields) < genericFields {
			add(k, false)
		}
	}
	return nil
}

func (t *template) hasField(name string) bool {
	return slices.ContainsFunc(t.fields, func(f cluster.FormField) bool { return f.Name == name })
}

func (t *template) defines(name string) bool { return t.definition(name).Name != "" }

func (t *template) definition(name string) configdef.KeyInfo {
	for _, k := range t.definitions {
		if k.Name == name {
			return k
		}
	}
	return configdef.KeyInfo{}
}

// config returns the required settings and those with a value.
func (t *template) config() map[string]string {
	out := map[string]string{"name": "", "connector.class": t.class}
	for _, f := range t.fields {
		if f.Required {
			out[f.Name] = ""
		}
	}
	maps.Copy(out, t.values)
	return out
}

// text returns the template as YAML. With all, the advanced settings follow as comments.
func (t *template) text(all bool) string {
	var out strings.Builder
	fmt.Fprintf(&out, "name: my-connector\nconnector.class: %s\n", t.class)
	for _, f := range t.fields {
		out.WriteString(t.paragraph(f))
	}
	heading := "\n# Recommended values. They keep data exact where a default would not.\n"
	for _, name := range slices.Sorted(maps.Keys(t.values)) {
		if !t.hasField(name) {
			fmt.Fprintf(&out, "%s%s: %q\n", heading, name, t.values[name])
			heading = ""
		}
	}
	if !all {
		return out.String() + "\n# troupe new --all also lists the advanced settings.\n"
	}
	out.WriteString("\n# Advanced settings, the most important first.\n")
	for _, k := range t.definitions {
		if !t.hasField(k.Name) && t.values[k.Name] == "" {
			out.WriteString(t.paragraph(cluster.FormField{Name: k.Name, Help: k.Documentation}))
		}
	}
	return out.String()
}

// paragraph returns the help and the line of a setting. An optional one without a value is a comment with its default.
func (t *template) paragraph(f cluster.FormField) string {
	help, key, value := strings.Join(strings.Fields(f.Help), " "), f.Name, t.values[f.Name]
	if f.Required {
		help = "Required. " + help
	} else if value == "" {
		key = "# " + key
		if k := t.definition(f.Name); k.DefaultValue != nil && k.Type != "PASSWORD" {
			value = *k.DefaultValue
		}
	}
	return fmt.Sprintf("\n# %s\n%s: %q\n", help, key, value)
}
