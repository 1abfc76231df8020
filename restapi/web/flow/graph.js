// Draws pipelines. Horizontal positions are percentages, so that the graph fills its panel.
/** @import { FlowNode, Link } from "./layout.js" */
import { useApp } from "../api/state.js";
import { formatCompact, formatNumber } from "../common/format.js";
import { classes, html } from "../common/html.js";
import { Icon, iconOfType } from "../common/icons.js";
import { connectorHref, topicHref } from "../common/router.js";
import { toneOf } from "../common/status.js";
import { assignRows } from "./layout.js";

const rowHeight = 68;
const nodeHeight = 54;
const minColumnWidth = 230;
/** The gap between two columns, in widths of a node. */
const gap = 0.42;

/**
 * @typedef {object} Grid
 * @property {number} nodeWidth In percent.
 * @property {(node: FlowNode) => number} left In percent.
 */

/** @param {FlowNode} node */
const middleOf = (node) => node.row * rowHeight + nodeHeight / 2;

/** @param {{ node: FlowNode }} props */
function NodeDetail({ node }) {
  const connector = useApp().connectors.get(node.name);
  if (node.kind === "topic") {
    const isQueue = node.incoming.some(({ edge }) => edge.kind === "dead_letters");
    const rate = node.rate == null ? "" : ` · ${formatNumber(node.rate)}/s`;
    return html`<small>${isQueue ? "dead letter queue" : "topic"}${rate}</small>`;
  }
  if (!connector) return null;
  const { diagnosis, metrics } = connector;
  const rate = metrics?.records_per_second ? ` · ${formatNumber(metrics.records_per_second)}/s` : "";
  return html`<small><span class="health">${diagnosis.health}</span>${rate}</small>`;
}

/**
 * Names the nodes that feed a node. It replaces the lines on a phone.
 * @param {{ node: FlowNode }} props
 */
function Origins({ node: { incoming } }) {
  const names = incoming.map(({ from, edge: { lag_records: lag } }) =>
    lag ? `${from.name} (lag ${formatCompact(lag)})` : from.name,
  );
  return names.length > 0 && html`<small class="origins">from ${names.join(", ")}</small>`;
}

/** @param {{ node: FlowNode, grid: Grid }} props */
function NodeBox({ node, grid }) {
  const { kind, name } = node;
  const isTopic = kind === "topic";
  const diagnosis = useApp().connectors.get(isTopic ? "" : name)?.diagnosis;
  const style = {
    left: `${grid.left(node)}%`,
    top: `${node.row * rowHeight}px`,
    width: `${grid.nodeWidth}%`,
    height: `${nodeHeight}px`,
    "--column": node.column,
  };
  return html`
    <a
      class=${classes("flow-node", kind, toneOf(diagnosis?.health ?? ""), diagnosis?.healthy === false && "unhealthy")}
      style=${style}
      href=${isTopic ? topicHref(name) : connectorHref(name)}
      title=${diagnosis ? `${name}: ${diagnosis.summary}` : name}
    >
      <${Icon} name=${isTopic ? "topic" : iconOfType(kind)} />
      <div><strong><bdi>${name}</bdi></strong><${NodeDetail} node=${node} /><${Origins} node=${node} /></div>
    </a>
  `;
}

/** @param {{ link: Link, grid: Grid }} props */
function LinkLine({ link: { from, to, edge }, grid }) {
  const [start, end] = [grid.left(from) + grid.nodeWidth, grid.left(to)];
  const bend = (grid.nodeWidth * gap) / 2;
  const [startY, endY] = [middleOf(from), middleOf(to)];
  const curve = `M${start} ${startY}C${start + bend} ${startY} ${end - bend} ${endY} ${end} ${endY}`;
  const flowing = (edge.records_per_second ?? 0) > 0;
  return html`<path d=${curve} class=${classes(edge.kind, flowing && "flowing", !edge.active && "unused")} />`;
}

/**
 * Labels a link with its lag, or without lag with its rate.
 * @param {{ link: Link, grid: Grid }} props
 */
function LinkLabel({ link: { from, to, edge }, grid }) {
  const { lag_records: lag, records_per_second: rate } = edge;
  if (!lag && !rate) return null;
  const style = {
    left: `${(grid.left(from) + grid.nodeWidth + grid.left(to)) / 2}%`,
    top: `${(middleOf(from) + middleOf(to)) / 2}px`,
  };
  const text = lag ? `lag ${formatCompact(lag)}` : `${formatNumber(rate)}/s`;
  return html`<span class=${classes("flow-label", Boolean(lag) && "lag")} style=${style}>${text}</span>`;
}

/** @param {{ pipelines: FlowNode[][] }} props */
export function Graph({ pipelines }) {
  let rows = 0;
  for (const pipeline of pipelines) rows += assignRows(pipeline, rows) + 0.25;
  const height = (rows - 1.25) * rowHeight + nodeHeight;
  const nodes = pipelines.flatMap((pipeline) =>
    pipeline.toSorted((a, b) => a.column - b.column || a.row - b.row),
  );
  const links = nodes.flatMap(({ outgoing }) => outgoing);

  const columns = Math.max(2, ...nodes.map(({ column }) => column + 1));
  const nodeWidth = 100 / (columns + (columns - 1) * gap);
  /** @type {Grid} */
  const grid = { nodeWidth, left: ({ column }) => column * nodeWidth * (1 + gap) };
  const headings = ["Sources", "Topics", "Sinks"]
    .slice(0, columns)
    .map(
      (title, column) => html`<span style=${{ left: `${column * nodeWidth * (1 + gap)}%` }}>${title}</span>`,
    );
  const minWidth = `${columns * minColumnWidth}px`;

  return html`
    <div class="flow">
      <div class="flow-headings" style=${{ minWidth }}>${headings}</div>
      <div class="flow-canvas" style=${{ minWidth, height: `${height}px` }}>
        <svg viewBox="0 0 100 ${height}" preserveAspectRatio="none" aria-hidden="true">
          ${links.map((link) => html`<${LinkLine} link=${link} grid=${grid} />`)}
        </svg>
        ${links.map((link) => html`<${LinkLabel} link=${link} grid=${grid} />`)}
        ${nodes.map((node) => html`<${NodeBox} key="${node.kind} ${node.name}" node=${node} grid=${grid} />`)}
      </div>
    </div>
  `;
}
