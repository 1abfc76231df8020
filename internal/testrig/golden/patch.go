package golden

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Patch changes a recorded case. Its paths are JSON pointers in which * stands for every element of an array.
type Patch struct {
	Set    map[string]any
	Remove []string
	Append []any // further steps
}

// Apply changes content in place.
func (p Patch) Apply(content map[string]any) error {
	for _, pointer := range p.Remove {
		if err := Visit(content, pointer, func(o map[string]any, name string) { delete(o, name) }); err != nil {
			return fmt.Errorf("%s: %w", pointer, err)
		}
	}
	for _, pointer := range slices.Sorted(maps.Keys(p.Set)) {
		err := Visit(content, pointer, func(o map[string]any, name string) { o[name] = asJSON(p.Set[pointer]) })
		if err != nil {
			return fmt.Errorf("%s: %w", pointer, err)
		}
	}
	for _, step := range p.Append {
		steps, _ := content["steps"].([]any)
		content["steps"] = append(steps, asJSON(step))
	}
	return nil
}

// asJSON returns a copy of a value from YAML with the types of decoded JSON, or nil if JSON cannot hold the value.
func asJSON(value any) (out any) {
	text, _ := json.Marshal(value)
	_ = Decode(text, &out)
	return out
}

// Visit calls f with each object and member name that a pointer leads to.
func Visit(content map[string]any, pointer string, f func(o map[string]any, name string)) error {
	path := strings.Split(strings.TrimPrefix(pointer, "/"), "/")
	for i, name := range path {
		path[i] = strings.NewReplacer("~1", "/", "~0", "~").Replace(name)
	}
	return edit(content, path, f)
}

func edit(value any, path []string, change func(o map[string]any, name string)) error {
	switch v := value.(type) {
	case map[string]any:
		if len(path) == 1 {
			change(v, path[0])
			return nil
		}
		return edit(v[path[0]], path[1:], change)
	case []any:
		if i, err := strconv.Atoi(path[0]); err == nil && i >= 0 && i < len(v) {
			v = v[i : i+1]
		} else if path[0] != "*" {
			return fmt.Errorf("the array has no element %s", path[0])
		}
		for i := range v {
			holder := map[string]any{"element": v[i]}
			if err := edit(holder, append([]string{"element"}, path[1:]...), change); err != nil {
				return err
			}
			v[i] = holder["element"]
		}
		return nil
	}
	return fmt.Errorf("the recording has no map[string]any or array for %s", path[0])
}
