package takeover

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strings"
)

// The format of the jar's events: a magic number, the Avro schema behind a length of two bytes, and the Avro data.
const (
	eventMagic  = "\xc2\x01"
	uuidBytes   = 16
	dataWritten = 1
)

var errEvent = errors.New("it is not an event of Apache Iceberg's sink")

// announcedTable returns the table of a DATA_WRITTEN event of a consumer group, and "" for any other event. It reads
// only the leading fields, which later releases of the jar extend but do not change.
func announcedTable(event []byte, group string) (string, error) {
	if !bytes.Contains(event, append(binary.AppendVarint(nil, int64(len(group))), group...)) {
		return "", nil
	}
	if len(event) < 4 || string(event[:2]) != eventMagic {
		return "", errEvent
	}
	r := eventReader{rest: event[4:]}
	if schema := r.take(int64(binary.BigEndian.Uint16(event[2:]))); !bytes.Contains(schema, []byte(`"group_id"`)) {
		return "", errEvent
	}
	r.take(uuidBytes)
	kind, _, owner := r.long(), r.long(), r.text() // the second field is the time
	if kind != dataWritten || owner != group {
		return "", r.err
	}
	r.take(uuidBytes) // the commit
	r.text()          // the catalog
	var names []string
	for count := r.long(); count != 0; count = r.long() {
		if count < 0 {
			count, _ = -count, r.long() // the block's size follows
		}
		for ; count > 0 && r.err == nil; count-- {
			names = append(names, r.text())
		}
	}
	names = append(names, r.text())
	return strings.Join(names, "."), r.err
}

// eventReader reads Avro data. After its first error it returns zero values.
type eventReader struct {
	rest []byte
	err  error
}

func (r *eventReader) take(n int64) (b []byte) {
	if n < 0 || n > int64(len(r.rest)) {
		r.rest, r.err = nil, errEvent
		return nil
	}
	b, r.rest = r.rest[:n], r.rest[n:]
	return b
}

func (r *eventReader) long() int64 {
	v, size := binary.Varint(r.rest)
	if size <= 0 {
		r.rest, r.err = nil, errEvent
		return 0
	}
	r.rest = r.rest[size:]
	return v
}

func (r *eventReader) text() string { return string(r.take(r.long())) }
