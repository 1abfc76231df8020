package telemetry

import (
	"bufio"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

const docsPage = "../../docs/metrics.md"

// TestEveryJMXMetric checks that each attribute of Kafka Connect's JMX objects is
// exported or has its reason why not, once.
func TestEveryJMXMetric(t *testing.T) {
	f, err := os.Open("testdata/jmx-attributes.txt")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	have := make(map[string]int)
	for _, r := range table() {
		for _, a := range r.attrs {
			have[r.mbean+" "+a]++
		}
		if !r.exported() && r.note == "" {
			t.Errorf("%s %v is not exported, without a reason", r.mbean, r.attrs)
		}
	}
	sc := bufio.NewScanner(f)
	want := make(map[string]bool)
	for sc.Scan() {
		if line := sc.Text(); line != "" && !strings.HasPrefix(line, "#") {
			want[line] = true
			if have[line] != 1 {
				t.Errorf("%s is in the table %d times, want 1", line, have[line])
			}
		}
	}
	if len(want) < 100 {
		t.Fatalf("only %d attributes were read", len(want))
	}
	for line := range have {
		if !want[line] {
			t.Errorf("Kafka Connect has no %s", line)
		}
	}
}

// TestNames checks some names against those that dashboards for the JMX exporter's
// example ask for.
func TestNames(t *testing.T) {
	for _, c := range []struct {
		mbean, attr, name string
		covered           bool
	}{
		{"connect-worker-metrics", "connector-startup-failure-total", "kafka_connect_worker_connector_startup_failure_total", true},
		{"connect-worker-metrics", "connector-running-task-count", "kafka_connect_worker_connector_running_task_count", true},
		{"connect-worker-rebalance-metrics", "rebalance-avg-time-ms", "kafka_connect_worker_rebalance_rebalance_avg_time_ms", true},
		{"connector-task-metrics", "running-ratio", "kafka_connect_connector_task_running_ratio", true},
		{"connector-task-metrics", "batch-size-avg", "kafka_connect_connector_task_batch_size_avg", true},
		{"connector-task-metrics", "batch-size-max", "kafka_connect_connector_task_batch_size_max", false},
		{"connector-task-metrics", "offset-commit-max-time-ms", "kafka_connect_connector_task_offset_commit_max_time_ms", true},
		{"connector-task-metrics", "offset-commit-success-percentage", "kafka_connect_connector_task_offset_commit_success_percentage", false},
		{"source-task-metrics", "source-record-poll-total", "kafka_connect_source_task_source_record_poll_total", true},
		{"source-task-metrics", "source-record-poll-rate", "kafka_connect_source_task_source_record_poll_rate", false},
		{"source-task-metrics", "source-record-active-count", "kafka_connect_source_task_source_record_active_count", true},
		{"source-task-metrics", "source-record-active-count-avg", "kafka_connect_source_task_source_record_active_count_avg", false},
		{"sink-task-metrics", "partition-count", "kafka_connect_sink_task_partition_count", true},
		{"sink-task-metrics", "offset-commit-seq-no", "kafka_connect_sink_task_offset_commit_seq_no", false},
		{"task-error-metrics", "total-records-skipped", "kafka_connect_task_error_total_records_skipped", true},
		{"task-error-metrics", "deadletterqueue-produce-requests", "kafka_connect_task_error_deadletterqueue_produce_requests", true},
		{"connect-coordinator-metrics", "assigned-tasks", "kafka_connect_coordinator_assigned_tasks", true},
	} {
		if name, covered := byExample(c.mbean, c.attr); name != c.name || covered != c.covered {
			t.Errorf("%s %s: %s (%v), want %s (%v)", c.mbean, c.attr, name, covered, c.name, c.covered)
		}
	}
	seen := make(map[string]bool)
	for _, r := range table() {
		if r.exported() && seen[r.name] {
			t.Errorf("%s is exported twice", r.name)
		}
		seen[r.name] = true
	}
}

// TestDocsMetrics holds docs/metrics.md to the table. TROUPE_WRITE_DOCS=1 rewrites
// it.
func TestDocsMetrics(t *testing.T) {
	page := docs()
	if os.Getenv("TROUPE_WRITE_DOCS") == "1" {
		if err := os.WriteFile(docsPage, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	have, err := os.ReadFile(docsPage)
	if err != nil {
		t.Fatal(err)
	}
	if string(have) != page {
		t.Error("docs/metrics.md is not what the table gives; `make docs` rewrites it")
	}
}

func docs() string {
	var b strings.Builder
	b.WriteString(docsIntro + docsDashboards)
	mbean, labels := "-", "-"
	for _, r := range table() {
		own := r.mbean == ""
		if l := labelNames(r); r.mbean != mbean || l != labels {
			if r.mbean != mbean {
				if own {
					b.WriteString("\n## Troupe's own\n")
				} else {
					fmt.Fprintf(&b, "\n## `%s`\n", r.mbean)
				}
			}
			mbean, labels = r.mbean, l
			if own {
				fmt.Fprintf(&b, "\nLabels: %s.\n\n| Prometheus | Type | Meaning |\n|---|---|---|\n", l)
			} else {
				fmt.Fprintf(&b, "\nLabels: %s.\n\n| JMX attribute | Prometheus | Type | Meaning |\n|---|---|---|---|\n", l)
			}
		}
		if own {
			fmt.Fprintf(&b, "| %s | %s | %s |\n", nameCell(r), kindCell(r), r.help)
			continue
		}
		attrs := "`" + strings.Join(r.attrs, "`, `") + "`"
		if r.attrs[0] == "*" {
			attrs = "all others"
		}
		if !r.exported() {
			fmt.Fprintf(&b, "| %s | – | | Absent: %s. |\n", attrs, r.note)
			continue
		}
		meaning := r.help
		if _, covered := byExample(r.mbean, r.attrs[0]); !covered && r.note == "" {
			meaning += " (The example does not export it.)"
		}
		if r.note != "" {
			meaning += " (" + strings.ToUpper(r.note[:1]) + r.note[1:] + ".)"
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", attrs, nameCell(r), kindCell(r), meaning)
	}
	b.WriteString(docsJava)
	return b.String()
}

func nameCell(r metric) string {
	if len(r.extra) == 0 {
		return "`" + r.name + "`"
	}
	return "`" + r.name + "{" + strings.Join(r.extra, ",") + "}`"
}

func kindCell(r metric) string {
	switch {
	case r.info != nil:
		return "gauge, 1"
	case r.summary != nil:
		return "summary"
	case r.count:
		return "counter"
	}
	return "gauge"
}

func labelNames(r metric) string {
	l := slices.Clone(r.scope.labels())
	if len(l) == 0 {
		return "none"
	}
	for i := range l {
		l[i] = "`" + l[i] + "`"
	}
	return strings.Join(l, ", ")
}

const docsIntro = `# Metrics

Each worker serves ` + "`GET /metrics`" + ` on its REST listeners, in the Prometheus text format or, when the scraper asks for it, in
OpenMetrics (` + "`rest.metrics.enable=false`" + ` disables it). There is no JMX. Each node reports only its own metrics: scrape every worker, and sum over ` + "`instance`" + ` for
cluster totals.

` + "```yaml" + `
scrape_configs:
  - job_name: connect
    scrape_interval: 15s
    static_configs:
      - targets: ["connect-1:8083", "connect-2:8083", "connect-3:8083"]
` + "```" + `

**Names** are those that the JMX exporter gives Kafka Connect's JMX objects with its own example
configuration (` + "`examples/kafka-connect.yml`" + ` of ` + "`prometheus/jmx_exporter`" + `), so [dashboards](#dashboards) and alerts made for it keep
working: ` + "`kafka_connect_<type without -metrics>_<attribute>`" + `, every ` + "`-`" + ` as ` + "`_`" + `, with the labels ` + "`connector`" + ` and ` + "`task`" + `, and
` + "`kafka_connect_worker_*`" + ` for worker metrics. The differences from that example:

* A metric that only increases and ends in ` + "`_total`" + ` has the type counter; the example calls everything a gauge.
* Metrics that the example omits (rates, percentages, most maxima) are exported too, named by the same rule, and marked in the tables.
* Strings (classes, versions, the leader) are labels of ` + "`…_info`" + ` metrics whose value is 1. A state is a label too:
  ` + "`kafka_connect_connector_status{status=\"running\"} 1`" + `; in any other state this series is absent, so query
  ` + "`count by (status) (kafka_connect_connector_status)`" + `.
* ` + "`clientId`" + ` has no quotes, unlike in JMX object names.

**Windows.** Averages, maxima, rates and percentages are over a window, as in Kafka Connect. It covers the last 30 to 60
seconds, rounded up to a scrape; if scrapes are more than 30 seconds apart, it extends to the scrape before the last. All
scrapers share one window. Without samples, an average or maximum is NaN, and a rate or percentage is 0. For exact
rates use ` + "`rate()`" + ` over the totals.

**Series lifetime.** A task's series start when the task is assigned to the node and end when it leaves; its totals then start
at 0 on the new node. Kafka Connect resets them on every restart; Troupe keeps them when the supervisor, or
` + "`POST …/restart`" + `, restarts the task.

**Bounded labels.** Labels hold names of connectors, tasks, plugins and aliases, states and versions; never error
messages, topics or record contents.

**Cost.** Counting costs a task a few atomic additions per batch and nothing per record. All other work
happens during a scrape.

Suggested alerts:

` + "```yaml" + `
- alert: ConnectTaskFailed
  expr: sum by (connector) (kafka_connect_worker_connector_failed_task_count) > 0
- alert: ConnectNodeOut
  expr: kafka_connect_worker_rebalance_rebalancing == 1
  for: 30s
- alert: ConnectNodeEvicted
  expr: increase(troupe_cluster_evicted_total[1h]) > 0
- alert: ConnectTaskRestarting
  expr: increase(troupe_task_restarts_total[15m]) > 3
- alert: ConnectRecordsSkipped
  expr: increase(kafka_connect_task_error_total_records_skipped[15m]) > 0
- alert: ConnectPluginHangs
  expr: increase(troupe_task_abandoned_calls_total[1h]) > 0
- alert: ConnectBackpressure
  expr: avg_over_time(kafka_connect_source_task_source_record_active_count[15m]) > 100000
` + "```" + `

The metrics of the Go runtime (` + "`go_*`" + `) and of the process (` + "`process_*`" + `) are exported too, as are those of [Java plugins](#java-plugins).
`

// docsDashboards has the rules with which dashboards find our metrics that were made for other
// names; TestRelabelled reads them from here.
const docsDashboards = `
## Dashboards

[This folder](dashboards) has a Grafana dashboard and alert rules for Troupe. Dashboards that were made for Kafka Connect work too. Every query of these dashboards was run against
a Prometheus that scraped three nodes:

| Dashboard | Panels with data | Panels without data |
|---|---|---|
| Strimzi, for the JMX exporter | 12 of 16 | CPU, memory, garbage collection and threads of a JVM in Kubernetes |
| Strimzi, for its metrics reporter | 12 of 16 | the same |
| Confluent, jmx-monitoring-stacks | 50 of 54 | JVM memory and garbage collection; the I/O ratio; rebalance time, because no work waits for a rebalance |

The first uses Troupe's metric names; the other two need relabelling rules. Both Strimzi dashboards need labels that Kubernetes provides. Outside Kubernetes, add them to
the ` + "`static_configs`" + `: ` + "`labels: {strimzi_io_kind: KafkaConnect, strimzi_io_cluster: NAME, namespace: NAME}`" + `.

**Strimzi, for its metrics reporter:** add the labels, and these rules to the job in ` + "`scrape_configs`" + `:

` + "```yaml" + `
metric_relabel_configs:
  - {source_labels: [__name__], target_label: __name__, regex: 'kafka_connect_worker_rebalance_(.+)', replacement: 'kafka_connect_connect_worker_rebalance_metrics_$1'}
  - {source_labels: [__name__], target_label: __name__, regex: 'kafka_connect_(worker|coordinator)_(.+)', replacement: 'kafka_connect_connect_${1}_metrics_$2'}
  - {source_labels: [__name__], target_label: __name__, regex: 'kafka_connect_task_error_(.+)', replacement: 'kafka_connect_task_error_metrics_$1'}
  - {source_labels: [__name__], target_label: __name__, regex: 'kafka_connect_connector_status', replacement: 'kafka_connect_connector_task_metrics_status_info'}
  - {source_labels: [__name__], target_label: __name__, regex: 'kafka_connect_connector_instance_status', replacement: 'kafka_connect_connector_metrics_status_info'}
  - {source_labels: [__name__], target_label: __name__, regex: 'kafka_connect_connector_(connector_.+)', replacement: 'kafka_connect_connector_metrics_${1}_info'}
  - {source_labels: [__name__], target_label: __name__, regex: 'kafka_(consumer|producer)_connection_count', replacement: 'kafka_${1}_${1}_metrics_connection_count'}
  - {source_labels: [__name__], target_label: __name__, regex: 'kafka_producer_outgoing_byte_total', replacement: 'kafka_producer_producer_metrics_outgoing_byte'}
  # The panel for bytes read by sinks queries this name.
  - {source_labels: [__name__], target_label: __name__, regex: 'kafka_consumer_incoming_byte_total', replacement: 'kafka_producer_producer_node_metrics_incoming_byte'}
` + "```" + `

**Confluent, jmx-monitoring-stacks.** The job is called ` + "`kafka-connect`" + `, and its ` + "`static_configs`" + ` have ` + "`labels: {env: NAME, kafka_connect_cluster_id: NAME}`" + `.
For the dashboards in ` + "`dashboards-old-exporter`" + ` write ` + "`kafka_connect_app_info`" + ` in the second rule, and leave out ` + "`(_total)?`" + `:

` + "```yaml" + `
metric_relabel_configs:
  - {action: labelmap, regex: 'clientId', replacement: 'client_id'}
  - {source_labels: [__name__], target_label: __name__, regex: 'kafka_connect_version_info', replacement: 'kafka_connect_app'}
  - {source_labels: [__name__], target_label: __name__, regex: 'kafka_connect_worker_rebalance_(.+?)(_total)?', replacement: 'kafka_connect_connect_worker_rebalance_metrics_$1'}
  - {source_labels: [__name__], target_label: __name__, regex: 'kafka_connect_(worker|coordinator)_(.+)', replacement: 'kafka_connect_connect_${1}_metrics_$2'}
  - {source_labels: [__name__], target_label: __name__, regex: 'kafka_connect_(connector_task|sink_task|source_task|task_error)_(.+)', replacement: 'kafka_connect_${1}_metrics_$2'}
  - {source_labels: [__name__], target_label: __name__, regex: 'kafka_connect_connector_(instance_status|info)', replacement: 'kafka_connect_connector_metrics'}
  - {source_labels: [__name__], target_label: __name__, regex: 'kafka_connect_((connection|network|incoming|outgoing|request|response|successful|failed)_.+?)(_total)?', replacement: 'kafka_connect_connect_metrics_$1'}
` + "```" + `
`

const docsJava = `
## Java plugins

Metrics that Java plugins register in their JVMs are read on each scrape of ` + "`/metrics`" + `; a scrape never starts a JVM. Only numbers and booleans (1 and 0) are shown, without a type.
A connector's metrics disappear when its task leaves this node.

| A plugin has registered | Prometheus |
|---|---|
| a Debezium JMX bean: ` + "`debezium.postgres:type=connector-metrics,context=streaming,server=shop`" + ` | ` + "`debezium_metrics_<attribute>{plugin=\"postgres\",context=\"streaming\",name=\"shop\",server=\"shop\"}`" + `: ` + "`name` and `server`" + ` are both the ` + "`topic.prefix`" + `. Per-table metrics have ` + "`table`" + ` |
| another bean: ` + "`com.example:type=pool,size=big`" + ` | ` + "`com_example_pool_<attribute>{size=\"big\"}`" + `. An entry of a map has its ` + "`key`" + ` |
| a metric with Kafka's ` + "`PluginMetrics`" + ` | ` + "`kafka_connect_plugins_<name>`" + ` with its tags. A metric of a transform, predicate or converter has ` + "`transformation`, `predicate` or `converter`" + ` |

All also have the labels ` + "`connector` and `task`" + ` if a connector or task registered them. Any character other than a letter, digit or ` + "`_`" + ` in a name becomes ` + "`_`" + `.

Troupe's own change data capture connectors export the same ` + "`debezium_metrics_*`" + ` names and labels. The [S3](object-stores.md#metrics), [search](search.md#metrics) and
[HTTP](http.md#metrics) connectors list their metrics on their own pages, as do [MirrorMaker](mirror.md#metrics) and [Iceberg](iceberg.md#metrics).
Any Go task can [register metrics](writing-a-connector.md#metrics).

These are the names that the JMX exporter gives with the rules that Debezium publishes with its Grafana dashboards, and with no rules for other beans. Some dashboards expect them in lower
case, ` + "`debezium_metrics_millisecondsbehindsource`" + `. Prometheus can do that when it scrapes:

` + "```yaml" + `
metric_relabel_configs:
  - {source_labels: [__name__], target_label: __name__, action: lowercase}
` + "```" + `

Alerts for Debezium:

` + "```yaml" + `
- alert: DebeziumBehind
  expr: debezium_metrics_MilliSecondsBehindSource{context="streaming"} > 60000
  for: 5m
- alert: DebeziumDisconnected
  expr: debezium_metrics_Connected{context="streaming"} == 0
  for: 5m
` + "```" + `

Each JVM has metrics of its own. The label ` + "`jvm`" + ` is the plugin's folder or jar, followed by the connector's name if the connector has its own JVM; ` + "`memory`" + ` is its ` + "`plugin.host.memory`" + `.

| Prometheus | Type | Meaning |
|---|---|---|
| ` + "`troupe_plugin_jvm_heap_used_bytes`" + ` | gauge | Heap in use, garbage included. |
| ` + "`troupe_plugin_jvm_heap_max_bytes`" + ` | gauge | Maximum heap size. |
| ` + "`troupe_plugin_jvm_cpu_seconds_total`" + ` | counter | Processor time. |

A JVM that doesn't respond within two seconds is skipped, with a warning in the log. The beans of the JVM itself and of the Kafka clients in it are never shown.
`
