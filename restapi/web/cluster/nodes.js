// The nodes of the cluster, and the last moves of tasks between them.
/** @import { Cluster, ClusterNode, Move } from "../api/types.js" */
/** @import { Action, Runner } from "../common/actions.js" */
/** @import { Column } from "../common/table.js" */
import { pathSegment, request } from "../api/rest.js";
import { useApp } from "../api/state.js";
import { ActionButton, ActionResult, useRunner } from "../common/actions.js";
import { compareNames, sum } from "../common/collections.js";
import { docs, DocsLink } from "../common/docs.js";
import { plural } from "../common/format.js";
import { html } from "../common/html.js";
import { ConnectorLink, Empty, Loading, Notice, Panel, TimeAgo, ViewHeader } from "../common/layout.js";
import { StateBadge } from "../common/status.js";
import { numberColumn, Table } from "../common/table.js";
import { useUsageColumns } from "./usage.js";

const shownMoves = 50;

/** @type {Column<Move>[]} */
const moveColumns = [
  { title: "When", cell: ({ at }) => html`<${TimeAgo} time=${at} />` },
  { title: "Connector", cell: ({ connector }) => html`<${ConnectorLink} name=${connector} />` },
  { title: "Task", cell: ({ task }) => task },
  { title: "From", cell: ({ from }) => from },
  { title: "To", cell: ({ to }) => to },
  { title: "Reason", class: "wide", cell: ({ reason }) => reason },
];

/** @param {{ node: ClusterNode, runner: Runner }} props */
function DrainButton({ node: { id, state }, runner }) {
  const verb = state === "draining" ? "Undrain" : "Drain";
  /** @type {Action} */
  const action = async () => {
    await request("POST", `cluster/nodes/${pathSegment(id)}/${verb.toLowerCase()}`);
    return ({ cluster }) => {
      const node = cluster?.nodes.find((other) => other.id === id);
      const text = node ? `${id} is ${node.state}, with ${plural(node.tasks, "task")}.` : `${id} has left.`;
      return { text, tone: "info" };
    };
  };
  return html`<${ActionButton} runner=${runner} class="small" label="${verb} ${id}" action=${action} />`;
}

/** @param {{ cluster: Cluster, runner: Runner }} props */
function NodeTable({ cluster, runner }) {
  const { connectors, may } = useApp();
  const tasks = [...connectors.values()].flatMap((connector) => connector.tasks);
  /** @param {ClusterNode} node */
  const nameCell = ({ id, url }) => html`
    <strong>${id}</strong> ${id === cluster.leader && html`<span class="tag">leader</span>`}
    <small>${url}</small>
  `;
  /** @param {ClusterNode} node */
  const labelsCell = ({ labels }) =>
    Object.entries(labels).map(([key, value]) => html`<span class="tag">${key}=${value}</span> `);
  /** @type {Column<ClusterNode>[]} */
  const columns = [
    { title: "Node", cell: nameCell },
    { title: "State", cell: ({ state }) => html`<${StateBadge} state=${state} />` },
    ...useUsageColumns(),
    numberColumn("Connectors", (node) => node.connectors),
    numberColumn("Tasks", (node) => node.tasks),
    numberColumn("Capacity", (node) => node.capacity),
    numberColumn("Records/s", ({ id }) =>
      sum(tasks, (task) => (task.node === id ? task.records_per_second : 0)),
    ),
    { title: "Labels", cell: labelsCell },
    { title: "Version", cell: ({ version }) => version },
  ];
  if (may("admin")) {
    columns.push({
      title: "Action",
      class: "number",
      cell: (node) => html`<${DrainButton} node=${node} runner=${runner} />`,
    });
  }
  const nodes = cluster.nodes.toSorted((a, b) => compareNames(a.id, b.id));
  return html`<${Table} columns=${columns} rows=${nodes} keyOf=${(/** @type {ClusterNode} */ { id }) => id} />`;
}

/** @param {{ cluster: Cluster }} props */
function NodeProblems({ cluster }) {
  return [
    ...(cluster.unreachable_nodes ?? []).map(
      ({ from, to, url, error }) => html`
        <${Notice} tone="bad" class="broken-link"><strong>${from} can't reach ${to}</strong> at ${url}: ${error}<//>
      `,
    ),
    ...(cluster.users_differ ?? []).map(
      (id) => html`
        <${Notice} tone="bad" class="users-differ">
          <strong>${id} has other users or roles than ${cluster.node}.</strong> Give all nodes the same users file,
          role settings and release.
        <//>
      `,
    ),
    ...cluster.unreachable.map(
      (address) => html`<${Notice} tone="warn">Gossip does not reach ${address}.<//>`,
    ),
  ];
}

function Standalone() {
  const columns = [{ title: "Node", cell: () => location.host }, ...useUsageColumns()];
  return html`
    <${Panel}><${Table} columns=${columns} rows=${[{ id: "" }]} /><//>
    <${Panel}>
      <${Empty} icon="nodes" title="This worker runs alone">
        <p>Workers that you start with <code>troupe distributed</code> form a cluster.</p>
        <${DocsLink} page=${docs.clustering}>Read about clusters<//>
      <//>
    <//>
  `;
}

export function NodesView() {
  const { cluster, standalone } = useApp();
  const runner = useRunner();
  if (!cluster) return html`<${ViewHeader} title="Nodes" /><${standalone ? Standalone : Loading} />`;

  // The first placement of a task is not a move.
  const moves = cluster.moves.filter(({ reason }) => reason !== "it is new").slice(0, shownMoves);
  return html`
    <${ViewHeader} title="Nodes" subtitle="${plural(cluster.nodes.length, "node")} in the group ${cluster.group}" />
    <${NodeProblems} cluster=${cluster} />
    <${ActionResult} runner=${runner} />
    <${Panel} class="nodes"><${NodeTable} cluster=${cluster} runner=${runner} /><//>
    <${Panel} title="Last moves" class="moves">
      <${Table} columns=${moveColumns} rows=${moves} empty="No task has moved between nodes" />
    <//>
  `;
}
