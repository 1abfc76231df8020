// The view of one topic: the connectors that write and read it.
/** @import { Flow, FlowEdge } from "../api/types.js" */
/** @import { Column } from "../common/table.js" */
import { useApp } from "../api/state.js";
import { sum } from "../common/collections.js";
import { html } from "../common/html.js";
import {
  ConnectorLink,
  Empty,
  ErrorNotice,
  Loading,
  Panel,
  SilentNodes,
  Tile,
  ViewHeader,
} from "../common/layout.js";
import { HealthBadge } from "../common/status.js";
import { numberColumn, Table } from "../common/table.js";
import { useFlow } from "./flow.js";
import { Graph } from "./graph.js";
import { pipelinesOf } from "./layout.js";
import { Records } from "./records.js";

const roles = { writes: "writes", reads: "reads", dead_letters: "writes its dead-letter records" };

/** @param {{ flow: Flow, name: string }} props */
function TopicDetails({ flow, name }) {
  const { connectors, may } = useApp();
  const records = may("operator") && html`<${Records} topic=${name} />`;
  const topic = flow.topics.find((other) => other.name === name);
  if (!topic)
    return html`<${Panel}><${Empty} title="No connector writes or reads this topic" /><//>${records}`;

  const edges = flow.edges.filter((edge) => edge.topic === name);
  const readers = edges.filter(({ kind }) => kind === "reads");
  const writers = edges.filter(({ kind }) => kind !== "reads");
  const lagIsKnown = readers.every((edge) => edge.lag_records !== null);
  const lag = lagIsKnown ? sum(readers, (edge) => edge.lag_records) : null;
  const linked = new Set(edges.map(({ connector }) => connector));
  const neighborhood = {
    ...flow,
    connectors: flow.connectors.filter((connector) => linked.has(connector.name)),
    topics: [topic],
    edges,
  };
  /** @param {FlowEdge} edge */
  const healthCell = (edge) => {
    const diagnosis = connectors.get(edge.connector)?.diagnosis;
    return diagnosis && html`<${HealthBadge} diagnosis=${diagnosis} />`;
  };
  /** @type {Column<FlowEdge>[]} */
  const columns = [
    { title: "Connector", cell: ({ connector }) => html`<${ConnectorLink} name=${connector} />` },
    { title: "Health", cell: healthCell },
    { title: "Role", cell: ({ kind, active }) => roles[kind] + (active ? "" : " (no record yet)") },
    numberColumn("Records/s", (edge) => edge.records_per_second),
    numberColumn("Lag", (edge) => edge.lag_records),
  ];
  return html`
    <div class="tiles">
      <${Tile} label="Records/s" value=${topic.records_per_second} note="written by sources" />
      <${Tile} label="Writers" value=${writers.length} />
      <${Tile} label="Readers" value=${readers.length} />
      <${Tile} label="Lag" value=${lag} note="of all readers" />
    </div>
    <${Panel}><${Graph} pipelines=${pipelinesOf(neighborhood)} /><//>
    ${records}
    <${Panel} title="Connectors"><${Table} columns=${columns} rows=${[...writers, ...readers]} /><//>
  `;
}

/** @param {{ name: string }} props */
export function TopicView({ name }) {
  const { data: flow, error } = useFlow();
  return html`
    <${ViewHeader} parent=${{ href: "#/flow", label: "Flow" }} title=${name} subtitle="topic" />
    <${ErrorNotice} error=${error} />
    <${SilentNodes} nodes=${flow?.silent_nodes} />
    ${flow ? html`<${TopicDetails} flow=${flow} name=${name} />` : !error && html`<${Loading} />`}
  `;
}
