// Package plan encodes the plans that a sink task stores with a partition's committed offset. A plan describes the
// rotations that follow that offset, so that any task can write the same objects again.
//
// The encoding is stored data: a version byte, the hash of the settings, and the rotations. Numbers are varints, and
// offsets are relative to the end of the previous rotation.
//
// A rotation has its end offset, its first offset, a counted list of clock times (offset, epoch milliseconds) and a
// counted list of objects (hash of the group, first offset). Hashes are big-endian CRC-32, and varints are zigzag
// encoded. In a list, each number after the first entry is relative to the previous entry.
package plan

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
)

const version = 1

// MaxMarks is the number of marks with which one rotation still fits the commit metadata.
const MaxMarks = 128

// Plan is a sequence of rotations.
type Plan struct {
	Settings  uint32 // the [Hash] of the settings that decide names and contents
	Rotations []Rotation
}

// Rotation describes the objects that were closed together.
type Rotation struct {
	End   int64  // the offset after the last record
	First int64  // the offset of the first row
	Marks []Mark // empty unless names depend on the wall clock; in a chain, one at the previous end
	// Objects keeps the names stable when first records have been deleted. It is empty if it did not fit.
	Objects []Object
	// Digest is the [Digest] of the objects if they did not fit, or 0.
	Digest uint32
}

// Mark is the wall clock, in epoch milliseconds, for the records from an offset on.
type Mark struct{ Offset, Clock int64 }

// Object is the first offset of one object.
type Object struct {
	Group uint32 // the [Hash] of the object's group
	First int64
}

// Hash returns the hash that plans store in place of a string.
func Hash(s string) uint32 { return crc32.ChecksumIEEE([]byte(s)) }

// Digest returns a hash of a rotation's objects.
func Digest(objects []Object) uint32 {
	return crc32.ChecksumIEEE((&Rotation{Objects: objects}).appendTo(nil, 0))
}

// Encode returns the encoding of as many leading rotations as fit in limit bytes, and their number. offset is the
// committed offset. If the first rotation does not fit, Encode tries it with only a digest of its objects, and then
// without. The digest is stored as the group of two equal objects, which no real list has and any release can decode.
func (p Plan) Encode(offset int64, limit int) (encoded []byte, rotations int) {
	encoded = binary.BigEndian.AppendUint32([]byte{version}, p.Settings)
	for _, r := range p.Rotations {
		longer := r.appendTo(encoded, offset)
		if len(longer) > limit && rotations == 0 {
			r.Digest = Digest(r.Objects)
			longer = r.appendTo(encoded, offset)
		}
		if len(longer) > limit && rotations == 0 {
			r.Digest, r.Objects = 0, nil
			longer = r.appendTo(encoded, offset)
		}
		if len(longer) > limit {
			break
		}
		encoded, offset = longer, r.End
		rotations++
	}
	if rotations == 0 {
		return nil, 0
	}
	return encoded, rotations
}

func (r *Rotation) appendTo(b []byte, base int64) []byte {
	b = binary.AppendVarint(b, r.End-base)
	b = binary.AppendVarint(b, r.First-base)
	b = binary.AppendVarint(b, int64(len(r.Marks)))
	previous := Mark{Offset: base}
	for _, m := range r.Marks {
		b = binary.AppendVarint(b, m.Offset-previous.Offset)
		b = binary.AppendVarint(b, m.Clock-previous.Clock)
		previous = m
	}
	objects := r.Objects
	if r.Digest != 0 {
		objects = []Object{{r.Digest, r.First}, {r.Digest, r.First}}
	}
	b = binary.AppendVarint(b, int64(len(objects)))
	for _, o := range objects {
		b = binary.BigEndian.AppendUint32(b, o.Group)
		b = binary.AppendVarint(b, o.First-base)
		base = o.First
	}
	return b
}

var errInvalid = errors.New("the plan is damaged, or another connector or a newer release wrote it")

// Decode is the inverse of [Plan.Encode]. The result has at least one rotation, and the ends ascend.
func Decode(encoded []byte, offset int64) (Plan, error) {
	if len(encoded) == 0 || encoded[0] != version {
		return Plan{}, errInvalid
	}
	d := decoder{rest: encoded[1:]}
	p := Plan{Settings: d.hash()}
	for len(d.rest) > 0 {
		r := Rotation{End: offset + d.number(), First: offset + d.number()}
		mark := Mark{Offset: offset}
		for range d.count() {
			mark = Mark{Offset: mark.Offset + d.number(), Clock: mark.Clock + d.number()}
			r.Marks = append(r.Marks, mark)
		}
		object := Object{First: offset}
		for range d.count() {
			object = Object{Group: d.hash(), First: object.First + d.number()}
			d.invalid = d.invalid || object.First < offset || object.First >= r.End
			r.Objects = append(r.Objects, object)
		}
		if d.invalid || r.First < offset || r.First >= r.End {
			return Plan{}, errInvalid
		}
		if len(r.Objects) == 2 && r.Objects[0] == r.Objects[1] && r.Objects[0].First == r.First {
			r.Digest, r.Objects = r.Objects[0].Group, nil
		}
		p.Rotations, offset = append(p.Rotations, r), r.End
	}
	if len(p.Rotations) == 0 {
		return Plan{}, errInvalid
	}
	return p, nil
}

type decoder struct {
	rest    []byte
	invalid bool
}

func (d *decoder) number() int64 {
	v, n := binary.Varint(d.rest)
	if n <= 0 {
		d.rest, d.invalid = nil, true
		return 0
	}
	d.rest = d.rest[n:]
	return v
}

func (d *decoder) count() int64 {
	n := d.number()
	if n < 0 || n > int64(len(d.rest)) {
		d.rest, d.invalid = nil, true
		return 0
	}
	return n
}

func (d *decoder) hash() uint32 {
	if len(d.rest) < 4 {
		d.rest, d.invalid = nil, true
		return 0
	}
	h := binary.BigEndian.Uint32(d.rest)
	d.rest = d.rest[4:]
	return h
}
