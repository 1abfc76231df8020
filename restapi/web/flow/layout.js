// Arranges connectors and topics in columns and rows, so that records flow from left to right.
/** @import { Flow, FlowEdge } from "../api/types.js" */
import { sum } from "../common/collections.js";

/**
 * @typedef {object} FlowNode
 * @property {string} kind "topic", or the type of a connector.
 * @property {string} name
 * @property {number | null} [rate] The records that a topic receives each second.
 * @property {Link[]} incoming
 * @property {Link[]} outgoing
 * @property {number} column
 * @property {number} row It has a fraction if the node's column is centered.
 */

/** @typedef {{ from: FlowNode, to: FlowNode, edge: FlowEdge }} Link */

/** @type {(kind: string, name: string, rate?: number | null) => FlowNode} */
const newNode = (kind, name, rate) => ({ kind, name, rate, incoming: [], outgoing: [], column: -1, row: 0 });

/** @param {Flow} flow */
function buildNodes(flow) {
  const connectors = new Map(flow.connectors.map(({ name, type }) => [name, newNode(type, name)]));
  const topics = new Map(flow.topics.map((t) => [t.name, newNode("topic", t.name, t.records_per_second)]));
  for (const edge of flow.edges) {
    const [connector, topic] = [connectors.get(edge.connector), topics.get(edge.topic)];
    if (!connector || !topic) continue;
    const link =
      edge.kind === "reads" ? { from: topic, to: connector, edge } : { from: connector, to: topic, edge };
    link.from.outgoing.push(link);
    link.to.incoming.push(link);
  }
  return [...connectors.values(), ...topics.values()];
}

/**
 * Puts a node to the right of the nodes that feed it, and returns its column.
 * @param {FlowNode} node
 * @returns {number}
 */
function assignColumn(node) {
  if (node.column >= 0) return node.column;
  // Setting the column first ends the recursion in a cycle, as when a sink reads its own dead letter queue.
  node.column = { topic: 1, sink: 2 }[node.kind] ?? 0;
  for (const { from } of node.incoming) node.column = Math.max(node.column, assignColumn(from) + 1);
  return node.column;
}

/**
 * Splits a flow into pipelines, which are the parts that have no link to each other.
 * @param {Flow} flow
 */
export function pipelinesOf(flow) {
  const nodes = buildNodes(flow);
  nodes.forEach(assignColumn);
  const unvisited = new Set(nodes);
  /** @type {FlowNode[][]} */
  const pipelines = [];
  for (const start of unvisited) {
    const members = new Set([start]);
    for (const node of members) {
      unvisited.delete(node);
      for (const { from, to } of [...node.incoming, ...node.outgoing]) members.add(from).add(to);
    }
    pipelines.push([...members]);
  }
  return pipelines;
}

/**
 * Assigns the rows of one pipeline from a first row on, and returns how many rows it takes.
 * @param {FlowNode[]} pipeline
 * @param {number} firstRow
 */
export function assignRows(pipeline, firstRow) {
  const columns = [...Map.groupBy(pipeline, ({ column }) => column)].sort(([a], [b]) => a - b);
  const height = Math.max(...columns.map(([, nodes]) => nodes.length));
  // Ordering a column by the rows of the nodes that feed it avoids most crossings.
  /** @param {FlowNode} node */
  const feedingRow = ({ incoming }) => sum(incoming, ({ from }) => from.row) / (incoming.length || 1);
  for (const [, nodes] of columns) {
    nodes.sort((a, b) => feedingRow(a) - feedingRow(b));
    // The column lies as close to the nodes that feed it as the pipeline's rows allow.
    const fed = nodes.filter(({ incoming }) => incoming.length > 0);
    const middle = fed.length > 0 ? sum(fed, feedingRow) / fed.length : firstRow + (height - 1) / 2;
    const top = Math.min(
      Math.max(middle - (nodes.length - 1) / 2, firstRow),
      firstRow + height - nodes.length,
    );
    nodes.forEach((node, index) => (node.row = top + index));
  }
  return height;
}
