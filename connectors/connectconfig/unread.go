package connectconfig

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/topiclimit"
)

// Unread is a setting of a connector that nothing reads, most likely a slip of the pen.
type Unread struct {
	Setting string
	Meant   string // the setting that it was probably meant to be; "" if none is near
	Why     string // "" where Meant says it, and where the name is simply not known
}

// String returns the setting with what helps.
func (u Unread) String() string {
	switch {
	case u.Why != "":
		return u.Setting + " (" + u.Why + ")"
	case u.Meant != "":
		return u.Setting + " (did you mean " + u.Meant + "?)"
	}
	return u.Setting
}

// FindUnread returns the settings of a connector that nothing reads, sorted. Settings that
// Kafka Connect knows are not among them, even if they change nothing for this connector.
// clientNames returns the properties of a client: producer, consumer or admin.
func FindUnread(plugins Plugins, clientNames func(client string) []string, config map[string]string) []Unread {
	connector, ok := catalog{plugins}.choose(connectors.ConnectorChoice(config))
	if !ok || connector.Def == nil || len(connector.Def.Keys()) == 0 {
		return nil // what a connector reads without declaring it can't be known
	}
	f := finder{plugins: plugins, clientNames: clientNames, config: config, connector: connector}
	source, sink := frameworkNames()
	if f.names = slices.Concat(connector.Def.Names(), source, placementSettings); connector.Kind == connectors.SinkKind {
		f.names = slices.Concat(connector.Def.Names(), sink, placementSettings)
	}
	for _, key := range slices.Sorted(maps.Keys(config)) {
		if letter := strings.ToLower(key[:min(1, len(key))]); letter < "a" || letter > "z" {
			continue // a comment, as "_comment" or "//" is in JSON
		}
		if u := f.look(key); u != nil && !slices.Contains(f.found, *u) {
			f.found = append(f.found, *u)
		}
	}
	return f.found
}

// FindUnreadOfWorker does the same for what a worker's properties hold under the prefixes of
// converters and clients. What else is in them, others may read.
func FindUnreadOfWorker(plugins Plugins, clientNames func(client string) []string, props map[string]string) (found []Unread) {
	f := finder{plugins: plugins, clientNames: clientNames, config: props}
	for _, key := range slices.Sorted(maps.Keys(props)) {
		if u, _ := f.ofPart(key, "."); u != nil {
			found = append(found, *u)
		}
	}
	return found
}

// ofPart looks at a setting if it is a converter's or a client's; between is what stands
// between the client's name and the property.
func (f *finder) ofPart(key, between string) (unread *Unread, ok bool) {
	for _, converter := range slices.Sorted(maps.Keys(converterKinds)) {
		if rest, ok := strings.CutPrefix(key, converter+"."); ok && rest != "plugin.version" {
			return f.ofConverter(converter, rest), true
		}
	}
	for _, client := range []Client{Producer, Consumer, Admin} {
		if rest, ok := strings.CutPrefix(key, string(client)+between); ok {
			return f.ofClient(client, string(client)+between, rest), true
		}
	}
	return nil, false
}

// placementSettings are Troupe's own, which every connector has.
var placementSettings = []string{"placement.require", "placement.avoid", "placement.weight", connectors.PreferSetting, "plugin.host.isolation", "plugin.host.memory",
	topiclimit.Setting, topiclimit.RoleSetting,
	"errors.deadletterqueue.preview", "errors.deadletterqueue.timestamp", "tap.preview", ThrottleRecords, ThrottleBytes,
	commonconfig.TaskBuffer, commonconfig.VerifyInterval, commonconfig.VerifyIgnore}

// frameworkNames are the settings of every source and of every sink. A node that takes over
// others' work starts many connectors at once.
var frameworkNames = sync.OnceValues(func() (source, sink []string) { return SourceDef().Names(), SinkDef().Names() })

type finder struct {
	plugins     Plugins
	clientNames func(client string) []string
	config      map[string]string
	connector   Plugin
	names       []string // what stands alone, without a prefix
	found       []Unread
}

// look returns what to say of a setting, nil if something reads it.
func (f *finder) look(key string) *Unread {
	source, sink := frameworkNames()
	switch {
	case f.connector.Def.Takes(key), slices.Contains(f.names, key), slices.Contains(source, key), slices.Contains(sink, key):
		return nil
	case key == "config.providers", strings.HasPrefix(key, "config.providers."), strings.HasPrefix(key, "confluent."):
		return nil // the worker's, and Confluent's licence
	}
	for _, a := range aliasKinds {
		if rest, ok := strings.CutPrefix(key, a.list+"."); ok {
			return f.ofAlias(a, rest)
		}
	}
	if u, ok := f.ofPart(key, ".override."); ok {
		return u
	}
	for _, client := range []Client{Producer, Consumer, Admin} {
		if rest, ok := strings.CutPrefix(key, string(client)+"."); ok && slices.Contains(f.clientNames(string(client)), rest) {
			return &Unread{Setting: key, Meant: string(client) + ".override." + rest}
		}
	}
	if rest, ok := strings.CutPrefix(key, "topic.creation."); ok {
		return f.ofTopicGroup(rest)
	}
	if client := f.ownClient(); slices.Contains(f.clientNames(string(client)), key) {
		return &Unread{Setting: key, Meant: string(client) + ".override." + key}
	}
	return &Unread{Setting: key, Meant: f.nearest(key)}
}

