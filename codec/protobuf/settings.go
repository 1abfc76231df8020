package protobuf

import (
	"github.com/troupeio/troupe/codec"
	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/registry"
)

// Settings of the converter, under Confluent's names, besides those that all
// converters with a registry have.
const (
	GeneralizedSetting   = "generalized.sum.type.support"
	IgnoreDefaultSetting = "ignore.default.for.nullables"
	CacheSizeSetting     = "schemas.cache.config"
	EnhancedSetting      = "enhanced.protobuf.schema.support"
	ScrubSetting         = "scrub.invalid.names"
	IntEnumsSetting      = "int.for.enums"
	OptionalSetting      = "optional.for.nullables"
	Proto2Setting        = "optional.for.proto2"
	WrapperSetting       = "wrapper.for.nullables"
	RawWrapperSetting    = "wrapper.for.raw.primitives"
	StructNullsSetting   = "generate.struct.for.nulls"
	UnionIndexSetting    = "generate.index.for.unions"
	FlattenSetting       = "flatten.unions"
)

// Def returns the converter's settings.
func Def() *configdef.Def {
	d := registry.Def()
	boolean := func(name string, def bool, imp configdef.Importance, doc string) {
		d.Define(configdef.Key{Name: name, Type: configdef.Boolean, Default: def, Importance: imp, Doc: doc})
	}
	boolean(GeneralizedSetting, false, configdef.Medium, "Represent enums and unions in the form shared by all "+
		"formats, instead of the form specific to Protobuf.")
	boolean(IgnoreDefaultSetting, false, configdef.Medium, "Write nothing for a field that is null although it has a default. Otherwise the default is written.")
	d.Define(configdef.Key{Name: CacheSizeSetting, Type: configdef.Int, Default: 1000, Importance: configdef.Low,
		Doc: "How many schemas the converter caches in each direction."})
	boolean(EnhancedSetting, false, configdef.Medium, "Give the schemas of messages, enums and oneofs that are read their full names, with the package.")
	boolean(ScrubSetting, false, configdef.Medium, "When writing, replace characters that Protobuf does not "+
		"allow in schema and field names with underscores.")
	boolean(IntEnumsSetting, false, configdef.Medium, "Read enums as numbers instead of as the names of their values.")
	boolean(OptionalSetting, false, configdef.Medium, "Write optional fields with the label `optional`, and read fields without it as required.")
	boolean(Proto2Setting, true, configdef.Medium, "Whether a missing `optional` field in proto2 is read as "+
		"null. If false, it gets its default.")
	boolean(WrapperSetting, false, configdef.Medium, "Write optional scalars as the wrapper messages of google.protobuf, and read these as optional scalars.")
	boolean(RawWrapperSetting, true, configdef.Medium, "Read a record that is a wrapper message as the scalar that it holds.")
	boolean(StructNullsSetting, false, configdef.Medium, "Read a missing message as a struct of defaults "+
		"instead of as null.")
	boolean(UnionIndexSetting, true, configdef.Low, "Append an underscore and the oneof's index to the names "+
		"of fields that represent oneofs.")
	boolean(FlattenSetting, false, configdef.Low, "Read the members of a oneof as fields of the enclosing "+
		"struct instead of as a separate struct.")
	return d
}

// settings reads a configuration.
func settings(config map[string]string) (*configdef.Values, *Mapping, error) {
	v, err := Def().Parse(config)
	if err != nil {
		return nil, nil, codec.ConfigError(err.Error())
	}
	return v, &Mapping{
		GeneralizedSumTypes: v.Bool(GeneralizedSetting),
		IgnoreDefaults:      v.Bool(IgnoreDefaultSetting),
		Enhanced:            v.Bool(EnhancedSetting),
		ScrubNames:          v.Bool(ScrubSetting),
		IntEnums:            v.Bool(IntEnumsSetting),
		OptionalNullables:   v.Bool(OptionalSetting),
		NoProto2Optional:    !v.Bool(Proto2Setting),
		WrapperNullables:    v.Bool(WrapperSetting),
		NoRawWrappers:       !v.Bool(RawWrapperSetting),
		StructForNulls:      v.Bool(StructNullsSetting),
		NoUnionIndex:        !v.Bool(UnionIndexSetting),
		FlattenUnions:       v.Bool(FlattenSetting),
	}, nil
}
