package kafkaclient

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/clientplugin"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// ProducerPlugins runs a producer's interceptors and partitioner. It is safe for concurrent use, and the methods
// Prepare and Acknowledge of a nil value do nothing.
type ProducerPlugins struct {
	// CheckTopic, if set before the first Prepare, can refuse the topic to which an interceptor redirects a record.
	CheckTopic func(topic string) error

	plugins clientplugin.Plugins
	classes kafkaprops.PluginClasses

	preparing sync.Mutex // serializes Prepare, and guards view
	view      clusterView

	reporting sync.Mutex // serializes calls to plugins.Acknowledge, and guards failed
	failed    error

	mu      sync.Mutex // guards results
	results []clientplugin.Result

	wake     chan struct{}
	life     context.Context //nolint:containedctx // ends with Stop
	cancel   context.CancelFunc
	reporter sync.WaitGroup
}

// NewProducerPlugins takes over the opened plugins of a producer. The caller must call [ProducerPlugins.Stop].
func NewProducerPlugins(plugins clientplugin.Plugins, classes kafkaprops.PluginClasses, maxBlock time.Duration) *ProducerPlugins {
	p := &ProducerPlugins{plugins: plugins, classes: classes, view: clusterView{maxBlock: maxBlock},
		wake: make(chan struct{}, 1)}
	p.life, p.cancel = context.WithCancel(context.Background())
	p.reporter.Go(func() {
		for {
			select {
			case <-p.wake:
				_ = p.report(p.life) // the next Prepare returns the error
			case <-p.life.Done():
				return
			}
		}
	})
	return p
}

// Prepare passes records through the interceptors and then the partitioner, and changes them in place. After an error
// none of them may be produced. waiting, which may be nil, is notified of a topic whose metadata is requested.
func (p *ProducerPlugins) Prepare(ctx context.Context, client *kgo.Client, recs []*kgo.Record,
	waiting func(string)) error {
	if p == nil {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(p.life, cancel)()
	p.preparing.Lock()
	defer p.preparing.Unlock()
	records := make([]clientplugin.Record, len(recs))
	for i, rec := range recs {
		records[i] = pluginRecord(rec)
	}
	if len(p.classes.Interceptors) > 0 {
		// Reporting first bounds the results that wait for a slow interceptor.
		err := p.report(ctx)
		if err == nil {
			err = p.plugins.Send(ctx, records)
		}
		for i := 0; err == nil && p.CheckTopic != nil && i < len(recs); i++ {
			if records[i].Topic != recs[i].Topic {
				err = p.CheckTopic(records[i].Topic)
			}
		}
		if err != nil {
			return connectors.Errorf("running the producer's interceptor.classes: %w", err)
		}
	}
	if p.classes.Partitioner != "" {
		if err := p.partition(ctx, client, records, waiting); err != nil {
			return connectors.Errorf("running the producer's partitioner.class: %w", err)
		}
	}
	for i, rec := range recs {
		r := &records[i]
		setContent(rec, r)
		rec.Topic, rec.Partition, rec.Timestamp = r.Topic, r.Partition, time.Time{} // -1 is AnyPartition
		if r.Timestamp >= 0 {
			rec.Timestamp = time.UnixMilli(r.Timestamp)
		}
	}
	return nil
}

func (p *ProducerPlugins) partition(ctx context.Context, client *kgo.Client, records []clientplugin.Record,
	waiting func(string)) error {
	changed, err := p.view.update(ctx, client, records, waiting)
	if err == nil {
		err = p.plugins.Partition(ctx, changed, records)
	}
	if err != nil {
		return err
	}
	for i := range records {
		r := &records[i]
		if n := len(p.view.cluster.Topics[r.Topic]); r.Partition < 0 || int(r.Partition) >= n {
			return connectors.Errorf("a record is for partition %d of topic %s, which has %d partitions; check %s",
				r.Partition, r.Topic, n, p.classes.Partitioner)
		}
	}
	return nil
}

// Acknowledge queues the final result of a record for the interceptors. It does not block.
func (p *ProducerPlugins) Acknowledge(rec *kgo.Record, err error) {
	if p == nil || len(p.classes.Interceptors) == 0 {
		return
	}
	size := func(b []byte) int32 {
		if b == nil {
			return -1
		}
		return int32(len(b)) //nolint:gosec // a frame of the JVM held it
	}
	result := clientplugin.Result{Record: pluginRecord(rec), KeySize: size(rec.Key), ValueSize: size(rec.Value),
		Err: err}
	result.Key, result.Value = nil, nil
	if err != nil {
		result.Offset = -1
	}
	p.mu.Lock()
	p.results = append(p.results, result)
	p.mu.Unlock()
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// observe returns a promise that also reports a record's success. [Sender.Again] reports failures.
func (p *ProducerPlugins) observe(promise func(*kgo.Record, error)) func(*kgo.Record, error) {
	if p == nil {
		return promise
	}
	return func(rec *kgo.Record, err error) {
		if err == nil {
			p.Acknowledge(rec, nil)
		}
		promise(rec, err)
	}
}

// report passes the queued results to the interceptors. Its first error is permanent.
func (p *ProducerPlugins) report(ctx context.Context) error {
	p.reporting.Lock()
	defer p.reporting.Unlock()
	p.mu.Lock()
	results := p.results
	p.results = nil
	p.mu.Unlock()
	if p.failed == nil {
		p.failed = p.plugins.Acknowledge(ctx, results)
	}
	return p.failed
}

// Stop reports the remaining results and closes the plugins.
func (p *ProducerPlugins) Stop(ctx context.Context) error {
	defer p.reporter.Wait()
	defer p.cancel()
	// Only stopping the plugins ends a call that hangs, so the report gets a part of the time.
	reported := make(chan error, 1)
	p.reporter.Go(func() { reported <- p.report(p.life) })
	var err error
	select {
	case err = <-reported:
	case <-time.After(lastReportWait):
	case <-ctx.Done():
	}
	return errors.Join(err, p.plugins.Stop(ctx))
}

const lastReportWait = 2 * time.Second

// Prepare runs the producer's plugins on records that the caller then passes to [Sender.Produce].
func (s *Sender) Prepare(recs ...*kgo.Record) error {
	return s.Plugins.Prepare(s.life, s.client.Load(), recs, s.want)
}
