package transforms

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/codec/javatext"
)

// hashCode returns the hash code of a value's Java object. Bytes count as a ByteBuffer, which Debezium uses for binary
// columns. A struct's code differs between runs of a JVM, so it counts as the list of its values.
func hashCode(v data.Value) (h uint32) {
	fold := func(n uint64) uint32 { return uint32(n ^ n>>32) }
	switch v.Kind() {
	case data.KindInt8, data.KindInt16, data.KindInt32:
		return uint32(v.Int())
	case data.KindInt64, data.KindDate:
		return fold(uint64(v.Int()))
	case data.KindFloat32:
		return math.Float32bits(float32(v.Float()))
	case data.KindFloat64:
		if math.IsNaN(v.Float()) {
			return 0x7ff80000
		}
		return fold(math.Float64bits(v.Float()))
	case data.KindBoolean:
		if v.Bool() {
			return 1231
		}
		return 1237
	case data.KindString:
		return javatext.HashCode(v.Str())
	case data.KindBytes:
		h = 1
		for _, b := range slices.Backward(v.Bytes()) {
			h = 31*h + uint32(int8(b))
		}
	case data.KindDecimal:
		n := v.Decimal().Unscaled
		for word := range slices.Chunk(n.FillBytes(make([]byte, (n.BitLen()+31)/32*4)), 4) {
			h = 31*h + binary.BigEndian.Uint32(word)
		}
		return 31*h*uint32(n.Sign()) + uint32(v.Decimal().Scale)
	case data.KindArray:
		h = 1
		for _, element := range v.Elems() {
			h = 31*h + hashCode(element)
		}
	case data.KindMap:
		for i := range v.Map().Len() {
			h += hashCode(v.Map().KeyAt(i)) ^ hashCode(v.Map().At(i))
		}
	case data.KindStruct:
		return hashCode(data.OfArray(v.Struct().Values()))
	}
	return h
}

// murmurCode returns Debezium's murmur hash: of a string's bytes, and of any other value's hash code.
func murmurCode(v data.Value) uint32 {
	if v.Kind() == data.KindString {
		return draftMurmur([]byte(v.Str()))
	}
	return draftMurmur(binary.LittleEndian.AppendUint32(nil, hashCode(v)))
}

// draftMurmur returns the first 32 bits of the 2010 draft of MurmurHash3 x64, with the seed 9001 and with Java's signed
// bytes in a partial block. Libraries have only the final algorithm, whose results differ.
func draftMurmur(input []byte) uint32 {
	const seed = 9001
	var a, b uint64 = 0x9368e53c2f6af274 ^ seed, 0x586dcd208f7cd3fd ^ seed
	var p, q uint64 = 0x87c37b91114253d5, 0x4cf5ad432745937f
	for block := range slices.Chunk(input, 16) {
		var words [2]uint64
		for i, c := range block {
			wide := uint64(c)
			if len(block) < 16 {
				wide = uint64(int8(c))
			}
			words[i/8] ^= wide << (i % 8 * 8)
		}
		a = (a ^ bits.RotateLeft64(words[0]*p, 23)*q) + b
		b = (bits.RotateLeft64(b, 41) ^ bits.RotateLeft64(words[1]*q, 23)*p) + a
		a, b = a*3+0x52dce729, b*3+0x38495ab5
		p, q = p*5+0x7b7d159c, q*5+0x6bce6396
	}
	avalanche := func(n uint64) uint64 {
		n = (n ^ n>>33) * 0xff51afd7ed558ccd
		n = (n ^ n>>33) * 0xc4ceb9fe1a85ec53
		return n ^ n>>33
	}
	b ^= uint64(len(input))
	return uint32((avalanche(a+b) + avalanche(a+2*b)) >> 32)
}
