package changes

import (
	"encoding/base64"
	"fmt"
	"strconv"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/internal/advice"
)

// Troupe's keys in offsets. The last two hold BSON in base64.
const (
	pipelineKey    = "troupe_pipeline"
	dropsKey       = "troupe_drops"
	collectionsKey = "troupe_collections"
	copyKey        = "troupe_copy"
)

// Position states that all earlier changes and copied documents are done. It is immutable.
type Position struct {
	Token Token
	Start int64     // the cluster time at which a stream without a token starts
	Copy  *Progress // nil outside a copy

	pipeline string       // a hash of the stream that can resume at Token, or ""
	drops    int64        // the cluster time at which a [dropCursor] continues, or 0
	marks    document.Doc // see [Reader.mark]
}

// Progress is the state of a copy, which reads the collections in the order of their names.
type Progress struct {
	Requested  []string // the collections of a requested copy; nil in the first copy
	collection string
	last       document.Value // its last _id; missing if the collection has to start over
}

// Time returns the cluster time, which has seconds in its upper half.
func (p *Position) Time() int64 {
	if p.Token == nil {
		return p.Start
	}
	return p.Token.time()
}

// PutOffset adds Troupe's keys. The connector adds the token in its jar's form.
func (p *Position) PutOffset(b *data.MapBuilder) {
	if p.pipeline != "" {
		b.PutString(pipelineKey, data.OfString(p.pipeline))
	}
	if p.drops != 0 {
		b.PutString(dropsKey, data.OfString(strconv.FormatInt(p.drops, 10)))
	}
	if p.marks != nil {
		b.PutString(collectionsKey, Encode(p.marks))
	}
	if c := p.Copy; c != nil {
		b.PutString(copyKey, Encode(document.Of("collection", c.collection, "last", c.last,
			"requested", document.ArrayOf(c.Requested...))))
	}
}

// Restore is the inverse of [Position.PutOffset].
func Restore(token Token, offset *data.MapValue) Position {
	p := Position{Token: token, pipeline: Member(offset, pipelineKey), marks: Decode(Member(offset, collectionsKey))}
	p.drops, _ = strconv.ParseInt(Member(offset, dropsKey), 10, 64)
	if d := Decode(Member(offset, copyKey)); d != nil {
		p.Copy = &Progress{collection: d.Get("collection").Str(), last: d.Get("last")}
		for _, name := range d.Get("requested").Elems().All() {
			p.Copy.Requested = append(p.Copy.Requested, name.Str())
		}
	}
	return p
}

// Member returns a member of an offset or a partition as text, or "".
func Member(m *data.MapValue, name string) string {
	if v, _ := m.Get(name); !v.IsNull() {
		return v.String()
	}
	return ""
}

// Encode returns BSON in base64.
func Encode(b []byte) data.Value { return data.OfString(base64.StdEncoding.EncodeToString(b)) }

// Decode is the inverse of [Encode]. It returns nil for invalid text.
func Decode(text string) document.Doc {
	b, _ := base64.StdEncoding.DecodeString(text)
	d, _ := document.Check(b)
	return d
}

// Token is a resume token. Its field _data is hex text that sorts in the order of the events: the byte 0x82, the
// cluster time in 8 bytes, a version in 2 bytes, and the identity of the event.
type Token document.Doc

const timeEnd, versionEnd = 18, 22

func (t Token) data() string { return document.Doc(t).Get("_data").Str() }

// Check returns an error that names a member of the stored offset if t is not a token.
func (t Token) Check(member string) error {
	if t.time() != 0 {
		return nil
	}
	return advice.With(connectors.ConfigError("the member %s of the stored offset is not a resume token", member),
		advice.LostPosition, cureReset)
}

func (t Token) time() int64 {
	text := t.data()
	if len(text) < versionEnd {
		return 0
	}
	n, _ := strconv.ParseUint(text[2:timeEnd], 16, 64)
	return int64(n)
}

// after reports whether t may be later than other. Tokens of different versions have no order within a cluster time.
func (t Token) after(other Token) bool {
	a, b := t.data(), other.data()
	return a > b || min(len(a), len(b)) >= versionEnd && a[:timeEnd] == b[:timeEnd] && a[:versionEnd] != b[:versionEnd]
}

var cureReset = advice.Cure{Action: advice.ActionResetOffsets, Text: "Empty the destination and reset the offsets, " +
	"with settings that copy the existing documents. A larger oplog allows longer stops."}

// lost returns the error of a position from which the server cannot continue.
func lost(format string, args ...any) error {
	return advice.With(connectors.ConfigError("the change stream cannot continue at its position: %s",
		fmt.Sprintf(format, args...)), advice.LostPosition, cureReset)
}

// IsLost reports whether the server cannot continue at a position.
func IsLost(err error) bool { return advice.Of(err).Cause == advice.LostPosition }
