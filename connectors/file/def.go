package file

import (
	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/oncefile"
	"github.com/troupeio/troupe/connectors/internal/rowfile"
)

// sourceDef is the ConfigDef of FileStreamSourceConnector.
func sourceDef() *configdef.Def {
	encoding := rowfile.EncodingKey(nil)
	encoding.Group, encoding.Order, encoding.Importance = "Troupe", 1, configdef.Low
	encoding.Doc = "The file's encoding, as a Java charset name such as windows-1252 or UTF-16LE. A byte order " +
		"mark overrides this setting and is removed from the first line. If not set, lines are read as " +
		"UTF-8, unchanged"
	return configdef.New(
		configdef.Key{Name: fileKey, Type: configdef.String, Importance: configdef.High,
			Doc: "Source filename. If not specified, the standard input will be used"},
		configdef.Key{Name: topicKey, Type: configdef.String, Default: configdef.Required, Importance: configdef.High,
			Validator: configdef.NonEmpty(), Doc: "The topic to publish data to"},
		configdef.Key{Name: batchKey, Type: configdef.Int, Default: 2000, Importance: configdef.Low,
			Doc: "The maximum number of records the source task can read from the file each time it is polled"},
		encoding,
	)
}

// sinkDef is the ConfigDef of FileStreamSinkConnector.
func sinkDef() *configdef.Def {
	once := oncefile.Key()
	once.Group, once.Order = "Troupe", 1
	return configdef.New(
		configdef.Key{Name: fileKey, Type: configdef.String, Importance: configdef.High,
			Doc: "Destination filename. If not specified, the standard output will be used"},
		once,
	)
}

func parse(def *configdef.Def, config map[string]string) (*configdef.Values, error) {
	v, err := def.Parse(config)
	if err != nil {
		return nil, connectors.ConfigError("%s", err)
	}
	return v, nil
}
