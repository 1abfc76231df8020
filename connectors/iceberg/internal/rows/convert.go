package rows

import (
	"encoding/base64"
	"errors"
	"math"
	"math/big"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/google/uuid"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/connectors/internal/format"
	"github.com/troupeio/troupe/connectors/internal/logical"
	"github.com/troupeio/troupe/internal/scalar"
)

// The reasons why a value does not fit its column. They never quote the value.
var (
	errType    = errors.New("the value has another type")
	errRange   = errors.New("the value is out of range")
	errInexact = errors.New("the value would be rounded")
	errNull    = errors.New("the column is required, and the value is null or missing")
)

// converter converts values to primitive types, exactly or not at all.
type converter struct {
	json    *format.JSON // created on first use
	scratch []byte
	number  big.Int
}

// convert returns a value that is valid until the next call. v is not null, and s may be nil.
func (c *converter) convert(n *node, s *data.Schema, v data.Value) (out meta.Value, err error) {
	if v.Kind() == data.KindStruct && logical.IsVariableScale(v.Struct().Schema()) {
		if v, err = logical.FromVariableScale(v); err != nil {
			return out, err
		}
	}
	switch t := &n.Type; t.Kind {
	case meta.String:
		return c.toString(s, v)
	case meta.Int, meta.Long:
		return c.toInteger(t.Kind, v)
	case meta.Float:
		return toFloat(v, 32)
	case meta.Double:
		return toFloat(v, 64)
	case meta.Boolean:
		return toBoolean(v)
	case meta.Decimal:
		return c.toDecimal(t, v)
	case meta.UUID, meta.Fixed, meta.Binary:
		return toBytes(t, v)
	}
	return n.toTime(s, v)
}

func isInteger(v data.Value) bool { return v.Kind() >= data.KindInt8 && v.Kind() <= data.KindInt64 }

// floatAsDecimal returns the exact value of a float that is a long, and otherwise the value of its shortest text.
func floatAsDecimal(f float64, bits int) *data.Decimal {
	if f == math.Trunc(f) && math.Abs(f) < 1<<63 {
		return data.NewDecimal(int64(f), 0)
	}
	return logical.ParseDecimal(strconv.FormatFloat(f, 'e', -1, bits))
}

func decimalOf(v data.Value) (d *data.Decimal, err error) {
	switch v.Kind() {
	case data.KindInt8, data.KindInt16, data.KindInt32, data.KindInt64:
		d = data.NewDecimal(v.Int(), 0)
	case data.KindDecimal:
		d = v.Decimal()
	case data.KindString:
		d = logical.ParseDecimal(v.Str())
	case data.KindFloat32:
		d = floatAsDecimal(v.Float(), 32)
	case data.KindFloat64:
		d = floatAsDecimal(v.Float(), 64)
	}
	if d == nil {
		return nil, errors.New("the value is not a finite number")
	}
	return d, logical.CheckScale(d)
}

// rescale sets c.number to the unscaled value of a number at a scale.
func (c *converter) rescale(v data.Value, scale int) error {
	d, err := decimalOf(v)
	if err == nil && !scalar.ShiftBig(&c.number, d.Unscaled, scale-int(d.Scale)) {
		return errInexact
	}
	return err
}

func (c *converter) toInteger(k meta.Kind, v data.Value) (meta.Value, error) {
	n, fits := v.Int(), true
	if !isInteger(v) {
		if err := c.rescale(v, 0); err != nil {
			return meta.Value{}, err
		}
		n, fits = c.number.Int64(), c.number.IsInt64()
	}
	if !fits || n != int64(int32(n)) && k == meta.Int {
		return meta.Value{}, errRange
	}
	return meta.Integer(n), nil
}

