// Package jar runs connectors that exist only as Java classes: each in a JVM beside Troupe,
// which hands over Connect's own records and knows nothing of Kafka.
package jar

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/jar/internal/host"
	"github.com/troupeio/troupe/connectors/jar/internal/wire"
	"github.com/troupeio/troupe/internal/contract"
)

// javaClass is a class that was found.
type javaClass struct {
	Class    string
	Version  string
	Location string // the plugin's folder or jar
	Java     int    // the least version of Java that the plugin's classes need
	// told hears the version that the running class tells; nil: nobody does.
	told func(ctx context.Context, version string)
}

// hear passes on a version that the running class has told.
func (c *javaClass) hear(ctx context.Context, version string) {
	if c.told != nil && version != "" && version != "null" && version != c.Version {
		c.told(ctx, version)
	}
}

// class is the class of a connector, with what its JVM needs.
type class struct {
	javaClass
	jvms      *host.Pool
	isolation string        // the worker's plugin.host.isolation
	flushes   time.Duration // how often sinks that write at each commit are asked to
}

// newSource returns the plugin of a source connector.
func newSource(c javaClass, jvms *host.Pool, isolation string) connectors.Plugin {
	s := &class{javaClass: c, jvms: jvms, isolation: isolation}
	return connectors.Plugin{Class: c.Class, Kind: connectors.SourceKind, Version: c.Version, Describe: s.describe, Validate: s.validate,
		NewConnector:  func() connectors.Connector { return &sourceConnector{connector{class: s}} },
		NewSourceTask: func() connectors.SourceTask { return &sourceTask{class: s} }}
}

// The values of plugin.host.isolation.
const (
	perPlugin    = "plugin"
	perConnector = "connector"
	perNode      = "node"
)

// The settings of a connector that choose its JVM. Its tasks' configurations have them too.
const (
	isolationSetting = "plugin.host.isolation"
	memorySetting    = "plugin.host.memory"
)

// open makes an object of a class of the plugin. name is the connector's, or the task's.
func (s *class) open(ctx context.Context, role host.Role, class, connector, name string, config map[string]string, events host.Events) (*host.Conn, error) {
	jvm := host.JVM{Scope: s.Location, Memory: strings.TrimSpace(config[memorySetting])}
	isolation := s.isolation
	if own := strings.TrimSpace(config[isolationSetting]); own != "" {
		isolation = own
	}
	switch isolation {
	case perPlugin, "":
	case perConnector:
		if connector != "" { // else it is a question about the class
			jvm.Scope += " " + connector
		}
	case perNode:
		jvm.Scope = perNode
	default:
		return nil, connectors.ConfigError("Invalid value %s for configuration %s: String must be one of: plugin, connector, node", isolation, isolationSetting)
	}
	c, version, err := s.jvms.Open(ctx, host.Plugin{Role: role, Location: s.Location, Class: class, Java: s.Java, Name: name, Connector: connector, JVM: jvm}, events)
	if err == nil && class == s.Class { // and not that of a task
		s.hear(ctx, version)
	}
	return c, err
}

// stopWait is how long a connector may take to stop that was made for one question.
const stopWait = 5 * time.Second

// ask makes a connector that is not started, for one question.
func (s *class) ask(ctx context.Context, config map[string]string, question wire.Type, body func(*wire.Encoder), read func(*wire.Decoder)) error {
	return s.askAs(ctx, host.Connector, s.Class, cmp.Or(config["name"], s.Class), config, question, body, read)
}

// askAs opens a role for one question.
func (s *class) askAs(ctx context.Context, role host.Role, class, name string, config map[string]string, question wire.Type, body func(*wire.Encoder), read func(*wire.Decoder)) error {
	c, err := s.open(ctx, role, class, config["name"], name, config, host.Events{Log: s.jvms.Log()})
	if err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopWait)
		defer cancel()
		if err := c.Stop(ctx); err != nil { // some classes can close only what was configured; the answer stands
			s.jvms.Log().Debug("closing a plugin after a question failed", "class", s.Class, "err", err)
		}
	}()
	answer, err := c.Call(ctx, question, body)
	if err != nil {
		return err
	}
	read(answer)
	return answer.Err()
}

func settings(config map[string]string) func(*wire.Encoder) {
	return func(e *wire.Encoder) { e.Settings(config) }
}

func (s *class) describe(ctx context.Context) (def *configdef.Def, err error) {
	err = s.ask(ctx, nil, wire.Describe, nil, func(d *wire.Decoder) { def = readDef(d) })
	return def, err
}

func (s *class) validate(ctx context.Context, config map[string]string) (def *configdef.Def, values []*configdef.ConfigValue, err error) {
	err = s.ask(ctx, config, wire.Validate, settings(config), func(d *wire.Decoder) {
		def = readDef(d)
		values = readValues(d)
	})
	return def, values, err
}

