package main

import "slices"

// subject is a section of the report, with one table.
type subject struct {
	title string
	intro string
	rows  []string
	// throughput gives each row one line, with its first three metrics: rate, CPU and peak memory.
	throughput bool
	// omit names metrics that only the data file has, unless Troupe misses their target.
	omit []string
}

// subjects are in the order of the report. Each row belongs to one of them.
var subjects = []subject{
	{title: "Start and latency", rows: []string{"start", "first-record", "latency"}, omit: []string{"created"}},
	{title: "Idle memory", rows: []string{"idle"}},
	{title: "Sources", throughput: true,
		rows: []string{"source-string", "once-100ms", "once-1s", "source-small", "source-smt", "source-avro", "source-1k"}},
	{title: "Sinks", throughput: true, rows: []string{"sink-string", "sink-json", "sink-avro", "sinks-8"}},
	{title: "Loss of a worker", rows: []string{"failover", "failover-tuned"}, omit: []string{"task", "source", "sink"},
		intro: "One of 3 workers gets `kill -9`. They run 30 connectors with 60 tasks."},
	{title: "Loss of a broker", rows: []string{"broker-kill", "broker-hang"}},
	{title: "False alarms", rows: []string{"false-alarms"},
		omit: []string{"calmgenerations", "calmepochs", "calmstanding", "calmworst",
			"stalledgenerations", "stalledepochs", "stalledstanding", "stalledworst"}},
	{title: "Many connectors", rows: []string{"connectors", "connectors-3", "join"}, omit: []string{"goroutines"}},
	{title: "Thousands of connectors", rows: []string{"scale", "growth"},
		omit: []string{"created", "moved", "goroutines"}},
	{title: "Databases", throughput: true, rows: []string{"postgres-source", "postgres-insert", "postgres-upsert",
		"mariadb-source", "mariadb-insert", "mariadb-upsert"}},
	{title: "Memory with large tables", rows: []string{"postgres-memory", "mariadb-memory"}},
	{title: "Change data capture", rows: []string{"cdc-postgres", "cdc-postgres-large", "cdc-mysql", "cdc-mysql-large",
		"cdc-mariadb", "cdc-mariadb-large"}},
	{title: "Iceberg", rows: []string{"iceberg", "iceberg-memory", "iceberg-upsert"}},
	{title: "MongoDB", rows: []string{"mongodb-source", "mongodb-debezium", "mongodb-sink"}},
	{title: "Copying a database", rows: []string{"copy-avro", "copy-json", "copy-large", "copy-tables", "copy-verify"}},
	{title: "MirrorMaker", rows: []string{"mirror-batches", "mirror-records", "mirror-tiny", "mirror-discovery"}},
	{title: "S3, search and HTTP sinks", throughput: true,
		rows: []string{"s3-json", "s3-gzip", "s3-avro", "s3-backup", "s3-parquet", "search", "http"}},
	{title: "Memory of the S3, search and HTTP sinks", rows: []string{"s3-memory", "http-memory"}},
	{title: "Debezium's jars", rows: []string{"debezium-snapshot", "debezium-changes", "debezium-sink", "debezium-idle"},
		omit: []string{"settled"}},
	{title: "Transforms and converters", rows: []string{"classes"}},
}

// headline is the figures at the top of the report, from which the README quotes.
var headline = []struct{ row, metric, title string }{
	{"start", "ready", "Start of a worker"},
	{"idle", "resident", "Resident memory of an idle worker"},
	{"idle", "anonymous", "Its anonymous part"},
	{"source-string", "rate", "File → topic, strings"},
	{"source-smt", "rate", "File → topic, four transforms, JSON with schemas"},
	{"sink-string", "rate", "Topic → file, strings"},
	{"failover-tuned", "median", "A worker is killed: until its tasks run again, with Kafka Connect tuned for it"},
	{"broker-kill", "restarts", "A broker is killed: tasks restarted"},
	{"broker-kill", "pause", "A broker is killed: longest pause"},
	{"broker-kill", "doubled", "A broker is killed: doubled records"},
}

// headlineRows returns the rows that -rows headline runs.
func headlineRows() (keys []string) {
	for _, h := range headline {
		keys = append(keys, h.row)
	}
	return slices.Compact(keys)
}

// rowOf returns the row with a key that exists.
func rowOf(key string) row {
	return rows[slices.IndexFunc(rows, func(r row) bool { return r.key == key })]
}
