package sink

import (
	"context"
	"errors"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/batch"
	"github.com/troupeio/troupe/connectors/search/internal/document"
	"github.com/troupeio/troupe/connectors/search/internal/server"
	"github.com/troupeio/troupe/connectors/search/internal/settings"
	"github.com/troupeio/troupe/internal/finding"
)

// Task writes records as documents.
type Task struct {
	Class settings.Class

	client *server.Client
	window *replayWindow
	owner  *ownership
	buffer *batch.Buffer
	losses *finding.Stage // nil if nulls are kept
}

// Start reads the settings. It does not connect.
func (t *Task) Start(_ context.Context, tc connectors.SinkTaskContext, config map[string]string) error {
	c, err := t.Class.Parse(config)
	if err != nil {
		return err
	}
	p := &policy{config: c, tc: tc, log: tc.Log(), hasReporter: tc.ErrantRecords() != nil}
	if setting := reportingSetting(c); setting != "" && !p.hasReporter {
		return connectors.ConfigError("%s", setting+needsReporter)
	}
	if t.client, err = server.New(c); err != nil {
		return err
	}
	t.window, t.owner = newReplayWindow(tc), newOwnership(tc)
	if !c.KeepNulls {
		t.losses = finding.NewSinkStage(tc, finding.KeepNulls(settings.ReplaceNullKey, "false"))
	}
	d := &destination{losses: t.losses, config: c, client: t.client, policy: p, window: t.window, owner: t.owner,
		encoder: document.NewEncoder(c), targets: &targets{config: c, client: t.client, tc: tc, log: tc.Log()}}
	t.buffer = batch.New(tc, d, batch.Options{
		MaxItems: c.BatchRecords, MaxBytes: max(c.BatchBytes, 0), Linger: c.Linger, MaxInFlight: c.InFlight,
		MaxBuffered: c.Buffered, Backoff: c.Backoff, QuietRetries: c.Retries, FlushTimeout: c.FlushTimeout,
	})
	connectors.RegisterMetrics(tc, func() []connectors.Metric {
		return append(t.buffer.Metrics("troupe_search"), p.metrics()...)
	})
	return nil
}

// Passive implements [connectors.Passive].
func (t *Task) Passive() bool { return t.buffer.Passive() }

// Open implements [connectors.Opener].
func (t *Task) Open(ctx context.Context, parts []connectors.TopicPartition) error {
	t.window.open(ctx, parts)
	return nil
}

// Put buffers all records or none. It returns the failure of an earlier request.
func (t *Task) Put(ctx context.Context, records []data.Record) error {
	t.window.complete(ctx)
	t.window.advance(records)
	t.owner.begin(records)
	defer t.losses.Report()
	return t.buffer.Put(ctx, records)
}

// PreCommit returns, for each partition, the offset below which the server has responded to every record.
func (t *Task) PreCommit(ctx context.Context,
	offsets map[connectors.TopicPartition]int64) (map[connectors.TopicPartition]int64, error) {
	safe, err := t.buffer.PreCommit(ctx, offsets)
	t.owner.advance(safe)
	return safe, err
}

// Close implements [connectors.Closer].
func (t *Task) Close(ctx context.Context, parts []connectors.TopicPartition) error {
	defer t.window.close(parts)
	defer t.owner.close(parts)
	return t.buffer.Close(ctx, parts)
}

// Stop cancels the requests in flight.
func (t *Task) Stop(ctx context.Context) error {
	if t.client != nil {
		defer t.client.Close()
	}
	return t.buffer.Stop(ctx)
}

// destination implements [batch.Destination]. Encode owns encoder, targets and losses; the other fields are
// safe for concurrent use.
type destination struct {
	config  *settings.Config
	client  *server.Client
	policy  *policy
	window  *replayWindow
	owner   *ownership
	encoder *document.Encoder
	targets *targets
	losses  *finding.Stage // may be nil
}

// tagVersioned is the [batch.Item.Tag] of an action with an external version.
const tagVersioned = 1

// Encode prepares the record's index, and appends its lines.
func (d *destination) Encode(ctx context.Context, r *data.Record, item *batch.Item) batch.Result {
	t, err := d.targets.prepared(ctx, r)
	if err != nil {
		return d.unprepared(r, err)
	}
	if r.Value.IsNull() && (d.config.Tombstones != settings.Delete || t.Skips(r)) {
		return d.policy.tombstone(r)
	}
	body, action, err := d.encoder.Append(item.Body, t, r)
	if err != nil {
		return d.policy.invalid(r, err)
	}
	if d.losses != nil {
		d.losses.Scan(r.ValueSchema, r.Value)
	}
	item.Body, item.Target = body, t.Name
	if action.ID != nil {
		item.Key = batch.KeyOfBytes(t.Name, action.ID)
	}
	if action.Versioned {
		// The server forgets the version of a deleted document, so a delete must follow a retried write again.
		item.Tag, item.Versioned = tagVersioned, !r.Value.IsNull()
	}
	return batch.Result{}
}

// unprepared returns the result of a record whose index is not ready.
func (d *destination) unprepared(r *data.Record, err error) batch.Result {
	if _, ok := errors.AsType[*data.Error](err); !ok {
		return failedRequest(err)
	}
	if r.Value.IsNull() && d.config.Tombstones == settings.Ignore {
		return d.policy.tombstone(r)
	}
	return d.policy.unwritable(err)
}
