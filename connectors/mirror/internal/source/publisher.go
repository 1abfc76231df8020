package source

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/mirror/internal/flow"
	"github.com/troupeio/troupe/connectors/mirror/internal/offsetmap"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/retry"
)

const (
	publishInterval = time.Second
	publishTimeout  = 10 * time.Second
)

// publisher writes the offset map to the offset-syncs topic, and advances the anchors. One goroutine at a time uses it.
type publisher struct {
	task     *Task
	producer *kgo.Client // nil if emit.offset-syncs.enabled is false
	stored   *flow.Syncs
	loaded   bool
	// unreadable is the reason why the stored pages are unknown. The task then writes Java's samples, which overwrite
	// no page.
	unreadable error
	books      map[*partition]*offsetmap.Book
	failures   int // in a row
}

func newPublisher(t *Task) (w *publisher, err error) {
	w = &publisher{task: t, stored: t.flow.NewSyncs(), books: make(map[*partition]*offsetmap.Book)}
	if !t.flow.Bool("emit.offset-syncs.enabled") {
		return w, nil
	}
	if err := t.flow.Limit.Check(t.flow.SyncsTopic()); err != nil {
		return nil, err
	}
	w.producer, err = t.flow.SyncsCluster().OpenProducer(t.tc)
	return w, err
}

func (w *publisher) run(ctx context.Context) {
	for running := true; running; running = retry.Sleep(ctx, publishInterval) {
		seen := make([]state, len(w.task.partitions))
		for i, p := range w.task.partitions {
			seen[i] = p.progress.get()
			if w.producer == nil {
				p.progress.take()
			}
		}
		if w.producer != nil {
			w.report(w.publish(ctx))
		}
		// After a failure the anchors advance too. That leaves an unknown stretch, but keeps the next start short.
		for i, p := range w.task.partitions {
			p.progress.update(seen[i], func(s *state) { s.anchor = seen[i].done })
		}
	}
}

func (w *publisher) publish(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, publishTimeout)
	defer cancel()
	f := w.task.flow
	if !w.loaded || w.failures > 0 {
		if err := f.SyncsCluster().EnsureInternal(ctx, f.SyncsTopic(), "offset-syncs.topic.replication.factor"); err != nil {
			return err
		}
	}
	if !w.loaded {
		if err := w.stored.CatchUp(ctx); flow.IsDenied(err) {
			w.unreadable = err
		} else if err != nil {
			return err
		}
		w.loaded = true
	}
	return w.write(ctx)
}

func (w *publisher) write(ctx context.Context) error {
	var records []*kgo.Record
	var written []*offsetmap.Book
	topic := w.task.flow.SyncsTopic()
	for _, p := range w.task.partitions {
		for _, r := range w.changes(p) {
			records = append(records, &kgo.Record{Topic: topic, Key: r.Key, Value: r.Value})
			written = append(written, w.books[p])
		}
	}
	if err := w.producer.ProduceSync(ctx, records...).FirstErr(); err != nil {
		if errors.Is(err, kerr.UnknownTopicID) { // the topic was created again
			w.producer.PurgeTopicsFromClient(topic)
		}
		return w.task.flow.SyncsCluster().Failure("writing to "+topic, err)
	}
	for _, book := range written {
		book.Saved()
	}
	return nil
}

func (w *publisher) changes(p *partition) []offsetmap.Record {
	runs, s := p.progress.take()
	if s.opening == 0 {
		return nil
	}
	book := w.books[p]
	if book == nil || book.IDs != s.ids {
		book = w.stored.Book(p.TopicPartition, s.ids)
		w.books[p] = book
		delete(w.stored.Store, p.TopicPartition)
	}
	book.LogStart = s.sourceStart
	for _, r := range runs {
		book.Add(r)
	}
	records := book.Changes(p.TopicPartition)
	if newest, _ := book.Newest(); w.unreadable != nil && len(records) > 0 {
		return []offsetmap.Record{offsetmap.Sample(p.TopicPartition, newest)}
	}
	return records
}

func (w *publisher) report(err error) {
	if w.failures++; err == nil {
		w.failures = 0
	}
	var risks []connectors.Finding
	switch topic := w.task.flow.SyncsTopic(); {
	case w.failures > 2:
		cure := advice.Of(err).Cures[0]
		if flow.IsDenied(err) && w.task.flow.SyncsCluster().Side == flow.Source {
			cure = advice.Set("Grant that right, or store the map at the target. A checkpoint connector needs the same "+
				"setting.", "offset-syncs.topic.location", "target")
		}
		risks = append(risks, flow.Risk(topic, fmt.Sprintf("Group offsets cannot be translated, because the offset map "+
			"is not stored in %s: %v", topic, err), cure))
	case w.unreadable != nil:
		risks = append(risks, flow.Risk(topic, fmt.Sprintf("The task stores only samples of the offset map: %v",
			w.unreadable), advice.Restart("Grant READ on "+topic+", then restart the connector.")))
	}
	connectors.SetRisks(w.task.tc, "syncs", risks)
}

// close writes the last runs. If that fails, the next task finds them again after its anchors.
func (w *publisher) close(ctx context.Context) {
	if w.loaded {
		_ = w.write(ctx)
	}
	if w.producer != nil {
		w.producer.Close()
	}
}
