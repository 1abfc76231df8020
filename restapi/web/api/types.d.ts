// The REST responses that the web UI reads. restapi/openapi.yaml describes them in full.

export type Config = Record<string, string>;

export interface ConnectorInfo {
  name: string;
  type: string;
  config: Config;
}

export interface UnitStatus {
  state: string;
  worker_id?: string;
  trace?: string;
}

export interface TaskStatus extends UnitStatus {
  id: number;
}

export interface TaskMetrics {
  id: number;
  node: string;
  records_per_second: number;
  in_flight: number;
  lag_records: number | null;
}

export interface Metrics {
  records_per_second: number;
  records: number;
  written: number | null;
  read: number;
  filtered: number;
  skipped: number;
  restarts: number;
  lag_records: number | null;
  tasks: TaskMetrics[];
  silent_nodes: string[];
}

export interface Cure {
  text: string;
  action?: string;
  settings?: Config;
  unset?: string[];
  edit?: string[];
  tables?: string[];
}

export interface Reason {
  health: string;
  task: number | null;
  since: string | null;
  what: string;
  next: string;
  stage?: string;
  failure: { sample?: string } | null;
  cures: Cure[] | null;
}

export interface Warning {
  setting: string;
  message: string;
  /** The ID of the finding that the warning repeats. */
  finding?: string;
}

export interface Finding {
  id: string;
  kind: "loss" | "risk";
  code: string;
  subject: string;
  message: string;
  count: number;
  offsets?: { first: number; last: number };
  cure: Cure;
  last: string;
}

export interface Dismissal {
  id: string;
  code: string;
  subject?: string;
  user?: string;
}

export interface Snapshot {
  kind: string;
  state: string;
  tables: number;
  tables_done: number;
  rows: number;
  estimated_rows?: number;
}

export interface Capture {
  signals: boolean;
  snapshot?: Snapshot;
}

export interface Verification {
  name: string;
  id?: string;
  state: "none" | "running" | "equal" | "different" | "incomplete";
  sources?: string[];
  tables?: string[];
  started?: string;
  ended?: string;
  activity?: string;
  reason?: string;
  error?: string;
  rows_read: number;
  estimated_rows?: number;
  refused?: string[];
  notes?: string[];
  targets: VerifiedTarget[];
  rows?: VerifiedRow[];
}

export interface VerifiedTarget {
  name: string;
  state: string;
  counts: Record<string, number>;
  ignored_columns?: string[];
  rounded_columns?: string[];
  values_skipped?: string;
  extras_skipped?: string;
}

export interface VerifiedRow {
  target: string;
  key: string;
  result: string;
  columns?: string[];
  stage?: string;
  record?: { topic: string; partition: number; offset: number };
  dead_letter?: string;
  repaired?: boolean;
  obstacle?: string;
}

export interface SignalResponse {
  message: string;
}

export interface Diagnosis {
  health: string;
  healthy: boolean;
  summary: string;
  reasons: Reason[];
  warnings: Warning[] | null;
  findings?: Finding[];
  dismissals?: Dismissal[];
  notes?: string[];
  capture?: Capture;
  dead_letters: number | null;
  dead_letters_capped?: boolean;
}

export interface ExpandedConnector {
  status?: { connector: UnitStatus; tasks: TaskStatus[] };
  metrics?: Metrics;
  health?: Diagnosis;
}

/** A connector as the views see it: the parts of several responses, joined by name. */
export interface Connector extends ConnectorInfo {
  diagnosis: Diagnosis;
  instance?: UnitStatus;
  tasks: (TaskStatus & Partial<TaskMetrics>)[];
  metrics?: Metrics;
  /** When the request for its diagnosis started, in milliseconds since the epoch. */
  requestedAt: number;
}

export interface ClusterNode {
  id: string;
  url: string;
  version: string;
  state: string;
  capacity: number;
  labels: Record<string, string>;
  connectors: number;
  tasks: number;
}

export interface Move {
  connector: string;
  task?: number;
  from: string | null;
  to: string | null;
  reason: string;
  at: string | null;
}

export interface Cluster {
  group: string;
  node: string;
  leader: string | null;
  nodes: ClusterNode[];
  unreachable: string[];
  users_differ?: string[];
  unreachable_nodes?: { from: string; to: string; url: string; error: string }[];
  moves: Move[];
  standstill?: { state: string; since: string; cause: string };
  units?: { task?: number; reason: string }[];
}

export interface Identity {
  user: string;
  method: string;
  roles: boolean;
  grants: { role: string; connectors: string[] }[] | null;
}

/** Values at equal intervals. null is an unknown value. */
export type Series = (number | null)[];

export interface Mark {
  at: number;
  what: string;
  task?: number;
  user?: string;
  settings?: string;
  node?: string;
}

export interface ConnectorSeries {
  start: number;
  step: number;
  records_per_second: Series;
  written_per_second: Series;
  lag_records: Series;
  errors: Series;
  marks: Mark[];
}

export interface Sparklines {
  step: number;
  connectors: Record<string, { written_per_second: Series }>;
}

