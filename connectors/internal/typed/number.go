package typed

import (
	"math/big"
	"strconv"
	"strings"
	"unicode"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/scalar"
)

// plainInt reads digits with or without a sign, up to 18 of them.
func plainInt(b []byte) (n int64, ok bool) {
	digits := b
	if b[0] == '-' || b[0] == '+' {
		digits = b[1:]
	}
	if len(digits) == 0 || len(digits) > 18 {
		return 0, false
	}
	for _, c := range digits {
		if c -= '0'; c > 9 {
			return 0, false
		}
		n = n*10 + int64(c)
	}
	if b[0] == '-' {
		n = -n
	}
	return n, true
}

// plainDecimal is plainInt for digits with a point: it returns the unscaled value. It
// leaves to others what has more places than the scale, or too many digits.
func plainDecimal(b []byte, t *Type) (n int64, ok bool) {
	width := len(b)
	if b[0] == '-' || b[0] == '+' {
		width--
	}
	d, ok := scalar.ScanDigits(b)
	if !ok || d.Places > t.scale || width+t.scale-d.Places > scalar.MaxPow10 {
		return 0, false
	}
	n, ok = d.Unscaled(t.scale)
	return n, ok && (t.digits <= 0 || t.digits >= scalar.MaxPow10 || max(n, -n) < scalar.Pow10(t.digits))
}

// number is what the text of a number says, in digits alone.
type number struct {
	sign, whole, frac string
	exponent          string // with its E
}

// number takes the text of a number apart.
func (f *Forms) number(t *Type, s string) (n number, err error) {
	body, sign, ok := cutSign(s)
	n.sign = sign
	if i := strings.LastIndexAny(body, "eE"); i > 0 {
		if _, err := strconv.Atoi(body[i+1:]); err != nil {
			return n, t.noNumber(s)
		}
		body, n.exponent = body[:i], body[i:]
	}
	if !ok || !strings.ContainsAny(body, "0123456789") || strings.ContainsFunc(body, func(r rune) bool { return !isDigit(r) && !isMark(r) }) {
		return n, t.noNumber(s)
	}
	point, sure := f.point(t, body, n.exponent != "")
	if !sure {
		whole, frac, _ := strings.Cut(body, string(point))
		return n, t.unclear(s, `it is %s if %q is "%c", and %s if it is "%c"`, sign+whole+frac, separatorKey, '.'+','-point, sign+whole+"."+frac, point)
	}
	t.comma = t.comma || point == ','
	whole, frac, _ := strings.Cut(body, string(point))
	n.frac = frac
	if n.whole, ok = ungroup(whole); ok && !strings.ContainsFunc(frac, func(r rune) bool { return !isDigit(r) }) {
		return n, nil
	}
	if f.separator != 0 {
		return n, t.bad(s, `with "%c" as %q it has no groups of three digits`, f.separator, separatorKey)
	}
	return n, t.bad(s, "what stands between its digits makes no groups of three")
}

func isDigit(r rune) bool { return r >= '0' && r <= '9' }

// isMark reports whether r can stand between the digits of a number.
func isMark(r rune) bool {
	return r == '.' || r == ',' || r == '\'' || r == '’' || unicode.IsSpace(r)
}

// cutSign takes off the sign: in front or, as SAP writes it, behind; a minus of another
// kind than ASCII's; or the parentheses of accounts.
func cutSign(s string) (rest, sign string, ok bool) {
	if inner, found := strings.CutPrefix(s, "("); found {
		inner, found = strings.CutSuffix(inner, ")")
		return strings.TrimSpace(inner), "-", found
	}
	if rest, found := strings.CutPrefix(s, "+"); found {
		return rest, "", true
	}
	for _, minus := range []string{"-", "−", "–"} {
		rest, found := strings.CutPrefix(s, minus)
		if !found {
			rest, found = strings.CutSuffix(s, minus)
		}
		if found {
			return strings.TrimSpace(rest), "-", true
		}
	}
	return s, "", true
}

// hasComma reports whether a point need not be that of a decimal.
func (f *Forms) hasComma(t *Type) bool { return f.separator == ',' || f.separator == 0 && t.comma }

// point finds out which character the decimal point is. If sure is false it can also be
// the other one: 1,234 is a thousand or one.
func (f *Forms) point(t *Type, s string, exponent bool) (point rune, sure bool) {
	dots, commas := strings.Count(s, "."), strings.Count(s, ",")
	switch last := strings.LastIndexAny(s, ".,"); {
	case f.separator != 0:
		return f.separator, true
	case last < 0:
		return '.', true
	case dots > 0 && commas > 0:
		return rune(s[last]), true
	case dots > 1:
		return ',', true
	case commas > 1:
		return '.', true
	case s[last] == '.' && t.kind != intKind && !t.comma: // how programs write them
		return '.', true
	default:
		thousand := !exponent && last > 0 && last <= 3 && s[0] != '0' && len(s)-last == 4
		return rune(s[last]), !thousand
	}
}

