package peek

import (
	"math/big"

	"github.com/troupeio/troupe/codec/data"
)

// unsigned returns v with the written values of Protobuf's uint64 and fixed64. The converter reads them as INT64,
// which is negative from 2^63. The result is only for display: it no longer fits s.
func unsigned(v data.Value, s *data.Schema) data.Value {
	if s == nil {
		return v
	}
	var members []data.Value
	switch v.Kind() {
	case data.KindInt64:
		if kind, _ := s.Param("io.confluent.connect.protobuf.Type"); kind == "uint64" || kind == "fixed64" {
			return data.OfDecimal(&data.Decimal{Unscaled: new(big.Int).SetUint64(uint64(v.Int()))})
		}
	case data.KindArray:
		for _, element := range v.Elems() {
			members = append(members, unsigned(element, s.ValueSchema()))
		}
		return data.OfArray(members)
	case data.KindStruct:
		for i, f := range v.Struct().Schema().Fields() {
			members = append(members, unsigned(v.Struct().At(i), f.Schema))
		}
		return data.OfStruct(data.NewStruct(v.Struct().Schema(), members))
	case data.KindMap:
		var m data.MapBuilder
		for _, e := range v.Map().Entries() {
			m.Put(unsigned(e.Key, s.KeySchema()), unsigned(e.Value, s.ValueSchema()))
		}
		return data.OfMap(m.Build())
	}
	return v
}
