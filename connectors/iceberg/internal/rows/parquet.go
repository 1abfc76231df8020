package rows

import (
	"encoding/hex"
	"encoding/json"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/connectors/internal/format/parquetfile"
)

var parquetTypes = map[meta.Kind]parquetfile.Type{
	meta.Boolean: parquetfile.Boolean, meta.Int: parquetfile.Int, meta.Long: parquetfile.Long,
	meta.Float: parquetfile.Float, meta.Double: parquetfile.Double, meta.Decimal: parquetfile.Decimal,
	meta.Date: parquetfile.Date, meta.Time: parquetfile.Time,
	meta.Timestamp: parquetfile.Timestamp, meta.TimestampTZ: parquetfile.TimestampTZ,
	meta.TimestampNanos: parquetfile.TimestampNanos, meta.TimestampTZNanos: parquetfile.TimestampTZNanos,
	meta.String: parquetfile.String, meta.UUID: parquetfile.UUID,
	meta.Fixed: parquetfile.Fixed, meta.Binary: parquetfile.Binary,
	meta.Struct: parquetfile.Struct, meta.List: parquetfile.List, meta.Map: parquetfile.Map,
}

// ParquetFields returns the fields with which data files are written and read. aliases is the table's name mapping.
func ParquetFields(columns []meta.Field, aliases map[int][]string) ([]parquetfile.Field, error) {
	var fields []parquetfile.Field
	for _, c := range columns {
		t, ok := parquetTypes[c.Type.Kind]
		if !ok {
			return nil, data.Errorf("the column %s has the type %s, which Troupe cannot write", c.Name, c.Type)
		}
		children, err := ParquetFields(c.Type.Fields, aliases)
		if err != nil {
			return nil, err
		}
		f := parquetfile.Field{ID: c.ID, Name: c.Name, Type: t, Optional: !c.Required, Children: children,
			Precision: c.Type.Precision, Scale: c.Type.Scale, Size: c.Type.Size, MappedNames: aliases[c.ID]}
		if initial := parseDefault(c.InitialDefault, c.Type.Kind); !initial.IsNull() {
			if f.Default, err = new(Encoder).value(nil, newNode(c, c.Name, nil), nil, initial); err != nil {
				return nil, data.Errorf("the initial default of %v", err)
			}
		}
		fields = append(fields, f)
	}
	return fields, nil
}

// parseDefault returns a primitive column's default in a form that the encoder converts.
func parseDefault(raw json.RawMessage, k meta.Kind) data.Value {
	text := string(raw)
	if text == "" || text == "null" {
		return data.Null
	}
	_ = json.Unmarshal(raw, &text) // a number or a boolean keeps its text
	if b, err := hex.DecodeString(text); err == nil && (k == meta.Binary || k == meta.Fixed) {
		return data.OfBytes(b)
	}
	return data.OfString(text)
}
