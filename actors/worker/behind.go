package worker

import (
	"context"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/actors/sink"
	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/kafkajob"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// Behind is how far a sink connector is behind in a partition.
type Behind struct {
	connectors.TopicPartition
	End     int64    // the offset of the next record that will be written
	Records *int64   // offsets from the first record that is not committed to End; nil: unknown
	Seconds *float64 // the age of that record, 0 if there is none; nil: unknown
}

// ageTime is how long it may take to find out how old records are.
const ageTime = 5 * time.Second

// Behind asks Kafka how far a sink connector is behind what is committed. A partition without a
// committed offset counts from its start. config is the connector's, resolved. It is safe to call
// from any goroutine.
func (w *Worker) Behind(ctx context.Context, name string, config map[string]string, committed map[connectors.TopicPartition]int64) ([]Behind, error) {
	ends, err := w.Ends(ctx, name, config)
	if err != nil || len(ends.Offsets) == 0 {
		return nil, err
	}
	cl, err := w.lagClient(name, config)
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	starts, err := kadm.NewClient(cl).ListStartOffsets(ctx, topicsOf(maps.Keys(ends.Offsets))...)
	if err != nil {
		return nil, kafkaclient.RequestError("asking where topics begin", err)
	}
	var out []Behind
	var backlogs []kafkajob.Range
	for _, tp := range slices.SortedFunc(maps.Keys(ends.Offsets), stats.ComparePartitions) {
		b := Behind{TopicPartition: tp, End: ends.Offsets[tp]}
		from, known := committed[tp]
		if start, ok := starts.Lookup(tp.Topic, tp.Partition); ok && start.Err == nil {
			from, known = max(from, start.Offset), true
		}
		switch {
		case !known:
		case from >= b.End:
			b.Records, b.Seconds = new(int64(0)), new(0.0)
		default:
			backlogs = append(backlogs, kafkajob.Range{TopicPartition: tp, From: from, To: b.End})
			if b.End-from > 1 { // a single offset may be just a marker
				b.Records = new(b.End - from)
			}
		}
		out = append(out, b)
	}
	ctx, cancel := context.WithTimeout(ctx, ageTime)
	defer cancel()
	found := kafkajob.NewRangeReader(cl).FirstRecords(ctx, backlogs)
	for i := range out {
		b := &out[i]
		first, ok := found[b.TopicPartition]
		if !ok {
			continue
		}
		switch b.Records = new(b.End - first.Offset); {
		case first.Offset == b.End:
			b.Seconds = new(0.0)
		case !first.Timestamp.IsZero():
			b.Seconds = new(max(0, time.Since(first.Timestamp).Seconds()))
		}
	}
	return out, nil
}

// lagClient returns a client with the settings of a sink's consumer, but outside its group.
func (w *Worker) lagClient(name string, config map[string]string) (*kgo.Client, error) {
	props := kafkaprops.ConsumerProps(w.Props, w.withVerbatim(config), name, "")
	delete(props, "group.id")
	delete(props, "group.instance.id")
	env := kafkaprops.Env{Logger: w.Log, ClientID: "connector-lag-consumer-" + name}
	cl, err := kafkajob.Open(kafkaprops.Consumer, props, env)
	if err != nil {
		return nil, configurationError("configuring the consumer", err)
	}
	return cl, nil
}

// firstRecords returns the function for [sink.Parts.FirstRecords].
func (w *Worker) firstRecords(name string, config map[string]string) sink.FirstRecordsFunc {
	return func(ctx context.Context, ranges []kafkajob.Range) map[connectors.TopicPartition]kafkajob.FirstRecord {
		cl, err := w.lagClient(name, config)
		if err != nil {
			w.Log.Debug("the age of a sink's backlog stays unknown", "connector", name, "err", err)
			return nil
		}
		defer cl.Close()
		return kafkajob.NewRangeReader(cl).FirstRecords(ctx, ranges)
	}
}

func topicsOf(parts iter.Seq[connectors.TopicPartition]) []string {
	topics := make(map[string]bool)
	for tp := range parts {
		topics[tp.Topic] = true
	}
	return slices.Sorted(maps.Keys(topics))
}

// At returns the offsets of the first records at a time or after it. At the zero time that is where
// the partitions end. config is the connector's, resolved.
func (w *Worker) At(ctx context.Context, name string, config map[string]string, parts []connectors.TopicPartition, when time.Time) (map[connectors.TopicPartition]int64, error) {
	adm, err := w.admin(name, config)
	if err != nil {
		return nil, err
	}
	defer adm.Close()
	topics := topicsOf(slices.Values(parts))
	var at kadm.ListedOffsets
	if when.IsZero() {
		at, err = adm.ListEndOffsets(ctx, topics...)
	} else {
		at, err = adm.ListOffsetsAfterMilli(ctx, when.UnixMilli(), topics...)
	}
	if err != nil {
		return nil, kafkaclient.RequestError("asking for offsets at a time", err)
	}
	out := make(map[connectors.TopicPartition]int64)
	for _, tp := range parts {
		if o, ok := at.Lookup(tp.Topic, tp.Partition); ok && o.Err == nil {
			out[tp] = o.Offset
		}
	}
	return out, nil
}
