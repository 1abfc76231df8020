package jsonlines

import (
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors/internal/oncefile"
	"github.com/troupeio/troupe/connectors/internal/rowfile"
	"github.com/troupeio/troupe/connectors/internal/typed"
)

// Names of the settings.
const (
	fieldsKey  = "fields"
	arraysKey  = "allow.arrays"
	decimalKey = "decimal.format"

	numericDecimal = "NUMERIC"
	stringDecimal  = "STRING"
)

// sourceDef declares the settings of the source.
func sourceDef() *configdef.Def {
	own := []configdef.Key{
		{Name: fieldsKey, Type: configdef.String, Importance: configdef.Medium, Validator: typed.AreColumns,
			Doc: "The fields to read, as name:type, separated by commas; records are then structs with a schema. Types: " + typed.Types +
				". A date or time type can have a format, such as born:date(dd/MM/yyyy). Not set: records have all fields and no schema."},
		{Name: arraysKey, Type: configdef.Boolean, Default: false, Importance: configdef.Low,
			Doc: "Whether a line can be an array of objects, which is one record. Otherwise it is an error, since the file is probably a JSON array and not JSON Lines."},
	}
	return rowfile.Def("*.jsonl", slices.Concat(own, typed.Keys())...)
}

// sinkDef declares the settings of the sink.
func sinkDef() *configdef.Def {
	return configdef.New(
		configdef.Key{Name: rowfile.FileKey, Type: configdef.String, Default: configdef.Required, Importance: configdef.High,
			Validator: configdef.NonEmpty(), Doc: "The file to append to. It is created if it is missing."},
		configdef.Key{Name: decimalKey, Type: configdef.String, Default: numericDecimal, Importance: configdef.Low,
			Validator: configdef.OneOfAnyCase(numericDecimal, stringDecimal),
			Doc:       "How decimals are written: as numbers, or as strings for readers that round numbers."},
		oncefile.Key(),
	)
}

func isStringDecimal(v *configdef.Values) bool {
	return strings.EqualFold(v.String(decimalKey), stringDecimal)
}
