package access

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/javaregex"
	"github.com/troupeio/troupe/connectors/configprovider"
	"github.com/troupeio/troupe/internal/commonconfig"
)

// PrefixesSetting is the worker setting that lists [Limits.ProviderPrefixes].
const PrefixesSetting = "rest.roles.provider.prefixes"

// connectorVariable stands for the connector's name in a provider prefix.
const connectorVariable = "{connector}"

// separators end a segment of a path in a file system or a URL.
const separators = `/\:?#`

// Limits are the restrictions on configurations that are written or validated by users other than admins. They keep
// an editor from reaching the cluster's state and secrets through a connector.
type Limits struct {
	InternalTopics []string
	// ProviderPrefixes are the permitted beginnings of the text between ${ and }.
	ProviderPrefixes []string
	// SecretFolders hold the files that references read. See [SecretFolders].
	SecretFolders []string
	// WorkerLogsIn reports whether the connectors' Kafka clients inherit a SASL login from the worker.
	WorkerLogsIn bool
	// GroupID is the group of the workers; "" in standalone mode.
	GroupID string
}

// CheckPrefixes checks the value of [PrefixesSetting].
func CheckPrefixes(prefixes []string) error {
	for _, p := range prefixes {
		if provider, _, ok := strings.Cut(p, ":"); !ok || provider == "" || strings.ContainsAny(provider, "${") {
			return fmt.Errorf("Invalid value %s for configuration %s: a prefix starts with the name of a provider and "+
				"a colon, as in file:/etc/troupe/secrets/", p, PrefixesSetting)
		}
	}
	return nil
}

// literalSettings are checked only here, so their values must not come from a config provider that an editor may write
// to. Tasks check the other topic settings again.
var literalSettings = []string{"errors.deadletterqueue.topic.name", "offsets.storage.topic",
	"consumer.override.group.id"}

// CheckReferences returns an error if config refers to a config provider outside the permitted prefixes. Call it
// before any reference is resolved.
func (l Limits) CheckReferences(connector string, config map[string]string) error {
	for _, key := range slices.Sorted(maps.Keys(config)) {
		for _, ref := range configprovider.References(config[key]) {
			if slices.Contains(literalSettings, key) {
				return fmt.Errorf("%s contains a reference, whose value could change after this check", key)
			}
			if l.permits(connector, ref) {
				continue
			}
			permitted := "no references"
			if len(l.ProviderPrefixes) > 0 {
				permitted = "only references that start with " + strings.Join(l.ProviderPrefixes, " or ")
			}
			return fmt.Errorf("%s contains the reference ${%s}, and the worker's %s permits %s",
				key, ref, PrefixesSetting, permitted)
		}
	}
	return nil
}

// permits reports whether a reference lies within a prefix. A prefix that ends with a slash names a folder.
func (l Limits) permits(connector, ref string) bool {
	// A path can leave the prefix through "..", which a % escape or a nested reference can hide.
	segments := strings.FieldsFunc(ref, func(c rune) bool { return strings.ContainsRune(separators, c) })
	climbs := slices.ContainsFunc(segments, func(s string) bool { return strings.TrimSpace(s) == ".." })
	if climbs || strings.ContainsAny(ref, "%{") {
		return false
	}
	return slices.ContainsFunc(l.ProviderPrefixes, func(prefix string) bool {
		if strings.Contains(prefix, connectorVariable) {
			// Otherwise the connector "./other" or "other:" would get the secrets of "other".
			if connector == "" || connector == "." || strings.ContainsAny(connector, separators) {
				return false
			}
			prefix = strings.ReplaceAll(prefix, connectorVariable, connector)
		}
		folder, isFolder := strings.CutSuffix(prefix, "/")
		return strings.HasPrefix(ref, prefix) || isFolder && strings.HasPrefix(ref, folder+":")
	})
}

// CheckResolved returns an error if a configuration, with its references resolved, reaches an internal topic, a folder
// of secrets, the worker's Kafka login, or a consumer group that p may not edit. The error quotes no value, which may
// be a secret.
func (l Limits) CheckResolved(p *Principal, connector string, config map[string]string) error {
	for _, key := range slices.Sorted(maps.Keys(config)) {
		value := strings.TrimSpace(config[key])
		// A connector passes resolved values to its tasks, whose configurations are resolved again.
		for _, ref := range configprovider.References(value) {
			if !l.permits(connector, ref) {
				return fmt.Errorf("%s resolves to a reference outside the worker's %s", key, PrefixesSetting)
			}
		}
		if topic := l.internalTopicIn(key, value); topic != "" {
			return fmt.Errorf("%s selects the internal topic %s", key, topic)
		}
		if folder := l.secretFolderIn(key, value); folder != "" {
			return fmt.Errorf("%s is inside %s, which holds secrets; use a reference instead", key, folder)
		}
		if why := l.checkClient(p, key, strings.TrimSpace(value)); why != "" {
			return fmt.Errorf("%s %s", key, why)
		}
	}
	return nil
}

// internalTopicIn returns the internal topic that a setting selects, or "". It checks every setting, because each
// plugin has its own names for topic settings. Source tasks check the topics that only arise from records.
func (l Limits) internalTopicIn(key, value string) string {
	for _, item := range commonconfig.List(value) {
		if slices.Contains(l.InternalTopics, item) {
			return item
		}
	}
	regex := commonconfig.Parse(map[string]string{key: value}).TopicsRegex
	if regex == "" {
		return ""
	}
	pattern, err := javaregex.Compile(regex)
	if err != nil {
		return "" // validation reports it, and no task starts with it
	}
	for _, topic := range l.InternalTopics {
		if matches, err := pattern.Match(topic); matches || err != nil {
			return topic
		}
	}
	return ""
}

// checkClient returns the reason why only admins may set a Kafka client property, or "".
func (l Limits) checkClient(p *Principal, key, value string) string {
	if strings.Contains(key, ".config.providers") {
		return "gives a client its own config providers"
	}
	client, property, _ := strings.Cut(key, ".override.")
	if client != "producer" && client != "consumer" && client != "admin" {
		return ""
	}
	switch property {
	case "bootstrap.servers", "sasl.oauthbearer.token.endpoint.url":
		if l.WorkerLogsIn {
			return "could send the worker's Kafka login to another host"
		}
	case "transactional.id":
		return "could fence the producer of the leader or of another connector"
	case "group.id":
		if value == l.GroupID && value != "" {
			return "names the group of the workers"
		}
		if owner, ok := strings.CutPrefix(value, "connect-"); ok && p.RoleOn(owner) < Editor {
			return "names the consumer group of a connector outside the user's patterns"
		}
	}
	return ""
}