func (c *converter) toDecimal(t *meta.Type, v data.Value) (meta.Value, error) {
	if err := c.rescale(v, t.Scale); err != nil {
		return meta.Value{}, err
	}
	if !meta.FitsPrecision(&c.number, t.Precision) {
		return meta.Value{}, errRange
	}
	c.scratch = (&data.Decimal{Unscaled: &c.number}).AppendUnscaled(c.scratch[:0])
	return meta.Bytes(c.scratch), nil
}

// toFloat accepts a number if the nearest float prints as the same number, as 0.1 does.
func toFloat(v data.Value, bits int) (meta.Value, error) {
	switch f, k := v.Float(), v.Kind(); {
	case math.IsNaN(f), v.Str() == "NaN":
		return meta.Floating(math.NaN()), nil
	case k == data.KindFloat32, k == data.KindFloat64 && (bits == 64 || float64(float32(f)) == f):
		return meta.Floating(f), nil
	case isInteger(v) && -1<<24 <= v.Int() && v.Int() <= 1<<24:
		return meta.Floating(float64(v.Int())), nil
	case v.Str() == "Infinity":
		return meta.Floating(math.Inf(1)), nil
	case v.Str() == "-Infinity":
		return meta.Floating(math.Inf(-1)), nil
	}
	d, err := decimalOf(v)
	if err != nil {
		return meta.Value{}, err
	}
	f, err := strconv.ParseFloat(d.String(), bits)
	if err != nil {
		return meta.Value{}, errRange
	}
	for _, places := range []int{-1, max(int(d.Scale), 0)} {
		if printed := logical.ParseDecimal(strconv.FormatFloat(f, 'f', places, bits)); printed != nil {
			if back, exact := logical.Rescale(printed, int(d.Scale)); exact && back.Unscaled.Cmp(d.Unscaled) == 0 {
				return meta.Floating(f), nil
			}
		}
	}
	return meta.Value{}, errInexact
}

func toBoolean(v data.Value) (meta.Value, error) {
	switch {
	case v.Kind() == data.KindBoolean:
		return meta.Integer(v.Int()), nil
	case strings.EqualFold(v.Str(), "true"):
		return meta.Integer(1), nil
	case strings.EqualFold(v.Str(), "false"):
		return meta.Integer(0), nil
	}
	return meta.Value{}, errType
}

func (c *converter) toString(s *data.Schema, v data.Value) (_ meta.Value, err error) {
	switch v.Kind() {
	case data.KindString:
		if !utf8.ValidString(v.Str()) {
			err = errors.New("the string is not valid UTF-8")
		}
		return meta.Bytes(v.Bytes()), err
	case data.KindBytes, data.KindDate:
		err = errType
	case data.KindDecimal:
		if err = logical.CheckScale(v.Decimal()); err == nil {
			c.scratch = append(c.scratch[:0], v.Decimal().PlainString()...)
		}
	case data.KindStruct, data.KindMap, data.KindArray:
		if c.json == nil {
			c.json = format.NewJSON(format.JSONOptions{KeepNulls: true})
		}
		c.scratch, err = c.json.AppendPlain(c.scratch[:0], s, v)
	default:
		c.scratch = v.AppendText(c.scratch[:0])
	}
	return meta.Bytes(c.scratch), err
}

func toBytes(t *meta.Type, v data.Value) (_ meta.Value, err error) {
	b := v.Bytes()
	switch {
	case v.Kind() == data.KindBytes:
	case v.Kind() != data.KindString:
		return meta.Value{}, errType
	case t.Kind == meta.UUID:
		id, err := uuid.Parse(v.Str())
		if b = id[:]; err != nil {
			return meta.Value{}, errors.New("the string is not a UUID")
		}
	default:
		if b, err = base64.StdEncoding.DecodeString(v.Str()); err != nil {
			return meta.Value{}, errors.New("the string is not base64")
		}
	}
	if t.Kind == meta.UUID && len(b) != len(uuid.Nil) || t.Kind == meta.Fixed && len(b) != t.Size {
		return meta.Value{}, errors.New("the value has another length")
	}
	return meta.Bytes(b), nil
}
