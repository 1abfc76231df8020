package kafkaprops

import (
	"cmp"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/contract"
)

// Connection returns those of a client's properties that select the cluster and log in to it.
func Connection(props map[string]string) map[string]string {
	out := maps.Clone(props)
	maps.DeleteFunc(out, func(name, _ string) bool { return !ofConnection(name) && name != refusalProperty })
	return out
}

func ofConnection(name string) bool {
	return name == bootstrapName || strings.HasPrefix(name, "security.") || strings.HasPrefix(name, "ssl.") ||
		strings.HasPrefix(name, "sasl.")
}

const bootstrapName = "bootstrap.servers"

// Client describes a Kafka client that a connector opens itself.
//
// If the connector names no servers, the client connects as the task's producer does. So all clients of a task reach
// the same cluster, and none has the rights of the worker's own login.
type Client struct {
	Kind Kind
	// Config is the connector's configuration.
	Config map[string]string
	// Prefix precedes the client's properties in Config.
	Prefix string
	// Servers is the connector's setting for the bootstrap servers. The property bootstrap.servers overrides it.
	Servers string
	// Defaults apply where Config has no property.
	Defaults map[string]string
}

// Options returns the options for one kgo.NewClient. A consumer joins no group, and a producer uses no transactions.
// The error joins a [*ConfigError] for each wrong setting.
func (c Client) Options(tc connectors.Context) ([]kgo.Opt, error) {
	var connection map[string]string
	if task, ok := tc.(contract.Connected); ok {
		connection = task.KafkaConnection()
	}
	return c.OptionsFor(connection, tc.Log())
}

// OptionsFor is [Client.Options] with the task's connection given directly.
func (c Client) OptionsFor(connection map[string]string, log *slog.Logger) ([]kgo.Opt, error) {
	res, err := c.build(connection, Env{Logger: log})
	if err != nil {
		return nil, err
	}
	for _, name := range res.Report.Unknown {
		log.Warn("unknown Kafka client property has no effect", "setting", c.Prefix+name)
	}
	return res.Opts, nil
}

// Validate checks the client's settings. It reads the files that they name, and opens no connection.
func (c Client) Validate() error {
	_, err := c.build(map[string]string{bootstrapName: defaultBootstrap}, Env{})
	return err
}

// build uses connection if the connector names no servers.
func (c Client) build(connection map[string]string, env Env) (Result, error) {
	given := withPrefix(c.Config, c.Prefix)
	servers := c.Prefix + bootstrapName
	if strings.TrimSpace(given[bootstrapName]) == "" {
		servers = cmp.Or(c.Servers, servers)
		delete(given, bootstrapName)
	}
	named := strings.TrimSpace(c.Config[servers]) != ""
	if err := c.check(given, servers, named); err != nil {
		return Result{}, err
	}
	props := map[string]string{}
	if c.Kind == Consumer {
		props["auto.offset.reset"] = "earliest"
	}
	maps.Copy(props, c.Defaults)
	maps.Copy(props, given)
	for _, name := range []string{"group.id", "group.instance.id", "transactional.id"} {
		delete(props, name)
	}
	switch {
	case named:
		props[bootstrapName], env.prefix = c.Config[servers], c.Prefix
	case len(connection) == 0:
		return Result{}, configdef.ErrorOn(servers, "%s is required", servers)
	default:
		maps.Copy(props, connection)
	}
	res, err := (&build{kind: c.Kind, props: props, env: env, single: true}).run()
	var errs []error
	for _, e := range configdef.Errors(err) {
		setting := c.Prefix + e.Name
		if e.Name == bootstrapName {
			setting = servers
		}
		errs = append(errs, &ConfigError{Name: setting, Message: setting + ": " + e.Message, NotBuilt: e.NotBuilt})
	}
	return res, cmp.Or(errors.Join(errs...), err)
}

// check refuses the properties that a connector must not give. servers is the setting for the bootstrap servers, and
// named reports whether it has a value.
func (c Client) check(given map[string]string, servers string, named bool) error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(given)) {
		setting := c.Prefix + name
		running := PluginsOf(c.Kind, map[string]string{name: given[name]}).Running()
		if err := CheckFiles(name, given[name]); err != nil {
			errs = append(errs, configdef.ErrorOn(setting, "%s: %v", setting, err))
		} else if ofConnection(name) && !named { // it could send the producer's credentials elsewhere
			errs = append(errs, configdef.ErrorOn(setting, "%s needs %s. Without servers, the client uses the "+
				"connection and the login of the task's producer", setting, servers))
		} else if len(running) > 0 {
			errs = append(errs, configdef.NotBuilt(configdef.ErrorOn(setting,
				"%s: this client cannot run the Java class %s", setting, running[0])))
		}
	}
	return errors.Join(errs...)
}
