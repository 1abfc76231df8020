package csv

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/oncefile"
	"github.com/troupeio/troupe/connectors/internal/rowfile"
	"github.com/troupeio/troupe/connectors/internal/typed"
)

// Names of the settings.
const (
	fileKey      = rowfile.FileKey
	delimiterKey = "delimiter"
	quoteKey     = "quote"
	headerKey    = "header"
	columnsKey   = "columns"
	columnsByKey = "columns.by"
	skipLinesKey = "skip.lines"
	commentKey   = "comment"
	trimKey      = "trim"
	emptyRowsKey = "empty.rows"
	escapeKey    = "escape"

	skipEmpty = "skip"
	keepEmpty = "keep"

	byTitle    = "title"
	byPosition = "position"
)

func sharedKeys() []configdef.Key {
	return []configdef.Key{
		{Name: delimiterKey, Type: configdef.String, Default: ",", Importance: configdef.Medium, Validator: character(false),
			Doc: `The character between fields: one ASCII character, or \t for a tab.`},
		{Name: quoteKey, Type: configdef.String, Default: `"`, Importance: configdef.Low, Validator: character(true),
			Doc: "The character around fields that contain a delimiter, a quote or a line end; inside such a field it is doubled. Empty: there are no quoted fields."},
		{Name: headerKey, Type: configdef.Boolean, Default: true, Importance: configdef.Medium,
			Doc: "Whether the first row of a file holds the names of its columns."},
		{Name: columnsKey, Type: configdef.String, Importance: configdef.Medium, Validator: typed.AreColumns,
			Doc: "The columns as name:type, separated by commas. Types: " + typed.Types +
				". In the source, a date or time type can have a format, such as born:date(dd/MM/yyyy)."},
	}
}

// sourceDef declares the settings of the source.
func sourceDef() *configdef.Def {
	return rowfile.Def("*.csv", slices.Concat(sharedKeys(), []configdef.Key{
		{Name: columnsByKey, Type: configdef.String, Default: byTitle, Importance: configdef.Low, Validator: configdef.OneOf(byTitle, byPosition),
			Doc: "How columns is matched to a file's header. title: it sets the types of some columns by " +
				"title. position: it names all columns in order, regardless of their titles."},
		{Name: skipLinesKey, Type: configdef.Int, Default: 0, Importance: configdef.Low, Validator: configdef.AtLeast(0),
			Doc: "How many lines to skip at the start of a file, such as titles above the header."},
		{Name: commentKey, Type: configdef.String, Importance: configdef.Low,
			Doc: "The prefix of comment lines, such as #. These lines are skipped."},
		{Name: trimKey, Type: configdef.Boolean, Importance: configdef.Low,
			Doc: "Whether to trim spaces around fields and titles. Spaces inside quotes are kept. If not set, " +
				"titles are trimmed, and fields are trimmed if the header has a space after each delimiter."},
		{Name: emptyRowsKey, Type: configdef.String, Default: skipEmpty, Importance: configdef.Low, Validator: configdef.OneOf(skipEmpty, keepEmpty),
			Doc: "What to do with rows whose fields are all empty, which spreadsheets write below a table: " +
				"skip them, or keep them as records of nulls."},
		{Name: escapeKey, Type: configdef.String, Default: "", Importance: configdef.Low, Validator: character(true),
			Doc: "The character that escapes a quote inside a quoted field, such as \\. A doubled quote is " +
				"always accepted."},
	}, typed.Keys())...)
}

// sinkDef declares the settings of the sink.
func sinkDef() *configdef.Def {
	d := configdef.New(configdef.Key{Name: fileKey, Type: configdef.String, Default: configdef.Required, Importance: configdef.High,
		Validator: configdef.NonEmpty(), Doc: "The file to append to. It is created if it is missing."})
	for _, k := range sharedKeys() {
		d.Define(k)
	}
	d.Define(oncefile.Key())
	return d
}

