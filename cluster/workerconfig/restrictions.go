package workerconfig

import (
	"context"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/configprovider"
	"github.com/troupeio/troupe/internal/confine"
)

const denySetting = "plugin.deny"

// confineKeys are the settings that restrict connectors.
var confineKeys = []configdef.Key{
	{Name: denySetting, Type: configdef.List, Default: "", Importance: configdef.Medium, Group: "Troupe", Order: 60,
		Doc: "Connectors, transforms, predicates and converters that cannot be used: classes, short names, or " +
			"patterns with *. See [Confine connectors](security.md#confine-connectors)."},
	{Name: confine.PathsSetting, Type: configdef.List, Default: "", Importance: configdef.Medium, Group: "Troupe",
		Order: 61, Validator: folderList,
		Doc: "The only folders in which connectors can read and write files. Unless this or " +
			confine.ReadPathsSetting + " is set, connectors can use every file of the worker's user."},
	{Name: confine.ReadPathsSetting, Type: configdef.List, Default: "", Importance: configdef.Medium, Group: "Troupe",
		Order: 62, Validator: folderList,
		Doc: "Additional folders in which connectors can only read, such as those with key stores and secrets."},
}

var folderList = configdef.Lambda(func(name string, value any) error {
	list, _ := value.([]string)
	if err := confine.CheckFolders(list); err != nil {
		return configdef.InvalidValue(name, strings.Join(list, ","), err.Error())
	}
	return nil
}, "absolute paths, or none")

// workerFiles are the settings that name files which no connector should read or change.
var workerFiles = []string{"offset.storage.file.filename", "rest.users.file", "rest.basic.auth.credentials.file",
	"audit.log.file", "listeners.https.ssl.keystore.location", "admin.listeners.https.ssl.keystore.location",
	"ssl.keystore.location"}

// applyRestrictions denies plugins in reg, and confines the files of this process's connectors. It returns warnings
// about restrictions that may not do what the operator intends. given has the worker's unresolved properties.
func applyRestrictions(ctx context.Context, s *Settings, given map[string]string,
	reg *connectors.Registry) (notes []Note) {
	for _, pattern := range reg.Deny(ctx, s.Values.List(denySetting)) {
		notes = append(notes, Note{denySetting, "lists " + pattern + ", which matches no installed plugin", true})
	}
	policy := confine.NewPolicy(s.Values.List(confine.PathsSetting), s.Values.List(confine.ReadPathsSetting))
	if policy == nil {
		return notes
	}
	confine.Apply(policy)
	for _, setting := range slices.Sorted(maps.Keys(given)) {
		if slices.ContainsFunc(filesOf(setting, given[setting], s.Props[setting]), connectorsMayRead) {
			notes = append(notes, Note{setting, "names a file in a folder that connectors are allowed to use; " +
				"move it out of their reach", true})
		}
	}
	return notes
}

// filesOf returns the private files that a worker setting names, directly or in references.
func filesOf(setting, given, resolved string) (paths []string) {
	isProviderLogin := strings.HasPrefix(setting, "config.providers.") && strings.HasSuffix(setting, ".file")
	if isProviderLogin || slices.Contains(workerFiles, setting) {
		paths = append(paths, strings.TrimSpace(resolved))
	}
	for _, reference := range configprovider.References(given) {
		_, rest, _ := strings.Cut(reference, ":")
		if path, _, _ := strings.Cut(rest, ":"); filepath.IsAbs(path) {
			paths = append(paths, path)
		}
	}
	return paths
}

func connectorsMayRead(path string) bool {
	return path != "" && confine.Check(path, confine.Read) == nil
}
