package preview

import (
	"strings"
	"unicode/utf8"
)

// schema is the part of JsonConverter's schema that tells maps, whose keys are data, from structs.
type schema struct {
	Type   string    `json:"type"`
	Field  string    `json:"field"`
	Fields []*schema `json:"fields"`
	Items  *schema   `json:"items"`
	Values *schema   `json:"values"`
}

// member returns the schema of an object's member or an array's element, or nil if it is unknown.
func (s *schema) member(name string) *schema {
	switch {
	case s == nil:
		return nil
	case s.Type == "map":
		return s.Values
	case s.Type == "array":
		return s.Items
	}
	for _, f := range s.Fields {
		if f != nil && f.Field == name {
			return f
		}
	}
	return nil
}

// keeps reports whether the name of an object's member is a field name.
func (s *schema) keeps(name string) bool {
	if s == nil {
		return isFieldName(name)
	}
	return s.Type == "struct" && s.member(name) != nil
}

// container is an open object or array.
type container struct {
	object bool
	schema *schema
}

// maskJSON masks the values of a JSON text and keeps its field names. It is a lexer and not a parser, because the
// text of a failed record is often invalid, and an excerpt may be cut. It stops after limit bytes.
func maskJSON(b []byte, next *schema, limit int) string {
	var out strings.Builder
	var open []container
	nameDue := false // after the { of an object, or one of its commas
	for text := string(b); text != "" && out.Len() <= limit; {
		token := nextToken(text)
		text = text[len(token):]
		switch c := token[0]; c {
		case ' ', '\t', '\r', '\n':
			out.WriteByte(' ')
			continue
		case '{', '[':
			open = append(open, container{c == '{', next})
			out.WriteByte(c)
		case '}', ']':
			open = open[:max(0, len(open)-1)]
			out.WriteByte(c)
		case '"':
			name := strings.Trim(token, `"`)
			isName := nameDue && strings.HasPrefix(strings.TrimLeft(text, " \t\r\n"), ":")
			if isName {
				next = open[len(open)-1].schema.member(name)
			}
			if isName && open[len(open)-1].schema.keeps(name) {
				out.WriteString(token)
			} else {
				out.WriteString(maskString(token))
			}
		default:
			out.WriteString(maskLiteral(token))
		}
		nameDue = false
		if len(open) > 0 && strings.Contains("{[,", token) {
			if top := open[len(open)-1]; top.object {
				nameDue = true
			} else {
				next = top.schema.member("")
			}
		}
	}
	return out.String()
}

// nextToken returns the start of a text that is not empty: a string, white space, a separator or a literal.
func nextToken(text string) string {
	const space, separators = " \t\r\n", "{}[],:"
	switch {
	case text[0] == '"':
		for i := 1; i < len(text); i++ {
			switch text[i] {
			case '\\':
				i++
			case '"':
				return text[:i+1]
			}
		}
		return text
	case strings.IndexByte(space, text[0]) >= 0:
		return text[:len(text)-len(strings.TrimLeft(text, space))]
	}
	if end := strings.IndexAny(text, space+separators+`"`); end >= 0 {
		return text[:max(end, 1)]
	}
	return text
}

// maskString masks a string in quotation marks. An escape sequence becomes one x.
func maskString(token string) string {
	var out strings.Builder
	for {
		plain, rest, escaped := strings.Cut(token, `\`)
		out.WriteString(Mask(plain))
		if !escaped {
			return out.String()
		}
		_, size := utf8.DecodeRuneInString(rest)
		if strings.HasPrefix(rest, "u") {
			size = min(len("u0000"), len(rest))
		}
		out.WriteByte('x')
		token = rest[size:]
	}
}

// maskLiteral masks a token that has no quotation marks. A number stays a number.
func maskLiteral(token string) string {
	switch {
	case token == "null":
		return token
	case token == "true", token == "false":
		return maskedBoolean
	case strings.Trim(token, "0123456789+-.eE") == "" && strings.Count(strings.ToLower(token), "e") == 1:
		return strings.ReplaceAll(Mask(token), "x", "e")
	}
	return Mask(token)
}
