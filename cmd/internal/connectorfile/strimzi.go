package connectorfile

import (
	"strings"

	"github.com/troupeio/troupe/connectors"
)

// isResource reports whether a document is a Kubernetes resource.
func isResource(n *node) bool {
	return n.get("apiVersion") != nil && n.get("kind") != nil && n.get("connector.class") == nil
}

// isKafkaConnector reports whether a resource describes a connector. A resource with a class counts even if its
// kind is mistyped: skipping it would let apply --prune delete its connector.
func isKafkaConnector(n *node) bool {
	return n.get("kind").String() == "KafkaConnector" ||
		strings.HasPrefix(n.get("apiVersion").String(), "kafka.strimzi.io/") && n.get("spec").get("class") != nil
}

// readStrimzi reads Strimzi's KafkaConnector. As in Strimzi, the members of spec override those of spec.config, and
// a resource without a state is running.
func (c *Connector) readStrimzi(n *node) error {
	spec := n.get("spec")
	if kind := n.get("kind"); kind.text != "KafkaConnector" {
		return errorAt(kind.line, "kind is %q; did you mean KafkaConnector?", kind.text)
	}
	if spec == nil || spec.kind != object {
		return errorAt(n.line, "the KafkaConnector has no spec")
	}
	if config := spec.get("config"); !config.isAbsent() {
		if config.kind != object {
			return errorAt(config.line, "spec.config must be a mapping of settings")
		}
		if err := c.readSettings(config); err != nil {
			return err
		}
	}
	delete(c.Config, "name")
	if err := c.readName(n.get("metadata").get("name")); err != nil {
		return err
	}
	settings := map[string]string{
		"class": "connector.class", "tasksMax": "tasks.max", "version": "connector.plugin.version",
	}
	for _, m := range spec.members {
		switch setting := settings[m.key]; {
		case m.value.isAbsent() || m.key == "config" || m.key == "state" || m.key == "pause":
		case setting == "":
			c.warn("spec."+m.key, m.line, "has no effect in Troupe")
		case m.value.kind != scalar:
			return errorAt(m.line, "spec.%s must be a single value", m.key)
		default:
			c.Config[setting] = m.value.text
		}
	}
	var err error
	if c.State, err = readState("spec.state", spec.get("state")); err == nil && c.State == nil {
		c.State, err = readPause(spec.get("pause"))
	}
	return err
}

// readPause reads spec.pause, the predecessor of spec.state.
func readPause(n *node) (*connectors.TargetState, error) {
	if n.isAbsent() {
		return new(connectors.Started), nil
	}
	switch strings.ToLower(n.text) {
	case "true", "yes", "on":
		return new(connectors.Paused), nil
	case "false", "no", "off":
		return new(connectors.Started), nil
	}
	return nil, errorAt(n.line, "spec.pause is %q; it must be true or false", n.text)
}
