package worker

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/confine"
	"github.com/troupeio/troupe/internal/kafkaprops"
	"github.com/troupeio/troupe/internal/topiclimit"
)

// Refusal is a setting whose value the worker's restrictions forbid.
type Refusal struct {
	Setting string
	Err     error
}

// Refusals returns the settings of a resolved connector configuration that name a denied plugin, a file outside
// the allowed folders, or a topic outside its limit. Paths inside a JDBC URL are checked by its parser.
func Refusals(reg *connectors.Registry, config map[string]string) (out []Refusal) {
	access, kind := confine.Write, connectors.SinkKind
	if p, ok := reg.Connector(config["connector.class"]); ok && p.Kind == connectors.SourceKind {
		access, kind = confine.Read, p.Kind
	}
	runs, found := reg.Choose(connectors.ConnectorChoice(config))
	native := found && runs.Location == ""
	for _, setting := range slices.Sorted(maps.Keys(config)) {
		var err error
		if kinds := pluginKinds(config, setting); kinds != nil {
			err = reg.Denied(connectors.Choice{Name: config[setting], Kinds: kinds})
		} else if confine.Active() {
			err = checkFile(setting, config[setting], access, native)
		}
		if err != nil {
			out = append(out, Refusal{setting, err})
		}
	}
	violations := topiclimit.Violations(config, kind)
	for _, setting := range slices.Sorted(maps.Keys(violations)) {
		out = append(out, Refusal{setting, violations[setting]})
	}
	return out
}

// pluginKinds returns the kinds of plugin that a setting selects, or nil if it selects none.
func pluginKinds(config map[string]string, setting string) []connectors.Kind {
	switch setting {
	case "connector.class":
		return []connectors.Kind{connectors.SinkKind, connectors.SourceKind}
	case "key.converter", "value.converter":
		return []connectors.Kind{connectors.ConverterKind}
	case "header.converter":
		return []connectors.Kind{connectors.HeaderConverterKind}
	}
	chain, rest, _ := strings.Cut(setting, ".")
	alias, isType := strings.CutSuffix(rest, ".type")
	switch {
	case !isType || !slices.Contains(commonconfig.List(config[chain]), alias):
		return nil
	case chain == "transforms":
		return []connectors.Kind{connectors.TransformationKind}
	case chain == "predicates":
		return []connectors.Kind{connectors.PredicateKind}
	}
	return nil
}

// captureFiles are the settings of the native change data capture connectors that name files.
var captureFiles = map[string]confine.Access{
	"schema.history.internal.file.filename":    confine.Write,
	"openlineage.integration.config.file.path": confine.Read,
}

// checkFile checks the files that a setting names. access is the connector's access to its data, and native reports
// whether the connector is part of the program.
func checkFile(setting, value string, access confine.Access, native bool) error {
	path := confine.TrimPath(value)
	captureAccess, isCaptureFile := captureFiles[setting]
	switch {
	case path == "":
		return nil
	case isCaptureFile && native:
		return confine.Check(path, captureAccess)
	case setting == "file", setting == "dir":
		return confine.Check(path, access)
	case setting == "journal.file", setting == "report.file":
		return confine.Check(path, confine.Write)
	}
	return kafkaprops.CheckFiles(setting, value)
}

// failure returns the error that fails a stored connector.
func (r Refusal) failure() error {
	err := connectors.ConfigError("%w (setting %s)", r.Err, r.Setting)
	if _, ok := errors.AsType[topiclimit.Error](r.Err); ok {
		return err // the worker's settings are no cure
	}
	return advice.With(err, advice.Permission, advice.Edit("Change "+r.Setting+
		", or have an administrator allow its value in the worker's settings.", r.Setting))
}

// checkRestrictions returns the first refusal of a resolved connector configuration.
func (w *Worker) checkRestrictions(config map[string]string) error {
	if refusals := Refusals(w.Registry, config); len(refusals) > 0 {
		return refusals[0].failure()
	}
	return nil
}
