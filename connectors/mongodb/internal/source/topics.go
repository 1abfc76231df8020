package source

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/javaregex"
	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/mongodb/internal/server"
)

// topicMap is the value of topic.namespace.map.
type topicMap struct {
	names     document.Doc
	patterns  []*javaregex.Pattern
	templates []string // by pattern
}

func parseTopicMap(text string) (m topicMap, err error) {
	m.names, err = document.Parse(cmp.Or(text, "{}"))
	for name, topic := range m.names.All() {
		if topic.Type != document.String {
			return m, fmt.Errorf("the topic of %s is not a string", name)
		}
		if pattern, ok := strings.CutPrefix(name, "/"); ok && topic.Str() != "" {
			p, err := javaregex.Compile(pattern)
			if err != nil {
				return m, err
			}
			if strings.ContainsAny(expand(topic.Str(), server.Namespace{}, ""), "{}") {
				return m, fmt.Errorf("the topic of %s has an unknown variable", name)
			}
			m.patterns, m.templates = append(m.patterns, p), append(m.templates, topic.Str())
		}
	}
	return m, err
}

func expand(template string, n server.Namespace, separator string) string {
	beside := separator
	if n.Collection == "" {
		beside = ""
	}
	return strings.NewReplacer("{db}", n.Database, "{sep}", separator, "{coll}", n.Collection,
		"{sep_coll}", beside+n.Collection, "{coll_sep}", n.Collection+beside,
		"{sep_coll_sep}", beside+n.Collection+beside).Replace(template)
}

// topic returns a topic's name without its prefix and suffix.
func (m *topicMap) topic(n server.Namespace, separator string) string {
	if topic := m.names.Get(n.String()).Str(); topic != "" {
		return topic
	}
	if topic := m.names.Get(n.Database).Str(); topic != "" {
		return join(separator, topic, n.Collection)
	}
	for i, p := range m.patterns {
		if p.MatchString(n.String()) {
			return expand(m.templates[i], n, separator)
		}
	}
	return cmp.Or(m.names.Get("*").Str(), join(separator, n.Database, n.Collection))
}

// join omits empty parts.
func join(separator string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), separator)
}
