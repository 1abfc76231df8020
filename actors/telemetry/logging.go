package telemetry

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupeio/troupe/internal/seldom"
)

// Names of our loggers. They are those of the classes that do the same work in
// Kafka Connect, so that a script which sets org.apache.kafka.connect to DEBUG
// gets what it is after.
const (
	LogWorker   = "org.apache.kafka.connect.runtime.Worker"
	LogHerder   = "org.apache.kafka.connect.runtime.distributed.DistributedHerder"
	LogTask     = "org.apache.kafka.connect.runtime.WorkerTask"
	LogStore    = "org.apache.kafka.connect.storage.KafkaConfigBackingStore"
	LogREST     = "org.apache.kafka.connect.runtime.rest.RestServer"
	LogBroker   = "troupe.devbroker"
	LogRegistry = "troupe.devregistry"
	LogPlugins  = "org.apache.kafka.connect.runtime.isolation.PluginScanner"
	LogStartup  = "org.apache.kafka.connect.cli.AbstractConnectCli"
)

// Levels of log4j that slog lacks, on slog's scale.
const (
	levelAll   = slog.Level(-128)
	levelTrace = slog.Level(-8)
	levelFatal = slog.Level(12)
	levelOff   = slog.Level(127)
)

var byName = map[string]slog.Level{"ALL": levelAll, "TRACE": levelTrace, "DEBUG": slog.LevelDebug, "INFO": slog.LevelInfo,
	"WARN": slog.LevelWarn, "ERROR": slog.LevelError, "FATAL": levelFatal, "OFF": levelOff}

// ParseLevel reads a level's name, in any case.
func ParseLevel(name string) (slog.Level, error) {
	l, ok := byName[strings.ToUpper(name)]
	if !ok {
		return 0, fmt.Errorf("the log level %q is not one of OFF, FATAL, ERROR, WARN, INFO, DEBUG, TRACE, ALL", name)
	}
	return l, nil
}

func levelName(l slog.Level) string {
	for n, v := range byName {
		if v == l {
			return n
		}
	}
	return l.String()
}

// LevelInfo is a logger's level; Modified is 0 for one that was never set, else
// epoch milliseconds.
type LevelInfo struct {
	Level    string
	Modified int64
}

// Logs makes the process's loggers and holds their levels, which can change while
// it runs. It is safe for concurrent use.
type Logs struct {
	base   slog.Handler
	recent recent
	memory slog.Handler                        // writes to recent
	remote slog.Handler                        // sends lines elsewhere; nil: nobody wants them
	node   atomic.Pointer[string]              // nil: lines don't name it
	hide   atomic.Pointer[func(string) string] // nil: nothing is hidden
	pace   seldom.Pace
	mu     sync.RWMutex
	follow func(name, level string, modified int64)
	levels map[string]*loggerLevel // "root" always
}

type loggerLevel struct {
	level    slog.Level
	modified int64
	set      bool // by Set; else it follows its nearest ancestor
}

// NewLogs writes to w as text or JSON, from the given level on.
func NewLogs(w io.Writer, json bool, level slog.Level) *Logs {
	l := &Logs{levels: map[string]*loggerLevel{"root": {level: level}}}
	opts := &slog.HandlerOptions{Level: levelAll, ReplaceAttr: func(groups []string, a slog.Attr) slog.Attr {
		if a.Key == slog.LevelKey && len(groups) == 0 {
			if l, ok := a.Value.Any().(slog.Level); ok {
				a.Value = slog.StringValue(levelName(l))
			}
		}
		if hide := l.hide.Load(); hide != nil {
			a.Value = hidden(a.Value, *hide)
		}
		return a
	}}
	var h slog.Handler = slog.NewTextHandler(w, opts)
	if json {
		h = slog.NewJSONHandler(w, opts)
	}
	l.base, l.memory = h, l.recent.handler(*opts)
	return l
}

// Name has every line from now on name this node.
func (l *Logs) Name(node string) { l.node.Store(&node) }

// Hide has every text that is logged from now on go through f, which takes secrets out.
func (l *Logs) Hide(f func(string) string) { l.hide.Store(&f) }

// hidden returns a value whose text has gone through hide.
func hidden(v slog.Value, hide func(string) string) slog.Value {
	var text string
	switch v.Kind() {
	case slog.KindString:
		text = v.String()
	case slog.KindAny:
		text = fmt.Sprintf("%+v", v.Any())
	default:
		return v
	}
	if h := hide(text); h != text {
		return slog.StringValue(h)
	}
	return v
}

