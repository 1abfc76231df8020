package main

// excerpt is a section of the results page. It appears once one of its rows has figures.
type excerpt struct {
	title   string
	columns []string
	lines   []excerptLine
	note    string
}

type excerptLine struct {
	title, row string
	// metrics names a metric for each column, separated by spaces. "a/b" compares two metrics of Troupe's arm.
	metrics string
}

const (
	flowMetrics    = "rate cpu peak"
	captureMetrics = "jarrate/rate jarcpu/cpu jarpeak/peak jarp50/p50"
)

var (
	flowColumns  = []string{"Thousand records/s", "CPU s/million", "Peak MB"}
	resultColumn = []string{"Result"}
)

// excerpts are in the order of the page.
var excerpts = []excerpt{
	{"One worker", resultColumn, []excerptLine{
		{"Restart until REST is ready, s", "start", "ready"},
		{"Idle resident memory, MB", "idle", "resident"},
		{"Its anonymous part, MB", "idle", "anonymous"},
		{"Median latency from file to topic, ms", "latency", "p50"},
	}, "Anonymous memory is the heap and stacks. The rest is mostly the program's pages, which the kernel can reclaim."},
	{"Files", flowColumns, []excerptLine{
		{"Source, strings", "source-string", flowMetrics},
		{"Source, exactly once, 100 ms transactions", "once-100ms", flowMetrics},
		{"Source, four transforms, JSON with schemas", "source-smt", flowMetrics},
		{"Source, four transforms, Avro", "source-avro", flowMetrics},
		{"Sink, strings", "sink-string", flowMetrics},
		{"Sink, JSON with schemas", "sink-json", flowMetrics},
		{"Sink, Avro", "sink-avro", flowMetrics},
	}, "Confluent's Avro converter is not on Maven Central, so Kafka Connect uses " +
		"[a substitute](java/AvroDataConverter.java) built on Apicurio's fork of AvroData."},
	{"Copying a database", resultColumn, []excerptLine{
		{"Snapshot of a million rows, Avro, s", "copy-avro", "snapshot"},
		{"Relative to a PostgreSQL subscription's time", "copy-avro", "snapshotratio"},
		{"Backlog of updates, relative to the subscription's time", "copy-avro", "backlogratio"},
		{"Peak MB", "copy-avro", "peak"},
		{"Snapshot with JSON, s", "copy-json", "snapshot"},
		{"Relative to the subscription's time", "copy-json", "snapshotratio"},
		{"Ten million rows, peak MB", "copy-large", "peak"},
		{"2,000 small tables, s", "copy-tables", "snapshot"},
		{"Peak MB", "copy-tables", "peak"},
		{"Verifying ten million rows, s", "copy-verify", "verify"},
	}, "A table of seven columns is copied between two PostgreSQL servers, which share the cores with the broker and " +
		"the worker. The backlog has 500,000 updates. Kafka Connect runs Debezium 3.4.0's source and JDBC sink."},
	{"Change data capture", []string{"Thousand changes/s", "CPU s/million", "Peak MB", "Median latency, ms"},
		[]excerptLine{
			{"PostgreSQL", "cdc-postgres", captureMetrics},
			{"MySQL", "cdc-mysql", captureMetrics},
			{"MariaDB", "cdc-mariadb", captureMetrics},
		}, "These pairs are **Debezium 3.7.1's jar in Troupe / the native connector**, with default settings. " +
			"Each reads a backlog of 300,000 inserts, about 5 KB each as JSON with schemas. " +
			"Latency runs from the statement to the broker's append, at 1,000 changes a second."},
	{"Databases", flowColumns, []excerptLine{
		{"PostgreSQL source", "postgres-source", flowMetrics},
		{"PostgreSQL insert", "postgres-insert", flowMetrics},
		{"PostgreSQL upsert", "postgres-upsert", flowMetrics},
		{"MariaDB source", "mariadb-source", flowMetrics},
		{"MariaDB insert", "mariadb-insert", flowMetrics},
	}, "The work is a million rows of ten columns and about 150 bytes, as Avro. Kafka Connect runs Aiven's JDBC " +
		"connector with the driver's batch rewriting. Half of the upserted rows exist already."},
	{"MongoDB", flowColumns, []excerptLine{
		{"MongoDB's source", "mongodb-source", flowMetrics},
		{"Debezium's source", "mongodb-debezium", flowMetrics},
		{"Sink", "mongodb-sink", flowMetrics},
	}, "A document has about 400 bytes, and the replica set has one member."},
	{"MirrorMaker", []string{"MB/s", "CPU s/GB", "Peak MB"}, []excerptLine{
		{"Batches of 500 records", "mirror-batches", flowMetrics},
		{"The same, decoded and compressed again", "mirror-records", flowMetrics},
		{"Batches of 5 records", "mirror-tiny", flowMetrics},
	}, mirrorNote},
	{"Iceberg", resultColumn, []excerptLine{
		{"Appends, thousand records/s", "iceberg", "rate"},
		{"CPU s/million", "iceberg", "cpu"},
		{"Peak MB", "iceberg", "peak"},
		{"1,000 open partitions, MB above the idle worker", "iceberg-memory", "growth"},
		{"100,000 changes into ten million rows, s", "iceberg-upsert", "took"},
	}, "The records and the mock are the same as for S3, with Iceberg's own REST catalog and two commits a second."},
	{"S3, search and HTTP sinks", flowColumns, []excerptLine{
		{"S3, JSON", "s3-json", flowMetrics},
		{"S3, JSON with gzip", "s3-gzip", flowMetrics},
		{"S3, Avro", "s3-avro", flowMetrics},
		{"S3, Parquet", "s3-parquet", flowMetrics},
		{"Elasticsearch", "search", flowMetrics},
		{"HTTP, one POST a record", "http", flowMetrics},
	}, "A million Avro records of ten fields go into ten objects or into bulks of 2,000; HTTP sends 30,000. " +
		"The destination is a mock on the loopback interface that counts the records."},
	{"Java plugins", flowColumns, []excerptLine{
		{"PostgreSQL snapshot", "debezium-snapshot", flowMetrics},
		{"PostgreSQL changes", "debezium-changes", flowMetrics},
		{"JDBC sink", "debezium-sink", flowMetrics},
	}, "Both sides run Debezium 3.4.0's jars. Troupe's figures include its plugin JVM, which had the serial " +
		"collector and a heap of 512 MB instead of the default 2 GB."},
	{"Clusters", resultColumn, []excerptLine{
		{"A worker is killed: until its tasks deliver again, s", "failover", "median"},
		{"The same with Kafka Connect tuned, s", "failover-tuned", "median"},
		{"A broker is killed: restarted tasks", "broker-kill", "restarts"},
		{"Evictions after repeated stalls of 700 ms", "false-alarms", "stalledevictions"},
		{"A fourth worker joins: longest pause, s", "join", "gap"},
		{"200 connectors: until all run, s", "connectors-3", "running"},
		{"200 connectors: largest worker, MB", "connectors-3", "resident"},
		{"2,000 connectors: until all run, s", "scale", "running"},
		{"2,000 connectors: largest worker, MB", "scale", "resident"},
		{"2,000 connectors: idle CPU, % of a core", "scale", "idlecpu"},
		{"2,000 connectors: failover, s", "scale", "back"},
	}, "A cluster has three workers. They run 60 tasks when a worker is killed, stalls or joins. " +
		"The tuned Kafka Connect has no rebalance delay, sessions of 10 s and heartbeats of 0.5 s. " +
		"The killed broker is one of three and coordinates the workers' group. A lost record fails the row."},
}
