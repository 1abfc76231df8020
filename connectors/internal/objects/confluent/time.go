package confluent

import (
	"cmp"
	"hash/fnv"
	"log/slog"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/connectors/internal/objects/joda"
)

// The values of timestamp.extractor.
const (
	wallclock   = "Wallclock"
	recordTime  = "Record"
	recordField = "RecordField"
)

const (
	noTime = data.NoTimestamp
	// maxTime leaves room for adding offsets to times and for subtracting times.
	maxTime = 1 << 61
)

func isTimeBased(partitionerClass string) bool {
	name := strings.TrimPrefix(partitionerClass, partitionerPackage)
	return name == timePartitioner || name == dailyPartitioner || name == hourlyPartitioner
}

// extractorName returns the short name of an extractor that is given by its class.
func extractorName(setting string) string {
	if name, ok := strings.CutPrefix(setting, partitionerPackage+timePartitioner+"$"); ok {
		return strings.TrimSuffix(name, "TimestampExtractor")
	}
	return setting
}

// Lacks returns the error of time settings that need the Java class.
func Lacks(config map[string]string) error {
	get := func(name string) string { return strings.TrimSpace(config[name]) }
	if !isTimeBased(get("partitioner.class")) {
		return nil
	}
	extractor := cmp.Or(get("timestamp.extractor"), wallclock)
	if !slices.Contains([]string{wallclock, recordTime, recordField}, extractorName(extractor)) {
		return keydef.Unsupported("timestamp.extractor", extractor)
	}
	if get("partitioner.class") != partitionerPackage+timePartitioner {
		return nil
	}
	pattern, _ := joda.Compile(get("path.format")) // checkPartitioner reports the error
	// Java takes the whole setting as a language, so en-US and US are not languages.
	locale := strings.ToLower(get("locale"))
	if isLanguage := len(locale) == 2 || len(locale) == 3; isLanguage && pattern.HasNames() &&
		!slices.Contains([]string{"en", "us", "gb", "utc"}, locale) {
		return keydef.Unsupported("locale", "month and day names in the language "+locale)
	}
	if !pattern.Supports(get("timezone")) {
		return keydef.Unsupported("path.format", "names of time zones (z) other than UTC; Z, ZZ and ZZZ work")
	}
	return nil
}

// checkPartitioner is the rule for the settings that a partitioner or the schedule needs.
func checkPartitioner(v *configdef.Values) (errs []*configdef.Error) {
	class := v.Class("partitioner.class")
	name := strings.TrimPrefix(class, partitionerPackage)
	require := func(missing bool, setting, user string) {
		if missing {
			errs = append(errs, configdef.ErrorOn(setting, "%s needs %s", user, setting))
		}
	}
	require(name == fieldPartitioner && len(v.List("partition.field.name")) == 0, "partition.field.name", name)
	if !isTimeBased(class) {
		require(v.Long("rotate.schedule.interval.ms") > 0 && v.String("timezone") == "", "timezone",
			"rotate.schedule.interval.ms")
		return errs
	}
	require(v.String("timezone") == "", "timezone", name)
	require(v.String("locale") == "", "locale", name)
	if name == timePartitioner {
		if v.Long("partition.duration.ms") <= 0 {
			errs = append(errs, configdef.ErrorOn("partition.duration.ms", "%s needs a positive partition.duration.ms",
				name))
		}
		path, _ := timeSettings(v)
		require(path == "", "path.format", name)
		if _, err := joda.Compile(path); err != nil {
			errs = append(errs, configdef.InvalidValue("path.format", path, err.Error()))
		}
	}
	if err := Lacks(v.Originals()); err != nil {
		errs = append(errs, configdef.Errors(err)...)
	}
	return errs
}

// timeSettings returns the pattern and the duration of a time-based partitioner.
func timeSettings(v *configdef.Values) (path string, duration int64) {
	d := v.String("directory.delim")
	quoted := strings.ReplaceAll(d, "'", "''")
	daily := "'year='YYYY'" + quoted + "month='MM'" + quoted + "day='dd"
	switch strings.TrimPrefix(v.Class("partitioner.class"), partitionerPackage) {
	case dailyPartitioner:
		return daily, (24 * time.Hour).Milliseconds()
	case hourlyPartitioner:
		return daily + "'" + quoted + "hour='HH", time.Hour.Milliseconds()
	}
	return strings.TrimSuffix(v.String("path.format"), d), v.Long("partition.duration.ms")
}

