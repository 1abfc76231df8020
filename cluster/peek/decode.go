package peek

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/internal/preview"
	"github.com/troupeio/troupe/internal/redact"
)

// The limits of one record's text.
const (
	valueBytes  = 64 << 10
	keyBytes    = 4 << 10
	headerBytes = 1 << 10
	maxHeaders  = 50
)

// decoder turns the records of one request into text. It is not safe for concurrent use.
type decoder struct {
	keys, values *schemaReader
	hide         func(string) string // removes the values of config providers
	masks        []*redact.Mask      // of the connectors whose errors the headers of a dead letter queue quote
}

func (d *decoder) record(r *kgo.Record) cluster.Record {
	out := cluster.Record{Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp.UnixMilli(),
		Key:     d.finish(decode(d.keys, r, r.Key), keyBytes),
		Value:   d.finish(decode(d.values, r, r.Value), valueBytes),
		Headers: []cluster.RecordHeader{}, OmittedHeaders: max(0, len(r.Headers)-maxHeaders)}
	for _, h := range r.Headers[:len(r.Headers)-out.OmittedHeaders] {
		value := plain(h.Value)
		for _, mask := range d.masks {
			value.Text = mask.Content(value.Text)
		}
		out.Headers = append(out.Headers,
			cluster.RecordHeader{Name: preview.Printer{}.Cut(h.Key), Value: d.finish(value, headerBytes)})
	}
	return out
}

// finish hides secrets and then cuts the text. In the other order, a cut secret would not be recognized.
func (d *decoder) finish(part cluster.RecordPart, limit int) cluster.RecordPart {
	part.Text, part.Problem = d.hide(part.Text), new(redact.Mask).Text(d.hide(part.Problem))
	if len(part.Text) > limit {
		part.Text, part.Truncated = strings.Clone(strings.ToValidUTF8(part.Text[:limit], "")), true
	}
	return part
}

// decode returns the text of b, which is the key or the value of r.
func decode(schemas *schemaReader, r *kgo.Record, b []byte) cluster.RecordPart {
	_, body, framed := preview.WireFormat(b)
	if framed && isJSONObject(body) { // readable without the registry
		return cluster.RecordPart{Format: "json_schema", Text: string(body), Size: len(b)}
	}
	header := schemas.headerOf(r)
	if b == nil || !framed && header == nil {
		return plain(b)
	}
	part, err := schemas.read(r.Topic, header, b)
	if err != nil {
		part = plain(b)
		part.Problem = preview.Printer{Limit: headerBytes}.Cut(err.Error())
	}
	if part.Format == "avro" && header == nil && isLong(schemas, r.Topic, b) {
		return plain(b)
	}
	return part
}

// isLong reports whether b, which decodes as Avro, is a 64-bit number whose first bytes only resemble a schema id.
// The converter ignores bytes after a value, but real Avro data does not decode without its last byte.
func isLong(schemas *schemaReader, topic string, b []byte) bool {
	if len(b) != 8 {
		return false
	}
	_, err := schemas.read(topic, nil, b[:7])
	return err == nil
}

func isJSONObject(b []byte) bool { return bytes.HasPrefix(b, []byte("{")) && json.Valid(b) }

// plain returns the text of data that needs no schema. Of JsonConverter's envelope it keeps the payload.
func plain(b []byte) cluster.RecordPart {
	part := cluster.RecordPart{Size: len(b)}
	switch {
	case b == nil:
		part.Format = "null"
	case !utf8.Valid(b) || bytes.ContainsFunc(b, func(r rune) bool { return r < '\a' }):
		part.Format, part.Text = "binary", hex.EncodeToString(b[:min(len(b), valueBytes)])
	case json.Valid(b):
		part.Format, part.Text = "json", string(preview.Payload(b))
	default:
		part.Format, part.Text = "text", string(b)
	}
	return part
}
