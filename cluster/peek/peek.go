// Package peek reads and decodes a few records of a topic for people. A request has its own Kafka client, joins no
// consumer group, and is bounded in time, records and bytes.
package peek

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/plugins"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/kafkajob"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

const (
	clientID        = "troupe-peek"
	concurrentReads = 4
	kafkaTimeout    = 15 * time.Second
	registryTimeout = 5 * time.Second
)

// Options configure a [Peeker].
type Options struct {
	Configs store.Configs
	Plugins *plugins.Catalog
	// ActiveTopics returns the topics that a connector has used.
	ActiveTopics func(ctx context.Context, connector string) ([]string, error)
	// RegistryURL serves the topics whose converters name no schema registry. It may be empty.
	RegistryURL string
	Log         *slog.Logger
}

// Peeker implements [cluster.Peeker]. It is safe for concurrent use.
type Peeker struct {
	o     Options
	turns chan struct{} // a semaphore that bounds the memory of all requests
}

// New returns a Peeker. It holds no connection between requests.
func New(o Options) *Peeker { return &Peeker{o, make(chan struct{}, concurrentReads)} }

// Topics implements [cluster.Peeker].
func (p *Peeker) Topics(ctx context.Context) (names []string, err error) {
	err = p.withClient(ctx, func(ctx context.Context, client *kgo.Client) error {
		topics, err := kadm.NewClient(client).ListTopics(ctx)
		names = topics.Names()
		return err
	})
	return names, p.explain("Listing the topics", err)
}

// ConnectorsOf implements [cluster.Peeker]. The writers come first.
func (p *Peeker) ConnectorsOf(ctx context.Context, topic string) []string {
	var writers, readers []string
	snapshot := p.o.Configs.Snapshot()
	for _, name := range snapshot.Connectors() {
		config, _ := p.o.Plugins.Resolver.Known(snapshot.Config(name))
		active, _ := p.o.ActiveTopics(ctx, name) // none without topic tracking
		used := slices.Contains(active, topic)
		isSink := p.o.Plugins.Kind(config) == string(connectors.SinkKind)
		// A sink's active topics include those of earlier configurations, so they count only for a reference.
		indirect := strings.Contains(config["topics"]+config["topics.regex"], "${")
		reads := isSink && (worker.Reads(config, topic) || indirect && used)
		writes := !isSink && (used || len(active) == 0 && config["topic"] == topic) ||
			commonconfig.Parse(config).DeadLetters.Topic == topic
		if writes && config["producer.override.bootstrap.servers"] == "" {
			writers = append(writers, name)
		} else if reads && config["consumer.override.bootstrap.servers"] == "" {
			readers = append(readers, name)
		}
	}
	return append(writers, readers...)
}

// Records implements [cluster.Peeker].
func (p *Peeker) Records(ctx context.Context, q cluster.RecordQuery) (*cluster.RecordPage, error) {
	select {
	case p.turns <- struct{}{}:
		defer func() { <-p.turns }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	var page *cluster.RecordPage
	var records []*kgo.Record
	err := p.withClient(ctx, func(ctx context.Context, client *kgo.Client) (err error) {
		page, records, err = read(ctx, client, q)
		return err
	})
	if err != nil || len(records) == 0 {
		return page, p.explain("Reading topic "+q.Topic, err)
	}
	ctx, cancel := context.WithTimeout(ctx, registryTimeout)
	defer cancel()
	d := p.decoderOf(ctx, q.Topic)
	for _, r := range records {
		page.Records = append(page.Records, d.record(r))
	}
	return page, nil
}

// decoderOf returns a decoder with the registries of a topic's connectors and of the worker. It ends with ctx.
func (p *Peeker) decoderOf(ctx context.Context, topic string) *decoder {
	d := &decoder{hide: p.o.Plugins.Resolver.Hide}
	var configs []map[string]string
	for _, name := range p.ConnectorsOf(ctx, topic) {
		config := p.o.Configs.Snapshot().Config(name)
		if commonconfig.Parse(config).DeadLetters.Topic == topic {
			d.masks = append(d.masks, p.o.Plugins.Mask(ctx, config))
		}
		resolved, err := p.o.Plugins.Resolve(ctx, config)
		if err == nil && len(worker.Refusals(p.o.Plugins.Registry, resolved)) == 0 {
			configs = append(configs, resolved)
		}
	}
	configs = append(configs, p.o.Plugins.Props, map[string]string{valuePrefix + urlSetting: p.o.RegistryURL})
	d.keys, d.values = newSchemaReader(ctx, configs, true), newSchemaReader(ctx, configs, false)
	return d
}

func (p *Peeker) withClient(ctx context.Context, use func(context.Context, *kgo.Client) error) error {
	props := kafkaprops.ConsumerProps(p.o.Plugins.Props, nil, "", clientID)
	for _, name := range []string{"group.id", "group.instance.id", "interceptor.classes"} {
		delete(props, name)
	}
	props["isolation.level"], props["allow.auto.create.topics"] = "read_committed", "false"
	client, err := kafkajob.Open(kafkaprops.Consumer, props, kafkaprops.Env{Logger: p.o.Log, ClientID: clientID})
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, kafkaTimeout)
	defer cancel()
	return use(ctx, client)
}

// explain gives an error of Kafka its HTTP status. It returns nil for nil.
func (p *Peeker) explain(action string, err error) error {
	switch _, hasStatus := errors.AsType[*cluster.Error](err); {
	case err == nil || hasStatus:
		return err
	case errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.InvalidTopicException):
		return cluster.Errorf(http.StatusNotFound, "%s: the topic does not exist", action)
	case errors.Is(err, context.DeadlineExceeded):
		return cluster.Errorf(http.StatusServiceUnavailable, "%s: Kafka did not respond in %s", action, kafkaTimeout)
	}
	return p.o.Plugins.HideSecrets(cluster.Errorf(http.StatusInternalServerError,
		"%s with the worker's consumer settings: %v", action, err))
}
