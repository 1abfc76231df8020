// The records of a topic: the newest ones, or those from an offset or a time.
/** @import { RecordPage, RecordPart, TopicRecord } from "../api/types.js" */
/** @import { Column } from "../common/table.js" */
import { messageOf, pathSegment, request } from "../api/rest.js";
import { formatNumber, plural } from "../common/format.js";
import { html, valueOf } from "../common/html.js";
import { ErrorNotice, Loading, Notice, Panel, Select } from "../common/layout.js";
import { Table } from "../common/table.js";
import { useEffect, useState } from "../vendor/hooks.js";

const followMs = 1500;
const foldedLength = 300;

/** @typedef {Record<string, string>} Query */

/**
 * Returns the query of a position. An invalid one is left to the server's error.
 * @param {string} text
 * @returns {Query}
 */
function positionOf(text) {
  if (text === "") return {};
  if (text === "earliest") return { offset: "0" };
  if (/^-?\d+$/.test(text)) return { offset: text };
  const local = text.includes(":") ? text.replace(" ", "T") : `${text}T00:00`;
  return { time: new Date(local).toJSON() ?? text };
}

/**
 * Indents JSON. It changes no token, so that long numbers and repeated members stay as they are.
 * @param {string} text
 */
function indented(text) {
  let depth = 0;
  const newLine = () => `\n${"  ".repeat(Math.min(Math.max(depth, 0), 20))}`;
  return text.replace(/"(?:[^"\\]|\\.)*"?|\{\}|\[\]|[{}[\],:]|\s+/g, (token) => {
    if (token === "{" || token === "[") depth++;
    if (token === "}" || token === "]") depth--;
    if (["{", "[", ","].includes(token)) return token + newLine();
    if (token === "}" || token === "]") return newLine() + token;
    return token === ":" ? ": " : token.trim();
  });
}

/** @param {{ part: RecordPart }} props */
function Part({ part: { format, text, size, truncated, problem } }) {
  const [open, setOpen] = useState(false);
  if (text === "") return html`<span class="muted">${format === "null" ? "null" : "empty"}</span>`;
  const long = text.length > foldedLength;
  let shown = long && !open ? `${text.slice(0, foldedLength)}…` : text;
  if (open && format !== "text") shown = indented(text);
  const toggle = html`<button class="small" onClick=${() => setOpen(!open)}>${open ? "Less" : "More"}</button>`;
  return html`
    <code class="preview">${shown}</code>
    ${format !== "text" && format !== "json" && html` <span class="tag">${format.replace("_", " ")}</span>`}
    ${long && html` ${toggle}`}
    ${truncated && html`<small>Cut off. Kafka has ${plural(size, "byte")}.</small>`}
    ${problem && html`<small>Not decoded: ${problem}</small>`}
  `;
}

/** @param {TopicRecord} record */
const headersCell = ({ headers, omitted_headers: omitted }) => [
  ...headers.map(
    ({ name, value }) => html`<div><code class="muted">${name}: </code><${Part} part=${value} /></div>`,
  ),
  omitted && html`<small>and ${omitted} more</small>`,
];

/** @param {TopicRecord} record */
const idOf = ({ partition, offset }) => `${partition}@${offset}`;

/** @param {TopicRecord} record */
const positionCell = ({ partition, offset, timestamp }) => html`
  <strong>${offset}</strong> <span class="muted">in partition ${partition}</span>
  ${timestamp >= 0 && html`<small>${new Date(timestamp).toLocaleString("sv")}</small>`}
`;

/** @type {Column<TopicRecord>[]} */
const columns = [
  { title: "Offset", cell: positionCell },
  { title: "Key", cell: ({ key }) => html`<${Part} part=${key} />` },
  { title: "Value", class: "wide", cell: ({ value }) => html`<${Part} part=${value} />` },
  { title: "Headers", cell: headersCell },
];

/**
 * Loads a page for each new query. Unlike a resource it stays unchanged while the user reads, unless it follows.
 * @param {string} topic
 * @param {Query} query
 * @param {boolean} follow
 */
