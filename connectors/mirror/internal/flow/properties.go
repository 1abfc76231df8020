package flow

import (
	"cmp"
	"errors"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

const (
	serversProperty  = "bootstrap.servers"
	protocolProperty = "security.protocol"
	loginProperty    = "sasl.jaas.config"
)

// Side is one of a flow's clusters.
type Side string

// The sides.
const (
	Source Side = "source"
	Target Side = "target"
)

func (s Side) clusterPrefix() string { return string(s) + ".cluster." }

// ServersSetting returns the name of the setting with the side's brokers.
func (s Side) ServersSetting() string { return s.clusterPrefix() + serversProperty }

var clientKinds = []kafkaprops.Kind{kafkaprops.Admin, kafkaprops.Consumer, kafkaprops.Producer}

// Properties are the properties of one client. None comes from the worker.
type Properties struct {
	side     Side
	kind     kafkaprops.Kind
	config   map[string]string
	settings map[string]string // the setting of config that gives each property
}

// propertiesOf applies Java's order, for example source.cluster.*, consumer.* and then source.consumer.*.
func propertiesOf(side Side, kind kafkaprops.Kind, config map[string]string) Properties {
	p := Properties{side, kind, config, make(map[string]string)}
	for i, prefix := range []string{side.clusterPrefix(), kind.String() + ".", string(side) + "." + kind.String() + "."} {
		for setting := range config {
			name, ok := strings.CutPrefix(setting, prefix)
			if !ok || i == 0 && !isConnection(name) {
				continue
			}
			if _, known := kafkaprops.Lookup(kind, name); known {
				p.settings[name] = setting
			}
		}
	}
	return p
}

func adminOf(side Side, config map[string]string) Properties {
	return propertiesOf(side, kafkaprops.Admin, config)
}

// SourceConsumer returns the properties of the client that reads the source's records.
func SourceConsumer(config map[string]string) Properties {
	return propertiesOf(Source, kafkaprops.Consumer, config)
}

func isConnection(property string) bool {
	return len(kafkaprops.Connection(map[string]string{property: ""})) > 0
}

// Get returns the trimmed value of a property, or "".
func (p Properties) Get(name string) string { return strings.TrimSpace(p.config[p.settings[name]]) }

// Setting returns the connector setting that gives a property, or the one that would.
func (p Properties) Setting(name string) string {
	if isConnection(name) {
		return cmp.Or(p.settings[name], p.side.clusterPrefix()+name)
	}
	return cmp.Or(p.settings[name], string(p.side)+"."+p.kind.String()+"."+name)
}

// client refuses properties for which kafkaprops would use the worker's connection or its JAAS file.
func (p Properties) client() (kafkaprops.Client, error) {
	if p.Get(serversProperty) == "" && p.kind != kafkaprops.Admin {
		for name, setting := range adminOf(p.side, p.config).settings {
			if isConnection(name) {
				p.settings[name] = setting
			}
		}
	}
	c := kafkaprops.Client{Kind: p.kind, Prefix: p.side.clusterPrefix(), Config: make(map[string]string),
		Defaults: map[string]string{"client.id": "mirror-" + string(p.side) + "-" + p.kind.String()}}
	if p.kind == kafkaprops.Consumer {
		c.Defaults["fetch.max.bytes"] = "8388608"
	}
	for name, setting := range p.settings {
		c.Config[c.Prefix+name] = p.config[setting]
	}
	if name := p.Setting(serversProperty); p.Get(serversProperty) == "" {
		return c, configdef.ErrorOn(name, "%s is required", name)
	}
	if strings.HasPrefix(strings.ToUpper(p.Get(protocolProperty)), "SASL") && p.Get(loginProperty) == "" {
		name := p.Setting(loginProperty)
		return c, configdef.ErrorOn(name, "%s is required with SASL: MirrorMaker does not use the worker's login", name)
	}
	return c, nil
}

// errors returns the invalid properties, under the names of their settings.
func (p Properties) errors() []*configdef.Error {
	c, err := p.client()
	if err != nil {
		return configdef.Errors(err)
	}
	errs := configdef.Errors(c.Validate())
	for _, e := range errs {
		setting := p.Setting(strings.TrimPrefix(e.Name, c.Prefix))
		e.Name, e.Message = setting, strings.Replace(e.Message, e.Name, setting, 1)
	}
	return errs
}

// Open creates the client. Its requests give up early, so that the caller can report why it waits.
func (p Properties) Open(tc connectors.Context, more ...kgo.Opt) (*kgo.Client, error) {
	c, refusal := p.client()
	var opts []kgo.Opt
	if refusal == nil {
		opts, refusal = c.Options(tc)
	}
	if refusal == nil {
		return kgo.NewClient(append(append(opts, kgo.RetryTimeout(3*time.Second)), more...)...)
	}
	var errs []error
	for _, e := range p.errors() {
		errs = append(errs, e)
	}
	return nil, connectors.ConfigError("%w", cmp.Or(errors.Join(errs...), refusal))
}
