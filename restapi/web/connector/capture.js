// The snapshot and the database log of a change data capture connector.
/** @import { Capture, Connector, SignalResponse, Snapshot } from "../api/types.js" */
/** @import { Report, Runner } from "../common/actions.js" */
import { connectorPath, request } from "../api/rest.js";
import { useApp } from "../api/state.js";
import { ActionButton } from "../common/actions.js";
import { ask } from "../common/dialog.js";
import { html, valueOf } from "../common/html.js";
import { Panel, Select } from "../common/layout.js";
import { useState } from "../vendor/hooks.js";

/** @type {[value: string, label: string][]} */
const kinds = [
  ["incremental", "Incremental: the stream continues"],
  ["blocking", "Blocking: the stream waits"],
];

/**
 * @param {string} name
 * @param {string} type
 * @param {object} data
 * @returns {Promise<Report>}
 */
async function sendSignal(name, type, data) {
  /** @type {SignalResponse} */
  const { message } = await request("POST", `${connectorPath(name)}/signals`, { body: { type, data } });
  return { text: message, tone: "good" };
}

/**
 * Starts an incremental snapshot of the tables with exactly these names.
 * @param {string} name
 * @param {string[]} tables
 */
export function snapshotTables(name, tables) {
  const patterns = tables.map((table) => table.replace(/[\\.+*?()|[\]{}^$]/g, "\\$&"));
  return sendSignal(name, "execute-snapshot", { type: "incremental", "data-collections": patterns });
}

/** @param {string} name */
async function stopSnapshot(name) {
  const confirmed = await ask({
    title: `Stop the snapshot of ${name}?`,
    body: "The remaining rows are not read. A new snapshot starts from the first row.",
    confirm: "Stop",
    danger: true,
  });
  if (confirmed) return sendSignal(name, "stop-snapshot", { type: "incremental" });
}

/** @param {{ name: string, snapshot: Snapshot, runner: Runner }} props */
function SnapshotButtons({ name, snapshot, runner }) {
  const [label, type] =
    snapshot.state === "paused"
      ? ["Resume snapshot", "resume-snapshot"]
      : ["Pause snapshot", "pause-snapshot"];
  return html`
    <${ActionButton} runner=${runner} label=${label} action=${() => sendSignal(name, type, {})} />
    <${ActionButton} runner=${runner} label="Stop snapshot" class="danger" action=${() => stopSnapshot(name)} />
  `;
}

/** @param {{ snapshot: Snapshot }} props */
function Progress({ snapshot }) {
  const estimate = snapshot.estimated_rows ?? 0;
  const [value, max] =
    estimate > snapshot.rows ? [snapshot.rows, estimate] : [snapshot.tables_done, snapshot.tables || 1];
  return html`<progress aria-label="Progress of the snapshot" value=${value} max=${max}></progress>`;
}

/** @param {{ name: string, runner: Runner }} props */
function StartForm({ name, runner }) {
  const [tables, setTables] = useState("");
  const [filter, setFilter] = useState("");
  const [type, setType] = useState(kinds[0][0]);
  const mayFilter = useApp().may("editor", name);
  // A comma between braces belongs to a pattern, as in a{1,3}.
  const patterns = tables
    .split(/,(?![^{]*\})/)
    .map((pattern) => pattern.trim())
    .filter(Boolean);
  const start = async () => {
    const conditions = patterns.map((pattern) => ({ "data-collection": pattern, filter }));
    const data = {
      type,
      "data-collections": patterns,
      ...(filter.trim() && { "additional-conditions": conditions }),
    };
    const report = await sendSignal(name, "execute-snapshot", data);
    setTables("");
    setFilter("");
    return report;
  };
  /** @type {(label: string, placeholder: string, value: string, set: (value: string) => void) => unknown} */
  const field = (label, placeholder, value, set) => html`
    <input
      aria-label=${label}
      placeholder=${placeholder}
      value=${value}
      onInput=${(/** @type {Event} */ event) => set(valueOf(event))}
    />
  `;
  return html`
    <div class="snapshot-form">
      ${field("Tables", "Tables: public.orders, public.item_.*", tables, setTables)}
      ${mayFilter && field("Condition", "Optional SQL condition: id > 1000", filter, setFilter)}
      <${Select} label="Kind of snapshot" value=${type} options=${kinds} onChange=${setType} />
      <${ActionButton} runner=${runner} label="Start snapshot" action=${start} disabled=${!patterns.length} />
    </div>
  `;
}

/** @param {{ connector: Connector, capture: Capture, notes: string[], runner: Runner }} props */
export function CapturePanel({ connector: { name, diagnosis }, capture, notes, runner }) {
  const { snapshot } = capture;
  const mayOperate = useApp().may("operator", name) && capture.signals && diagnosis.health !== "PAUSED";
  const active = snapshot?.state === "running" || snapshot?.state === "paused";
  const buttons =
    mayOperate &&
    active &&
    snapshot.kind === "incremental" &&
    html`<${SnapshotButtons} name=${name} snapshot=${snapshot} runner=${runner} />`;
  return html`
    <${Panel} title="Change data capture" class="capture" aside=${buttons}>
      <div class="panel-text">
        ${active && html`<${Progress} snapshot=${snapshot} />`} ${notes.map((note) => html`<p>${note}</p>`)}
        ${mayOperate && html`<${StartForm} name=${name} runner=${runner} />`}
      </div>
    <//>
  `;
}
