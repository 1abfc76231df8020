package json

import (
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/nulls"
)

// nullCounter counts the NULLs that are replaced while reading. The alias keeps the embedded field unexported.
type nullCounter = nulls.Holder

// replacements are the explicit NULLs of the current document that have become defaults. An entry has no name until
// the struct around it claims it.
type replacements []nulls.Field

// claim gives the unnamed entries from the index from on to a field of s. It removes them if the field is metadata.
func (r *replacements) claim(from int, s *data.Schema, field string) {
	if nulls.IsMetadata(s, field) {
		*r = (*r)[:from]
	}
	for i := from; i < len(*r); i++ {
		if (*r)[i] == (nulls.Field{}) {
			(*r)[i] = nulls.Field{Struct: s.Name(), Name: field}
		}
	}
}

// closeStruct removes the entries of st, which start at the index from, if it is a deleted row.
func (r *replacements) closeStruct(from int, st *data.StructValue) {
	if len(*r) > from && nulls.IsDeleted(st) {
		*r = (*r)[:from]
	}
}

// countReplaced counts the replacements in a document that was read without an error.
func (c *Converter) countReplaced() {
	for _, f := range c.rd.replaced {
		nulls.Of(c).Add(f)
	}
}

// keepsNull reports whether a dialect reads an explicit NULL of s as NULL, although an absent field gets the default.
func (c *Converter) keepsNull(s *data.Schema) bool { return c.ignoresDefaults() && s.Optional() }
