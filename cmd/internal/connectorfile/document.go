package connectorfile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupeio/troupe/connectors"
)

// maxConnectors bounds the connectors of one file, which aliases could otherwise multiply.
const maxConnectors = 10_000

// addDocument adds the connectors of one document: a single connector, a list of them, or a Kubernetes List.
func (f *File) addDocument(document *node) error {
	items := []*node{document}
	switch {
	case document.kind == list:
		items = document.items
	case isResource(document) && strings.HasSuffix(document.get("kind").String(), "List"):
		all := document.get("items")
		if all == nil || all.kind != list {
			return errorAt(document.line, "the List has no items")
		}
		items = all.items
	}
	for _, item := range items {
		if err := f.addItem(item); err != nil {
			return err
		}
	}
	return nil
}

func (f *File) addItem(n *node) error {
	if n.kind != object {
		return errorAt(n.line, "expected the settings of a connector, such as name: and connector.class:")
	}
	if len(f.Connectors) == maxConnectors {
		return errorAt(n.line, "the file has more than %d connectors", maxConnectors)
	}
	c := &Connector{Config: make(map[string]string)}
	var err error
	switch config := n.get("config"); {
	case isResource(n) && !isKafkaConnector(n):
		name := strings.TrimSpace(n.get("kind").String() + " " + n.get("metadata").get("name").String())
		f.Skipped = append(f.Skipped, fmt.Sprintf("%s (line %d)", name, n.line))
		return nil
	case isResource(n):
		err = c.readStrimzi(n)
	case config != nil && config.kind == object:
		err = c.readRequest(n)
	case len(n.members) > 0 && !slices.ContainsFunc(n.members, func(m member) bool { return !holdsAnchors(m) }):
		return nil
	default:
		err = c.readSettings(n)
		c.Name = c.Config["name"]
		for _, m := range n.members {
			c.warnOfState(m.key, m.line)
		}
	}
	f.Connectors = append(f.Connectors, c)
	return err
}

// holdsAnchors reports whether a member exists only for its anchors, by the conventions of Compose and GitLab.
func holdsAnchors(m member) bool {
	return m.value.kind == object && (strings.HasPrefix(m.key, "x-") || strings.HasPrefix(m.key, "."))
}

// readRequest reads the form of POST /connectors. The response of GET /connectors/NAME has that form too.
func (c *Connector) readRequest(n *node) (err error) {
	if err := c.readSettings(n.get("config")); err != nil {
		return err
	}
	c.Name = c.Config["name"]
	for _, m := range n.members {
		switch {
		case m.key == "name":
			err = c.readName(m.value)
		case m.key == "initial_state":
			c.Initial, err = readState(m.key, m.value)
		case m.key == "state":
			c.State, err = readState(m.key, m.value)
		case m.key != "config" && m.key != "tasks" && m.key != "type" && !holdsAnchors(m):
			c.warn(m.key, m.line, `is outside of "config" and is ignored`)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readName sets the connector's name from a member outside its settings.
func (c *Connector) readName(n *node) error {
	switch {
	case n == nil || n.kind == null:
		return nil
	case n.kind != scalar:
		return errorAt(n.line, "the name must be a string")
	}
	c.Name = n.text
	if _, ok := c.Config["name"]; !ok {
		c.Config["name"] = c.Name
	}
	return nil
}

func readState(key string, n *node) (*connectors.TargetState, error) {
	if n.isAbsent() {
		return nil, nil
	}
	state, ok := stateNamed(n.text)
	if !ok {
		return nil, errorAt(n.line, "%s is %q; RUNNING, PAUSED and STOPPED are the states", key, n.text)
	}
	return &state, nil
}

// readSettings adds the members of an object to the configuration.
func (c *Connector) readSettings(n *node) error {
	seen := make(map[string]bool)
	for _, m := range n.members {
		if holdsAnchors(m) {
			continue
		}
		if seen[m.key] {
			c.warn(m.key, m.line, repeatedKey)
		}
		seen[m.key] = true
		switch v := m.value; v.kind {
		case null:
			delete(c.Config, m.key)
		case object:
			return errorAt(m.line, "the value of %s is an object. Write nested settings with dots, as in %[1]s.x, "+
				"and put a value that begins with { in quotes", m.key)
		case list:
			joined, err := joinList(m)
			if err != nil {
				return err
			}
			c.Config[m.key] = joined
		default:
			c.Config[m.key] = v.text
			if v.cut {
				c.warn(m.key, m.line, "ends before the #, which starts a comment; "+quoteIt+
					", or put a space after the # of a comment")
			}
			if v.yamlNull {
				c.warn(m.key, m.line, fmt.Sprintf("is read as the string %q; quote the value if that is intended, "+
					"or remove the line to leave the setting unset", v.text))
			}
		}
	}
	return nil
}

// joinList returns a YAML list as the comma-separated string that settings of type LIST take.
func joinList(m member) (string, error) {
	// In any other setting, [a-z] is more likely a pattern than a list.
	knownList := slices.Contains([]string{"topics", "transforms", "predicates"}, m.key)
	switch {
	case m.value.json:
		return "", errorAt(m.line, `the value of %s is an array; write one string with commas: "a,b"`, m.key)
	case m.value.brackets && !knownList:
		return "", errorAt(m.line, "the value of %s is in brackets; write a list as a,b, or %s to keep them",
			m.key, quoteIt)
	}
	parts := make([]string, len(m.value.items))
	for i, item := range m.value.items {
		if item.kind != scalar || strings.Contains(item.text, ",") {
			return "", errorAt(item.line, "each item of %s must be a string without a comma", m.key)
		}
		parts[i] = item.text
	}
	return strings.Join(parts, ","), nil
}
