/** @import { Connector, LogLine } from "../api/types.js" */
/** @import { Resource } from "../api/resource.js" */
/** @import { Column } from "../common/table.js" */
import { useResource } from "../api/resource.js";
import { formatClock } from "../common/format.js";
import { html } from "../common/html.js";
import { ErrorNotice, Loading, Panel, SearchField, Select, SilentNodes } from "../common/layout.js";
import { Table } from "../common/table.js";
import { useState } from "../vendor/hooks.js";

const shownLines = 200;

const levels = [
  ["TRACE", "All levels"],
  ["INFO", "Info and above"],
  ["WARN", "Warnings and errors"],
  ["ERROR", "Errors"],
];

/** @type {Record<string, string | undefined>} */
const levelTones = { FATAL: "bad", ERROR: "bad", WARN: "warn" };

/** @param {LogLine} line */
const attributesOf = ({ attributes, durations }) =>
  Object.entries({ ...attributes, ...durations })
    .map(([key, value]) => `${key}=${typeof value === "string" ? value : JSON.stringify(value)}`)
    .join(" ");

/** @type {Column<LogLine>[]} */
const columns = [
  {
    title: "Time",
    cell: ({ at }) => html`<time title=${new Date(at).toLocaleString()}>${formatClock(at)}</time>`,
  },
  {
    title: "Level",
    cell: ({ level }) => html`<span class="level ${levelTones[level] ?? "idle"}">${level}</span>`,
  },
  { title: "Node", cell: ({ node }) => node },
  { title: "Task", cell: ({ task }) => task },
  {
    title: "Message",
    class: "wide",
    cell: (line) => html`<code>${line.message} <span class="muted">${attributesOf(line)}</span></code>`,
  },
];

/**
 * The lines that all nodes have logged about a connector, newest first.
 * @param {{ connector: Connector }} props
 */
export function LogsTab({ connector: { name } }) {
  const [level, setLevel] = useState("TRACE");
  const [search, setSearch] = useState("");
  const query = new URLSearchParams({ connector: name, level });
  /** @type {Resource<{ lines: LogLine[], silent_nodes: string[] }>} */
  const { data, error } = useResource(`cluster/logs?${query}`, { seconds: 3, follows: name });

  /** @param {LogLine} line */
  const matches = (line) =>
    `${line.message} ${attributesOf(line)}`.toLowerCase().includes(search.toLowerCase());
  const lines = data?.lines.filter(matches) ?? [];
  const table = html`
    <${Table} columns=${columns} rows=${lines.slice(-shownLines).reverse()} empty="No log lines match" />
  `;
  return html`
    <${ErrorNotice} error=${error} />
    <${SilentNodes} nodes=${data?.silent_nodes} />
    <${Panel} class="logs">
      <div class="toolbar">
        <${SearchField} label="Search the log" value=${search} onChange=${setSearch} />
        <${Select} label="Level" value=${level} options=${levels} onChange=${setLevel} />
        ${lines.length > shownLines && html`<span class="muted">The newest ${shownLines} of ${lines.length}</span>`}
      </div>
      ${data ? table : !error && html`<${Loading} />`}
    <//>
  `;
}