// Logger returns the logger of a name.
func (l *Logs) Logger(name string) *slog.Logger {
	l.mu.Lock()
	defer l.mu.Unlock()
	ll, ok := l.levels[name]
	if !ok {
		ll = &loggerLevel{level: l.inherited(name)}
		l.levels[name] = ll
	}
	h := &leveled{Handler: l.base, logs: l, level: ll, name: name}
	if kept(name) {
		h.also = append(h.also, l.memory)
	}
	if l.remote != nil {
		h.also = append(h.also, l.remote)
	}
	return slog.New(h)
}

// inherited is the level of the nearest ancestor that has one.
func (l *Logs) inherited(name string) slog.Level {
	for {
		i := strings.LastIndexByte(name, '.')
		if i < 0 {
			return l.levels["root"].level
		}
		name = name[:i]
		if ll, ok := l.levels[name]; ok && ll.set {
			return ll.level
		}
	}
}

// leveled is a handler that asks for its logger's present level.
type leveled struct {
	slog.Handler
	also  []slog.Handler // who gets the lines besides
	logs  *Logs
	level *loggerLevel
	name  string
	// connector names the level of the connector that is logged for; "" for none.
	connector string
}

// Handle implements [slog.Handler]: each line ends with who says it.
func (h *leveled) Handle(ctx context.Context, r slog.Record) error {
	r = r.Clone()
	r.AddAttrs(slog.String("logger", h.name))
	if node := h.logs.node.Load(); node != nil {
		r.AddAttrs(slog.String("node", *node))
	}
	for _, to := range h.also {
		_ = to.Handle(ctx, r) // it writes to memory, or to a queue
	}
	return h.Handler.Handle(ctx, r)
}

// Pace is that of the process, for what is said again and again, and by many.
func (h *leveled) Pace() *seldom.Pace { return &h.logs.pace }

// Enabled implements [slog.Handler].
func (h *leveled) Enabled(_ context.Context, level slog.Level) bool {
	h.logs.mu.RLock()
	defer h.logs.mu.RUnlock()
	if h.connector != "" {
		if own, ok := h.logs.levels[h.connector]; ok && own.set {
			return level >= own.level
		}
	}
	return level >= h.level.level
}

// connectorPrefix begins the names of loggers that stand for all that is logged for a connector.
const connectorPrefix = "connector="

// WithAttrs implements [slog.Handler].
func (h *leveled) WithAttrs(attrs []slog.Attr) slog.Handler {
	out := h.with(func(to slog.Handler) slog.Handler { return to.WithAttrs(attrs) })
	for _, a := range attrs {
		if a.Key == "connector" {
			out.connector = connectorPrefix + a.Value.String()
		}
	}
	return out
}

// WithGroup implements [slog.Handler].
func (h *leveled) WithGroup(n string) slog.Handler {
	return h.with(func(to slog.Handler) slog.Handler { return to.WithGroup(n) })
}

func (h *leveled) with(f func(slog.Handler) slog.Handler) *leveled {
	out := *h
	out.Handler, out.also = f(h.Handler), make([]slog.Handler, len(h.also))
	for i, to := range h.also {
		out.also[i] = f(to)
	}
	return &out
}

// All returns the levels of all known loggers.
func (l *Logs) All() map[string]LevelInfo {
	l.mu.RLock()
	defer l.mu.RUnlock()
	out := make(map[string]LevelInfo, len(l.levels))
	for n, ll := range l.levels {
		out[n] = LevelInfo{levelName(ll.level), ll.modified}
	}
	return out
}

// Level returns one logger's level; ok is false when it is not known.
func (l *Logs) Level(name string) (LevelInfo, bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	ll, ok := l.levels[name]
	if !ok {
		return LevelInfo{}, false
	}
	return LevelInfo{levelName(ll.level), ll.modified}, true
}

// Follow has f hear of each change from now on, in the order in which they are made. It must
// neither wait nor log.
func (l *Logs) Follow(f func(name, level string, modified int64)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.follow = f
}

// Set changes a logger and all known ones whose names begin with its name ("root":
// all) and returns those whose level changed, sorted. A level that is not known
// changes nothing.
func (l *Logs) Set(name, level string) []string {
	to, err := ParseLevel(level)
	if err != nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now().UnixMilli()
	if l.follow != nil && !strings.HasPrefix(name, connectorPrefix) {
		l.follow(name, levelName(to), now)
	}
	var changed []string
	if _, ok := l.levels[name]; !ok {
		// A logger that nobody uses yet has no level of its own until now.
		l.levels[name] = &loggerLevel{level: to, modified: now, set: true}
		changed = append(changed, name)
	}
	for _, n := range slices.Sorted(maps.Keys(l.levels)) {
		if name != "root" && !strings.HasPrefix(n, name) {
			continue
		}
		ll := l.levels[n]
		ll.set = true
		if ll.level == to {
			continue
		}
		ll.level, ll.modified = to, now
		changed = append(changed, n)
	}
	slices.Sort(changed)
	return changed
}
