package aiven

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/batch"
	"github.com/troupeio/troupe/connectors/internal/format"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/httpclient"
)

// order is which records must not overtake each other.
type order uint8

const (
	inSequence order = iota // all: there is one request at a time
	byKey
	byPartition
)

// framing is the texts around and between the records of a batch.
type framing struct{ prefix, separator, suffix []byte }

// destination implements [batch.Destination].
type destination struct {
	endpoint    *endpoint
	tc          connectors.SinkTaskContext
	batch       *framing // nil without batching
	order       order
	idempotency string // the header's name, or ""
	retries     int
	pause       time.Duration
	awaitOutage bool
	reports     bool // the task has a reporter of bad records

	hasContentType bool

	json    *format.JSON // owned by Encode, as are keyText and losses
	keyText []byte
	losses  *finding.Stage
}

// Encode implements [batch.Destination]. In a batch, every body begins with the separator.
func (d *destination) Encode(_ context.Context, r *data.Record, item *batch.Item) batch.Result {
	if d.batch != nil {
		item.Body = append(item.Body, d.batch.separator...)
	}
	var err error
	switch kind := r.Value.Kind(); {
	case kind == data.KindString:
		item.Body = append(item.Body, r.Value.Str()...)
	case kind == data.KindBytes:
		item.Body = append(item.Body, r.Value.Bytes()...)
	case kind == data.KindStruct, kind == data.KindMap:
		if item.Body, err = d.json.Append(item.Body, r.ValueSchema, r.Value); err == nil {
			d.losses.Scan(r.ValueSchema, r.Value)
		}
	case r.Value.IsNull():
		const hint = ". To skip tombstones, add the transform Filter with the predicate RecordIsTombstone"
		err = advice.Hinted(data.Errorf("the record is a tombstone, which has no body to post"+hint), hint,
			advice.BadRecord, advice.Edit("To skip tombstones, add the transform Filter with the predicate "+
				"RecordIsTombstone.", "transforms"))
	default:
		const hint = ". To post it unchanged, set value.converter to ByteArrayConverter"
		err = advice.Hinted(data.Errorf("the value is not a string, bytes, a struct or a map"+hint), hint,
			advice.BadRecord, advice.Set("To post values unchanged, set value.converter to ByteArrayConverter.",
				"value.converter", "org.apache.kafka.connect.converters.ByteArrayConverter"))
	}
	if err != nil {
		return d.badRecord(err)
	}
	if d.order != inSequence {
		item.Key = d.keyOf(r)
	}
	return batch.Result{}
}

func (d *destination) keyOf(r *data.Record) uint64 {
	switch kind := r.Key.Kind(); {
	case d.order == byPartition || r.Key.IsNull():
	case kind == data.KindString:
		return batch.KeyOf(r.Topic, r.Key.Str())
	case kind == data.KindBytes:
		return batch.KeyOfBytes(r.Topic, r.Key.Bytes())
	default:
		var err error
		if d.keyText, err = d.json.Append(d.keyText[:0], r.KeySchema, r.Key); err == nil {
			return batch.KeyOfBytes(r.Topic, d.keyText)
		}
	}
	d.keyText = strconv.AppendInt(append(d.keyText[:0], 0), int64(r.OriginalPartition), 10)
	return batch.KeyOfBytes(r.OriginalTopic, d.keyText)
}

func (d *destination) badRecord(err error) batch.Result {
	if d.reports {
		return batch.Result{Outcome: batch.Report, Err: err}
	}
	return batch.Result{Outcome: batch.Fail, Err: err}
}

// Send implements [batch.Destination].
func (d *destination) Send(ctx context.Context, req *batch.Request) batch.Result {
	r := httpclient.Request{Method: http.MethodPost, URL: d.endpoint.url, Body: d.body(req)}
	if d.idempotency != "" {
		r.Header = http.Header{}
		r.Header.Set(d.idempotency, d.idempotencyKey(req))
	}
	resp, err := d.endpoint.Do(ctx, r)
	if resp.Status/100 == 2 { // the records are accepted, even if the response's body is broken
		return batch.Result{}
	}
	return d.failed(req, err)
}

// body returns the parts of a request's body.
func (d *destination) body(req *batch.Request) [][]byte {
	parts, f := req.Bodies(), d.batch
	if f == nil {
		return parts
	}
	if len(f.separator) > 0 {
		parts[0] = parts[0][len(f.separator):]
	}
	return slices.Concat([][]byte{f.prefix}, parts, [][]byte{f.suffix})
}

