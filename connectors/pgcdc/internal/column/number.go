package column

import (
	"bytes"
	"errors"
	"math"
	"strconv"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/cdc"
)

func convertBool(_ *cdc.Arena, text []byte) (data.Value, error) {
	switch string(text) {
	case "t", "true", "1":
		return data.OfBool(true), nil
	case "f", "false", "0":
		return data.OfBool(false), nil
	}
	return data.Null, errSyntax
}

// parseInt reads a signed integer of at most limit, and at least -limit-1.
func parseInt(text []byte, limit uint64) (int64, error) {
	negative := len(text) > 0 && text[0] == '-'
	if negative {
		text, limit = text[1:], limit+1
	}
	if len(text) == 0 || len(text) > 19 {
		return 0, errSyntax
	}
	var n uint64
	for _, c := range text {
		if c -= '0'; c > 9 {
			return 0, errSyntax
		}
		n = n*10 + uint64(c)
	}
	if n > limit {
		return 0, errRange
	}
	if negative {
		return -int64(n), nil
	}
	return int64(n), nil
}

func convertInt16(_ *cdc.Arena, text []byte) (data.Value, error) {
	n, err := parseInt(text, math.MaxInt16)
	return data.OfInt16(int16(n)), err
}

func convertInt32(_ *cdc.Arena, text []byte) (data.Value, error) {
	n, err := parseInt(text, math.MaxInt32)
	return data.OfInt32(int32(n)), err
}

func convertInt64(_ *cdc.Arena, text []byte) (data.Value, error) {
	n, err := parseInt(text, math.MaxInt64)
	return data.OfInt64(n), err
}

func parseFloat(text []byte, size int) (float64, error) {
	f, err := strconv.ParseFloat(string(text), size)
	switch {
	case err == nil:
		return f, nil
	case errors.Is(err, strconv.ErrRange):
		return 0, errRange
	}
	return 0, errSyntax
}

func convertFloat32(_ *cdc.Arena, text []byte) (data.Value, error) {
	f, err := parseFloat(text, 32)
	return data.OfFloat32(float32(f)), err
}

func convertFloat64(_ *cdc.Arena, text []byte) (data.Value, error) {
	f, err := parseFloat(text, 64)
	return data.OfFloat64(f), err
}

var errNotFinite = errors.New("a Decimal cannot hold NaN or infinity; decimal.handling.mode=string or double can")

// special returns Debezium's name of NaN or an infinity, and "" for other text.
func special(text []byte) string {
	switch string(text) {
	case "NaN":
		return "NAN"
	case "Infinity":
		return "POSITIVE_INFINITY"
	case "-Infinity":
		return "NEGATIVE_INFINITY"
	}
	return ""
}

// numericModifier decodes the modifier of numeric(precision, scale). The scale has 11 bits and a sign.
func numericModifier(modifier int32) (precision, scale int32) {
	return (modifier - 4) >> 16 & 0xffff, ((modifier-4)&0x7ff ^ 1024) - 1024
}

func (o *Options) numeric(modifier int32) Converter {
	if modifier >= 4 {
		precision, scale := numericModifier(modifier)
		return o.decimal(scale, data.Param{Key: "connect.decimal.precision", Value: strconv.Itoa(int(precision))}).
			withDefaults("0")
	}
	if o.Decimal == cdc.DecimalPrecise {
		return variableScale()
	}
	return o.decimal(-1).withDefaults("0") // the other modes keep the server's digits at a negative scale
}

func (o *Options) decimal(scale int32, params ...data.Param) Converter {
	switch o.Decimal {
	case cdc.DecimalDouble:
		return Converter{Schema: data.Float64Schema, Convert: convertFloat64}
	case cdc.DecimalString:
		return Converter{Schema: data.StringSchema, Convert: func(a *cdc.Arena, text []byte) (data.Value, error) {
			return decimalString(a, text, scale)
		}}
	}
	return Converter{Schema: data.NewDecimalSchema(scale).Params(params).MustBuild(),
		Convert: func(a *cdc.Arena, text []byte) (data.Value, error) { return parseDecimal(a, text, scale) }}
}

func parseDecimal(a *cdc.Arena, text []byte, scale int32) (data.Value, error) {
	if v, ok := a.ParseDecimal(text, scale); ok {
		return v, nil
	}
	if special(text) != "" {
		return data.Null, errNotFinite
	}
	return data.Null, errSyntax
}

// fractionDigits returns the number of digits behind the point.
func fractionDigits(text []byte) int32 {
	if point := bytes.IndexByte(text, '.'); point >= 0 {
		return int32(len(text) - point - 1)
	}
	return 0
}

func decimalString(a *cdc.Arena, text []byte, scale int32) (data.Value, error) {
	if name := special(text); name != "" {
		return data.OfString(name), nil
	}
	if scale < 0 || fractionDigits(text) == scale {
		return a.Text(text), nil
	}
	v, err := parseDecimal(a, text, scale)
	if err != nil {
		return data.Null, err
	}
	digits, negative := strings.CutPrefix(v.Decimal().Unscaled.String(), "-")
	return a.Text(appendScaled(nil, []byte(digits), negative, int(scale))), nil
}

// appendScaled appends digits × 10^-scale.
func appendScaled(dst, digits []byte, negative bool, scale int) []byte {
	if negative {
		dst = append(dst, '-')
	}
	whole := max(len(digits)-scale, 0)
	if dst = append(dst, digits[:whole]...); whole == 0 {
		dst = append(dst, '0')
	}
	if scale == 0 {
		return dst
	}
	dst = append(dst, '.')
	for range scale - len(digits) {
		dst = append(dst, '0')
	}
	return append(dst, digits[whole:]...)
}

func variableScale() Converter {
	schema := cdc.Named(data.Struct, "data.VariableScaleDecimal").Doc("Variable scaled decimal").
		Field("scale", data.Int32Schema).Field("value", data.BytesSchema).MustBuild()
	return Converter{Schema: schema, Convert: func(a *cdc.Arena, text []byte) (data.Value, error) {
		if fractionDigits(text) > 0 {
			text = bytes.TrimRight(text, "0")
		}
		scale := fractionDigits(text)
		v, err := parseDecimal(a, text, scale)
		if err != nil {
			return data.Null, err
		}
		d := v.Decimal()
		unscaled := d.AppendUnscaled(a.Bytes(d.Unscaled.BitLen()/8 + 1)[:0])
		st, slots := a.Struct(schema)
		slots[0], slots[1] = data.OfInt32(scale), data.OfBytes(unscaled)
		return data.OfStruct(st), nil
	}}
}

// money reads only the digits and the sign, so that it works in every locale.
func (o *Options) money(printedScale int32) Converter {
	c := o.decimal(o.MoneyDigits)
	convert := c.Convert
	c.Convert = func(a *cdc.Arena, text []byte) (data.Value, error) {
		var buffer [24]byte
		digits := buffer[:0]
		for _, b := range text {
			if b-'0' <= 9 {
				digits = append(digits, b)
			}
		}
		if len(digits) == 0 {
			return data.Null, errSyntax
		}
		plain := a.Bytes(len(digits) + int(printedScale) + 3)[:0]
		return convert(a, appendScaled(plain, digits, bytes.ContainsAny(text, "-("), int(printedScale)))
	}
	return c
}
