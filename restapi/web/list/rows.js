// The table of connectors. Only the rows near the window are rendered.
/** @import { Connector, Series, Sparklines } from "../api/types.js" */
/** @import { Resource } from "../api/resource.js" */
/** @import { GroupHeading } from "./arrange.js" */
import { useResource } from "../api/resource.js";
import { useApp } from "../api/state.js";
import { Sparkline } from "../charts/sparkline.js";
import { lookUp, toggled } from "../common/collections.js";
import { formatNumber, plural } from "../common/format.js";
import { html } from "../common/html.js";
import { connectorHref, setQuery } from "../common/router.js";
import { HealthBadge, toneOf } from "../common/status.js";
import { useEffect, useMemo, useRef, useState } from "../vendor/hooks.js";
import { nodesOf, pluginOf } from "./arrange.js";

/** The height of every row, as in list.css. */
const rowHeight = 56;
/** The rows that are rendered above and below the window. */
const spareRows = 10;

/**
 * Returns a ref for the table's body, and the range of rows to render.
 * @param {number} count
 */
function useVisibleRange(count) {
  const body = useRef(/** @type {HTMLElement | null} */ (null));
  const [top, setTop] = useState(0);
  const [windowHeight, setWindowHeight] = useState(innerHeight);
  useEffect(() => {
    const measure = () => {
      setTop(Math.max(0, Math.floor(-(body.current?.getBoundingClientRect().top ?? 0) / rowHeight)));
      setWindowHeight(innerHeight);
    };
    addEventListener("scroll", measure);
    addEventListener("resize", measure);
    return () => {
      removeEventListener("scroll", measure);
      removeEventListener("resize", measure);
    };
  }, []);
  const inWindow = Math.ceil(windowHeight / rowHeight);
  const to = Math.min(count, top + inWindow + spareRows);
  return { body, from: Math.max(0, to - inWindow - 2 * spareRows), to };
}

/** Loads the sparklines. They start at the first sample of any connector, and span at least 5 minutes. */
function useTrends() {
  /** @type {Resource<Sparklines>} */
  const { data } = useResource("series", { seconds: 15 });
  return useMemo(() => {
    const { step = 30, connectors = {} } = data ?? {};
    let steps = (5 * 60) / step;
    for (const { written_per_second: rates } of Object.values(connectors)) {
      const first = rates.findIndex((rate) => rate !== null);
      if (first >= 0) steps = Math.max(steps, rates.length - first);
    }
    return {
      minutes: Math.round((steps * step) / 60),
      trendOf: (/** @type {string} */ name) => lookUp(connectors, name)?.written_per_second.slice(-steps),
    };
  }, [data]);
}

/** @param {{ rows: number }} props */
function Spacer({ rows }) {
  return html`<tr aria-hidden="true" style=${{ height: `${rows * rowHeight}px` }} />`;
}

/** @param {{ column: string, title: string, sort: { key: string, reversed: boolean } }} props */
function SortableHeading({ column, title, sort }) {
  const active = sort.key === column;
  const startsAscending = column === "name" || column === "health";
  const direction = startsAscending === sort.reversed ? "descending" : "ascending";
  const change = () => setQuery({ sort: active && !sort.reversed ? `-${column}` : column });
  return html`
    <th class="column-${column}" aria-sort=${active ? direction : undefined}>
      <button aria-label="Sort by ${title}" onClick=${change}>${title}</button>
    </th>
  `;
}

/** @param {GroupHeading} props */
function GroupRow({ group, members }) {
  const unhealthy = members.filter(({ diagnosis }) => !diagnosis.healthy).length;
  const counts = plural(members.length, "connector") + (unhealthy > 0 ? `, ${unhealthy} unhealthy` : "");
  return html`
    <tr class="group-row">
      <td class="column-select"></td>
      <td colspan="2"><strong>${group}</strong> <span class="muted">${counts}</span></td>
      ${["trend", "rate", "lag", "tasks", "nodes"].map((column) => html`<td class="column-${column}"></td>`)}
    </tr>
  `;
}

/** @param {{ connector: Connector, trend?: Series, selected: boolean, onToggle: () => void }} props */
function ConnectorRow({ connector, trend, selected, onToggle }) {
  const app = useApp();
  const { name, type, diagnosis, metrics, tasks } = connector;
  const { health, summary } = diagnosis;
  const checkbox = html`
    <input type="checkbox" data-key="x" aria-label="Select ${name}" checked=${selected} onChange=${onToggle} />
  `;
  const detail =
    health === "RUNNING"
      ? html`<small>${type} · ${pluginOf(connector)}</small>`
      : html`<small class="cause ${toneOf(health)}" title=${summary} data-summary>${summary}</small>`;
  return html`
    <tr class="row" data-connector=${name}>
      <td class="column-select">${app.may("operator", name) && checkbox}</td>
      <td><${HealthBadge} diagnosis=${diagnosis} /></td>
      <td><a class="name" href=${connectorHref(name)} title=${name}>${name}</a>${detail}</td>
      <td class="column-trend"><${Sparkline} values=${trend} /></td>
      <td class="column-rate">${formatNumber(metrics?.records_per_second)}</td>
      <td class="column-lag">${formatNumber(metrics?.lag_records)}</td>
      <td class="column-tasks">${tasks.filter(({ state }) => state === "RUNNING").length}/${tasks.length}</td>
      <td class="column-nodes">${nodesOf(connector, app)}</td>
    </tr>
  `;
}

/**
 * @param {object} props
 * @param {(Connector | GroupHeading)[]} props.rows
 * @param {{ key: string, reversed: boolean }} props.sort
 * @param {Set<string>} props.selection
 * @param {(selection: Set<string>) => void} props.onSelect
 * @param {import("../common/html.js").Children} props.selectAll The control in the first heading.
 */
export function ConnectorTable({ rows, sort, selection, onSelect, selectAll }) {
  const { body, from, to } = useVisibleRange(rows.length);
  const { minutes, trendOf } = useTrends();

  /** @param {Connector | GroupHeading} row */
  const renderRow = (row) => {
    if ("group" in row) return html`<${GroupRow} key="group ${row.group}" ...${row} />`;
    return html`
      <${ConnectorRow}
        key="connector ${row.name}"
        connector=${row}
        trend=${trendOf(row.name)}
        selected=${selection.has(row.name)}
        onToggle=${() => onSelect(toggled(selection, row.name))}
      />
    `;
  };
  return html`
    <table class="list">
      <thead>
        <tr>
          <td class="column-select">${selectAll}</td>
          <${SortableHeading} column="health" title="Health" sort=${sort} />
          <${SortableHeading} column="name" title="Connector" sort=${sort} />
          <th class="column-trend">Last ${minutes} min</th>
          <${SortableHeading} column="rate" title="Records/s" sort=${sort} />
          <${SortableHeading} column="lag" title="Lag" sort=${sort} />
          <${SortableHeading} column="tasks" title="Tasks" sort=${sort} />
          <th class="column-nodes">Nodes</th>
        </tr>
      </thead>
      <tbody ref=${body}>
        <${Spacer} rows=${from} />
        ${rows.slice(from, to).map(renderRow)}
        <${Spacer} rows=${rows.length - to} />
      </tbody>
    </table>
  `;
}
