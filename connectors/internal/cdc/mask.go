package cdc

import (
	"cmp"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"hash"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// maskKind orders masks by how much they hide. Where several match a column, the first applies.
type maskKind uint8

const (
	maskConstant maskKind = iota
	maskHash
	maskTruncate
)

const longestMask = 1 << 20

// maskRule is one of the settings column.mask.* and column.truncate.*.
type maskRule struct {
	kind    maskKind
	columns Patterns
	length  int        // of maskTruncate
	stars   data.Value // of maskConstant

	newHash    func() hash.Hash
	salt       string
	serialized bool // version 1 hashes Java's serialization of the string
}

func parseMasks(config map[string]string) (rules []maskRule, _ error) {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(config)) {
		if !strings.HasPrefix(name, "column.mask.") && !strings.HasPrefix(name, "column.truncate.") ||
			strings.TrimSpace(config[name]) == "" {
			continue
		}
		rule, err := parseMask(name)
		if err == nil {
			rule.columns, err = ParsePatterns(config[name])
		}
		if err != nil {
			shown, _, _ := strings.Cut(name, ".with.salt.") // the salt is a secret
			problem := configdef.ErrorOn(shown, "Invalid setting %s: %v", shown, err)
			if errors.Is(err, errAlgorithm) {
				problem = configdef.NotBuilt(problem)
			}
			errs = append(errs, problem)
		}
		rules = append(rules, rule)
	}
	slices.SortStableFunc(rules, func(a, b maskRule) int { return cmp.Compare(a.kind, b.kind) })
	return rules, errors.Join(errs...)
}

var errAlgorithm = errors.New("the supported hash algorithms are MD5, SHA-1 and those of SHA-2")

func parseMask(name string) (maskRule, error) {
	if rest, ok := strings.CutPrefix(name, "column.mask.hash."); ok {
		rest, v2 := strings.CutPrefix(rest, "v2.")
		if algorithm, salt, _ := strings.Cut(rest, ".with.salt."); salt != "" {
			rule := maskRule{kind: maskHash, newHash: hashOf(algorithm), salt: salt, serialized: !v2}
			if rule.newHash == nil {
				return rule, errAlgorithm
			}
			return rule, nil
		}
	}
	length := func(prefix string) (int, bool) {
		rest, hasPrefix := strings.CutPrefix(name, prefix)
		rest, hasSuffix := strings.CutSuffix(rest, ".chars")
		n, err := strconv.Atoi(rest)
		return n, hasPrefix && hasSuffix && err == nil && n >= 0
	}
	if n, ok := length("column.mask.with."); ok && n <= longestMask {
		return maskRule{kind: maskConstant, stars: data.OfString(strings.Repeat("*", n))}, nil
	}
	if n, ok := length("column.truncate.to."); ok {
		return maskRule{kind: maskTruncate, length: n}, nil
	}
	return maskRule{}, errors.New("use column.mask.with.N.chars, column.truncate.to.N.chars or " +
		"column.mask.hash.v2.ALGORITHM.with.salt.SALT")
}

func hashOf(algorithm string) func() hash.Hash {
	return map[string]func() hash.Hash{
		"MD5": md5.New, "SHA": sha1.New, "SHA1": sha1.New, "SHA224": sha256.New224, "SHA256": sha256.New,
		"SHA384": sha512.New384, "SHA512": sha512.New, "SHA512/224": sha512.New512_224, "SHA512/256": sha512.New512_256,
	}[strings.ReplaceAll(strings.ToUpper(algorithm), "-", "")]
}

// maskOf returns the rule for a column's qualified name, or nil.
func (s *Settings) maskOf(column string) *maskRule {
	for i := range s.masks {
		if s.masks[i].columns.Match(column) {
			return &s.masks[i]
		}
	}
	return nil
}

