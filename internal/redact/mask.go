package redact

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Class describes the definition of a setting.
type Class int

// The classes of settings.
const (
	Undeclared Class = iota // no definition has the setting
	Plain                   // its type is not PASSWORD
	Password                // its type is PASSWORD, or its plugin cannot be described
)

// Mask is the view of one connector for readers below the editor role, including the audit log. It shows only the
// values that are known to be safe. The zero Mask knows none. A Mask is not safe for concurrent use.
type Mask struct {
	// Settings is the connector's configuration. Its hidden values are also removed from texts.
	Settings map[string]string
	// Classify returns the class of any setting of the connector or its tasks.
	Classify func(name string) Class
	// OffsetMembers are the members of the connector's offsets that hold no record data.
	OffsetMembers []string

	forEditor bool
	secrets   []string // nil until the first text needs them
}

// ForEditor returns the mask for the screens and CI logs of a user who may read the secrets. To keep a change
// reviewable, it also shows undeclared settings, content types, and the database and options in a database's URL.
// passwords holds the settings of type PASSWORD, and may be nil.
func ForEditor(passwords map[string]bool) *Mask {
	return &Mask{forEditor: true, Classify: func(name string) Class {
		if passwords[name] {
			return Password
		}
		return Plain
	}}
}

// Value returns the visible form of a setting's value.
func (m *Mask) Value(name, value string) string {
	shown, _ := m.value(name, value)
	return shown
}

func (m *Mask) class(name string) Class {
	switch {
	case SecretKey(name):
		return Password
	case m.Classify == nil:
		return Undeclared
	}
	return m.Classify(name)
}

// value returns the visible form of a setting's value, and the hidden parts that may or may not be secrets.
func (m *Mask) value(name, value string) (shown string, suspects []string) {
	switch {
	case isPublic(value):
		return value, nil
	case m.class(name) != Plain:
		return Hidden, []string{value}
	case m.forEditor && strings.HasSuffix(name, ".content.type"):
		return value, nil
	case holdsHeaders(name, value):
		return hideHeaders(value)
	case m.forEditor:
		return cutWebURLs(Text(value)), nil
	}
	_, suspects = cutURL(name, value)
	shown, _ = cutURL(name, Text(value))
	return shown, suspects
}

// Config returns a masked copy of the connector's configuration, or of a task's.
func (m *Mask) Config(config map[string]string) map[string]string {
	if config == nil {
		return nil
	}
	out := make(map[string]string, len(config))
	uses := make(map[string]int) // names that differ only in their secrets must stay apart
	for _, name := range slices.Sorted(maps.Keys(config)) {
		shown := Name(name)
		if uses[shown]++; uses[shown] > 1 {
			shown += "." + strconv.Itoa(uses[shown])
		}
		out[shown] = m.Value(name, config[name])
	}
	return out
}

// shortestSuspect is the length from which a value that only may be a secret is removed from texts.
const shortestSuspect = 8

// Secrets returns the strings that no text may quote, longest first.
func (m *Mask) Secrets() []string {
	found, passwords := []string{}, make(map[string]bool)
	var visible strings.Builder
	for name, value := range m.Settings {
		passwords[name] = m.class(name) == Password
		shown, suspects := m.value(name, value)
		visible.WriteString(Name(name) + "\n" + shown + "\n")
		_, salt := cutSalt(name)
		found = append(append(found, suspects...), salt)
	}
	found = slices.DeleteFunc(found, func(suspect string) bool {
		return len(suspect) < shortestSuspect || isPublic(suspect) || strings.Contains(visible.String(), suspect)
	})
	return longestFirst(append(found, Secrets(m.Settings, passwords)...))
}

// Content masks a text that can show a record to a user who may read it. Unlike [Mask.Text] it keeps unrelated URLs.
func (m *Mask) Content(text string) string {
	if m.secrets == nil {
		m.secrets = m.Secrets()
	}
	return m.quotedOffsets(Names(Text(Remove(text, m.secrets))))
}

// Text masks a message about the connector. It cuts every HTTP URL, which may come from an earlier configuration.
func (m *Mask) Text(text string) string { return cutWebURLs(m.Content(text)) }

// Offset masks an offset in JSON.
func (m *Mask) Offset(offset json.RawMessage) json.RawMessage {
	const hidden = `"` + Hidden + `"`
	if len(offset) == 0 {
		return offset
	}
	var members map[string]json.RawMessage
	if json.Unmarshal(offset, &members) != nil {
		return json.RawMessage(hidden)
	}
	for name := range members {
		if !slices.Contains(m.OffsetMembers, name) {
			members[name] = json.RawMessage(hidden)
		}
	}
	masked, _ := json.Marshal(members) // they were just parsed
	return masked
}

// quotedOffsets masks the offset in the position of a source record: "source offset {a=1, b=2} of {partition}". Values
// are not quoted there, so it hides everything from the first member that is not public.
func (m *Mask) quotedOffsets(text string) string {
	const opening, closing = "source offset {", "} of {"
	before, members, found := strings.Cut(text, opening)
	if !found {
		return text
	}
	after := ""
	if end := strings.LastIndex(members, closing); end >= 0 {
		members, after = members[:end], members[end:]
	}
	var shown []string
	for member := range strings.SplitSeq(members, ", ") {
		name, value, _ := strings.Cut(member, "=")
		if !slices.Contains(m.OffsetMembers, name) {
			shown = append(shown, Hidden)
			break
		}
		shown = append(shown, name+"="+m.quotedOffsets(value))
	}
	return before + opening + strings.Join(shown, ", ") + m.quotedOffsets(after)
}
