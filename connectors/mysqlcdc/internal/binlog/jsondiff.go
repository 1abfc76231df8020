package binlog

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The operations of a partial JSON update.
const (
	jsonReplace = iota
	jsonInsert
	jsonRemove
)

// jsonNode is a value of a document that is being changed. A container is opened when a path leads into it.
type jsonNode struct {
	raw          jsonValue
	open, object bool
	keys         [][]byte
	children     []*jsonNode
}

// appendChangedJSON appends the text of a binary document after the changes of a partial update.
func appendChangedJSON(dst, document, changes []byte) (_ []byte, typed bool, _ error) {
	root := &jsonNode{raw: jsonRoot(document)}
	w := jsonWriter{out: dst, budget: int64(len(document) + len(changes))}
	for c := (cursor{b: changes}); len(c.b) > 0; {
		operation, path := c.little(1), string(c.take(c.packed()))
		var value jsonValue
		if operation != jsonRemove {
			value = jsonRoot(c.take(c.packed()))
		}
		if c.short || operation > jsonRemove {
			return dst, false, errJSON
		}
		legs, ok := parseJSONPath(path)
		if !ok || !w.change(root, legs, operation, value) {
			return dst, false, fmt.Errorf("the partial JSON update of the path %.100q does not fit the old value", path)
		}
	}
	if !w.node(root, 0) {
		return dst, false, errJSON
	}
	return w.out, w.typed, nil
}

// jsonLeg is one step of a path: a member, or an element that is counted from the start or the end.
type jsonLeg struct {
	key             []byte
	index           int
	member, fromEnd bool
}

func parseJSONPath(path string) (legs []jsonLeg, ok bool) {
	path, ok = strings.CutPrefix(path, "$")
	for ok && path != "" && len(legs) < maxJSONDepth {
		var leg jsonLeg
		switch {
		case strings.HasPrefix(path, `."`):
			var key string
			d := json.NewDecoder(strings.NewReader(path[1:]))
			ok = d.Decode(&key) == nil
			leg, path = jsonLeg{key: []byte(key), member: true}, path[1+d.InputOffset():]
		case path[0] == '.':
			end := 1 + strings.IndexAny(path[1:]+".", ".[")
			leg, path = jsonLeg{key: []byte(path[1:end]), member: true}, path[end:]
		case path[0] == '[':
			var index string
			index, path, ok = strings.Cut(path[1:], "]")
			if index, leg.fromEnd = strings.CutPrefix(strings.ReplaceAll(index, " ", ""), "last"); leg.fromEnd {
				index = cmp.Or(strings.TrimPrefix(index, "-"), "0")
			}
			n, err := strconv.ParseUint(index, 10, 32)
			leg.index, ok = int(min(n, 1<<31-1)), ok && err == nil
		default:
			ok = false
		}
		legs = append(legs, leg)
	}
	return legs, ok && path == ""
}

// open splits a container into its children, and leaves a scalar as it is.
func (w *jsonWriter) open(n *jsonNode) bool {
	if n.open || n.raw.kind > jsonLargeArray {
		return true
	}
	k, ok := n.raw.container()
	if !ok || !w.spend(k.valueEntry(k.count)) {
		return false
	}
	n.open, n.object = true, k.object
	for i := range k.count {
		if k.object {
			key, ok := k.key(i)
			if !ok {
				return false
			}
			n.keys = append(n.keys, key)
		}
		n.children = append(n.children, &jsonNode{raw: k.value(i)})
	}
	return true
}

// find returns the index of the child that leg names, or where it would be inserted.
func (n *jsonNode) find(leg jsonLeg) (i int, found bool) {
	if leg.member { // the server sorts keys by their length first
		return slices.BinarySearchFunc(n.keys, leg.key, func(a, b []byte) int {
			return cmp.Or(cmp.Compare(len(a), len(b)), bytes.Compare(a, b))
		})
	}
	if i = leg.index; leg.fromEnd {
		i = len(n.children) - 1 - leg.index
	}
	return min(max(i, 0), len(n.children)), 0 <= i && i < len(n.children)
}

func (w *jsonWriter) change(n *jsonNode, legs []jsonLeg, operation uint64, value jsonValue) bool {
	if len(legs) == 0 {
		*n = jsonNode{raw: value}
		return operation == jsonReplace
	}
	leg := legs[0]
	if !w.open(n) {
		return false
	}
	if !n.open || n.object != leg.member {
		// A path may treat any value as an array of one element.
		return !leg.member && leg.index == 0 && w.change(n, legs[1:], operation, value)
	}
	i, found := n.find(leg)
	switch {
	case len(legs) > 1 || operation == jsonReplace:
		return found && w.change(n.children[i], legs[1:], operation, value)
	case operation == jsonInsert && n.object && found, operation == jsonRemove && !found:
		return false
	case operation == jsonInsert:
		if n.children = slices.Insert(n.children, i, &jsonNode{raw: value}); n.object {
			n.keys = slices.Insert(n.keys, i, leg.key)
		}
	default:
		if n.children = slices.Delete(n.children, i, i+1); n.object {
			n.keys = slices.Delete(n.keys, i, i+1)
		}
	}
	return true
}

func (w *jsonWriter) node(n *jsonNode, depth int) bool {
	if !n.open {
		return w.value(n.raw, depth)
	}
	brackets := jsonBrackets(n.object)
	w.out = append(w.out, brackets[0])
	for i, child := range n.children {
		if i > 0 {
			w.out = append(w.out, ',')
		}
		if n.object {
			if !w.text(n.keys[i]) {
				return false
			}
			w.out = append(w.out, ':')
		}
		if !w.node(child, depth+1) {
			return false
		}
	}
	w.out = append(w.out, brackets[1])
	return true
}
