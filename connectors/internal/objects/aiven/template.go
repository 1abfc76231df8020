package aiven

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors/internal/objects/joda"
	"github.com/troupeio/troupe/internal/calendar"
)

const (
	defaultTemplate = "{{topic}}-{{partition}}-{{start_offset}}"
	afterPrefix     = "{{topic}}-{{partition}}-{{start_offset:padding=true}}"
)

// variable is a kind of placeholder. The values are bits, so that a variable can also be a set.
type variable uint8

const (
	topicVariable variable = 1 << iota
	partitionVariable
	offsetVariable
	keyVariable
	timeVariable
	dateVariable
)

// segment is a placeholder, or a literal if its variable is 0.
type segment struct {
	variable variable
	text     string         // a literal, or the Go layout of a time
	width    int            // the least number of digits
	location *time.Location // of a date
}

// template is a compiled object name.
type template struct {
	text      string
	segments  []segment
	extension string // the end of the name, which follows the suffix of a replay
	variables variable
	prefixed  bool // it comes from the prefix setting
	zone      *joda.Zone
}

// nameParts are the values of a template's variables.
type nameParts struct {
	topic, key        string
	partition         int32
	offset, at, clock int64 // a negative offset is omitted
}

func (t *template) has(v variable) bool { return t.variables&v != 0 }

// nameTemplate returns the template that the settings select.
func (d Dialect) nameTemplate(v *configdef.Values) (*template, *configdef.Error) {
	extensions := map[string]string{"gzip": ".gz", "snappy": ".snappy", "zstd": ".zst"}
	avro := ""
	if outputType(v) == "avro" {
		avro = ".avro"
	}
	setting := d.prefixSetting(v)
	t := &template{text: v.String(setting), prefixed: v.String(setting) != ""}
	if t.prefixed {
		t.text += afterPrefix + avro + extensions[cmp.Or(compression(v), "gzip")]
	} else {
		setting = "file.name.template"
		t.text = cmp.Or(v.String(setting), defaultTemplate+avro+extensions[compression(v)])
	}
	if err := t.compile(d.PrefixSetting); err != nil {
		return nil, configdef.InvalidValue(setting, v.String(setting), err.Error())
	}
	t.zone, _ = joda.LoadZone(v.String(either(v, "file.name.timestamp.timezone"))) // its validator reports the error
	return t, nil
}

func (t *template) compile(prefixSetting string) error {
	rest := t.text
	for {
		end := strings.Index(rest, "}}")
		start := strings.LastIndex(rest[:max(end, 0)], "{{")
		if start < 0 {
			break
		}
		s, err := parsePlaceholder(strings.TrimSpace(rest[start+2 : end]))
		if err != nil {
			return err
		}
		t.segments, t.variables = append(t.segments, segment{text: rest[:start]}, s), t.variables|s.variable
		rest = rest[end+2:]
	}
	file := rest[strings.LastIndexByte(rest, '/')+1:]
	if dot := strings.IndexByte(file, '.'); dot >= 0 {
		t.extension = file[dot:]
	}
	t.segments = append(t.segments, segment{text: strings.TrimSuffix(rest, t.extension)})

	const position = topicVariable | partitionVariable | offsetVariable
	switch {
	case t.prefixed && t.has(keyVariable):
		return errors.New("a prefix cannot hold {{key}}; use file.name.template")
	case !t.prefixed && t.has(dateVariable):
		return fmt.Errorf("only %s can hold {{utc_date}} and {{local_date}}; use {{timestamp:unit=dd}}", prefixSetting)
	case t.variables&position == position, t.has(keyVariable) && !t.has(offsetVariable|timeVariable):
		return nil
	}
	return errors.New("a name needs {{topic}}, {{partition}} and {{start_offset}}, " +
		"or {{key}} without {{start_offset}} and {{timestamp}}")
}

// ambiguous reports whether two variables without a fixed width are adjacent.
func (t *template) ambiguous() bool {
	open := false // the previous text is such a variable
	for _, s := range t.segments {
		varies := s.variable&(topicVariable|keyVariable) != 0 || s.width == 1
		if open && varies {
			return true
		}
		open = varies || open && s.variable == 0 && s.text == ""
	}
	return false
}

func parsePlaceholder(text string) (segment, error) {
	name, parameter, _ := strings.Cut(text, ":")
	padded := func(v variable, width int) (segment, error) {
		if !strings.EqualFold(parameter, "padding=true") {
			width = 1
		}
		return segment{variable: v, width: width}, nil
	}
	switch name {
	case "topic":
		return segment{variable: topicVariable}, nil
	case "key":
		return segment{variable: keyVariable}, nil
	case "partition":
		return padded(partitionVariable, 10)
	case "start_offset":
		return padded(offsetVariable, 20)
	case "utc_date":
		return segment{variable: dateVariable, location: time.UTC}, nil
	case "local_date":
		return segment{variable: dateVariable, location: time.Local}, nil
	case "timestamp":
		layouts := map[string]string{"unit=yyyy": "2006", "unit=MM": "01", "unit=dd": "02", "unit=HH": "15",
			"unit=YYYY": "2006"} // the former spelling
		if layout, ok := layouts[parameter]; ok {
			return segment{variable: timeVariable, text: layout}, nil
		}
		return segment{}, errors.New("{{timestamp}} needs one of :unit=yyyy, :unit=MM, :unit=dd and :unit=HH")
	}
	return segment{}, fmt.Errorf("the variable {{%s}} is unknown", name)
}

// appendStem appends a name without its extension.
func (t *template) appendStem(b []byte, p *nameParts) []byte {
	for i := range t.segments {
		switch s := &t.segments[i]; s.variable {
		case topicVariable:
			b = append(b, p.topic...)
		case keyVariable:
			b = append(b, p.key...)
		case partitionVariable:
			b = calendar.AppendDigits(b, int64(p.partition), s.width)
		case offsetVariable:
			if p.offset >= 0 {
				b = calendar.AppendDigits(b, p.offset, s.width)
			}
		case timeVariable:
			b = time.UnixMilli(p.at+t.zone.Offset(p.at)).UTC().AppendFormat(b, s.text)
		case dateVariable:
			b = time.UnixMilli(p.clock).In(s.location).AppendFormat(b, time.DateOnly)
		default:
			b = append(b, s.text...)
		}
	}
	return b
}

// render returns the name for an offset, with a suffix before its extension.
func (t *template) render(p nameParts, offset int64, suffix string) string {
	p.offset = offset
	return string(t.appendStem(nil, &p)) + suffix + t.extension
}
