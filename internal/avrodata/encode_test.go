package avrodata

import (
	"bytes"
	"encoding/binary"
	"math/big"
	"testing"

	"github.com/troupeio/troupe/codec/data"
)

func TestDecimalsOfEveryLengthFollowTheirSize(t *testing.T) {
	var o Options
	s := data.NewDecimalSchema(0).MustBuild()
	a, err := o.AvroSchema(s)
	if err != nil {
		t.Fatal(err)
	}
	e, err := o.EncoderFor(s, a)
	if err != nil {
		t.Fatal(err)
	}
	for _, size := range []int{1, 8, 9, 63, 64, 65, 8191, 8192} {
		unscaled := bytes.Repeat([]byte{0x12}, size)
		want := append(binary.AppendVarint([]byte("before"), int64(size)), unscaled...)
		got, err := e.Append([]byte("before"), data.OfDecimal(&data.Decimal{Unscaled: new(big.Int).SetBytes(unscaled)}))
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("a decimal of %d bytes becomes %.16x..., %v", size, got, err)
		}
	}
}
