package manage

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"strings"

	"github.com/spf13/pflag"
)

func setFlags(fs *pflag.FlagSet, c *call) {
	fs.StringArrayVar(&c.unset, "unset", nil, "remove the setting `KEY`")
	waitFlags(fs, c)
}

// set changes single settings of the connectors that the first argument names.
func set(ctx context.Context, c *call) error {
	patch, err := readPatch(c.args[1:], c.unset)
	if err != nil {
		return err
	}
	return changeEach(ctx, c, c.args[:1], func(name string) (*operation, error) {
		var stored map[string]string
		if err := c.get(ctx, at(name)+"/config", &stored); err != nil {
			return nil, err
		}
		config := map[string]string{"name": name}
		maps.Copy(config, stored)
		for key, value := range patch {
			if delete(config, key); value != nil {
				config[key] = *value
			}
		}
		c.filter.learn(nil, stored, config)
		if len(changedKeys(stored, config)) == 0 {
			fmt.Fprintf(c.Out, "%s  already has these settings\n", name)
			return nil, reportFailed(ctx, c, []string{name})
		}
		r, err := reviewConfig(ctx, c, config)
		if err != nil {
			return nil, err
		}
		printIndented(c, name+"  warning: ", r.warnings)
		if len(r.errors) > 0 {
			return notValid(name, r.errors), nil
		}
		lines := settingChanges(stored, config, c.passwords(ctx, stored, config))
		op := &operation{name: name, done: "changed", reconfigures: true}
		if err := op.begin(ctx, c, func() error {
			// PATCH keeps a concurrent change of another setting. Kafka Connect has it since version 3.8.
			err := c.do(ctx, http.MethodPatch, at(name)+"/config", patch, nil)
			if isStatus(err, http.StatusMethodNotAllowed) {
				return c.requestConfig(ctx, name, config)
			}
			return err
		}); err != nil {
			return nil, err
		}
		printIndented(c, name+"  ", lines)
		return op, nil
	})
}

// readPatch returns the body of a PATCH request, in which nil removes a setting.
func readPatch(assignments, unset []string) (map[string]*string, error) {
	patch := make(map[string]*string)
	for _, key := range unset {
		patch[key] = nil
	}
	for i, assignment := range assignments {
		key, value, ok := strings.Cut(assignment, "=")
		key = strings.TrimSpace(key)
		if !ok || key == "" { // don't quote the argument: it may be half of a password
			return nil, wrong("setting %d is not of the form KEY=VALUE; put a value with spaces in quotes", i+1)
		}
		if value == placeholder {
			return nil, wrong("%s is a placeholder; replace it with the new value of %s", placeholder, key)
		}
		if _, repeated := patch[key]; repeated {
			return nil, wrong("%s is named more than once", key)
		}
		patch[key] = &value
	}
	if _, renames := patch["name"]; renames {
		return nil, wrong("the name of a connector cannot be changed")
	}
	if len(patch) == 0 {
		return nil, wrong("troupe set takes: set NAME KEY=VALUE ..., or --unset KEY")
	}
	return patch, nil
}