// reportUnmasked reports the columns whose values reach Kafka although a mask or a hash matches them.
func (t *Table) reportUnmasked() {
	var risks []connectors.Finding
	for i := range t.Columns {
		c := &t.Columns[i]
		mask := t.settings.maskOf(t.qualified(c))
		if mask == nil || mask.kind == maskTruncate || !t.needed[i] {
			continue
		}
		f := connectors.Finding{Code: finding.ColumnNotMasked, Subject: t.qualified(c)}
		switch {
		case slices.Contains(t.Key, i):
			f.Message = "Column " + f.Subject + " is not masked in the record key, because masks apply only " +
				"to the value."
			f.Cure = advice.Edit("Choose another key with message.key.columns.", "message.key.columns")
		case !mask.fits(c):
			f.Message = "Column " + f.Subject + " is not masked, because its type " + c.TypeName +
				" is not a character type."
			f.Cure = advice.Edit("Omit it with column.exclude.list.", "column.exclude.list")
		default:
			continue
		}
		risks = append(risks, f)
	}
	t.settings.SetRisks("masks of "+t.name, risks...)
}

// fits reports whether the rule can change the values of a column. As in Debezium, masks and hashes need a character
// type, and truncation takes any string or plain bytes.
func (m *maskRule) fits(c *Column) bool {
	if m.kind != maskTruncate {
		return c.Text && c.Schema.Type() == data.String
	}
	return m.shortens(c) && (c.Schema.Type() == data.String || c.Schema.Type() == data.Bytes && c.Schema.Name() == "")
}

// shortens reports whether a column's declared length exceeds the truncation's length.
func (m *maskRule) shortens(c *Column) bool { return !c.HasLength || c.Length > m.length }

// parameter returns the schema parameter that marks the column, if any.
func (m *maskRule) parameter(c *Column) (p data.Param, ok bool) {
	if m.kind == maskTruncate {
		return data.Param{Key: "truncateLength", Value: strconv.Itoa(m.length)}, m.shortens(c)
	}
	return data.Param{Key: "masked", Value: "true"}, m.kind == maskConstant || m.fits(c)
}

func (m *maskRule) apply(a *Arena, c *Column, v data.Value) data.Value {
	switch {
	case m.kind == maskConstant:
		return m.stars
	case v.IsNull() || v == c.Unavailable:
		return v
	case m.kind == maskTruncate && v.Kind() == data.KindBytes:
		return data.OfBytes(v.Bytes()[:min(len(v.Bytes()), m.length)])
	case m.kind == maskTruncate:
		return data.OfString(truncate(v.Str(), m.length))
	}
	h := m.newHash()
	_, _ = io.WriteString(h, m.salt)
	if m.serialized {
		h.Write(serialize(v.Str()))
	} else {
		h.Write(v.Bytes())
	}
	var sum [sha512.Size]byte
	text := a.Bytes(2 * h.Size())
	hex.Encode(text, h.Sum(sum[:0]))
	if c.HasLength && c.Length > 0 {
		text = text[:min(len(text), c.Length)]
	}
	return data.OfText(text)
}

// truncate cuts text to n UTF-16 units, and never within a character.
func truncate(text string, n int) string {
	if len(text) <= n {
		return text
	}
	for i, r := range text {
		if n -= utf16.RuneLen(r); n < 0 {
			return text[:i]
		}
	}
	return text
}

// serialize returns the bytes that Java's ObjectOutputStream writes for a string.
func serialize(text string) []byte {
	body := make([]byte, 0, len(text))
	for _, c := range utf16.Encode([]rune(text)) { // modified UTF-8
		switch {
		case c > 0 && c < 0x80:
			body = append(body, byte(c))
		case c < 0x800:
			body = append(body, 0xc0|byte(c>>6), 0x80|byte(c&0x3f))
		default:
			body = append(body, 0xe0|byte(c>>12), 0x80|byte(c>>6&0x3f), 0x80|byte(c&0x3f))
		}
	}
	out := []byte{0xac, 0xed, 0, 5}
	if len(body) <= math.MaxUint16 {
		out = binary.BigEndian.AppendUint16(append(out, 0x74), uint16(len(body)))
	} else {
		out = binary.BigEndian.AppendUint64(append(out, 0x7c), uint64(len(body)))
	}
	return append(out, body...)
}
