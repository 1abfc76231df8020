package connectorfile

import "fmt"

type kind int

const (
	scalar kind = iota
	null        // JSON's null; YAML has none, because its scalars stay as they were typed
	object
	list
)

// node is a value of a JSON or YAML document.
type node struct {
	kind    kind
	line    int
	text    string   // of a scalar
	members []member // of an object, in the order of the file
	items   []*node  // of a list

	yamlNull bool // a scalar that YAML would read as null
	cut      bool // a YAML scalar that ends at a # with no space after it
	json     bool // a list that comes from JSON
	brackets bool // a YAML list in the form [a, b]
}

type member struct {
	key   string
	line  int
	value *node
}

// get returns the last member with the key. It returns nil if there is none, or if n is nil or not an object.
func (n *node) get(key string) *node {
	if n == nil {
		return nil
	}
	var found *node
	for _, m := range n.members {
		if m.key == key {
			found = m.value
		}
	}
	return found
}

// isAbsent reports whether a structural member, which is not a setting, is missing or null.
func (n *node) isAbsent() bool { return n == nil || n.kind == null || n.yamlNull }

// String returns the text of a scalar, and "" for any other node.
func (n *node) String() string {
	if n == nil {
		return ""
	}
	return n.text
}

func errorAt(line int, format string, args ...any) error {
	return fmt.Errorf("line %d: %s", line, fmt.Sprintf(format, args...))
}