function useRecords(topic, query, follow) {
  const [loaded, setLoaded] = useState(
    /** @type {{ query?: Query, page?: RecordPage, error?: string }} */ ({}),
  );
  const isCurrent = loaded.query === query;
  useEffect(() => {
    if (isCurrent && (!follow || !loaded.page)) return;
    const controller = new AbortController();
    const { signal } = controller;
    const load = async () => {
      if (isCurrent && document.hidden) return setLoaded({ ...loaded });
      const given = new URLSearchParams(Object.entries(query).filter(([, value]) => value !== ""));
      try {
        const page = await request("GET", `topics/${pathSegment(topic)}/records?${given}`, { signal });
        if (!signal.aborted) setLoaded({ query, page });
      } catch (error) {
        if (!signal.aborted)
          setLoaded({ query, page: isCurrent ? loaded.page : undefined, error: messageOf(error) });
      }
    };
    const timer = setTimeout(load, isCurrent ? followMs : 0);
    return () => {
      controller.abort();
      clearTimeout(timer);
    };
  }, [topic, query, follow, loaded, isCurrent]);
  return { ...loaded, isCurrent };
}

/** @param {RecordPage | undefined} page */
const partitionOptions = (page) => [
  ["", "All partitions"],
  ...(page?.partitions ?? []).map(({ partition, start, end }) => [
    String(partition),
    `Partition ${partition}: ${end > start ? `${formatNumber(start)} to ${formatNumber(end - 1)}` : "empty"}`,
  ]),
];

/** @param {{ page: RecordPage, newest: boolean, onNext: () => void }} props */
function Page({ page, newest, onNext }) {
  const rows = newest ? page.records.toReversed() : page.records;
  const partial = "The search reached its limit of time or bytes. Choose a partition or a position.";
  const hidden = "Newer records are hidden until an open transaction ends.";
  return html`
    ${page.partial && html`<${Notice} tone="info">${partial}<//>`}
    <${Table} columns=${columns} rows=${rows} keyOf=${idOf} empty="No records" />
    ${page.open_transaction && !page.more && html`<p class="panel-text muted">${hidden}</p>`}
    ${page.more && html`<div class="panel-text"><button onClick=${onNext}>Next records</button></div>`}
  `;
}

/** @param {{ topic: string }} props */
export function Records({ topic }) {
  const [from, setFrom] = useState("");
  const [follow, setFollow] = useState(false);
  const [query, setQuery] = useState(/** @type {Query} */ ({ partition: "" }));
  const { page, error, isCurrent } = useRecords(topic, query, follow);
  const { partition, ...position } = query;
  const newest = Object.keys(position).length === 0;

  /** @param {string} chosen A partition, or "" for all. */
  const show = (chosen) => {
    setQuery({ partition: chosen, ...positionOf(from.trim()) });
    if (from.trim()) setFollow(false);
  };
  /** @param {Event} event */
  const submit = (event) => {
    event.preventDefault();
    show(partition);
  };
  const toggleFollow = () => {
    setFollow(!follow);
    setFrom("");
    if (!newest) setQuery({ partition });
  };
  const next = () => setQuery({ partition, cursor: page?.next ?? "" });
  const title = html`Records <span class="muted">${newest ? "newest first" : "oldest first"}</span>`;
  return html`
    <${Panel} title=${title} class="records">
      <form class="toolbar" onSubmit=${submit}>
        <${Select} label="Partition" value=${partition} options=${partitionOptions(page)} onChange=${show} />
        <input
          aria-label="From"
          placeholder="From earliest, 42 or 2026-12-18 03:00"
          value=${from}
          onInput=${(/** @type {Event} */ event) => setFrom(valueOf(event))}
        />
        <button>Show</button>
        <label class="check"><input type="checkbox" checked=${follow} onChange=${toggleFollow} />Follow</label>
      </form>
      <${ErrorNotice} error=${error} />
      ${isCurrent ? page && html`<${Page} page=${page} newest=${newest} onNext=${next} />` : html`<${Loading} />`}
    <//>
  `;
}
