package cdc

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/contract"
)

// Plugin returns the connector of a dialect.
func Plugin(d *Dialect) connectors.Plugin {
	return connectors.Plugin{
		Class: d.Class, Kind: connectors.SourceKind, Version: connectors.TroupeVersion, TaskClass: d.TaskClass,
		Def:           func() *configdef.Def { return d.Def() },
		Lacks:         func(config map[string]string) error { return lacks(d, config) },
		Yields:        func(string, map[string]string) bool { return true },
		NewConnector:  d.newConnector,
		NewSourceTask: func() connectors.SourceTask { return &task{dialect: d} },
	}
}

// lacks returns the error of a setting that needs Debezium's jar.
func lacks(d *Dialect, config map[string]string) error {
	_, maskErr := parseMasks(config)
	_, reselectErr := parseReselect(config)
	errs := []error{maskErr, reselectErr, unsupportedClasses(d, config)}
	for name := range config {
		// Only the database knows the driver's parameters. Asking it is slower, and may read files.
		if strings.HasPrefix(name, "driver.") || strings.HasPrefix(name, "database.") && d.Def().Key(name) == nil {
			_, _, err := open(d, config)
			errs = append(errs, err)
			break
		}
	}
	for _, err := range configdef.Errors(errors.Join(errs...)) {
		if err.NotBuilt {
			return err
		}
	}
	return nil
}

func (d *Dialect) newConnector() connectors.Connector {
	if d.Documents {
		return &logConnector{dialect: d}
	}
	return &connector{logConnector{dialect: d}}
}

// connector is the connector of a relational database.
type connector struct{ logConnector }

// logConnector has the methods that suit any database's log. It has one task, whatever tasks.max is.
type logConnector struct {
	dialect *Dialect
	config  map[string]string
}

var (
	_ contract.OfflineValidator = (*logConnector)(nil)
	_ contract.Warner           = (*logConnector)(nil)
	_ contract.JarReplacement   = (*logConnector)(nil)
	_ connectors.RiskAssessor   = (*logConnector)(nil)
	_ contract.Explainer        = (*logConnector)(nil)
	_ capture.Claimant          = (*connector)(nil)
	_ capture.Cleaner           = (*connector)(nil)
	_ capture.Inspector         = (*logConnector)(nil)
)

// Start implements [connectors.Connector].
func (c *logConnector) Start(_ context.Context, cc connectors.ConnectorContext, config map[string]string) (err error) {
	if _, _, err := open(c.dialect, config); err != nil {
		return connectors.ConfigError("%w", err)
	}
	c.config, err = withRelease(config, installedVersion(cc))
	return err
}

// installedVersion returns the version of Debezium's jar on the node of a connector's or a task's context, or "".
func installedVersion(pluginContext any) string {
	if jar, ok := pluginContext.(contract.Installed); ok {
		return jar.InstalledVersion()
	}
	return ""
}

// withRelease returns a copy of config in which the release defaults to the installed jar's. The native connector
// replaces that jar, so it keeps the jar's schemas.
func withRelease(config map[string]string, jar string) (map[string]string, error) {
	config = maps.Clone(config)
	switch {
	case jar == "" || strings.TrimSpace(config[ReleaseSetting]) != "":
	case strings.HasPrefix(jar, "3.4."), strings.HasPrefix(jar, "3.7."):
		config[ReleaseSetting] = jar[:len("3.4")]
	default:
		return nil, advice.With(connectors.ConfigError("the installed jar is Debezium %s, whose schemas may differ "+
			"from those of 3.4 and 3.7; set %s to the release whose schemas the consumers accept", jar, ReleaseSetting),
			advice.Configuration, advice.Edit("Choose 3.4 or 3.7.", ReleaseSetting))
	}
	return config, nil
}

// ValidateReplacing returns, by setting, what keeps the connector from replacing the installed jar of a version.
func (c *logConnector) ValidateReplacing(jar string, config map[string]string) map[string][]string {
	if _, err := withRelease(config, jar); err != nil {
		return map[string][]string{ReleaseSetting: {err.Error()}}
	}
	return nil
}

// TaskConfigs implements [connectors.Connector].
func (c *logConnector) TaskConfigs(context.Context, int) ([]map[string]string, error) {
	return []map[string]string{c.config}, nil
}

// Stop implements [connectors.Connector].
func (c *logConnector) Stop(context.Context) error { return nil }

// ExactlyOnceSupport implements [connectors.ExactlyOnceSupport].
func (c *logConnector) ExactlyOnceSupport(map[string]string) bool { return true }

// CanDefineTransactionBoundaries implements [connectors.ExactlyOnceSupport].
func (c *logConnector) CanDefineTransactionBoundaries(map[string]string) bool { return true }

// AlterOffsets implements [connectors.OffsetAlterer]. It reports false because a slot or a schema history does not
// move with the offset. The task checks the offset when it starts.
func (c *logConnector) AlterOffsets(context.Context, map[string]string, []connectors.PartitionOffset) (bool, error) {
	return false, nil
}

// Validate implements [connectors.Validator].
func (c *logConnector) Validate(ctx context.Context, config map[string]string) (map[string][]string, error) {
	db, messages := c.check(config)
	if v, ok := db.(validator); ok {
		return v.Validate(ctx), nil
	}
	return messages, nil
}

// ValidateOffline is Validate without the checks that need the database.
func (c *logConnector) ValidateOffline(config map[string]string) map[string][]string {
	_, messages := c.check(config)
	return messages
}

// check returns the database, or the errors that the definition of the settings does not report itself.
func (c *logConnector) check(config map[string]string) (Database, map[string][]string) {
	if _, err := c.dialect.Def().Parse(config); err != nil {
		return nil, nil
	}
	_, db, err := open(c.dialect, config)
	if err == nil {
		return db, nil
	}
	messages := map[string][]string{}
	for _, e := range configdef.Errors(err) {
		messages[e.Name] = append(messages[e.Name], e.Message)
	}
	if len(messages) == 0 {
		messages[c.dialect.terms().address] = []string{err.Error()}
	}
	return nil, messages
}

// Warnings returns warnings about a valid configuration. It does not connect.
func (c *logConnector) Warnings(config map[string]string) []string {
	db, _ := c.check(config)
	if w, ok := db.(warner); ok {
		// The driver takes database.history.* for unknown parameters, and Explain has the better message.
		return slices.DeleteFunc(slices.Clone(w.Warnings()), func(warning string) bool {
			successor, _ := successorOf(warning[:strings.IndexAny(warning+" ", " :")])
			return successor != ""
		})
	}
	return nil
}

// Risks implements [connectors.RiskAssessor].
func (c *logConnector) Risks(config map[string]string) []connectors.Finding {
	risks := ignoredFilters(c.dialect, config)
	db, _ := c.check(config)
	if a, ok := db.(assessor); ok {
		return append(risks, a.Risks()...)
	}
	return risks
}

// Inspect implements [capture.Inspector].
func (c *logConnector) Inspect(ctx context.Context, config map[string]string,
	offsets ...connectors.PartitionOffset) (capture.Findings, error) {
	s, db, err := open(c.dialect, config)
	i, ok := db.(inspector)
	if !ok || err != nil {
		return capture.Findings{}, err
	}
	return i.Inspect(ctx, s.ownOffset(offsets))
}
