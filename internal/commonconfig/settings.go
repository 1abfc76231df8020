// Package commonconfig declares the settings that every connector has, and parses them by the rules with which they
// are validated. Code that acts on such a setting reads it from [Settings], never from the configuration's strings.
package commonconfig

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
)

// Names of the settings that other packages pass to [Check] or name in messages.
const (
	TasksMax            = "tasks.max"
	TaskBuffer          = "troupe.task.buffer.bytes"
	RetryTimeout        = "errors.retry.timeout"
	RetryDelayMax       = "errors.retry.delay.max.ms"
	DeadLetterTopic     = "errors.deadletterqueue.topic.name"
	DeadLetterReplicas  = "errors.deadletterqueue.topic.replication.factor"
	DeadLetterTimestamp = "errors.deadletterqueue.timestamp"
	DeadLetterPreview   = "errors.deadletterqueue.preview"
	TapPreview          = "tap.preview"
	Boundary            = "transaction.boundary"
	BoundaryInterval    = "transaction.boundary.interval.ms"
	VerifyInterval      = "troupe.verify.interval.ms"
	VerifyIgnore        = "troupe.verify.ignore.columns"
)

// maxMillis is the longest [time.Duration] in milliseconds.
const maxMillis = math.MaxInt64 / int64(time.Millisecond)

// Settings are the parsed common settings of a connector. Lists have no blank or repeated elements.
type Settings struct {
	TasksMax        int // at least 1
	EnforceTasksMax bool
	Reload          bool // restart when a config provider's value changes

	Transforms, Predicates []string // aliases

	Topics      []string
	TopicsRegex string

	TopicCreationGroups []string
	OffsetsTopic        string         // "" for the worker's
	Boundary            string         // of transactions, in lower case
	BoundaryInterval    *time.Duration // nil for the worker's offset.flush.interval.ms

	Errors      Errors
	DeadLetters DeadLetters
	Placement   Placement

	BufferBytes                      int64 // lowers the worker's task.buffer.bytes; 0 if it is not set
	RecordsPerSecond, BytesPerSecond int64 // 0 for no limit
	TapText                          bool  // the tap shows the text of records

	VerifyInterval time.Duration // between the scheduled runs of troupe verify; 0 for none
	VerifyIgnore   []string      // the columns that it does not compare
}

// Errors are the errors.* settings, apart from the dead letter queue.
type Errors struct {
	RetryTimeout, RetryDelayMax time.Duration
	TolerateAll                 bool
	Log, LogMessages            bool
}

// DeadLetters are the errors.deadletterqueue.* settings.
type DeadLetters struct {
	Topic          string // "" without a queue
	Replicas       int16
	ReplicasSet    bool // Replicas is not the default
	ContextHeaders bool
	KeepTimestamps bool
	PreviewText    bool
}

// Placement holds the placement.* settings. Package placement parses the labels in Require and Avoid.
type Placement struct {
	Require, Avoid string
	Weight         float64 // 0 if it is not set
}

// Declares reports whether name is a setting of every source or of every sink.
func Declares(name string) bool { return definition().Key(name) != nil }

// definition declares every setting of sources and sinks. It is never modified.
var definition = sync.OnceValue(func() *configdef.Def {
	// Validation responses do not list these keys, so they have no documentation.
	unlisted := []configdef.Key{
		{Name: DeadLetterTimestamp, Type: configdef.String, Default: "auto",
			Validator: configdef.OneOfAnyCase("auto", "record")},
		{Name: DeadLetterPreview, Type: configdef.String, Default: "form",
			Validator: configdef.OneOfAnyCase("form", "text")},
		{Name: TapPreview, Type: configdef.String, Default: "form", Validator: configdef.OneOfAnyCase("form", "text")},
		{Name: TaskBuffer, Type: configdef.Long, Default: "0", Validator: configdef.AtLeast(0)},
		{Name: "placement.require", Type: configdef.String},
		{Name: "placement.avoid", Type: configdef.String},
		{Name: "placement.weight", Type: configdef.Double},
		{Name: VerifyInterval, Type: configdef.Long, Default: "0", Validator: configdef.AtLeast(0)},
	}
	return configdef.New(slices.Concat(CommonKeys(), SourceKeys(), SinkKeys(), ThrottleKeys(), unlisted)...)
})

