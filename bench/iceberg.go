package main

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/internal/testrig/icebergtest"
	"github.com/troupeio/troupe/internal/testrig/s3test"
)

const (
	icebergTable    = "bench.orders"
	icebergInterval = "iceberg.control.commit.interval-ms"
	// catalogPoll limits the CPU that the catalog takes from the worker.
	catalogPoll = 100 * time.Millisecond

	icebergNote = "The records and the S3 responder are those of the S3 table, and a run appends as many records as " +
		"the method has lines. Iceberg's own REST catalog runs on the same machine, and Kafka Connect runs its sink " +
		icebergtest.Version + ". Both sinks commit twice a second and use Snappy, as the S3 sink does. The upserts " +
		"change every hundredth row; their time runs from the first record's production to the last commit."
)

func icebergRows() []row {
	return []row{
		{key: "iceberg", title: "topic → Iceberg", note: icebergNote, run: onIceberg((*icebergRun).append),
			metrics: []metric{{"rate", "throughput", "thousand records/s", true, []target{{betterConnect, 0}}},
				{"cpu", "CPU per million", "s", false, []target{{timesConnect, 3}}},
				{"peak", "peak memory", "MB", false, []target{{betterConnect, 0}}},
				{"share", "throughput relative to the S3 Parquet sink", "%", true, []target{{atLeast, 70}}}}},
		{key: "iceberg-memory", title: "1,000 open Iceberg partitions", note: icebergNote, ours: true, once: true,
			run:     onIceberg((*icebergRun).memory),
			metrics: []metric{{"growth", "peak memory above the idle worker", "MB", false, []target{{atMost, 150}}}}},
		{key: "iceberg-upsert", title: "100,000 changes into 10 million Iceberg rows", note: icebergNote, ours: true,
			once: true, timeout: 20 * time.Minute, run: onIceberg((*icebergRun).upsert),
			metrics: []metric{{"took", "committed after, with a warm index", "s", false, []target{{atMost, 10}}}}},
	}
}

// icebergRun is a destination with one table in a new catalog.
type icebergRun struct {
	s3Destination
	env    *env
	arm    string
	config map[string]string
	load   func() (*icebergtest.Metadata, error)

	polled time.Time
	added  int64 // at that time
}

func onIceberg(measure func(*icebergRun, context.Context) (metrics, error)) runner {
	return withOrders(func(ctx context.Context, e *env, arm string, config map[string]string) (metrics, error) {
		server, err := icebergtest.Run(ctx)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errLeftOut, err)
		}
		defer server.Close()
		r := &icebergRun{s3Destination: s3Destination{s3test.NewResponder(nil)}, env: e, arm: arm}
		defer r.Close()
		catalog, err := server.NewCatalog(ctx, &s3test.Bucket{URL: r.URL, Name: sinkBucket})
		if err == nil {
			err = catalog.Warm(ctx)
		}
		if err != nil {
			return nil, err
		}
		r.load = func() (*icebergtest.Metadata, error) { return catalog.Load(ctx, icebergTable) }
		r.config = merge(config, catalog.Settings(), map[string]string{
			"connector.class": "org.apache.iceberg.connect.IcebergSinkConnector", "iceberg.tables": icebergTable,
			"iceberg.tables.auto-create-enabled": "true", icebergInterval: "500",
			"iceberg.tables.auto-create-props.write.parquet.compression-codec": "snappy"})
		return measure(r, ctx)
	})
}

func summaryCount(s icebergtest.Snapshot, name string) int64 {
	n, _ := strconv.ParseInt(s.Summary[name], 10, 64) // 0 if absent
	return n
}

// progress counts the rows that commits have added, apart from compactions.
func (r *icebergRun) progress(records, _ int) (arrived, total int64) {
	if time.Since(r.polled) < catalogPoll {
		return r.added, int64(records)
	}
	if m, err := r.load(); err == nil && m != nil {
		r.added = 0
		for _, s := range m.Snapshots {
			if s.Summary["operation"] != "replace" {
				r.added += summaryCount(s, "added-records")
			}
		}
	}
	r.polled = time.Now()
	return r.added, int64(records)
}

