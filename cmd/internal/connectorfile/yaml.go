package connectorfile

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// maxMerged bounds the members that the merge keys of one file may copy.
const maxMerged = 1_000_000

// parseYAML parses the documents of a YAML file, and leaves out the empty ones.
func parseYAML(text []byte) ([]*node, error) {
	var documents []*node
	c := &yamlConverter{converted: make(map[*yaml.Node]*node)}
	for d := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var document yaml.Node
		if err := d.Decode(&document); errors.Is(err, io.EOF) {
			return documents, nil
		} else if err != nil {
			return nil, explainYAML(err, text)
		}
		n, err := c.convert(document.Content[0])
		if err != nil {
			return nil, err
		}
		if !n.isAbsent() {
			documents = append(documents, n)
		}
	}
}

const quoteIt = "put the value in quotes"

// explainYAML adds the usual fix to an error of the parser.
func explainYAML(err error, text []byte) error {
	message := strings.TrimPrefix(err.Error(), "yaml: ")
	switch {
	case strings.HasPrefix(message, "unknown anchor"): // the message quotes the value, which may be a password
		message = "a value begins with * and names no anchor; " + quoteIt
	case bytes.Contains(text, []byte(":\u00a0")):
		message += "; replace the no-break space (U+00A0) after a colon with a space"
	case strings.Contains(message, "unknown escape character"), strings.Contains(message, "hexdecimal number"):
		message += "; use single quotes around a value with backslashes"
	case strings.Contains(message, "cannot start any token"), strings.Contains(message, "values are not allowed"):
		message += "; indent with spaces, and put values with special characters in quotes"
	}
	return errors.New(message)
}

// yamlConverter resolves aliases and merge keys. An alias shares the node of its anchor, so nested aliases do not
// multiply the work.
type yamlConverter struct {
	converted map[*yaml.Node]*node // nil while a node is being converted
	merged    int
}

func (c *yamlConverter) convert(y *yaml.Node) (*node, error) {
	if y.Kind == yaml.AliasNode {
		y = y.Alias
	}
	if n, seen := c.converted[y]; seen {
		if n == nil {
			return nil, errorAt(y.Line, "an anchor contains an alias of itself")
		}
		return n, nil
	}
	c.converted[y] = nil
	n := &node{line: y.Line}
	switch y.Kind {
	case yaml.MappingNode:
		n.kind = object
		if err := c.addMembers(n, y.Content); err != nil {
			return nil, err
		}
	case yaml.SequenceNode:
		n.kind, n.brackets = list, y.Style&yaml.FlowStyle != 0
		for _, item := range y.Content {
			converted, err := c.convert(item)
			if err != nil {
				return nil, err
			}
			n.items = append(n.items, converted)
		}
	default:
		n.text, n.yamlNull = y.Value, y.ShortTag() == "!!null"
		n.cut = y.Style == 0 && len(y.LineComment) > 1 && !strings.ContainsAny(y.LineComment[1:2], " \t")
		standardTags := []string{"!!str", "!!int", "!!float", "!!bool", "!!null", "!!timestamp", "!!merge"}
		if !slices.Contains(standardTags, y.ShortTag()) {
			return nil, errorAt(y.Line, "YAML reads a value that begins with ! as a tag; %s", quoteIt)
		}
		if y.Anchor != "" && y.Value == "" && n.yamlNull {
			return nil, errorAt(y.Line, "YAML reads a value that begins with & as an anchor; %s", quoteIt)
		}
	}
	c.converted[y] = n
	return n, nil
}

// addMembers adds a mapping's own members, and then the merged members that they do not override.
func (c *yamlConverter) addMembers(n *node, content []*yaml.Node) error {
	lines := make(map[string]int)
	var merges []*node
	for pair := range slices.Chunk(content, 2) {
		key, err := c.convert(pair[0])
		if err != nil {
			return err
		}
		value, err := c.convert(pair[1])
		if err != nil {
			return err
		}
		line, isMerge := pair[0].Line, pair[0].ShortTag() == "!!merge"
		switch first, repeated := lines[key.text]; {
		case key.kind != scalar:
			return errorAt(line, "YAML reads a value that begins with { as a mapping; %s", quoteIt)
		case isMerge && value.kind == list:
			merges = append(merges, value.items...)
		case isMerge:
			merges = append(merges, value)
		case repeated:
			return errorAt(line, "%s is already set in line %d; separate connectors with a line ---", key.text, first)
		default:
			lines[key.text] = line
			n.members = append(n.members, member{key.text, line, value})
		}
	}
	for _, from := range merges {
		if from.kind != object {
			return errorAt(from.line, "<< merges only mappings")
		}
		if c.merged += len(from.members) + 1; c.merged > maxMerged {
			return errorAt(n.line, "the file merges more than %d members", maxMerged)
		}
		for _, m := range from.members {
			if _, overridden := lines[m.key]; !overridden {
				lines[m.key] = m.line
				n.members = append(n.members, m)
			}
		}
	}
	return nil
}