// character accepts one ASCII character that can stand around or between fields.
func character(orNone bool) configdef.Validator {
	return configdef.Lambda(func(name string, value any) error {
		s, _ := value.(string)
		if s == "" && orNone {
			return nil
		}
		if _, ok := oneChar(s); !ok {
			return configdef.InvalidValue(name, value, "it must be one ASCII character, no letter, digit or line end")
		}
		return nil
	}, "one ASCII character")
}

func oneChar(s string) (byte, bool) {
	switch strings.ToLower(s) {
	case `\t`, "tab":
		return '\t', true
	}
	if len(s) != 1 {
		return 0, false
	}
	c := s[0]
	bad := c >= 0x80 || c == '\n' || c == '\r' || c == 0 || c >= '0' && c <= '9' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z'
	return c, !bad
}

// settings are the parsed settings of either side.
type settings struct {
	v       *configdef.Values
	dialect dialect
	header  bool
	columns []column // nil when they are not given
	forms   *typed.Forms

	byPosition bool
	skipLines  int
	comment    string
	trimSaid   bool // whether to trim
	keepEmpty  bool // rows of empty fields
}

// problems checks settings against each other, by key.
func problems(config map[string]string, source bool) map[string][]string {
	out := make(map[string][]string)
	if source {
		out = rowfile.Problems(config)
		if strings.EqualFold(strings.TrimSpace(config[headerKey]), "false") && strings.TrimSpace(config[columnsKey]) == "" {
			out[columnsKey] = append(out[columnsKey], fmt.Sprintf("It has to be given when %q is false.", headerKey))
		} else if strings.TrimSpace(config[columnsByKey]) == byPosition && strings.TrimSpace(config[columnsKey]) == "" {
			out[columnsKey] = append(out[columnsKey], fmt.Sprintf("It has to be given when %q is %s.", columnsByKey, byPosition))
		}
	}
	if declared, err := typed.Columns(config[columnsKey]); err == nil && !source {
		for _, c := range declared {
			if c.Type.HasFormat() {
				out[columnsKey] = append(out[columnsKey], fmt.Sprintf("Column %q has a form, and a sink writes dates as YYYY-MM-DD; leave the form out.", c.Name))
			}
		}
	}
	d, okD := oneChar(strings.TrimSpace(config[delimiterKey]))
	q, okQ := oneChar(strings.TrimSpace(config[quoteKey]))
	if okD && okQ && d == q {
		out[quoteKey] = append(out[quoteKey], fmt.Sprintf("It must differ from %q.", delimiterKey))
	}
	return out
}

func parseSettings(def *configdef.Def, config map[string]string, source bool) (*settings, error) {
	v, err := def.Parse(config)
	if err != nil {
		return nil, connectors.ConfigError("%s", err)
	}
	for _, key := range []string{fileKey, columnsKey, quoteKey} {
		if p := problems(config, source)[key]; len(p) > 0 {
			return nil, connectors.ConfigError("Invalid configuration %s: %s", key, p[0])
		}
	}
	s := &settings{v: v, header: v.Bool(headerKey)}
	s.dialect.delim, _ = oneChar(v.String(delimiterKey))
	s.dialect.quote, _ = oneChar(v.String(quoteKey))
	if source {
		if s.forms, err = typed.NewForms(v); err != nil {
			return nil, connectors.ConfigError("%s", err)
		}
	}
	if s.columns, err = declaredColumns(v.String(columnsKey), s.forms); err != nil {
		return nil, connectors.ConfigError("Invalid configuration %s: %s", columnsKey, err)
	}
	if source {
		s.byPosition, s.skipLines, s.comment, s.dialect.trim = v.String(columnsByKey) == byPosition, v.Int(skipLinesKey), v.String(commentKey), v.Bool(trimKey)
		s.dialect.escape, _ = oneChar(v.String(escapeKey))
		s.trimSaid, s.keepEmpty = !v.IsNull(trimKey), v.String(emptyRowsKey) == keepEmpty
	}
	return s, nil
}