func (r *icebergRun) records() (int, error) {
	m, err := r.load()
	if err != nil || m == nil || len(m.Snapshots) == 0 {
		return 0, err
	}
	last := m.Snapshots[len(m.Snapshots)-1]
	return int(summaryCount(last, "total-records") - summaryCount(last, "total-position-deletes")), nil
}

// job returns the sink as a job that moves a record for each line.
func (r *icebergRun) job() *sinkJob {
	return &sinkJob{fewer: 1, serve: func() destination { return r },
		config: func(string, int) map[string]string { return r.config }}
}

func (r *icebergRun) append(ctx context.Context) (metrics, error) {
	e := r.env
	if r.arm == armConnect {
		path, err := icebergtest.PluginPath()
		if err != nil {
			return nil, err
		}
		control := e.name("control")
		if _, err := e.admin.CreateTopic(ctx, 1, 1, nil, control); err != nil {
			return nil, fmt.Errorf("creating topic %s: %w", control, err)
		}
		defer e.deleteTopic(control)
		e.plugins += "," + path
		// By default the jar can miss its first request to commit, and then waits for 30 s.
		return r.job().measure(ctx, e, r.arm, map[string]string{"iceberg.control.topic": control,
			"iceberg.kafka.bootstrap.servers": e.addr, "iceberg.kafka.auto.offset.reset": "earliest"})
	}
	m, err := r.job().measure(ctx, e, r.arm, nil)
	if err != nil {
		return nil, err
	}
	parquet := *parquetJob
	parquet.fewer = 1
	s3, err := parquet.inWorker()(ctx, e, r.arm)
	m["share"] = 100 * m["rate"] / s3["rate"]
	return m, err
}

func (r *icebergRun) memory(ctx context.Context) (metrics, error) {
	r.config["iceberg.tables.default-partition-by"] = fmt.Sprintf("bucket(id, %d)", manyPartitions)
	r.config[icebergInterval] = "20000"
	growth, _, err := r.job().growth(ctx, r.env, r.arm, nil,
		memoryCase{1, func(destination, int) map[string]string { return nil }})
	return metrics{"growth": growth}, err
}

func (r *icebergRun) upsert(ctx context.Context) (metrics, error) {
	e, rows, topic := r.env, 10_000_000, r.env.name("topic")
	if e.quick {
		rows = e.lines
	}
	defer e.deleteTopic(topic)
	err := e.fillTopic(ctx, topic, 1, func(do func([]byte) error) error {
		return orders(rows).each((*order).appendAvro, do)
	})
	if err != nil {
		return nil, err
	}
	w, err := e.readyWorker(ctx, r.arm)
	if err != nil {
		return nil, err
	}
	defer w.close()
	config := merge(r.config, map[string]string{"topics": topic, "iceberg.tables.upsert-mode-enabled": "true",
		"iceberg.tables.default-id-columns": "id"})
	changes := make([]*kgo.Record, rows/100)
	for i := range changes {
		o := orderOf(int64(1+100*(i*7919%len(changes))), 1) // in no order, so that each commit affects every file
		changes[i] = &kgo.Record{Topic: topic, Value: o.appendAvro(nil)}
	}
	var begin time.Time
	_, err = e.runOn(ctx, w, config, func(ctx context.Context, check func(context.Context) error) error {
		if err := e.awaitDestination(r, rows, 0)(ctx, check); err != nil {
			return err
		}
		begin = time.Now()
		if err := e.cl.ProduceSync(ctx, changes...).FirstErr(); err != nil {
			return err
		}
		return e.awaitDestination(r, rows+len(changes), 0)(ctx, check)
	})
	if err != nil {
		return nil, err
	}
	return metrics{"took": time.Since(begin).Seconds()}, checkDestination(r, rows)
}