// ownClient is the client that a connector's tasks have in any case.
func (f *finder) ownClient() Client {
	if f.connector.Kind == connectors.SinkKind {
		return Consumer
	}
	return Producer
}

// nearest finds what a setting was meant to be, also where the slip is in a prefix.
func (f *finder) nearest(key string) string {
	if near := configdef.Nearest(key, f.names); near != "" {
		return near
	}
	words := strings.Split(key, ".")
	for _, prefix := range []string{"transforms", "predicates", "topic.creation", "key.converter", "value.converter", "header.converter",
		"producer.override", "consumer.override", "admin.override"} {
		n := strings.Count(prefix, ".") + 1
		if len(words) > n && configdef.Nearest(strings.Join(words[:n], "."), []string{prefix}) != "" {
			return prefix + "." + strings.Join(words[n:], ".")
		}
	}
	return ""
}

// formerNames are settings of ReplaceField that Kafka Connect 4.0 has removed: fields that
// they kept back go out.
var formerNames = map[string]string{"blacklist": "exclude", "whitelist": "include"}

// ofAlias looks at a setting of a transformation or predicate.
func (f *finder) ofAlias(a alias, rest string) *Unread {
	listed := configdef.Distinct(configdef.SplitList(f.config[a.list]))
	name := ""
	for _, l := range listed { // an alias may have dots
		if strings.HasPrefix(rest, l+".") && len(l) > len(name) {
			name = l
		}
	}
	if name == "" {
		name, _, _ = strings.Cut(rest, ".")
		u := &Unread{Setting: a.list + "." + name + ".*", Why: a.list + " does not list " + name}
		if near := configdef.Nearest(name, listed); near != "" {
			u.Why += "; did you mean " + near + "?"
		}
		return u
	}
	prefix := a.list + "." + name + "."
	setting := strings.TrimPrefix(a.list+"."+rest, prefix)
	known := []string{"type", "plugin.version"}
	if a.kind == connectors.TransformationKind {
		known = append(known, "predicate", "negate")
	}
	if slices.Contains(known, setting) {
		return nil
	}
	plugin, ok := catalog{f.plugins}.choose(connectors.PartChoice(f.config, prefix+"type", a.kind))
	if !ok || plugin.Def == nil || plugin.Def.Takes(setting) {
		return nil
	}
	u := &Unread{Setting: prefix + setting}
	known = slices.Concat(plugin.Def.Names(), known)
	if meant := configdef.Nearest(setting, known); meant != "" {
		u.Meant = prefix + meant
	} else if now := formerNames[setting]; slices.Contains(known, now) {
		u.Meant = prefix + now
	}
	return u
}

// ofConverter looks at a setting of a converter. What another converter has is no slip:
// schemas.enable often stands beside converters that always have schemas.
func (f *finder) ofConverter(converter, setting string) *Unread {
	u := &Unread{Setting: converter + "." + setting}
	class := f.config[converter]
	if class == "" {
		u.Why = "it counts only together with " + converter + ", which is not set"
		return u
	}
	plugin, ok := catalog{f.plugins}.choose(connectors.PartChoice(f.config, converter, converterKinds[converter]))
	if !ok || plugin.Def == nil || plugin.Def.Takes(setting) {
		return nil
	}
	for _, p := range f.plugins.List(converterKinds[converter]) {
		if p.Def != nil && p.Def.Takes(setting) {
			return nil
		}
	}
	if meant := configdef.Nearest(setting, plugin.Def.Names()); meant != "" {
		u.Meant = converter + "." + meant
	}
	return u
}

// ofClient looks at an override. Kafka's clients share many properties, and one of another
// client is none that nobody knows.
func (f *finder) ofClient(client Client, prefix, property string) *Unread {
	u := &Unread{Setting: prefix + property}
	for _, c := range []Client{Producer, Consumer, Admin} {
		if slices.Contains(f.clientNames(string(c)), property) {
			return nil
		}
	}
	if meant := configdef.Nearest(property, f.clientNames(string(client))); meant != "" {
		u.Meant = prefix + meant
	}
	return u
}

// ofTopicGroup looks at a setting of a topic.creation group, which may be any of a topic.
func (f *finder) ofTopicGroup(rest string) *Unread {
	group, _, ok := strings.Cut(rest, ".")
	listed := append([]string{"default"}, configdef.SplitList(f.config["topic.creation.groups"])...)
	if !ok || f.connector.Kind == connectors.SinkKind || slices.ContainsFunc(listed, func(l string) bool { return strings.HasPrefix(rest, l+".") }) {
		return nil
	}
	return &Unread{Setting: "topic.creation." + group + ".*", Why: "topic.creation.groups does not list " + group}
}
