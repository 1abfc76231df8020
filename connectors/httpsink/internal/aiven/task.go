package aiven

import (
	"context"
	"strings"
	"time"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/batch"
	"github.com/troupeio/troupe/connectors/internal/format"
	"github.com/troupeio/troupe/internal/finding"
)

const (
	// minBuffered is enough records to find other keys to send while some keys wait for their responses.
	minBuffered = 2000
	// flushTimeout is the longest wait of a commit. The worker allows less.
	flushTimeout = time.Minute
)

// task gets its other methods from the buffer.
type task struct {
	*batch.Buffer
	endpoint *endpoint
	losses   *finding.Stage
}

// Start implements [connectors.SinkTask].
func (t *task) Start(_ context.Context, tc connectors.SinkTaskContext, config map[string]string) error {
	v, err := definition().Parse(config)
	if err == nil {
		t.endpoint, err = newEndpoint(v)
	}
	if err != nil {
		return connectors.ConfigError("%w", err)
	}
	d := &destination{
		endpoint: t.endpoint, tc: tc, reports: tc.ErrantRecords() != nil,
		json:        format.NewJSON(format.JSONOptions{NumericDecimals: hasValue(v, decimalSetting, "NUMERIC")}),
		retries:     v.Int(retriesSetting),
		pause:       time.Duration(v.Int(backoffSetting)) * time.Millisecond,
		awaitOutage: hasValue(v, outageSetting, "wait"),
		idempotency: v.String(idempotencySetting),

		hasContentType: headers(v).Get("Content-Type") != "",
	}
	o := batch.Options{MaxItems: 1, MaxInFlight: v.Int(inFlightSetting), Backoff: d.pause,
		QuietRetries: min(d.retries, 1), FlushTimeout: flushTimeout}
	if v.Bool(batchingSetting) {
		o.MaxItems = v.Int(batchSizeSetting)
		// The parsed values are trimmed, and white space matters here.
		text := func(name, fallback string) []byte {
			if given, ok := config[name]; ok {
				return []byte(given)
			}
			return []byte(fallback)
		}
		d.batch = &framing{text(prefixSetting, ""), text(separatorSetting, "\n"), text(suffixSetting, "\n")}
		// The first record and the count identify a batch only if its records are consecutive in one partition.
		o.SingleKey = d.idempotency != ""
	}
	switch {
	case o.SingleKey:
		d.order = byPartition
	case o.MaxInFlight > 1:
		d.order = byKey
	}
	o.MaxBuffered = max(minBuffered, 2*o.MaxItems*o.MaxInFlight)
	buffer := batch.New(tc, d, o)
	t.Buffer, t.losses = buffer, finding.NewSinkStage(tc, finding.RemoveDefault())
	d.losses = t.losses
	connectors.RegisterMetrics(tc, func() []connectors.Metric { return buffer.Metrics("troupe_http_sink") })
	return nil
}

// Put implements [connectors.SinkTask].
func (t *task) Put(ctx context.Context, records []data.Record) error {
	defer t.losses.Report()
	return t.Buffer.Put(ctx, records)
}

// hasValue reports whether a setting equals word, in any case.
func hasValue(v *configdef.Values, name, word string) bool {
	return strings.EqualFold(v.String(name), word)
}

// Stop implements [connectors.SinkTask].
func (t *task) Stop(ctx context.Context) error {
	err := t.Buffer.Stop(ctx)
	if t.endpoint != nil {
		t.endpoint.Close()
	}
	return err
}