// byTime is TimeBasedPartitioner, DailyPartitioner and HourlyPartitioner.
type byTime struct {
	pattern   joda.Pattern
	zone      *joda.Zone
	duration  int64
	extractor string
	field     fieldPath
	log       *slog.Logger
	warned    bool

	rounded   int64 // the local time that directory stands for
	directory []byte
}

func newByTime(v *configdef.Values, log *slog.Logger) *byTime {
	path, duration := timeSettings(v)
	p := &byTime{duration: duration, extractor: extractorName(cmp.Or(v.String("timestamp.extractor"), wallclock)),
		field: newFieldPath(v.String("timestamp.field")), log: log, rounded: noTime}
	p.pattern, _ = joda.Compile(path) // the definition has checked both
	p.zone, _ = joda.LoadZone(v.String("timezone"))
	p.pattern.English = strings.EqualFold(v.String("locale"), "en")
	return p
}

func (p *byTime) appendDirectory(b []byte, r *data.Record, _ int32, at int64) (_ []byte, _ int64, err error) {
	switch p.extractor {
	case recordTime:
		if at = r.Timestamp; at == data.NoTimestamp {
			return b, 0, data.Errorf("the record has no timestamp, which timestamp.extractor=Record needs")
		}
	case recordField:
		if at, err = p.fieldTime(r.Value); err != nil {
			return b, 0, err
		}
	}
	if at > maxTime || at < -maxTime {
		return b, 0, data.Errorf("the record's time, %d ms, is out of range", at)
	}
	return append(b, p.directoryAt(at)...), at, nil
}

// directoryAt returns the directory of a time. The result is valid until the next call.
func (p *byTime) directoryAt(at int64) []byte {
	if rounded := p.zone.Round(at, p.duration); rounded != p.rounded {
		t := p.zone.Time(p.zone.Instant(rounded))
		p.rounded, p.directory = rounded, p.pattern.Append(p.directory[:0], t)
		if t.Year() > 9999 && !p.warned {
			p.warned = true
			p.log.Warn("A record's time is in the year " + strconv.Itoa(t.Year()) +
				". It seems to count microseconds, but the partitioner reads milliseconds")
		}
	}
	return p.directory
}

// period identifies the directory of a time. A pattern can be coarser than the duration.
func (p *byTime) period(at int64) int64 {
	h := fnv.New64a()
	h.Write(p.directoryAt(at))
	return int64(h.Sum64())
}

func (p *byTime) fieldTime(value data.Value) (int64, error) {
	v, schema := p.field.get(value)
	switch v.Kind() {
	case data.KindNull:
		return 0, p.fieldError("is missing or null")
	case data.KindInt8, data.KindInt16, data.KindInt32, data.KindInt64:
		return v.Int(), nil
	case data.KindDate:
		if schema == nil || schema.Logical() == data.LogicalTimestamp {
			return v.Int(), nil
		}
	case data.KindFloat32, data.KindFloat64: // JSON without a schema
		if schema == nil && math.Abs(v.Float()) <= maxTime {
			return int64(v.Float()), nil
		}
	case data.KindString:
		return p.parse(v.Str())
	}
	return 0, p.fieldError("is not a Timestamp, an integer or a string")
}

func (p *byTime) parse(text string) (int64, error) {
	if strings.Trim(text, "0123456789") == "" {
		if at, err := strconv.ParseInt(text, 10, 64); err == nil {
			return at, nil
		}
	} else if at, ok := joda.ParseISO(text, time.Local); ok {
		return at, nil
	}
	return 0, p.fieldError("holds neither milliseconds nor an ISO 8601 time such as 2026-03-15T09:30:00Z")
}

func (p *byTime) fieldError(problem string) error {
	return data.Errorf("the field %s (setting timestamp.field) %s", p.field.name, problem)
}
