// Package copytype chooses the column types of a copied table, and compares them. docs/copy-types.md has its tables.
package copytype

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/troupeio/troupe/internal/tablecopy"
)

// Type is a parsed column type.
type Type struct {
	Name  string // with its schema and words such as "unsigned", without the arguments
	Args  string
	Array bool
}

// syntax matches the types that the servers print. A definition comes from a record, so nothing else may reach SQL.
var syntax = sync.OnceValue(func() *regexp.Regexp {
	const name = `(?:[a-z_][a-z0-9_$]*|"(?:[^"\x00]|"")+")`
	const words = `(?: (?:varying|precision|with|without|time|zone|unsigned|zerofill|` +
		`year|month|day|hour|minute|second|to))*`
	return regexp.MustCompile(`^((?:` + name + `\.)?` + name + words + `)(?:\((\w+(?:,-?\w+)*)\))?(` + words +
		`)(\[\])?$`)
})

// Parse returns the zero Type if sql is not a type.
func Parse(sql string) Type {
	m := syntax().FindStringSubmatch(sql)
	if m == nil {
		return Type{}
	}
	return Type{m[1] + m[3], m[2], m[4] != ""}
}

// Check refuses a definition with a malformed type.
func Check(d *tablecopy.Definition) error {
	columns := slices.Clone(d.Columns)
	for _, t := range d.Types {
		columns = append(append(columns, t.Fields...), tablecopy.Column{Name: t.Name, Type: t.Name},
			tablecopy.Column{Name: t.Name, Type: cmp.Or(t.Base, t.Name)})
	}
	for _, c := range columns {
		if Parse(c.Type).Name == "" || d.Server != tablecopy.PostgreSQL && strings.Contains(c.Type, `"`) {
			return fmt.Errorf("%s has the unsupported type %q", c.Name, c.Type)
		}
	}
	return nil
}

// Arg returns the i-th argument, or the given default.
func (t Type) Arg(i, absent int) int {
	if args := strings.Split(t.Args, ","); i < len(args) {
		if n, err := strconv.Atoi(args[i]); err == nil {
			return n
		}
	}
	return absent
}

// Word returns the first word of the name.
func (t Type) Word() string {
	word, _, _ := strings.Cut(t.Name, " ")
	return word
}

func (t Type) unsigned() bool { return strings.Contains(t.Name, " unsigned") }

// bits returns the number of bits in the largest value of an integer type, or 0.
func (t Type) bits() int {
	n := map[string]int{"tinyint": 7, "smallint": 15, "mediumint": 23, "int": 31, "integer": 31, "bigint": 63}[t.Word()]
	if n > 0 && t.unsigned() {
		n++
	}
	return n
}

// BaseOf returns the type beneath all domains.
func BaseOf(d *tablecopy.Definition, sql string) Type {
	for _, t := range slices.Backward(d.Types) {
		if t.Kind == "d" && t.Name == sql {
			sql = t.Base
		}
	}
	return Parse(sql)
}

// size places a type in a family whose members differ only in their capacity. A type of no family is its own.
type size struct {
	family          string
	whole, fraction int
}

func (t Type) size(postgres bool) size {
	const unlimited = math.MaxInt32
	switch word := t.Word(); word {
	case "numeric", "decimal":
		if t.Args == "" {
			return size{"number", unlimited, unlimited}
		}
		return size{"number", t.Arg(0, 0) - t.Arg(1, 0), t.Arg(1, 0)}
	case "real", "float":
		return size{"float", 4, t.Arg(1, unlimited)}
	case "double":
		return size{"float", 8, t.Arg(1, unlimited)}
	case "char", "varchar", "character":
		if t.Name == "char" || t.Name == "character" { // it pads its values, so it cannot hold a varying type
			return size{"text", t.Arg(0, 1), 0}
		}
		return size{"text", t.Arg(0, unlimited), 1}
	case "varbinary":
		return size{"blob", t.Arg(0, 0), 1}
	case "tinytext", "text", "mediumtext", "longtext", "tinyblob", "blob", "mediumblob", "longblob":
		prefix, family := word[:len(word)-4], word[len(word)-4:]
		if postgres || prefix == "long" {
			return size{family, unlimited, 2}
		}
		return size{family, map[string]int{"tiny": 1 << 8, "": 1 << 16, "medium": 1 << 24}[prefix], 2}
	case "time", "timestamp", "datetime", "interval":
		if postgres {
			return size{t.Name, 0, t.Arg(0, 6)}
		}
		return size{t.Name, 0, t.Arg(0, 0)}
	case "year":
		return size{family: word}
	case "geomcollection", "geometrycollection":
		return size{family: "geometrycollection"}
	}
	if t.Name == "bit varying" || t.Name == "bit" && !postgres {
		return size{t.Name, t.Arg(0, unlimited), 0}
	}
	return size{family: t.Name + "(" + t.Args}
}

// unqualified parses a type and drops its schema, which PostgreSQL prints only if the search path lacks it.
func unqualified(sql string) Type {
	t := Parse(sql)
	t.Name = t.Name[strings.LastIndexByte(t.Name, '.')+1:]
	return t
}

// Holds reports whether a column of one type keeps all values of another type of the same server.
func Holds(wide, narrow string, postgres bool) bool {
	w, n := unqualified(wide), unqualified(narrow)
	ws, ns := w.size(postgres), n.size(postgres)
	switch {
	case w.Name == "" || w.Array != n.Array || w.unsigned() && !n.unsigned():
		return false
	case n.bits() > 0 && ws.family == "number":
		return ws.fraction >= 0 && ws.whole > n.bits()*301/1000
	case n.bits() > 0:
		return w.bits() >= n.bits()
	case n.Name == "enum", n.Name == "set":
		return w.Name == n.Name || ws.family == "text" && ws.whole >= 255
	}
	return ws.family == ns.family && ws.whole >= ns.whole && ws.fraction >= ns.fraction
}

// Rounds reports whether a change to a narrower type rounds values, instead of refusing those that do not fit.
func Rounds(wide, narrow string, postgres bool) bool {
	w, n := unqualified(wide).size(postgres), unqualified(narrow).size(postgres)
	return w.family != "text" && w.family != "blob" && w.fraction > n.fraction || w.family == "float" && w.whole > n.whole
}
