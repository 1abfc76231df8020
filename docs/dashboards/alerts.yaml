# Alert rules for Prometheus, to begin with: rule_files: [alerts.yaml]
groups:
- name: troupe
  rules:
  - alert: ConnectorUnhealthy
    expr: min by (connector) (troupe_connector_healthy) == 0
    for: 5m
    annotations: {summary: "{{ $labels.connector }} is unhealthy; troupe why {{ $labels.connector }} shows the cause and the cure"}
  - alert: ConnectorIncomplete
    expr: max by (connector, code) (troupe_connector_findings{kind="loss"}) > 0
    annotations: {summary: "{{ $labels.connector }} has lost or changed data ({{ $labels.code }}); troupe why {{ $labels.connector }} shows the cure"}
  - alert: ConnectTaskFailed
    expr: sum by (connector) (kafka_connect_worker_connector_failed_task_count) > 0
    annotations: {summary: "Tasks of {{ $labels.connector }} have failed; troupe why {{ $labels.connector }} tells the cause"}
  - alert: ConnectTaskStalled
    expr: max by (connector) (troupe_task_stalled) > 0
    annotations: {summary: "{{ $labels.connector }} has records in flight, and none gets done"}
  - alert: ConnectSinkBehind
    expr: max by (connector) (troupe_sink_lag_seconds) > 600
    for: 5m
    annotations: {summary: "{{ $labels.connector }} has not put records that are {{ $value | humanizeDuration }} old"}
  - alert: ConnectTaskRestarting
    expr: sum by (connector) (increase(troupe_task_restarts_total[15m])) > 3
    annotations: {summary: "{{ $labels.connector }} is started again and again"}
  - alert: ConnectRecordsSkipped
    expr: sum by (connector) (increase(kafka_connect_task_error_total_records_skipped[15m])) > 0
    annotations: {summary: "{{ $labels.connector }} has skipped {{ $value }} records"}
  - alert: ConnectPluginHangs
    expr: sum by (connector) (increase(troupe_task_abandoned_calls_total[1h])) > 0
    annotations: {summary: "The plugin of {{ $labels.connector }} did not return from a call"}
  - alert: ConnectBackpressure
    expr: avg_over_time(kafka_connect_source_task_source_record_active_count[15m]) > 100000
    annotations: {summary: "{{ $labels.connector }} reads faster than Kafka takes"}
  - alert: ConnectSlotRetainsWAL
    expr: max by (connector, slot) (troupe_cdc_retained_wal_bytes) > 5e9
    for: 15m
    annotations: {summary: "Slot {{ $labels.slot }} of {{ $labels.connector }} retains {{ $value | humanize1024 }}B of WAL"}
  - alert: ConnectBinlogExpiring
    expr: min by (connector) (troupe_cdc_binlog_purge_seconds) < 3600
    for: 5m
    annotations: {summary: "The binlog that {{ $labels.connector }} needs may be purged in {{ $value | humanizeDuration }}"}
  - alert: ConnectCopyDiffers
    expr: max by (connector, target, result) (troupe_verify_rows{result=~"missing|changed|extra|collision|unfit"}) > 0
    annotations: {summary: "{{ $labels.target }} of {{ $labels.connector }} has {{ $value }} {{ $labels.result }} rows"}
  - alert: ConnectVerifyOverdue
    expr: time() - max by (connector) (troupe_verify_last_completed_timestamp_seconds) > 2 * max by (connector) (troupe_verify_interval_seconds)
    for: 2h
    annotations: {summary: "No scheduled verify of {{ $labels.connector }} has completed for two intervals"}
  - alert: ConnectSearchWritesLost
    # Not increase(): the conflicts of a backlog can precede the first scrape.
    expr: sum by (connector) (troupe_search_version_conflicts_total{expected="false"}) > 0
    annotations: {summary: "{{ $labels.connector }} did not write {{ $value }} records because of version conflicts"}
  - alert: ConnectNodeOut
    expr: kafka_connect_worker_rebalance_rebalancing == 1
    for: 30s
    annotations: {summary: "{{ $labels.instance }} is out of the group and runs nothing"}
  - alert: ConnectNodeStandstill
    expr: troupe_cluster_standstill_seconds * on (instance) group_left (reason, coordinator) troupe_cluster_standstill_info > 30
    annotations: {summary: "{{ $labels.instance }} has moved no records for {{ $value | humanizeDuration }}: {{ $labels.reason }} {{ $labels.coordinator }}"}
  - alert: ConnectNodeEvicted
    expr: increase(troupe_cluster_evicted_total[1h]) > 0
    annotations: {summary: "{{ $labels.instance }} was taken out of the group, and has come back"}
  - alert: ConnectCertificateExpiring
    expr: troupe_certificate_expiry_timestamp_seconds{store="key"} - time() < 14 * 86400
    annotations: {summary: "The certificate {{ $labels.subject }} in {{ $labels.file }} on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"}
  - alert: ConnectTrustStoreExpiring
    expr: max by (instance, file) (troupe_certificate_expiry_timestamp_seconds{store="trust"}) - time() < 30 * 86400
    annotations: {summary: "The last certificate in the trust store {{ $labels.file }} on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"}
  - alert: ConnectCertificateReloadFailed
    expr: troupe_certificate_reload_failed == 1
    for: 5m
    annotations: {summary: "{{ $labels.instance }} cannot load its changed {{ $labels.use }} certificates; its log has the cause"}
