// The first tab of a connector: diagnosis, pipeline, numbers, charts and tasks.
/** @import { Cluster, Connector, ConnectorSeries, Diagnosis, Lag } from "../api/types.js" */
/** @import { Resource } from "../api/resource.js" */
/** @import { Runner } from "../common/actions.js" */
/** @import { Column } from "../common/table.js" */
import { useResource } from "../api/resource.js";
import { connectorPath } from "../api/rest.js";
import { useApp } from "../api/state.js";
import { Chart } from "../charts/chart.js";
import { MarkLegend } from "../charts/marks.js";
import { ActionButton } from "../common/actions.js";
import { html } from "../common/html.js";
import { Loading, Notice, Panel, Select, SilentNodes, Tile } from "../common/layout.js";
import { restartTask } from "../common/lifecycle.js";
import { StateBadge } from "../common/status.js";
import { numberColumn, Table } from "../common/table.js";
import { useState } from "../vendor/hooks.js";
import { CapturePanel } from "./capture.js";
import { DiagnosisCards } from "./diagnosis.js";
import { Pipeline } from "./pipeline.js";

/** @param {{ connector: Connector }} props */
function Numbers({ connector }) {
  const { name, type, metrics, tasks } = connector;
  const isSink = type === "sink";
  // Without a running task only Kafka knows the lag.
  const askKafka = isSink && (tasks.length === 0 || tasks.some(({ state }) => state === "FAILED"));
  /** @type {Resource<Lag>} */
  const { data: lag } = useResource(askKafka && `${connectorPath(name)}/lag`, { seconds: 10 });
  return html`
    <div class="tiles">
      <${Tile} label="Records/s" value=${metrics?.records_per_second} />
      ${isSink && html`<${Tile} label="Lag" value=${lag?.records ?? metrics?.lag_records} />`}
      <${Tile} label="Read" value=${metrics?.read} />
      <${Tile} label="Filtered" value=${metrics?.filtered} />
      <${Tile} label="Skipped" value=${metrics?.skipped} tone=${Boolean(metrics?.skipped) && "warn"} />
      <${Tile} label="Written" value=${metrics?.written} />
      <${Tile} label="Restarts" value=${metrics?.restarts} />
    </div>
  `;
}

const periods = [
  ["60", "Last hour"],
  ["15", "Last 15 minutes"],
  ["5", "Last 5 minutes"],
];

/**
 * Returns the shortest period that holds all samples, so that a new connector's charts are not almost empty.
 * @param {ConnectorSeries} series
 */
function shortestPeriod({ records_per_second: rates, step }) {
  const first = rates.findIndex((rate) => rate !== null);
  const minutes = first < 0 ? 0 : ((rates.length - first) * step) / 60;
  return (periods.findLast(([period]) => Number(period) >= minutes) ?? periods[0])[0];
}

/** @param {{ connector: Connector }} props */
function Charts({ connector: { name, type } }) {
  const [chosenPeriod, setPeriod] = useState("");
  /** @type {Resource<ConnectorSeries>} */
  const { data: series, error } = useResource(`${connectorPath(name)}/series`, {
    seconds: 15,
    follows: name,
  });
  if (!series) return html`<${Panel} title="Activity"><${Loading} error=${error} /><//>`;

  const period = chosenPeriod || shortestPeriod(series);
  const shared = { series, minutes: Number(period) };
  const controls = html`
    <${MarkLegend} marks=${series.marks} />
    <${Select} label="Period" value=${period} options=${periods} onChange=${setPeriod} />
  `;
  return html`
    <${Panel} title="Activity" aside=${controls}>
      <div class="charts">
        <${Chart} title="Throughput" unit="records/s" field="written_per_second" ...${shared} />
        ${type === "sink" && html`<${Chart} title="Lag" unit="records" field="lag_records" ...${shared} />`}
        <${Chart} title="Errors" unit="per ${series.step} s" field="errors" ...${shared} />
      </div>
    <//>
  `;
}

/** @param {{ connector: Connector, runner: Runner }} props */
function Tasks({ connector, runner }) {
  const { cluster, may, nodeOf } = useApp();
  const { name } = connector;
  /** @type {Resource<Cluster>} */
  const { data: placement } = useResource(cluster && `cluster?connector=${encodeURIComponent(name)}`, {
    follows: name,
  });
  /** @type {Column<Connector["tasks"][number]>[]} */
  const columns = [
    { title: "Task", cell: ({ id }) => id },
    { title: "State", cell: ({ state }) => html`<${StateBadge} state=${state} />` },
    { title: "Node", cell: (task) => nodeOf(task.worker_id) },
    numberColumn("Records/s", (task) => task.records_per_second),
    numberColumn("In flight", (task) => task.in_flight),
  ];
  if (cluster) {
    columns.push({
      title: "Placement",
      cell: ({ id }) => placement?.units?.find(({ task }) => task === id)?.reason,
    });
  }
  if (may("operator", name)) {
    /** @param {{ id: number }} task */
    const cell = ({ id }) => html`
      <${ActionButton} runner=${runner} class="small" label="Restart task ${id}" action=${restartTask(connector, id)} />
    `;
    columns.push({ title: "Action", class: "number", cell });
  }
  return html`
    <${Panel} title="Tasks">
      <${Table} columns=${columns} rows=${connector.tasks} empty="The connector has no tasks" />
    <//>
  `;
}

/** @param {{ connector: Connector, runner: Runner }} props */
export function OverviewTab({ connector, runner }) {
  const { name, diagnosis, metrics } = connector;
  const { capture, notes = [] } = diagnosis;
  // The list's diagnosis lacks only the warnings of the configuration.
  /** @type {Resource<Diagnosis>} */
  const { data: explained } = useResource(`${connectorPath(name)}/explain`, { follows: name });
  return html`
    <${DiagnosisCards} connector=${connector} warnings=${explained?.warnings ?? []} runner=${runner} />
    <${SilentNodes} nodes=${metrics?.silent_nodes} />
    ${
      capture
        ? html`<${CapturePanel} connector=${connector} capture=${capture} notes=${notes} runner=${runner} />`
        : notes.map((note) => html`<${Notice} tone="info">${note}<//>`)
    }
    <${Pipeline} connector=${connector} reasons=${diagnosis.reasons} />
    <${Numbers} connector=${connector} />
    <${Charts} connector=${connector} />
    <${Tasks} connector=${connector} runner=${runner} />
  `;
}
