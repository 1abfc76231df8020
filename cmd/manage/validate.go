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
	"github.com/troupeio/troupe/internal/errtext"
	"github.com/troupeio/troupe/internal/redact"
)

func validateFlags(fs *pflag.FlagSet, c *call) {
	fileFlags(fs, c)
	fs.BoolVar(&c.offline, "offline", false, "check with this program's plugins, without a worker")
	fs.BoolVar(&c.strict, "strict", false, "exit with 2 for warnings too")
}

func validate(ctx context.Context, c *call) error {
	files, err := readFiles(c)
	if err != nil {
		return err
	}
	var worst error
	for _, w := range files.connectors {
		r, err := reviewFile(ctx, c, w)
		if err != nil {
			return err
		}
		var counts []string
		if len(r.errors) > 0 {
			counts = append(counts, errtext.Count(len(r.errors), "error"))
		}
		if len(r.warnings) > 0 {
			counts = append(counts, errtext.Count(len(r.warnings), "warning"))
		}
		if counts == nil {
			fmt.Fprintf(c.Out, "%s: fine\n", w.Name)
			continue
		}
		fmt.Fprintf(c.Out, "%s: %s (%s)\n", w.Name, strings.Join(counts, ", "), w.from)
		printIndented(c, "  ", r.errors)
		printIndented(c, "  warning: ", r.warnings)
		if len(r.errors) > 0 || c.strict {
			worst = trouble
		}
	}
	return worst
}

func printIndented(c *call, prefix string, lines []string) {
	for _, line := range lines {
		fmt.Fprintln(c.Out, c.filter.line(prefix+line))
	}
}

// review holds the findings about one configuration, ready to print.
type review struct{ errors, warnings []string }

// reviewFile returns the findings about a configuration and about its file.
func reviewFile(ctx context.Context, c *call, w wanted) (review, error) {
	r, err := reviewConfig(ctx, c, w.Config)
	r.warnings = slices.Concat(w.Warnings, r.warnings)
	return r, err
}

// reviewConfig returns the findings about a configuration, which includes its name.
func reviewConfig(ctx context.Context, c *call, config map[string]string) (r review, err error) {
	var check cluster.ConfigCheck
	switch {
	case strings.TrimSpace(config["connector.class"]) == "":
		check.Errors = []cluster.Warning{{Setting: "connector.class", Message: "it is missing"}}
	case c.offline:
		check, err = c.CheckOffline(ctx, config)
	default:
		check, err = c.check(ctx, config)
	}
	if len(check.Errors) > 0 && !c.offline { // a message may quote a value that only its type marks as a secret
		c.filter.learn(c.passwords(ctx, config), config)
	}
	for _, key := range slices.Sorted(maps.Keys(config)) {
		if redact.IsMasked(key + config[key]) { // it was copied from the output of diff or history
			r.errors = append(r.errors, key+"  it contains "+redact.Hidden+"; supply the secret, or a reference to it")
		}
	}
	for _, e := range check.Errors {
		message := strings.TrimPrefix(hideOwnValue(e, config), e.Setting+": ")
		r.errors = append(r.errors, strings.TrimSpace(e.Setting+"  "+message))
	}
	for _, w := range check.Warnings {
		r.warnings = append(r.warnings, hideOwnValue(w, config))
	}
	return r, err
}

// hideOwnValue returns a finding's message without the secrets of its setting, including those that are too short
// for the filter.
func hideOwnValue(f cluster.Warning, config map[string]string) string {
	return redact.Remove(f.Message, redact.Secrets(map[string]string{f.Setting: config[f.Setting]}, nil))
}

// check asks a worker for the errors and warnings of a configuration. Kafka Connect and earlier versions of Troupe
// report only errors.
func (c *client) check(ctx context.Context, config map[string]string) (check cluster.ConfigCheck, err error) {
	err = c.do(ctx, http.MethodPost, "/config/check", config, &check)
	if !isStatus(err, http.StatusNotFound) && !isStatus(err, http.StatusMethodNotAllowed) {
		return check, err
	}
	result, err := c.validateConfig(ctx, config)
	if isStatus(err, 400) || isStatus(err, 404) || isStatus(err, 500) {
		message := c.explainClassError(ctx, config["connector.class"], err)
		return cluster.ConfigCheck{Errors: []cluster.Warning{{Setting: "connector.class", Message: message}}}, nil
	}
	for _, s := range result.Configs {
		if s.Value == nil {
			continue
		}
		for _, message := range s.Value.Errors {
			check.Errors = append(check.Errors, cluster.Warning{Setting: s.Value.Name, Message: message})
		}
	}
	return check, err
}

func simpleName(class string) string { return class[strings.LastIndexByte(class, '.')+1:] }

// validateConfig calls the validation of Kafka Connect's REST API.
func (c *client) validateConfig(ctx context.Context, config map[string]string) (result configdef.Infos, err error) {
	path := "/connector-plugins/" + url.PathEscape(simpleName(config["connector.class"])) + "/config/validate"
	err = c.do(ctx, http.MethodPut, path, config, &result)
	return result, err
}

// passwords returns the settings of type PASSWORD in some configurations. A configuration that the worker can't
// validate contributes none; its settings are then masked by their names alone.
func (c *client) passwords(ctx context.Context, configs ...map[string]string) map[string]bool {
	out := make(map[string]bool)
	for _, config := range configs {
		result, _ := c.validateConfig(ctx, config)
		for _, s := range result.Configs {
			if s.Definition != nil && s.Definition.Type == "PASSWORD" {
				out[s.Definition.Name] = true
			}
		}
	}
	return out
}

// explainClassError replaces a worker's list of all plugins with the class that was probably meant.
func (c *client) explainClassError(ctx context.Context, class string, err error) string {
	if refusal, ok := errors.AsType[*responseError](err); !ok || !strings.Contains(refusal.message, "Failed to find") &&
		!strings.Contains(refusal.message, "not found") && !strings.Contains(refusal.message, "Unknown plugin") {
		return short(err.Error(), 500)
	}
	message := fmt.Sprintf("there is no connector class %s; ", class)
	var installed []cluster.PluginInfo
	_ = c.get(ctx, "/connector-plugins", &installed) // without the list there is no suggestion
	var names []string
	for _, p := range installed {
		names = append(names, strings.TrimSuffix(simpleName(p.Class), "Connector"))
	}
	if similar := configdef.Nearest(strings.TrimSuffix(simpleName(class), "Connector"), names); similar != "" {
		return message + "did you mean " + similar + "?"
	}
	return message + "troupe plugins lists the installed classes"
}
