package source

import (
	"bytes"
	"cmp"
	"context"
	"strings"
	"sync/atomic"
	"time"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/connectors/mongodb/internal/changes"
	"github.com/troupeio/troupe/connectors/mongodb/internal/server"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/retry"
	"github.com/troupeio/troupe/internal/seldom"
	"github.com/troupeio/troupe/internal/tracecontext"
)

const (
	// idleInterval is the shortest time between two offsets that are stored only because the oplog has moved.
	idleInterval = 10 * time.Second
	// startWait bounds the attempt to take a position before the task counts as running.
	startWait = 3 * time.Second
	// storePoll is the length of a poll that waits for the first position to be stored.
	storePoll = 10 * time.Millisecond
)

// task reads the server within Poll.
type task struct {
	context   connectors.SourceTaskContext
	values    *configdef.Values
	server    *server.Settings
	partition *data.MapValue
	publisher *publisher

	reader changes.Reader
	at     *changes.Position // after the returned records; nil before the first connection
	due    bool              // the next poll stores at
	open   bool              // the copier or the stream continues at at
	copier copier
	stream *changes.Stream
	empty  bool // the scope had no collection, and no event has come

	unstored   atomic.Bool // the first position is not durable yet; the worker's callback resets it
	idle, beat pace
}

// pace limits how often an idle position is returned.
type pace struct {
	token changes.Token
	last  time.Time
}

// due reports whether the token is new and the interval has passed. It then starts the next interval.
func (p *pace) due(token changes.Token, interval time.Duration) bool {
	if interval <= 0 || time.Since(p.last) < interval || bytes.Equal(token, p.token) {
		return false
	}
	p.token, p.last = token, time.Now()
	return true
}

// Start implements [connectors.SourceTask].
func (t *task) Start(ctx context.Context, tc connectors.SourceTaskContext, config map[string]string) error {
	v, err := keydef.Parse(def(), config)
	if err != nil {
		return err
	}
	t.context, t.values, t.server, t.reader.Options = tc, v, server.SettingsOf(v), streamOptions(v)
	t.publisher = newPublisher(tc, v)
	t.partition = data.NewStringMap("ns",
		data.OfString(cmp.Or(v.String(partitionSetting), t.server.Address+"/"+t.reader.Scope.String())))
	connectors.OnOffsetsStored(tc, func([]connectors.PartitionOffset) { t.unstored.Store(false) })
	if err := t.restore(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, startWait)
	defer cancel()
	if err := t.connect(ctx); !connectors.IsRetriable(err) {
		return err
	}
	return nil
}

// connect ensures that the task has a client and a position.
func (t *task) connect(ctx context.Context) (err error) {
	if t.reader.Client == nil {
		t.reader.Client, err = t.server.Connect()
	}
	if err != nil || t.at != nil {
		return err
	}
	at, err := t.reader.Now(ctx)
	if err != nil {
		return err
	}
	switch start, invalid := parseTime(t.values.String(startTime)); {
	case startupMode(t.values) == "copy_existing":
		at.Copy = &changes.Progress{}
	case startupMode(t.values) == "timestamp" && invalid == nil:
		at.Token, at.Start = nil, start
	}
	t.at, t.due = &at, at.Token != nil
	t.unstored.Store(t.due)
	return nil
}

// Poll implements [connectors.SourceTask].
func (t *task) Poll(ctx context.Context) ([]data.Record, error) {
	events, err := t.fetch(ctx)
	if err != nil {
		t.close()
	}
	if changes.IsLost(err) && strings.EqualFold(t.values.String("mongo.errors.tolerance"), "all") {
		err = t.skipGap(ctx)
	}
	switch {
	case err != nil && ctx.Err() != nil:
		return nil, ctx.Err()
	case connectors.IsRetriable(err):
		advice.Waiting(t.context, seldom.Reason(err.Error()), advice.Of(err))
		fallthrough
	case err != nil:
		return nil, err
	}
	connectors.Waiting(t.context, "")
	if len(events) == 0 {
		return t.idleRecords(), nil
	}
	return t.records(events)
}