// ungroup removes what stands between groups of three digits, or between India's: 12,34,567.
func ungroup(s string) (digits string, ok bool) {
	at := strings.IndexFunc(s, func(r rune) bool { return !isDigit(r) })
	if at < 0 {
		return s, true
	}
	var mark rune
	for _, mark = range s[at:] {
		break
	}
	groups := strings.Split(s, string(mark))
	inner := 3
	if mark == ',' && len(groups) > 2 && len(groups[1]) == 2 {
		inner = 2
	}
	for i, g := range groups {
		size := inner
		if i == len(groups)-1 {
			size = 3
		}
		if strings.ContainsFunc(g, func(r rune) bool { return !isDigit(r) }) || len(g) != size && (i > 0 || len(g) > size || g == "") {
			return "", false
		}
	}
	return strings.Join(groups, ""), true
}

func (t *Type) noNumber(s string) error {
	switch {
	case strings.HasSuffix(s, "%"):
		return t.bad(s, "a percentage can be meant as a fraction or not; have it written without the sign, or declare the column as string")
	case strings.ContainsFunc(s, func(r rune) bool { return unicode.Is(unicode.Sc, r) }):
		return t.bad(s, "it has a currency sign; have it written without, or declare the column as string")
	}
	return t.bad(s, "%s", why(s))
}

// rounded is the error of an exponent where every digit counts.
func (t *Type) rounded(s string) error {
	return t.bad(s, "Excel and others round numbers that they write with an exponent; have it written in plain digits (in Excel the cell format 0), or declare the column as float64")
}

func (f *Forms) integer(t *Type, s string) (data.Value, error) {
	n, err := f.number(t, s)
	if err != nil {
		return data.Null, err
	}
	if n.exponent != "" && !n.isZero() {
		return data.Null, t.rounded(s)
	}
	return t.integerOf(s, n)
}

func (n *number) isZero() bool { return strings.Trim(n.whole+n.frac, "0") == "" }

func (t *Type) integerOf(s string, n number) (data.Value, error) {
	if strings.Trim(n.frac, "0") != "" {
		return data.Null, t.bad(s, "it has decimal places; declare the column as decimal(%d) or float64", len(n.frac))
	}
	v, err := strconv.ParseInt(n.sign+"0"+n.whole, 10, t.bits)
	if err != nil {
		return data.Null, t.bad(s, "it is out of range; declare the column as a larger type, such as int64 or decimal(0)")
	}
	return t.ofInt(v), nil
}

func (f *Forms) float(t *Type, s string) (data.Value, error) {
	// What Go and Java agree on: decimal digits, NaN, Infinity.
	v, err := strconv.ParseFloat(s, t.bits)
	if err != nil || strings.ContainsAny(s, "xXpP_") || f.hasComma(t) && strings.Contains(s, ".") {
		n, bad := f.number(t, s)
		if bad != nil {
			return data.Null, bad
		}
		v, err = strconv.ParseFloat(n.sign+n.whole+"."+n.frac+n.exponent, t.bits)
	}
	if err != nil {
		return data.Null, t.bad(s, "it is out of range")
	}
	if t.bits == 32 {
		return data.OfFloat32(float32(v)), nil
	}
	return data.OfFloat64(v), nil
}

func (f *Forms) decimal(t *Type, s string) (data.Value, error) {
	n, err := f.number(t, s)
	if err != nil {
		return data.Null, err
	}
	if n.exponent != "" && !n.isZero() {
		return data.Null, t.rounded(s)
	}
	if f.separator == 0 && t.scale < 3 && len(n.frac) == 3 && len(n.whole) <= 3 && !strings.HasSuffix(n.frac, "0") {
		return data.Null, t.bad(s, "it has more than %d decimal places; if it means %s, set %q to \",\"", t.scale, n.sign+n.whole+n.frac, separatorKey)
	}
	return t.decimalOf(s, n)
}

// decimalOf doesn't round: more places than the scale are an error, unless they are zeros.
func (t *Type) decimalOf(s string, n number) (data.Value, error) {
	frac := strings.TrimRight(n.frac, "0")
	switch {
	case len(frac) > t.scale:
		return data.Null, t.bad(s, "it has more than %d decimal places", t.scale)
	case len(n.whole) > maxDigits:
		return data.Null, t.bad(s, "it has more than %d digits", maxDigits)
	}
	u, _ := new(big.Int).SetString(n.sign+"0"+n.whole+frac+strings.Repeat("0", t.scale-len(frac)), 10)
	if t.digits > 0 && len(new(big.Int).Abs(u).String()) > t.digits {
		return data.Null, t.bad(s, "it has more than %d digits", t.digits)
	}
	return data.OfDecimal(&data.Decimal{Unscaled: u, Scale: int32(t.scale)}), nil
}
