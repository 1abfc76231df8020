package flow

import (
	"context"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/kafkaprops"
	"github.com/troupeio/troupe/internal/mirroring"
)

// Connector has the methods that the three connectors share.
type Connector struct {
	Def func() *configdef.Def
	// PartitionKeys are the members of the connector's source partitions.
	PartitionKeys []string
	// Settings is set by Start.
	Settings *Settings
}

var _ interface {
	connectors.Validator
	connectors.OffsetAlterer
	contract.OfflineValidator
	contract.Explainer
	contract.PublicOffsets
} = (*Connector)(nil)

// Start implements [connectors.Connector].
func (c *Connector) Start(_ context.Context, _ connectors.ConnectorContext, config map[string]string) (err error) {
	c.Settings, err = Parse(c.Def(), config)
	return err
}

// Stop implements [connectors.Connector].
func (*Connector) Stop(context.Context) error { return nil }

// Validate implements [connectors.Validator]. It contacts no cluster, because an outage is only a wait.
func (c *Connector) Validate(_ context.Context, config map[string]string) (map[string][]string, error) {
	return c.ValidateOffline(config), nil
}

// ValidateOffline implements [contract.OfflineValidator].
func (c *Connector) ValidateOffline(config map[string]string) map[string][]string {
	out := c.limitErrors(config)
	for _, side := range []Side{Source, Target} {
		if adminOf(side, config).Get(serversProperty) == "" {
			continue // the definition reports it if the connector needs this side
		}
		for _, kind := range clientKinds {
			for _, e := range propertiesOf(side, kind, config).errors() {
				out[e.Name] = []string{e.Message}
			}
		}
	}
	return out
}

// Lacks returns an error for client properties that need the Java connector.
func Lacks(config map[string]string) error {
	p := SourceConsumer(config)
	const reset, interceptors = "auto.offset.reset", "interceptor.classes"
	if strings.HasPrefix(p.Get(reset), "by_duration") {
		return keydef.Unsupported(p.Setting(reset), p.Get(reset))
	}
	if len(kafkaprops.PluginsOf(p.kind, map[string]string{interceptors: p.Get(interceptors)}).Running()) > 0 {
		return keydef.Unsupported(p.Setting(interceptors), p.Get(interceptors))
	}
	return nil
}

// Explain implements [contract.Explainer].
func (*Connector) Explain(_ map[string]string, setting string) (read bool, why string) {
	if wholeDef().Key(setting) != nil || formerNames[setting] != "" {
		return true, ""
	}
	for _, side := range []Side{Source, Target} {
		if name, ok := strings.CutPrefix(setting, side.clusterPrefix()); ok && !isConnection(name) {
			return false, "only connection and security properties take this prefix; use " + workingPrefix(side, name)
		}
		if slices.ContainsFunc(clientKinds, func(kind kafkaprops.Kind) bool {
			return len(propertiesOf(side, kind, map[string]string{setting: ""}).settings) > 0
		}) {
			return true, ""
		}
	}
	return false, ""
}

func workingPrefix(side Side, property string) string {
	if side == Target {
		return "producer.override." + strings.TrimPrefix(property, "producer.")
	}
	return "source.consumer." + strings.TrimPrefix(property, "consumer.")
}

// PublicOffsetMembers implements [contract.PublicOffsets].
func (*Connector) PublicOffsetMembers() []string {
	return []string{offsetKey, topicIDKey, epochKey, anchorKey, partitionsKey}
}

// AlterOffsets implements [connectors.OffsetAlterer]. It only checks the form.
func (c *Connector) AlterOffsets(_ context.Context, _ map[string]string, offsets []connectors.PartitionOffset,
) (bool, error) {
	for _, o := range offsets {
		if o.Offset == nil {
			continue
		}
		for _, key := range c.PartitionKeys {
			if _, ok := o.Partition.Get(key); !ok {
				return false, connectors.Errorf("the source partition %s lacks the key %s", data.OfMap(o.Partition), key)
			}
		}
		if _, ok := integer(o.Offset, offsetKey); !ok {
			return false, connectors.Errorf("the offset %s needs an integer with the key offset", data.OfMap(o.Offset))
		}
	}
	return true, nil
}

// Task is embedded by the three tasks.
type Task struct{ Delivery mirroring.Delivery }

var _ mirroring.Task = (*Task)(nil)

// SetDelivery implements [mirroring.Task].
func (t *Task) SetDelivery(d mirroring.Delivery) { t.Delivery = d }

// CheckConverters raises a risk unless the named converters pass bytes through.
func (t *Task) CheckConverters(tc connectors.Context, settings ...string) {
	var wrong, cure []string
	for _, setting := range settings {
		if slices.Contains(t.Delivery.Converted, setting) {
			wrong = append(wrong, setting)
			cure = append(cure, setting, mirroring.Converter)
		}
	}
	if len(wrong) > 0 {
		subject := strings.Join(wrong, ", ")
		connectors.SetRisks(tc, "converters", []connectors.Finding{Risk(subject,
			"The records are encoded again, usually as base64, because ByteArrayConverter is not the "+subject+".",
			advice.Set("Use ByteArrayConverter.", cure...))})
	}
}

// Risk returns a finding about a flow's settings or rights.
func Risk(subject, message string, cure advice.Cure) connectors.Finding {
	return connectors.Finding{Code: finding.MirrorSetup, Subject: subject, Message: message, Cure: cure}
}
