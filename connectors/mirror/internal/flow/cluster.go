package flow

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/kafkajob"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// Cluster has the clients of one side. They connect at their first request. It is safe for concurrent use.
type Cluster struct {
	Side     Side
	Admin    *kgo.Client
	reader   *kgo.Client // for range reads
	settings *Settings
}

// Connect creates the clients of one side. The caller closes the result.
func (s *Settings) Connect(tc connectors.Context, side Side) (*Cluster, error) {
	admin, err := adminOf(side, s.config).Open(tc)
	if err != nil {
		return nil, err
	}
	var isolation []kgo.Opt
	if side == Target { // an aborted copy is no copy
		isolation = append(isolation, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	reader, err := propertiesOf(side, kafkaprops.Consumer, s.config).Open(tc, isolation...)
	if err != nil {
		admin.Close()
		return nil, err
	}
	return &Cluster{side, admin, reader, s}, nil
}

// Close closes the clients. c may be nil.
func (c *Cluster) Close() {
	if c != nil {
		c.Admin.Close()
		c.reader.Close()
	}
}

// Adm returns the admin client with kadm's methods.
func (c *Cluster) Adm() *kadm.Client { return kadm.NewClient(c.Admin) }

// OpenProducer creates a producer that writes to the partition of each record. The caller closes it.
func (c *Cluster) OpenProducer(tc connectors.Context) (*kgo.Client, error) {
	return propertiesOf(c.Side, kafkaprops.Producer, c.settings.config).Open(tc,
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.AllowIdempotentProduceCancellation())
}

// IsDenied reports whether Kafka's ACLs have refused a request.
func IsDenied(err error) bool {
	return errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.GroupAuthorizationFailed) ||
		errors.Is(err, kerr.ClusterAuthorizationFailed)
}

// tlsFailures are recognized by their messages, because most have no exported type.
var tlsFailures = []struct{ text, property, cure string }{
	{"x509: ", "ssl.truststore.location", "Trust the brokers' authority, and use host names from their certificates."},
	{"remote error: tls: ", "ssl.keystore.location", "Present a client certificate that the brokers accept."},
	{"speaking to a tls endpoint", protocolProperty, "The port uses TLS, so choose SSL or SASL_SSL."},
}

// Failure turns the error of a request into a retriable one with a cure. It returns nil if err is nil.
func (c *Cluster) Failure(action string, err error) error {
	if err == nil {
		return nil
	}
	side := string(c.Side)
	err = connectors.Retriable(fmt.Errorf("%s at the %s cluster: %w", action, side, err))
	switch _, refused := errors.AsType[*kerr.Error](err); {
	case IsDenied(err):
		return advice.With(err, advice.Permission, advice.Outside("Grant that right in the "+side+" cluster's ACLs."))
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return advice.With(err, advice.Authentication, advice.Edit("Fix the login for the "+side+" cluster.",
			adminOf(c.Side, c.settings.config).Setting(loginProperty)))
	case refused:
		return advice.With(err, advice.Kafka, advice.Outside("Check the "+side+" cluster's brokers and topics."))
	}
	for _, f := range tlsFailures {
		if strings.Contains(err.Error(), f.text) {
			return advice.With(err, advice.TLS, advice.Edit(f.cure, adminOf(c.Side, c.settings.config).Setting(f.property)))
		}
	}
	return advice.With(err, advice.Unreachable, advice.Edit("Check that the "+side+" cluster is reachable with "+
		"these connection settings.", c.Side.ServersSetting()))
}

// Create creates a topic with the replication factor of a setting.
func (c *Cluster) Create(ctx context.Context, t kafkajob.Topic, replicasSetting string) error {
	t.Replicas = int16(c.settings.Int(replicasSetting))
	err := c.Failure("creating the topic "+t.Name, t.Create(ctx, c.Admin))
	if errors.Is(err, kerr.InvalidReplicationFactor) {
		return advice.With(err, advice.Configuration, advice.Set("Start the missing brokers, or lower "+replicasSetting+
			"; -1 uses the broker's default.", replicasSetting, "-1"))
	}
	return err
}

// EnsureInternal creates one of MirrorMaker's own topics unless it exists. Small segments let compaction keep it short.
func (c *Cluster) EnsureInternal(ctx context.Context, name, replicasSetting string) error {
	if err := c.settings.Limit.Check(name); err != nil {
		return err
	}
	listing, err := c.List(ctx, []string{name})
	if err != nil {
		return err
	}
	if err := listing.Topics[name].Err; !IsMissing(err) {
		return err
	}
	topic := kafkajob.Topic{Name: name, Partitions: 1,
		Configs: map[string]*string{"cleanup.policy": new("compact"), "segment.bytes": new("16777216")}}
	if err = c.Create(ctx, topic, replicasSetting); IsRefusedProperty(err) { // managed brokers have a minimum
		delete(topic.Configs, "segment.bytes")
		err = c.Create(ctx, topic, replicasSetting)
	}
	return err
}

// IsRefusedProperty reports whether a broker does not accept a topic property.
func IsRefusedProperty(err error) bool {
	return errors.Is(err, kerr.InvalidConfig) || errors.Is(err, kerr.PolicyViolation) ||
		errors.Is(err, kerr.InvalidRequest)
}

// CheckProducer returns an error unless the task's records go to this cluster.
func (c *Cluster) CheckProducer(ctx context.Context, tc connectors.Context) error {
	if task, ok := tc.(contract.Connected); !ok || len(task.KafkaConnection()) == 0 {
		return nil
	}
	own, err := c.List(ctx, nil)
	if err != nil {
		return err
	}
	opts, err := kafkaprops.Client{Kind: kafkaprops.Admin}.Options(tc)
	if err != nil {
		return connectors.ConfigError("%w", err)
	}
	producer, err := kadm.NewOptClient(opts...)
	if err != nil {
		return err
	}
	defer producer.Close()
	written, err := producer.BrokerMetadata(ctx)
	if err != nil || written.Cluster == own.ClusterID {
		return c.Failure("connecting the task's producer", err)
	}
	const override = "producer.override.bootstrap.servers"
	return advice.With(connectors.ConfigError("%s leads to the Kafka cluster %s, but the task's producer writes to %s",
		c.Side.ServersSetting(), own.ClusterID, written.Cluster), advice.Configuration,
		advice.Edit("Run the connector on workers of the target cluster, or set "+override+".", override))
}

// Flow has the settings and the clients of both sides.
type Flow struct {
	*Settings
	Source, Target *Cluster
}

// Open creates the clients of both sides. The caller closes the result.
func (s *Settings) Open(tc connectors.Context) (f Flow, err error) {
	f.Settings = s
	if f.Source, err = s.Connect(tc, Source); err == nil {
		f.Target, err = s.Connect(tc, Target)
	}
	if err != nil {
		f.Close()
		return Flow{}, err
	}
	return f, nil
}

// Close closes the clients, if there are any.
func (f Flow) Close() {
	f.Source.Close()
	f.Target.Close()
}

// SyncsCluster returns the cluster with the offset-syncs topic.
func (f Flow) SyncsCluster() *Cluster {
	if f.syncsSide() == Target {
		return f.Target
	}
	return f.Source
}