func (t *task) fetch(ctx context.Context) (events []changes.Event, err error) {
	if err = t.connect(ctx); err != nil || t.due {
		return nil, err
	}
	// After a crash, a copy with a later token would miss the deletes of documents that it had already sent.
	if t.unstored.Load() && connectors.StoreOffsets(t.context) {
		retry.Sleep(ctx, storePoll)
		return nil, nil
	}
	if !t.open {
		if err := t.resume(ctx); err != nil {
			return nil, err
		}
	}
	if t.at.Copy == nil {
		if events, err = t.stream.Fetch(ctx); err == nil {
			reportUnsent(t.context, t.stream)
			*t.at = t.stream.Position()
		}
	} else if events, err = t.copier.fetch(ctx, *t.at); err == nil && len(events) > 0 {
		*t.at = events[len(events)-1].At
	} else if err == nil {
		t.at.Copy, t.due, t.open = nil, true, false
	}
	return events, err
}

// resume opens the stream or the copy. A copy also needs a position that the server still has.
func (t *task) resume(ctx context.Context) error {
	all, err := t.reader.Collections(ctx)
	if err != nil {
		return err
	}
	if t.stream, err = t.reader.Open(ctx, *t.at); err != nil {
		return err
	}
	if t.at.Copy != nil {
		t.close()
		t.copier = newCopier(&t.reader, t.values, all, t.at.Copy)
	}
	risks := t.reader.Unwatched(all)
	if t.open, t.empty = true, len(all) == 0; t.empty {
		risks = append(risks, connectors.Finding{Code: finding.NoTableMatches, Subject: "collection",
			Message: "No collection matches the settings database and collection yet.",
			Cure:    advice.Edit("Check their spelling, or write the first document.", "database", "collection")})
	}
	connectors.SetRisks(t.context, "collections", risks)
	return nil
}

// skipGap continues at the present.
func (t *task) skipGap(ctx context.Context) error {
	at, err := t.reader.Now(ctx)
	if err == nil {
		const because = "the connector lost its position and continued, as mongo.errors.tolerance allows"
		reportMissing(t.context, watched, because)
		reportDeletesMissed(t.context, watched, because)
		at.Copy = t.at.Copy
		t.at, t.due = &at, true
	}
	return err
}

func (t *task) records(events []changes.Event) ([]data.Record, error) {
	if t.empty {
		t.empty = false
		connectors.SetRisks(t.context, "collections", nil)
	}
	positions := make([]changes.Position, len(events))
	offsets := data.NewLazyOffsets(func(i int64) *data.MapValue { return offsetOf(&positions[i], false) })
	records := t.context.Batch(len(events))
	for i, e := range events {
		positions[i], records = e.At, append(records, data.NewOffsetRecord(t.partition, offsets.At(int64(i))))
		if err := t.publisher.fill(&records[i], e.Doc); err != nil {
			return nil, err
		}
	}
	first := events[0].Doc // servers before 6.0 send no wallTime
	if millis := cmp.Or(first.Get("wallTime").Millis(), first.Get("clusterTime").Millis()); millis > 0 {
		tracecontext.CommittedAt(t.context, time.UnixMilli(millis))
	}
	return records, nil
}

// idleRecords returns a heartbeat or an offset if one is due.
func (t *task) idleRecords() []data.Record {
	switch {
	case t.at.Token == nil:
	case !t.due && t.beat.due(t.at.Token, keydef.Millis(t.values.Long("heartbeat.interval.ms"))):
		r := data.NewSourceRecord(t.partition, data.MapOffset(offsetOf(t.at, true)),
			t.values.String("heartbeat.topic.name"), data.OptionalBytesSchema, data.Null)
		r.KeySchema, r.Key = data.StringSchema, tokenText(t.at)
		return []data.Record{r}
	case t.due || t.idle.due(t.at.Token, idleInterval):
		t.due = false
		return []data.Record{data.NewOffsetRecord(t.partition, data.MapOffset(offsetOf(t.at, false)))}
	}
	return nil
}

// Finished implements [connectors.Finisher].
func (t *task) Finished() (bool, error) { return t.stream != nil && t.stream.CaughtUp(), nil }

func (t *task) close() {
	t.copier.close()
	t.stream.Close()
	t.stream, t.open = nil, false
}

// Stop implements [connectors.SourceTask].
func (t *task) Stop(context.Context) error {
	t.close()
	t.reader.Close()
	return nil
}
