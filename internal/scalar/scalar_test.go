package scalar

import (
	"bytes"
	"math"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/troupeio/troupe/codec/data"
)

// times returns r × 10^exponent.
func times(r *big.Rat, exponent int) *big.Rat {
	power, _ := new(big.Rat).SetString("1e" + strconv.Itoa(exponent))
	return power.Mul(power, r)
}

func truncated(r *big.Rat) *big.Int { return new(big.Int).Quo(r.Num(), r.Denom()) }

var integers = rapid.Map(rapid.StringMatching(`-?[0-9]{1,30}5?0{0,20}`), func(text string) *big.Int {
	n, _ := new(big.Int).SetString(text, 10)
	return n
})

func TestShift(t *testing.T) {
	numbers := []int64{0, math.MaxInt64, math.MinInt64}
	for e := range MaxPow10 + 1 {
		for _, n := range []int64{Pow10(e), Pow10(e) + 1, math.MaxInt64 / Pow10(e), math.MaxInt64/Pow10(e) + 1} {
			numbers = append(numbers, n, -n)
		}
	}
	for _, n := range numbers {
		for exponent := -21; exponent <= 21; exponent++ {
			want := times(big.NewRat(n, 1), exponent)
			got, ok := Shift(n, exponent)
			if ok != (want.IsInt() && want.Num().IsInt64()) || ok && got != want.Num().Int64() {
				t.Errorf("Shift(%d, %d) = %d, %v; the product is %v", n, exponent, got, ok, want)
			}
		}
	}
}

func TestShiftBigAndRoundBig(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := integers.Draw(t, "n")
		for exponent := -55; exponent <= 21; exponent++ {
			want := times(new(big.Rat).SetInt(n), exponent)
			z := new(big.Int).Set(n)
			if exact := ShiftBig(z, z, exponent); exact != want.IsInt() || z.Cmp(truncated(want)) != 0 {
				t.Fatalf("ShiftBig(%v, %d) = %v, %v", n, exponent, z, exact)
			}
			rounded, _ := new(big.Int).SetString(want.FloatString(0), 10) // rounds halves away from zero
			if RoundBig(z, z.Set(n), exponent); z.Cmp(rounded) != 0 {
				t.Fatalf("RoundBig(%v, %d) = %v, want %v", n, exponent, z, rounded)
			}
		}
	})
}

func FuzzScanDigits(f *testing.F) {
	for _, text := range []string{"", ".", "-", "-.", "+.5", "5.", "-12.50", "1.2.3", "1e3", "--1", "1-", " 1", "٣",
		"1_0", "9223372036854775799", "9223372036854775808", "-18446744073709551616.1", "0000000000000000000001.10"} {
		f.Add(text, int8(1))
	}
	plain := regexp.MustCompile(`^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)$`)
	f.Fuzz(func(t *testing.T, text string, scale int8) {
		d, ok := ScanDigits([]byte(text))
		if ok != plain.MatchString(text) {
			t.Fatalf("%q is accepted: %v", text, ok)
		}
		if !ok {
			return
		}
		exact, _ := new(big.Rat).SetString(text)
		_, fraction, _ := strings.Cut(text, ".")
		digits := d.Big([]byte(text))
		if d.Places != len(fraction) || digits.Cmp(times(exact, d.Places).Num()) != 0 {
			t.Fatalf("%q has the digits %v and %d places", text, digits, d.Places)
		}
		want := times(exact, int(scale))
		fits := want.IsInt() && want.Num().IsInt64()
		n, ok := d.Unscaled(int(scale))
		if ok && (!fits || n != want.Num().Int64()) || !ok && fits && digits.BitLen() < 63 {
			t.Fatalf("%q at scale %d is %d, %v", text, scale, n, ok)
		}
	})
}

func TestDecimalToInt64(t *testing.T) {
	for _, row := range []struct {
		d    *data.Decimal
		want int64
	}{
		{data.NewDecimal(-199, 2), -1}, {data.NewDecimal(5, -3), 5000}, {data.NewDecimal(5, 400), 0},
		{data.NewDecimal(math.MaxInt64, -1), -10}, {data.NewDecimal(7, -64), 0},
		{data.NewDecimal(7, math.MinInt32), 0}, {data.NewDecimal(7, math.MaxInt32), 0},
	} {
		if got := DecimalToInt64(row.d); got != row.want {
			t.Errorf("%v: got %d, want %d", row.d, got, row.want)
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		d := &data.Decimal{Unscaled: integers.Draw(t, "n"), Scale: rapid.Int32Range(-70, 70).Draw(t, "scale")}
		want := truncated(times(new(big.Rat).SetInt(d.Unscaled), -int(d.Scale)))
		want.Mod(want, new(big.Int).Lsh(big.NewInt(1), 64))
		if got := DecimalToInt64(d); uint64(got) != want.Uint64() {
			t.Fatalf("%v: got %d, want %d", d, got, int64(want.Uint64()))
		}
	})
}

func TestFloatsNarrow(t *testing.T) {
	for _, row := range []struct {
		f      float64
		want64 int64
		want32 int32
	}{
		{math.NaN(), 0, 0}, {-1.9, -1, -1}, {1.9, 1, 1}, {1 << 31, 1 << 31, math.MaxInt32},
		{-1<<31 - 1, -1<<31 - 1, math.MinInt32}, {1 << 63, math.MaxInt64, math.MaxInt32},
		{math.Inf(1), math.MaxInt64, math.MaxInt32}, {math.Inf(-1), math.MinInt64, math.MinInt32},
	} {
		if got64, got32 := FloatToInt64(row.f), FloatToInt32(row.f); got64 != row.want64 || got32 != row.want32 {
			t.Errorf("%v: got %d and %d, want %d and %d", row.f, got64, got32, row.want64, row.want32)
		}
	}
}

func TestChunksKeepValuesApart(t *testing.T) {
	var c Chunks
	var got, want []data.Value
	for i := range 2000 {
		text := bytes.Repeat([]byte{byte(i)}, i*i%5000)
		n := []int64{0, int64(i), -int64(i), math.MinInt64, math.MaxInt64}[i%5]
		got = append(got, c.Text(text), c.Decimal(n, int32(i)))
		want = append(want, data.OfString(string(text)), data.OfDecimal(data.NewDecimal(n, int32(i))))
		clear(text)
		if b := c.Bytes(3); cap(b) != 3 || string(b) != "\x00\x00\x00" {
			t.Fatalf("Bytes(3) = %v with capacity %d", b, cap(b))
		}
	}
	for i := range want {
		if !got[i].Equal(want[i]) {
			t.Fatalf("value %d has changed", i)
		}
	}
	text := []byte("-12.50")
	if allocs := testing.AllocsPerRun(1000, func() {
		d, _ := ScanDigits(text)
		n, _ := d.Unscaled(4)
		got[0], got[1] = c.Text(text), c.Decimal(n, 4)
	}); allocs != 0 {
		t.Errorf("a row takes %v allocations", allocs)
	}
}