// idempotencyKey identifies the records of a request. A replayed dead-letter record gets a new key, because a server
// may respond to a known key with its stored refusal.
func (d *destination) idempotencyKey(req *batch.Request) string {
	first := req.Items[0]
	key := fmt.Sprintf("%s-%d-%d-%d", first.Topic, first.Partition, first.Offset, len(req.Items))
	if replay := connectors.ReplayID(d.tc); replay != "" {
		key += "-" + replay
	}
	return key
}

// failed decides what follows from a request that was not accepted.
func (d *destination) failed(req *batch.Request, err error) batch.Result {
	status, outage := httpclient.Status(err), httpclient.IsOutage(err)
	aboutRecords := status == http.StatusBadRequest || status == http.StatusRequestEntityTooLarge ||
		status == http.StatusUnprocessableEntity
	if a := d.refusalAdvice(status, req); a.Cause != "" {
		err = a.Attach(err)
	}
	switch {
	case outage && d.awaitOutage:
		return batch.Result{Outcome: batch.Again, Err: err, After: httpclient.RetryAfter(err)}
	case req.Retries == 0 && d.endpoint.oauth != nil && d.endpoint.oauth.Renews(status):
		return batch.Result{Outcome: batch.Retry, Err: err} // at once with a new token, even with max.retries=0
	case status < 400 && !outage: // a redirect, a refused certificate, or a refusal of the token endpoint
		return misconfigured(err)
	case aboutRecords && d.reports && len(req.Items) > 1:
		return batch.Result{Outcome: batch.Split, Err: err}
	case req.Retries < d.retries:
		return batch.Result{Outcome: batch.Retry, Err: err, After: max(d.pause, httpclient.RetryAfter(err))}
	case aboutSettings(status):
		return misconfigured(err)
	}
	// The cause is not wrapped: the worker would take a lost connection for an outage, despite troupe.outage=fail.
	var refusal error = &connectors.Error{JavaClass: connectors.ConnectException, Class: connectors.Crash,
		Msg: err.Error()}
	if status/100 == 4 && !outage {
		refusal = advice.Of(err).Attach(data.Errorf("%v", err))
	} else if a := advice.Of(err); a.Cause != "" {
		refusal = advice.With(refusal, a.Cause, advice.Set("Let the task wait until the server is back.",
			outageSetting, "wait"))
	}
	if d.batch == nil || aboutRecords && len(req.Items) == 1 {
		return d.badRecord(refusal)
	}
	return batch.Result{Outcome: batch.Fail, Err: refusal}
}

// refusalAdvice returns the settings that a status points to. It is zero for most statuses.
func (d *destination) refusalAdvice(status int, req *batch.Request) advice.Advice {
	switch {
	case status == http.StatusUnsupportedMediaType:
		cure := advice.Edit("Set "+contentTypeSetting+" to a media type that the server accepts.", contentTypeSetting)
		if !d.hasContentType && d.sendsJSON(req) {
			cure = advice.Set("The request is JSON and has no Content-Type: set "+contentTypeSetting+
				"=application/json.", contentTypeSetting, "application/json")
		}
		return advice.Advice{Cause: advice.Configuration, Cures: []advice.Cure{cure}}
	case status == http.StatusRequestEntityTooLarge && len(req.Items) > 1:
		return advice.Advice{Cause: advice.Configuration, Cures: []advice.Cure{
			advice.Edit("Send smaller requests: lower "+batchSizeSetting+".", batchSizeSetting)}}
	}
	return advice.Advice{}
}

// sendsJSON reports whether the body of a request is one JSON object or array.
func (d *destination) sendsJSON(req *batch.Request) bool {
	body := bytes.TrimSpace(bytes.Join(d.body(req), nil))
	return len(body) > 0 && (body[0] == '{' || body[0] == '[') && json.Valid(body)
}

// aboutSettings reports whether a status would be the same for every record, because URL and method are fixed.
func aboutSettings(status int) bool {
	switch status {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusMethodNotAllowed,
		http.StatusProxyAuthRequired:
		return true
	}
	return false
}

func misconfigured(err error) batch.Result {
	return batch.Result{Outcome: batch.Fail, Err: connectors.ConfigError("%w", err)}
}
