package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/troupeio/troupe/internal/testrig/s3test"
)

const (
	// These variables name folders with the jars of the Java sinks.
	s3Connector     = "TROUPE_S3_CONNECTOR"
	searchConnector = "TROUPE_ELASTICSEARCH_CONNECTOR"
	httpConnector   = "TROUPE_HTTP_CONNECTOR"

	sinkBucket = "bench"
	// objectsOfRun is the number of objects that an S3 job writes.
	objectsOfRun = 10
	bulkRecords  = 2000

	sinkNote = "A record has ten fields and about 250 bytes as JSON, and is Avro in the topic. A job moves a third as " +
		"many records as the method has lines, into ten objects or bulks of 2,000; one POST a record moves a hundredth. " +
		"The destination is a responder on the loopback interface, which counts the records. Kafka Connect runs only " +
		"where " + s3Connector + ", " + searchConnector + " or " + httpConnector + " names a folder with the jars."
	sinkMemoryNote = "These rows run the jobs of the S3, search and HTTP table at full speed. While records " +
		"move fast, the garbage collector lets the heap reach 40 MB or more. Builds up to commit 395cf643 " +
		"unmapped the idle worker's program pages, so their figures include loading those pages again."
)

// sinkJob is a sink connector with one kind of output.
type sinkJob struct {
	key, title string
	fewer      int    // divides the number of lines
	jars       string // the variable that names the Java connector; "" if there is none
	config     func(url string, records int) map[string]string
	serve      func() destination
}

var (
	parquetJob = s3Job("parquet", "Parquet", "parquet.ParquetFormat", "none")
	s3Jobs     = []*sinkJob{
		s3Job("json", "JSON", "json.JsonFormat", "none"),
		s3Job("gzip", "JSON with gzip", "json.JsonFormat", "gzip"),
		s3Job("avro", "Avro", "avro.AvroFormat", "none"),
		backupJob(),
		parquetJob,
	}
	httpJobs = []*sinkJob{
		{key: "search", title: "Elasticsearch, bulks", fewer: fewerRows, jars: searchConnector, serve: serveHTTP,
			config: func(url string, _ int) map[string]string {
				return map[string]string{"connector.class": "io.confluent.connect.elasticsearch.ElasticsearchSinkConnector",
					"connection.url": url, "key.ignore": "true", "schema.ignore": "true", "linger.ms": "100"}
			}},
		{key: "http", title: "HTTP, one POST a record", fewer: 100, jars: httpConnector, serve: serveHTTP,
			config: func(url string, _ int) map[string]string {
				return map[string]string{"connector.class": "io.aiven.kafka.connect.http.HttpSinkConnector",
					"http.url": url + postPath, "http.authorization.type": "none"}
			}},
	}
	sinkJobs = slices.Concat(s3Jobs, httpJobs)
)

func s3Job(key, title, format, compression string) *sinkJob {
	return &sinkJob{key: "s3-" + key, title: "S3, " + title, fewer: fewerRows, jars: s3Connector, serve: serveS3,
		config: func(url string, records int) map[string]string {
			return map[string]string{"connector.class": "io.confluent.connect.s3.S3SinkConnector",
				"storage.class": "io.confluent.connect.s3.storage.S3Storage",
				"format.class":  "io.confluent.connect.s3.format." + format, "s3.compression.type": compression,
				"flush.size": strconv.Itoa(records / objectsOfRun), "store.url": url, "s3.bucket.name": sinkBucket,
				"s3.region": s3test.Region, "aws.access.key.id": s3test.AccessKey, "aws.secret.access.key": s3test.SecretKey}
		}}
}

// backupJob is the Avro job as an exact backup, with the same number of objects.
func backupJob() *sinkJob {
	j := s3Job("backup", "exact backup", "", "none")
	common := j.config
	j.jars, j.config = "", func(url string, records int) map[string]string {
		config := merge(common(url, records), map[string]string{"troupe.backup": "true", "troupe.rotate.bytes": "-1",
			"key.converter": "ByteArrayConverter", "value.converter": "ByteArrayConverter"})
		delete(config, "format.class")
		return config
	}
	return j
}

// records returns the number of records of a run. It is a multiple of the partitions and objects of any row.
func (j *sinkJob) records(e *env) int { return max(1, e.lines/j.fewer/manyPartitions) * manyPartitions }

// sinkRows returns the rows of the S3, search and HTTP sinks.
func sinkRows() (all []row) {
	for _, j := range sinkJobs {
		figures := throughput()
		figures[2].targets = []target{{betterConnect, 0}}
		for i := 0; j.jars == "" && i < len(figures); i++ {
			figures[i].targets = nil // they compare with Kafka Connect
		}
		all = append(all, row{key: j.key, title: "topic → " + j.title, metrics: figures, run: j.inWorker(),
			note: sinkNote, ours: j.jars == ""})
	}
	return append(all,
		memoryRow("s3-memory", "1,000 partitions, each with an open object", 150, manyOpenObjects,
			s3Jobs[1], parquetJob),
		memoryRow("http-memory", "a backlog, with an outage of 10 s", 50, throughOutage, httpJobs...))
}

