package restapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// text is a JSON scalar as its source text; objects and arrays are refused. null is
// kept apart by the pointer that holds it.
type text string

// UnmarshalJSON implements [json.Unmarshaler].
func (t *text) UnmarshalJSON(b []byte) error {
	switch b[0] {
	case '"':
		var s string
		if err := json.Unmarshal(b, &s); err != nil {
			return err
		}
		*t = text(s)
	case '{':
		return errors.New("it is an object, and has to be a text, a number, true or false")
	case '[':
		return errors.New(`it is an array, and has to be one text, with commas between its parts: "a,b"`)
	default:
		*t = text(b)
	}
	return nil
}

// settings is a flat JSON object of settings. An error names the setting.
type settings map[string]*text

// UnmarshalJSON implements [json.Unmarshaler].
func (s *settings) UnmarshalJSON(b []byte) error {
	var members map[string]json.RawMessage
	if err := json.Unmarshal(b, &members); err != nil || members == nil {
		return err
	}
	*s = make(settings, len(members))
	for _, name := range slices.Sorted(maps.Keys(members)) {
		var t *text
		if err := json.Unmarshal(members[name], &t); err != nil {
			return fmt.Errorf("the value of %s: %w", name, err)
		}
		(*s)[name] = t
	}
	return nil
}

// plain returns the settings in the form that the herder takes.
func (s settings) plain() map[string]*string {
	out := make(map[string]*string, len(s))
	for k, v := range s {
		out[k] = (*string)(v)
	}
	return out
}

// configBody reads a flat map of settings. A missing or null body is an error.
func configBody(r *request) (map[string]*string, error) {
	config, _, err := orderedConfigBody(r)
	return config, err
}

// orderedConfigBody is configBody, with the names in the order in which they stand.
func orderedConfigBody(r *request) (config map[string]*string, order []string, err error) {
	b, err := readBody(r)
	if err != nil {
		return nil, nil, err
	}
	if b == nil {
		return nil, nil, unreadable(errors.New("it is empty; a JSON object of settings is expected"))
	}
	var s settings
	if err := decode(b, &s); err != nil {
		if isCreateRequest(b) {
			return nil, nil, unreadable(errors.New(`it has the settings in "config"; send only what stands there, without "config" and "name"`))
		}
		return nil, nil, err
	}
	if s == nil {
		return nil, nil, unreadable(errors.New("it is null; a JSON object of settings is expected"))
	}
	return s.plain(), memberOrder(b), nil
}

// isCreateRequest reports whether a text is what POST /connectors takes.
func isCreateRequest(b []byte) bool {
	var members map[string]json.RawMessage
	return json.Unmarshal(b, &members) == nil && bytes.HasPrefix(members["config"], []byte("{"))
}

// memberOrder returns the names of a flat object's members, each where it stands first.
func memberOrder(object []byte) (names []string) {
	d := json.NewDecoder(bytes.NewReader(object))
	seen := make(map[string]bool)
	for i := 0; ; i++ {
		token, err := d.Token()
		if err != nil {
			return names
		}
		// The brace is the first token; then names and values take turns.
		if name, ok := token.(string); ok && i%2 == 1 && !seen[name] {
			seen[name] = true
			names = append(names, name)
		}
	}
}

// createBody is the body of POST /connectors.
type createBody struct {
	Name    *text
	Config  settings
	Initial *text
}

// name returns the connector's name without the spaces and control characters around it.
func (b *createBody) name() string {
	if b.Name == nil {
		return ""
	}
	return strings.TrimFunc(string(*b.Name), func(c rune) bool { return c <= ' ' })
}

const createForm = `{"name": …, "config": {"connector.class": …}}`

// readCreate reads the body of POST /connectors.
func readCreate(r *request) (*createBody, error) {
	b, err := readBody(r)
	if err != nil {
		return nil, err
	}
	if b == nil {
		return nil, unreadable(errors.New("it is empty; " + createForm + " is expected"))
	}
	var req createBody
	members := map[string]any{"name": &req.Name, "config": &req.Config, "initial_state": &req.Initial}
	if _, err := decodeObject(b, members); err != nil {
		if outside := besideConfig(b, members); len(outside) > 0 {
			err = unreadable(fmt.Errorf(`%s stands outside of "config"; put the settings into it: %s`, outside[0], createForm))
		}
		return nil, err
	}
	if req.Config == nil {
		return nil, unreadable(errors.New(`"config" is missing; ` + createForm + " is expected"))
	}
	return &req, nil
}

// besideConfig returns the members of an object that are not among the known ones.
func besideConfig[V any](b []byte, known map[string]V) (names []string) {
	var have map[string]json.RawMessage
	_ = json.Unmarshal(b, &have) // of what is no object there are none
	for _, name := range slices.Sorted(maps.Keys(have)) {
		if _, ok := known[name]; !ok {
			names = append(names, name)
		}
	}
	return names
}

// given returns the settings that are not null.
func (s settings) given() map[string]string {
	out := make(map[string]string, len(s))
	for k, v := range s {
		if v != nil {
			out[k] = string(*v)
		}
	}
	return out
}
