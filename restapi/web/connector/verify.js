// The comparison of a sink's copy with its source, and its repair.

/** @import { Connector, Verification, VerifiedRow, VerifiedTarget } from "../api/types.js" */
/** @import { Resource } from "../api/resource.js" */
/** @import { Runner } from "../common/actions.js" */
/** @import { Column } from "../common/table.js" */
import { useResource } from "../api/resource.js";
import { connectorPath, request } from "../api/rest.js";
import { useApp } from "../api/state.js";
import { ActionButton } from "../common/actions.js";
import { ask } from "../common/dialog.js";
import { docs, DocsLink } from "../common/docs.js";
import { formatNumber, plural } from "../common/format.js";
import { html } from "../common/html.js";
import { ErrorNotice, Loading, Panel, TimeAgo } from "../common/layout.js";
import { StateBadge } from "../common/status.js";
import { Table } from "../common/table.js";
import { useState } from "../vendor/hooks.js";

const pageRows = 100;

/** @param {string} name */
const pathOf = (name) => `${connectorPath(name)}/verify`;

/**
 * Reports whether a connector has a class that can be verified. The server checks its settings.
 * @param {Connector} connector
 */
export const isVerifiable = ({ type, config }) =>
  type === "sink" && /jdbc|search/i.test(config["connector.class"] ?? "");

/**
 * @param {string} method
 * @param {string} name
 * @param {object} [body]
 */
async function send(method, name, body) {
  await request(method, pathOf(name), { body });
}

/** @param {Verification} run */
async function repair({ name, tables }) {
  let force = false;
  const confirmed = await ask({
    title: `Repair the copy of ${name}?`,
    body: html`
      <p>The source sends each differing row again, and a delete for each extra row. All its consumers receive them.</p>
      <label class="check">
        <input type="checkbox" onChange=${() => (force = !force)} />
        Also delete more than a tenth of a table
      </label>
    `,
    confirm: "Send the rows",
  });
  if (confirmed) await send("POST", name, { tables, repair: true, force });
}

/** @param {unknown[]} texts Only the truthy ones are shown. */
const lines = (texts) => texts.filter(Boolean).map((text) => html`<div>${text}</div>`);

/** @type {Column<VerifiedTarget>[]} */
const targetColumns = [
  { title: "Target", cell: ({ name }) => name },
  { title: "Result", cell: ({ state }) => html`<${StateBadge} state=${state.toUpperCase()} />` },
  {
    title: "Rows",
    cell: ({ counts }) => lines(Object.entries(counts).map(([result, n]) => `${formatNumber(n)} ${result}`)),
  },
  {
    title: "Not compared",
    class: "wide",
    cell: (target) =>
      lines([
        target.ignored_columns && `Columns: ${target.ignored_columns.join(", ")}`,
        target.rounded_columns && `Precision that these columns lack: ${target.rounded_columns.join(", ")}`,
        target.values_skipped && `Values, because ${target.values_skipped}`,
        target.extras_skipped && `Extra rows, because ${target.extras_skipped}`,
      ]),
  },
];

/** @type {Column<VerifiedRow>[]} */
const rowColumns = [
  { title: "Key", cell: ({ target, key }) => lines([target, html`<code>${key}</code>`]) },
  { title: "Result", cell: ({ result, repaired }) => lines([result, repaired && "repaired"]) },
  { title: "Stage", cell: ({ stage }) => stage },
  {
    title: "Details",
    class: "wide",
    cell: ({ columns, record, dead_letter, obstacle }) =>
      lines([
        columns && `Differs in ${columns.join(", ")}`,
        record && `Last record: ${record.topic}-${record.partition}, offset ${record.offset}`,
        dead_letter && `Dead letter: ${dead_letter}`,
        obstacle && `No repair: ${obstacle}`,
      ]),
  },
];

/**
 * The rows of a run that has ended. They do not change, and the audit log records each request.
 * @param {{ name: string }} props
 */
function Rows({ name }) {
  const [shown, setShown] = useState(pageRows);
  /** @type {Resource<Verification>} */
  const { data, error } = useResource(`${pathOf(name)}?rows=true`, { seconds: 3600 });
  const rows = data?.rows ?? [];
  const more = rows.length > shown && html`<button onClick=${() => setShown(shown * 10)}>Show more</button>`;
  return html`
    <${ErrorNotice} error=${error ?? data?.error} />
    ${
      rows.length > 0 &&
      html`
        <${Panel} title=${plural(rows.length, "row")} class="verified-rows" aside=${more}>
          <${Table} columns=${rowColumns} rows=${rows.slice(0, shown)} />
        <//>
      `
    }
  `;
}

/** @param {{ run: Verification }} props */
function Summary({ run }) {
  const { state, rows_read: read, estimated_rows: estimate = 0 } = run;
  if (state === "none")
    return html`<p>This copy has not been verified. A run reads every row on both sides.</p>`;
  if (state === "running") {
    return html`
      <progress aria-label="Progress of the run" value=${read} max=${Math.max(read, estimate, 1)}></progress>
      <p>${plural(read, "row")} read; ${run.activity}</p>
    `;
  }
  const scope = run.tables ? ` of ${run.tables.join(", ")}` : "";
  const reason = run.reason && `Not everything was compared: ${run.reason}.`;
  const age = html`<${TimeAgo} time=${run.ended ?? run.started} />`;
  return html`
    <p><${StateBadge} state=${state.toUpperCase()} /> ${plural(read, "row")}${scope} compared ${age}</p>
    ${lines([reason, ...(run.refused ?? []), ...(run.notes ?? [])])}
  `;
}

/** @param {{ connector: Connector, runner: Runner }} props */
export function VerifyTab({ connector: { name }, runner }) {
  const { may } = useApp();
  /** @type {Resource<Verification>} */
  const { data: run, error } = useResource(pathOf(name), { seconds: 1 });
  if (!run) return html`<${Loading} error=${error} />`;

  /** @param {import("../api/access.js").Role} role */
  const holds = (role) => [name, ...(run.sources ?? [])].every((connector) => may(role, connector));
  /** @type {(label: string, action: () => Promise<void>) => unknown} */
  const button = (label, action) =>
    html`<${ActionButton} runner=${runner} label=${label} action=${action} />`;
  const running = run.state === "running";
  const buttons = running
    ? [may("operator", name) && button("Cancel run", () => send("DELETE", name))]
    : [
        holds("operator") && button("Verify now", () => send("POST", name, {})),
        holds("editor") && button("Repair", () => repair(run)),
      ];
  return html`
    <${ErrorNotice} error=${error} />
    <${Panel} title="Comparison with the source" class="verification" aside=${buttons}>
      <div class="panel-text">
        <${Summary} run=${run} />
        <p class="muted">
          An equal copy holds what the pipeline would write now. That does not prove its transforms and
          conversions right.
        </p>
        <${DocsLink} page=${docs.verify}>Read about verify<//>
      </div>
      ${run.targets.length > 0 && html`<${Table} columns=${targetColumns} rows=${run.targets} />`}
    <//>
    ${!running && run.id && holds("operator") && html`<${Rows} key=${run.id} name=${name} />`}
  `;
}