// withOrders runs a row with the settings that read the orders, beside a registry.
func withOrders(run func(ctx context.Context, e *env, arm string, config map[string]string) (metrics, error)) runner {
	return withRegistry(orderSchema, func(config map[string]string) runner {
		return func(ctx context.Context, e *env, arm string) (metrics, error) { return run(ctx, e, arm, config) }
	}, map[string]string{"tasks.max": "1", "key.converter": stringConverter})
}

// inWorker measures a whole worker that moves a topic to the destination.
func (j *sinkJob) inWorker() runner {
	return withOrders(func(ctx context.Context, e *env, arm string, config map[string]string) (metrics, error) {
		if err := e.namedPlugin(arm, j.jars); err != nil {
			return nil, err
		}
		return j.measure(ctx, e, arm, config)
	})
}

func (j *sinkJob) measure(ctx context.Context, e *env, arm string, config map[string]string) (metrics, error) {
	n := j.records(e)
	topic, err := e.orderTopic(ctx, n, 1)
	if err != nil {
		return nil, err
	}
	d := j.serve()
	defer d.close()
	u, err := e.runConnector(ctx, arm, merge(config, j.config(d.url(), n), map[string]string{"topics": topic}),
		e.awaitDestination(d, n, objectsOfRun))
	if err != nil {
		return nil, err
	}
	return u.metrics(n), checkDestination(d, n)
}

// orderTopic returns a topic with n orders as Avro, spread evenly over its partitions.
func (e *env) orderTopic(ctx context.Context, n int, partitions int32) (string, error) {
	topic := fmt.Sprintf("bench-%d-orders-%d-%d", os.Getpid(), n, partitions)
	return topic, e.fillTopic(ctx, topic, partitions,
		func(do func([]byte) error) error { return orders(n).each((*order).appendAvro, do) })
}

const (
	manyPartitions = 1000
	outageTime     = 10 * time.Second
)

// memoryCase is a situation that makes a sink buffer records.
type memoryCase struct {
	partitions int
	// begin is called just before the sink starts, and returns further settings.
	begin func(d destination, records int) map[string]string
}

var (
	// Each partition becomes one object, which stays open until the partition's last record.
	manyOpenObjects = memoryCase{manyPartitions, func(_ destination, records int) map[string]string {
		return map[string]string{"flush.size": strconv.Itoa(records / manyPartitions),
			"consumer.override.max.partition.fetch.bytes": "16384"}
	}}
	throughOutage = memoryCase{1, func(d destination, _ int) map[string]string {
		d.(*httpDestination).awayUntil.Store(time.Now().Add(outageTime).UnixNano())
		return nil
	}}
)

// memoryRow measures how far a worker's peak memory exceeds its idle memory.
func memoryRow(key, title string, mostMB float64, c memoryCase, jobs ...*sinkJob) row {
	r := row{key: key, title: title, ours: true, once: true, note: sinkMemoryNote, timeout: 10 * time.Minute}
	for _, j := range jobs {
		r.metrics = append(r.metrics, metric{j.key, j.title + ": peak memory above the idle worker", "MB", false,
			[]target{{atMost, mostMB}}}, metric{j.key + "-program", "the program's pages among them", "MB", false, nil})
	}
	r.run = withOrders(func(ctx context.Context, e *env, arm string, config map[string]string) (m metrics, err error) {
		m = metrics{}
		for _, j := range jobs {
			if m[j.key], m[j.key+"-program"], err = j.growth(ctx, e, arm, config, c); err != nil {
				return nil, fmt.Errorf("%s: %w", j.title, err)
			}
		}
		return m, nil
	})
	return r
}

func (j *sinkJob) growth(ctx context.Context, e *env, arm string, config map[string]string,
	c memoryCase) (allMB, programMB float64, err error) {
	n := j.records(e)
	topic, err := e.orderTopic(ctx, n, int32(c.partitions))
	if err != nil {
		return 0, 0, err
	}
	w, err := e.readyWorker(ctx, arm)
	if err != nil {
		return 0, 0, err
	}
	defer w.close()
	if err := pause(ctx, 5*time.Second); err != nil {
		return 0, 0, err
	}
	idle, idleProgram, d := residentMB(w.proc.PID()), mappedMB(w.proc.PID()), j.serve()
	defer d.close()
	config = merge(config, j.config(d.url(), n), c.begin(d, n), map[string]string{"topics": topic})
	u, err := e.runOn(ctx, w, config, e.awaitDestination(d, n, c.partitions))
	if err != nil {
		return 0, 0, err
	}
	return u.peakMB - idle, mappedMB(w.proc.PID()) - idleProgram, checkDestination(d, n)
}