// slowStart is part of all tasks: a plugin may wait for a database for as long as that takes,
// while its JVM answers.
type slowStart struct{}

// StartTimeout implements [connectors.SlowStarter].
func (slowStart) StartTimeout() time.Duration { return 365 * 24 * time.Hour }

// connector plans the tasks of a connector.
type connector struct {
	*class
	c      *host.Conn
	config map[string]string
}

// Start implements [connectors.Connector].
func (k *connector) Start(ctx context.Context, cc connectors.ConnectorContext, config map[string]string) (err error) {
	k.config = config
	if k.c, err = k.open(ctx, host.Connector, k.Class, config["name"], config["name"], config, host.Events{Log: cc.Log(), Offsets: cc.Offsets(),
		Reconfigure: cc.RequestTaskReconfiguration, Raise: cc.RaiseError}); err != nil {
		return err
	}
	if _, err = k.c.Call(ctx, wire.Start, settings(config)); err != nil {
		return err
	}
	cc.Go(func(ctx context.Context) error { // the JVM may end while nobody asks
		select {
		case <-ctx.Done():
			return nil
		case <-k.c.Ended():
			if err := k.c.Err(); !errors.Is(err, host.ErrStopped) {
				return err
			}
			return nil
		}
	})
	return nil
}

// TaskConfigs implements [connectors.Connector].
func (k *connector) TaskConfigs(ctx context.Context, most int) ([]map[string]string, error) {
	d, err := k.c.Call(ctx, wire.Plan, func(e *wire.Encoder) { e.Int(most) })
	if err != nil {
		return nil, err
	}
	class := d.Text()
	var out []map[string]string
	for range d.Count() {
		config := d.Settings()
		config["task.class"] = class
		for _, s := range []string{isolationSetting, memorySetting} {
			if v, ok := k.config[s]; ok {
				config[s] = v
			}
		}
		out = append(out, config)
	}
	return out, d.Err()
}

// Stop implements [connectors.Connector].
func (k *connector) Stop(ctx context.Context) error {
	if k.c == nil {
		return nil
	}
	return k.c.Stop(ctx)
}

// sourceConnector plans the tasks of a source connector.
type sourceConnector struct{ connector }

// AlterOffsets implements [connectors.OffsetAlterer].
func (k *sourceConnector) AlterOffsets(ctx context.Context, config map[string]string, offsets []connectors.PartitionOffset) (bool, error) {
	return k.alterOffsets(ctx, config, offsets)
}

func (k *connector) alterOffsets(ctx context.Context, config map[string]string, offsets []connectors.PartitionOffset) (all bool, err error) {
	var partitions, to []*data.MapValue
	for _, o := range offsets {
		partitions, to = append(partitions, o.Partition), append(to, o.Offset)
	}
	err = k.ask(ctx, config, wire.AlterOffsets, func(e *wire.Encoder) {
		e.Settings(config)
		e.Maps(partitions)
		e.Maps(to)
	}, func(d *wire.Decoder) { all = d.Byte() != 0 })
	return all, err
}

// What a connector says of a guarantee.
const (
	notSaid   = 0
	supported = 2
)

// The guarantees that a connector is asked about.
const (
	ofSupport = iota
	ofBoundaries
)

func (k *sourceConnector) exactlyOnce(config map[string]string, question byte) (answer byte) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute) // the interface has none
	defer cancel()
	if err := k.ask(ctx, config, wire.ExactlyOnce, func(e *wire.Encoder) {
		e.Settings(config)
		e.Byte(question)
	}, func(d *wire.Decoder) { answer = d.Byte() }); err != nil {
		panic(err) // the validation answers with it
	}
	return answer
}

var _ contract.NullableSupport = (*sourceConnector)(nil)

// Silent reports whether the connector does not say whether it supports exactly-once, which
// the validation tells from a no.
func (k *sourceConnector) Silent(config map[string]string) bool {
	return k.exactlyOnce(config, ofSupport) == notSaid
}

// SilentOnBoundaries reports whether the connector answers null when it is asked whether it can
// end transactions.
func (k *sourceConnector) SilentOnBoundaries(config map[string]string) bool {
	return k.exactlyOnce(config, ofBoundaries) == notSaid
}

// ExactlyOnceSupport implements [connectors.ExactlyOnceSupport].
func (k *sourceConnector) ExactlyOnceSupport(config map[string]string) bool {
	return k.exactlyOnce(config, ofSupport) == supported
}

// CanDefineTransactionBoundaries implements [connectors.ExactlyOnceSupport].
func (k *sourceConnector) CanDefineTransactionBoundaries(config map[string]string) bool {
	return k.exactlyOnce(config, ofBoundaries) == supported
}
