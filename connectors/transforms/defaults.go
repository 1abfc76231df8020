package transforms

import (
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/nulls"
)

// defaults decides whether a transform reads a null field as its default, and counts the replacements. Copies share
// the count. The zero value keeps nulls.
type defaults struct {
	nulls.Holder
	withDefault bool
	setting     string // that turns withDefault off; "" if there is none
}

var _ nulls.Configurable = (*defaults)(nil)

// configuredDefaults returns the defaults of a transform with this value of replace.null.with.default.
func configuredDefaults(replace bool) defaults {
	return defaults{nulls.Hold(new(nulls.Tally)), replace, replaceNull}
}

// fixedDefaults returns the defaults of a transform that always replaces nulls.
func fixedDefaults() defaults {
	return defaults{Holder: nulls.Hold(new(nulls.Tally)), withDefault: true}
}

// NullSetting implements [nulls.Configurable].
func (d *defaults) NullSetting() string { return d.setting }

// fieldValue reads slot i, with the field's default in place of null if that is wanted.
func (d *defaults) fieldValue(s *data.StructValue, i int) data.Value {
	if v := s.At(i); !v.IsNull() {
		return v
	}
	return *d.fieldRef(s, i)
}

// fieldRef is fieldValue without a copy.
func (d *defaults) fieldRef(s *data.StructValue, i int) *data.Value {
	v := s.Ref(i, d.withDefault)
	if s.At(i).IsNull() && !v.IsNull() {
		nulls.Of(d).AddField(s, i)
	}
	return v
}
