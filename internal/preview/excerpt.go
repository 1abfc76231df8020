package preview

import (
	"bytes"
	"encoding/json"
	"unicode/utf8"

	"github.com/troupeio/troupe/codec/registry"
)

const (
	// keptText is more than any preview shows, so that a secret that begins in a preview is found whole.
	keptText = 8 << 10
	// largestAvro is the size of the largest Avro record that is decoded.
	largestAvro = 64 << 10
)

// Excerpt is the part of a serialized key or value that a preview needs. It shares no memory with the record. The zero
// value stands for null.
type Excerpt struct {
	present  bool
	size     int
	text     []byte  // the start of the data; nil if it is binary
	payload  bool    // text is the payload of JsonConverter's envelope
	schema   *schema // of that envelope; may be nil
	schemaID int     // in the header of a schema registry's wire format; 0: there is no header
	body     []byte  // the binary data after that header; nil if there is too much
}

// Take returns the excerpt of b.
func Take(b []byte) Excerpt {
	e := Excerpt{present: b != nil, size: len(b)}
	if id, body, ok := WireFormat(b); ok {
		if e.schemaID = id; !bytes.HasPrefix(body, []byte("{")) || !json.Valid(body) {
			if len(body) <= largestAvro {
				e.body = append([]byte{}, body...)
			}
			return e
		}
		b = body // JsonSchemaConverter's
	} else if payload, s, ok := openEnvelope(b); ok {
		b, e.schema, e.payload = payload, s, true
	}
	if b = b[:min(len(b), keptText)]; !isBinary(b) {
		e.text = append([]byte{}, b...)
	}
	return e
}

// Null reports whether the key or value was null.
func (e Excerpt) Null() bool { return !e.present }

// NeedsSchema reports whether the data is binary and names its schema in a registry.
func (e Excerpt) NeedsSchema() bool { return e.schemaID > 0 && e.text == nil }

// WireFormat splits data that begins with the header of a schema registry.
func WireFormat(b []byte) (id int, body []byte, ok bool) {
	if len(b) < registry.HeaderSize || b[0] != 0 {
		return 0, nil, false
	}
	id, body, err := registry.Header(b)
	// LongConverter's numbers also begin with a zero byte, and the id would be a part of the number.
	const smallID = 1 << 16
	return id, body, err == nil && id > 0 && (len(b) != 8 || id < smallID)
}

// Payload returns the payload of JsonConverter's envelope, or b if it has none.
func Payload(b []byte) []byte {
	if payload, _, ok := openEnvelope(b); ok {
		return payload
	}
	return b
}

// openEnvelope returns the payload and the schema of JSON that contains its schema.
func openEnvelope(b []byte) (payload []byte, s *schema, ok bool) {
	start := b[:min(len(b), 64)]
	if !bytes.Contains(start, []byte(`"schema"`)) && !bytes.Contains(start, []byte(`"payload"`)) {
		return nil, nil, false
	}
	var members map[string]json.RawMessage
	if json.Unmarshal(b, &members) != nil || members["schema"] == nil || members["payload"] == nil {
		return nil, nil, false
	}
	if string(members["format"]) == `"typed"` { // a source's dead-letter record
		delete(members, "format")
	}
	if len(members) != 2 || json.Unmarshal(members["schema"], &s) != nil {
		return nil, nil, false
	}
	return members["payload"], s, true
}

// isBinary reports whether b is unreadable as text. Text in another encoding than UTF-8 counts as text.
func isBinary(b []byte) bool {
	odd, all := 0, 0
	for _, c := range string(b) {
		switch all++; {
		case c == 0:
			return true
		case c == utf8.RuneError, c < '\a', c > '\r' && c < ' ' && c != '\x1b':
			odd++
		}
	}
	return odd > 1 && odd*4 > all
}