export interface FlowEdge {
  connector: string;
  topic: string;
  kind: "writes" | "reads" | "dead_letters";
  active: boolean;
  records_per_second: number | null;
  lag_records: number | null;
}

export interface Flow {
  connectors: { name: string; type: string }[];
  topics: { name: string; records_per_second: number | null }[];
  edges: FlowEdge[];
  silent_nodes: string[];
}

export interface Revision {
  revision: number;
  at: string;
  user?: string;
  from?: string;
  deleted: boolean;
  config?: Config;
}

export interface ConnectorEvent {
  at: string | null;
  task: number | null;
  what: string;
  text: string;
  worker_id?: string;
  node?: string;
  user?: string;
  from?: string;
}

export interface RecentError {
  connector: string;
  cause: string;
  then: string;
  count: number;
  first: string;
  last: string;
}

export interface PartitionLag {
  topic: string;
  partition: number;
  committed: number | null;
  at?: number;
  end: number;
  records: number | null;
  seconds: number | null;
}

export interface Lag {
  records: number | null;
  partitions: PartitionLag[];
}

export interface SourceOffset {
  partition: unknown;
  offset: unknown;
}

export interface Account {
  in: number;
  filtered: number;
  failed: number;
  acknowledged: number;
  missing: number;
  uncounted: number;
}

export interface MirrorGroup {
  name: string;
  source_members: number;
  target_members: number;
  moved: boolean;
  offsets: {
    remote_topic: string;
    partition: number;
    source: number;
    translated: number;
    accuracy: "exact" | "behind" | "approximate" | "expired";
    target: number;
  }[];
}

export interface MirrorStatus {
  source: string;
  target: string;
  partitions: {
    topic: string;
    partition: number;
    remote_topic: string;
    position: number;
    end: number;
    lag: number;
    lag_seconds: number;
    gaps: number;
    error?: string;
  }[];
  groups: MirrorGroup[];
  gaps: string[];
  acls_not_copied: string[];
  acls_only_at_target: string[];
}

export interface Audit extends Account {
  discarded: number;
  partitions: (Account & { partition: Record<string, unknown> | null; since: string | null })[];
}

export interface DeadLetter {
  id: string;
  tries: number;
  failed_at: string | null;
  stage: string;
  message: string;
  key: string | null;
  value: string | null;
}

export interface DiscardResult {
  discarded: number;
  next: string | null;
}

export interface ReplayResult {
  replayed: number;
  written: number;
  failed: number;
  filtered: number;
  unknown: number;
  next: string | null;
}

export interface SampleStage {
  stage: string;
  topic?: string;
  key?: string;
  value?: string;
  headers?: string;
  then?: string;
  error?: string;
}

export interface Sample {
  id: string;
  task: number;
  at: string;
  record: string;
  stages: SampleStage[];
}

export interface LogLine {
  at: string;
  level: string;
  node?: string;
  task?: number;
  message: string;
  attributes?: Record<string, unknown>;
  durations?: Record<string, string>;
}

export interface Plugin {
  class: string;
  name: string;
  type: string;
  version: string;
  builtin: boolean;
  description: string;
  suggested?: Config;
  default_for?: string[];
  also: string[];
  keywords?: string[];
  form?: FormField[];
  inert?: string[];
}

export interface RecordPart {
  format: string;
  text: string;
  size: number;
  truncated?: boolean;
  problem?: string;
}

export interface TopicRecord {
  partition: number;
  offset: number;
  timestamp: number;
  key: RecordPart;
  value: RecordPart;
  headers: { name: string; value: RecordPart }[];
  omitted_headers?: number;
}

export interface RecordPage {
  records: TopicRecord[];
  partitions: { partition: number; start: number; end: number }[];
  next: string;
  more: boolean;
  partial: boolean;
  open_transaction: boolean;
}

export interface NodeUsage {
  node: string;
  cpu_percent: number;
  cores: number;
  memory_bytes?: number;
}

export interface FormField {
  name: string;
  required: boolean;
  help: string;
  offers?: string;
}

export interface Choice {
  name: string;
  value: string;
}

export interface SettingDefinition {
  name: string;
  type?: string;
  required?: boolean;
  default_value?: string | null;
  importance?: string;
  documentation?: string | null;
  group?: string | null;
}

export interface SettingValue {
  name: string;
  errors: string[];
  recommended_values: string[];
  visible: boolean;
}

export interface Validation {
  configs: { definition: SettingDefinition | null; value: SettingValue | null }[];
}

export interface ConfigCheck {
  errors: Warning[];
  warnings: Warning[];
}

declare global {
  // TypeScript's library does not declare JSON source text access yet.
  interface JSON {
    rawJSON(text: string): object;
    parse(text: string, reviver?: Reviver): any;
  }
}

export type Reviver = (key: string, value: unknown, context: { source?: string }) => unknown;

export interface CopyPlan {
  problems: { side: string; message: string }[];
  notes: string[];
  tables: { name: string; estimated_rows: number; refill?: boolean }[];
  skipped: { name: string; reason: string }[];
  ddl: string[];
}

export interface TableProgress {
  name: string;
  read: boolean;
  sent: number;
  written: number;
}
