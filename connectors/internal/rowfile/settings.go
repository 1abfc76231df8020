package rowfile

import (
	"fmt"
	"path/filepath"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/internal/charset"
)

// Names of the settings that all formats have.
const (
	FileKey    = "file"
	DirKey     = "dir"
	PatternKey = "pattern"
	TopicKey   = "topic"

	batchKey   = "batch.size"
	onErrorKey = "on.error"
	maxRowKey  = "row.max.bytes"
	scanKey    = "scan.interval.ms"

	encodingKey = "encoding"

	// filesKey is in task configurations only: the task's files as a JSON array.
	filesKey = "task.files"
	// shareKey is in task configurations without filesKey: the task's share of the directory, such as 0/2.
	shareKey = "task.share"
	// pinnedKey may accompany shareKey: a JSON array of file names, which go to the tasks round-robin. All tasks of a
	// connector have the same value.
	pinnedKey = "task.pinned"

	onErrorFail = "fail"
	onErrorSkip = "skip"
)

// Def declares the settings of a source: which files, where to, then those of the
// format, then how to read. pattern is the default for the names of files in a directory.
func Def(pattern string, format ...configdef.Key) *configdef.Def {
	d := configdef.New(
		configdef.Key{Name: FileKey, Type: configdef.String, Importance: configdef.High,
			Doc: "The file to read. Set either this or dir."},
		configdef.Key{Name: DirKey, Type: configdef.String, Importance: configdef.High,
			Doc: "The directory to read matching files from. New files are discovered while the connector runs."},
		configdef.Key{Name: PatternKey, Type: configdef.String, Default: pattern, Importance: configdef.Medium,
			Validator: configdef.Lambda(func(name string, value any) error {
				if s, ok := value.(string); !ok || s == "" {
					return configdef.InvalidValue(name, value, "String must be non-empty")
				} else if _, err := filepath.Match(s, ""); err != nil {
					return configdef.InvalidValue(name, value, "it is no file name pattern")
				}
				return nil
			}, "a file name pattern with *, ? and [...]"),
			Doc: "A glob for the file names in dir, with *, ? and [...]."},
		configdef.Key{Name: TopicKey, Type: configdef.String, Default: configdef.Required, Importance: configdef.High,
			Validator: configdef.NonEmpty(), Doc: "The topic to publish rows to."},
	)
	for _, k := range format {
		d.Define(k)
	}
	return d.Define(configdef.Key{Name: batchKey, Type: configdef.Int, Default: 2000, Importance: configdef.Low, Validator: configdef.AtLeast(1),
		Doc: "The maximum number of rows that one poll returns."}).
		Define(configdef.Key{Name: onErrorKey, Type: configdef.String, Default: onErrorFail, Importance: configdef.Medium,
			Validator: configdef.OneOf(onErrorFail, onErrorSkip),
			Doc:       "What to do with a malformed row: fail the task, or skip the row and report a loss."}).
		Define(configdef.Key{Name: maxRowKey, Type: configdef.Int, Default: 16 << 20, Importance: configdef.Low, Validator: configdef.AtLeast(1),
			Doc: "The size in bytes at which an unterminated row, such as one with an unclosed quote, counts " +
				"as malformed."}).
		Define(configdef.Key{Name: scanKey, Type: configdef.Int, Default: 1000, Importance: configdef.Low, Validator: configdef.AtLeast(1),
			Doc: "How often to look for new files in dir, in milliseconds."}).
		Define(EncodingKey("UTF-8"))
}

// EncodingKey declares the setting for what files are written in.
func EncodingKey(byDefault any) configdef.Key {
	return configdef.Key{Name: encodingKey, Type: configdef.String, Default: byDefault, Importance: configdef.Medium,
		Validator: configdef.NullOr(configdef.Lambda(func(name string, value any) error {
			s, _ := value.(string)
			if _, ok := charset.Of(s); !ok && s != "" {
				return configdef.InvalidValue(name, value, "it is no charset, such as UTF-8, windows-1252, ISO-8859-1, windows-1250, IBM850, x-MacRoman, UTF-16LE or Shift_JIS")
			}
			return nil
		}, "the name of a charset in Java")),
		Doc: "The files' encoding, as a Java charset name such as windows-1252, which Excel writes on Western " +
			"European Windows. A byte order mark overrides this setting."}
}

// Problems checks the settings of [Def] against each other, by key.
func Problems(config map[string]string) map[string][]string {
	if (config[FileKey] == "") == (config[DirKey] == "") {
		return map[string][]string{FileKey: {fmt.Sprintf("Exactly one of %q and %q has to be given.", FileKey, DirKey)}}
	}
	return map[string][]string{}
}
