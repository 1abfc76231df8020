package telemetry

import (
	"encoding/json"
	"log/slog"
	"strings"
	"sync"
	"time"
)

// recent keeps the last lines of the log, as JSON, for those who ask over REST.
type recent struct {
	mu    sync.Mutex
	lines [][]byte // the oldest first
	size  int
}

// keptLog is how many bytes of the log are kept.
const keptLog = 2 << 20

// durationMember is the only member of the object that stands for a duration in a kept line.
const durationMember = "$nanoseconds"

// handler returns the handler that writes to r. It marks durations, which are otherwise plain numbers in JSON.
func (r *recent) handler(opts slog.HandlerOptions) slog.Handler {
	replace := opts.ReplaceAttr
	opts.ReplaceAttr = func(groups []string, a slog.Attr) slog.Attr {
		if a.Value.Kind() == slog.KindDuration && len(groups) == 0 {
			return slog.Group(a.Key, durationMember, a.Value.Duration().Nanoseconds())
		}
		return replace(groups, a)
	}
	return slog.NewJSONHandler(r, &opts)
}

// Write implements [io.Writer]; a handler writes a line at a time.
func (r *recent) Write(line []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines = append(r.lines, append([]byte(nil), line...))
	r.size += len(line)
	for r.size > keptLog {
		r.size -= len(r.lines[0])
		r.lines = r.lines[1:]
	}
	return len(line), nil
}

// LogLine is a line of the log.
type LogLine struct {
	At         time.Time      `json:"at"`
	Level      string         `json:"level"`
	Logger     string         `json:"logger,omitempty"`
	Node       string         `json:"node,omitempty"`
	Connector  string         `json:"connector,omitempty"`
	Task       *int           `json:"task,omitempty"`
	Trace      string         `json:"trace,omitempty"`
	Message    string         `json:"message"`
	Attributes map[string]any `json:"attributes,omitempty"`
	// Durations has the readable form, such as "31s", of each attribute that is a duration in nanoseconds.
	Durations map[string]string `json:"durations,omitempty"`
}

// Recent returns what was logged after a time, from a level on; of one connector, or with "" of
// all. A level that isn't known is INFO.
func (l *Logs) Recent(after time.Time, level, connector string) []LogLine {
	least, err := ParseLevel(level)
	if err != nil {
		least = slog.LevelInfo
	}
	l.recent.mu.Lock()
	lines := l.recent.lines[:len(l.recent.lines):len(l.recent.lines)]
	l.recent.mu.Unlock()
	out := []LogLine{}
	for _, raw := range lines {
		var m map[string]any
		if json.Unmarshal(raw, &m) != nil {
			continue
		}
		line := lineOf(m)
		if at, err := ParseLevel(line.Level); err != nil || at < least || !line.At.After(after) || connector != "" && line.Connector != connector {
			continue
		}
		out = append(out, line)
	}
	return out
}

func lineOf(m map[string]any) LogLine {
	text := func(key string) string {
		s, _ := m[key].(string)
		delete(m, key)
		return s
	}
	l := LogLine{Level: text(slog.LevelKey), Logger: text("logger"), Node: text("node"), Connector: text("connector"), Trace: text("trace"), Message: text(slog.MessageKey)}
	l.At, _ = time.Parse(time.RFC3339Nano, text(slog.TimeKey))
	if n, ok := m["task"].(float64); ok {
		task := int(n)
		l.Task = &task
		delete(m, "task")
	}
	for key, value := range m {
		object, _ := value.(map[string]any)
		if nanoseconds, ok := object[durationMember].(float64); ok {
			if l.Durations == nil {
				l.Durations = make(map[string]string)
			}
			m[key], l.Durations[key] = nanoseconds, time.Duration(nanoseconds).String()
		}
	}
	if len(m) > 0 {
		l.Attributes = m
	}
	return l
}

// requestsLogger ends the name of the logger of requests, whose lines are not kept: they would
// leave no room for others.
const requestsLogger = ".requests"

func kept(logger string) bool { return !strings.HasSuffix(logger, requestsLogger) }