// Parse returns the common settings of a connector's configuration.
//
// It cannot fail, because a stored configuration must run even if validation would refuse it today, and because the
// leader sees unresolved ${...} references. A value that is blank or not of its setting's type gives the default, and
// a reference in a string or list stays as it is. Call [Check] for the settings that must not fall back silently.
func Parse(config map[string]string) Settings {
	number := func(name string) int64 { return value[int64](config, name) }
	millis := func(name string) time.Duration { return time.Duration(number(name)) * time.Millisecond }
	flag := func(name string) bool { return value[bool](config, name) }
	text := func(name string) string { return value[string](config, name) }
	word := func(name string) string { return strings.ToLower(text(name)) }
	s := Settings{
		TasksMax:            int(max(1, number(TasksMax))),
		EnforceTasksMax:     flag("tasks.max.enforce"),
		Reload:              word("config.action.reload") != "none",
		Transforms:          List(config["transforms"]),
		Predicates:          List(config["predicates"]),
		Topics:              List(config["topics"]),
		TopicsRegex:         text("topics.regex"),
		TopicCreationGroups: List(config["topic.creation.groups"]),
		OffsetsTopic:        text("offsets.storage.topic"),
		Boundary:            word(Boundary),
		Errors: Errors{
			RetryTimeout:  millis(RetryTimeout),
			RetryDelayMax: millis(RetryDelayMax),
			TolerateAll:   text("errors.tolerance") == "all", // Kafka Connect refuses another letter case
			Log:           flag("errors.log.enable"),
			LogMessages:   flag("errors.log.include.messages"),
		},
		DeadLetters: DeadLetters{
			Topic:          text(DeadLetterTopic),
			Replicas:       int16(number(DeadLetterReplicas)), //nolint:gosec // a SHORT
			ReplicasSet:    given(config, DeadLetterReplicas) != nil,
			ContextHeaders: flag("errors.deadletterqueue.context.headers.enable"),
			KeepTimestamps: word(DeadLetterTimestamp) == "record",
			PreviewText:    word(DeadLetterPreview) == "text",
		},
		Placement: Placement{
			Require: text("placement.require"),
			Avoid:   text("placement.avoid"),
			Weight:  value[float64](config, "placement.weight"),
		},
		RecordsPerSecond: max(0, number(ThrottleRecords)),
		BufferBytes:      max(0, number(TaskBuffer)),
		BytesPerSecond:   max(0, number(ThrottleBytes)),
		TapText:          word(TapPreview) == "text",
		VerifyInterval:   time.Duration(min(max(0, number(VerifyInterval)), maxMillis)) * time.Millisecond,
		VerifyIgnore:     List(config[VerifyIgnore]),
	}
	if given(config, BoundaryInterval) != nil {
		s.BoundaryInterval = new(millis(BoundaryInterval))
	}
	return s
}

// value returns a setting as its declared type, or else its default. Null is the zero value.
func value[T any](config map[string]string, name string) T {
	v, ok := given(config, name).(T)
	if !ok {
		v, _ = definition().Key(name).Default.(T)
	}
	return v
}

// given returns a setting as its declared type, or nil if it is blank or has another type.
func given(config map[string]string, name string) any {
	text := trim(config[name])
	if text == "" {
		return nil
	}
	v, err := configdef.ParseType(name, text, definition().Key(name).Type, nil)
	if err != nil {
		return nil
	}
	return v
}

// Check returns a configuration error for the first of the named settings that has an invalid value. A blank value
// counts as not set. config must be resolved.
func Check(config map[string]string, names ...string) error {
	for _, name := range names {
		key, text := definition().Key(name), trim(config[name])
		if text == "" {
			continue
		}
		v, err := configdef.ParseType(name, text, key.Type, nil)
		if err == nil && key.Validator != nil {
			err = key.Validator.Validate(name, v)
		}
		if err != nil {
			return connectors.ConfigError("%s", err.Error())
		}
	}
	return nil
}

// List splits the value of a list setting, and drops blank and repeated elements.
func List(text string) (list []string) {
	seen := make(map[string]bool)
	for element := range strings.SplitSeq(text, ",") {
		if element = trim(element); element != "" && !seen[element] {
			seen[element] = true
			list = append(list, element)
		}
	}
	return list
}

// trim removes what Java's String.trim removes, and also Unicode's spaces, with which stored topic names may end.
func trim(text string) string {
	return strings.TrimFunc(text, func(r rune) bool { return r <= ' ' || unicode.IsSpace(r) })
}

// Buffer returns the size of a task's buffer on a worker with the given task.buffer.bytes.
func (s Settings) Buffer(worker int64) int64 { return min(worker, cmp.Or(s.BufferBytes, worker)) }
