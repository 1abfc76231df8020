// The records in a connector's dead letter queue, and their replay.
/** @import { Connector, DeadLetter, ReplayResult } from "../api/types.js" */
/** @import { Resource } from "../api/resource.js" */
/** @import { Report, Runner } from "../common/actions.js" */
/** @import { Column } from "../common/table.js" */
import { useResource } from "../api/resource.js";
import { connectorPath, request } from "../api/rest.js";
import { useApp } from "../api/state.js";
import { ActionButton } from "../common/actions.js";
import { sum, toggled } from "../common/collections.js";
import { docs, DocsLink } from "../common/docs.js";
import { html } from "../common/html.js";
import { Empty, ErrorNotice, Loading, Panel, TimeAgo } from "../common/layout.js";
import { connectorHref } from "../common/router.js";
import { numberColumn, Table } from "../common/table.js";
import { useState } from "../vendor/hooks.js";
import { MaskingNote, preview } from "./preview.js";

/**
 * Replays records. The server limits the time of one request, so this may take several.
 * @param {string} name
 * @param {{ all: true } | { letters: string[] }} which
 * @returns {Promise<Report>}
 */
async function replay(name, which) {
  /** @type {ReplayResult[]} */
  const parts = [];
  do {
    const body = { ...which, next: parts.at(-1)?.next };
    parts.push(await request("POST", `${connectorPath(name)}/dlq/replay`, { body }));
  } while (parts.at(-1)?.next);

  /** @param {Exclude<keyof ReplayResult, "next">} field */
  const total = (field) => sum(parts, (part) => part[field]);
  const outcomes = `${total("written")} written, ${total("failed")} failed again, ${total("filtered")} filtered`;
  const unknown = total("unknown") > 0 ? `; ${total("unknown")} of unknown origin were not replayed` : "";
  const tone = total("failed") + total("unknown") > 0 ? "warn" : "good";
  return { text: `${total("replayed")} replayed: ${outcomes}${unknown}`, tone };
}

/** @param {{ name: string }} props */
function NoQueue({ name }) {
  const add = html`<a class="button" href=${connectorHref(name, "edit", { section: "errors" })}>Set one up</a>`;
  return html`
    <${Panel}>
      <${Empty} icon="topic" title="This connector has no dead letter queue">
        <p>A dead letter queue keeps the records that fail, so that you can replay them after a fix.</p>
        ${useApp().may("editor", name) && add}
        <${DocsLink} page=${docs.deadLetters}>Read about dead letter queues<//>
      <//>
    <//>
  `;
}

/** @param {{ connector: Connector, runner: Runner }} props */
function Queue({ connector, runner }) {
  const { name } = connector;
  const [before, setBefore] = useState("");
  const [selection, setSelection] = useState(/** @type {Set<string>} */ (new Set()));
  const path = `${connectorPath(name)}/dlq?${new URLSearchParams({ before })}`;
  /** @type {Resource<{ letters: DeadLetter[], next: string | null }>} */
  const { data: page, error } = useResource(path, { seconds: 5, follows: name });
  if (!page) return html`<${Loading} error=${error} />`;

  /** @param {Parameters<typeof replay>[1]} which */
  const replayAction = (which) => async () => {
    const report = await replay(name, which);
    setSelection(new Set());
    return report;
  };
  /** @param {DeadLetter} letter */
  const checkbox = ({ id }) => html`
    <label class="check">
      <input type="checkbox" checked=${selection.has(id)} onChange=${() => setSelection(toggled(selection, id))} />
      ${id}
    </label>
  `;
  /** @type {Column<DeadLetter>[]} */
  const columns = [
    { title: "Record", cell: checkbox },
    numberColumn("Tries", ({ tries }) => tries),
    { title: "Failed", cell: (letter) => html`<${TimeAgo} time=${letter.failed_at} />` },
    { title: "Cause", class: "wide", cell: ({ stage, message }) => html`<small>${stage}</small>${message}` },
    { title: "Key", cell: ({ key }) => preview(key) },
    { title: "Value", class: "wide", cell: ({ value }) => preview(value) },
  ];
  const keyOf = (/** @type {DeadLetter} */ { id }) => id;
  return html`
    <${ErrorNotice} error=${error} />
    <${Panel}>
      <div class="toolbar">
        <${ActionButton} runner=${runner} label="Replay all" icon="restart" action=${replayAction({ all: true })} />
        <${ActionButton}
          runner=${runner}
          label="Replay selected"
          action=${replayAction({ letters: [...selection] })}
          disabled=${selection.size === 0}
        />
        <div class="buttons">
          <button disabled=${!before} onClick=${() => setBefore("")}>Newest</button>
          <button disabled=${!page.next} onClick=${() => setBefore(page.next ?? "")}>Older</button>
        </div>
      </div>
      <${Table} columns=${columns} rows=${page.letters} keyOf=${keyOf} empty="No dead-letter records await replay" />
    <//>
    <${MaskingNote} connector=${connector} setting="errors.deadletterqueue.preview" />
  `;
}

/** @param {{ connector: Connector, runner: Runner }} props */
export function DeadLettersTab({ connector, runner }) {
  if (!connector.config["errors.deadletterqueue.topic.name"])
    return html`<${NoQueue} name=${connector.name} />`;
  return html`<${Queue} connector=${connector} runner=${runner} />`;
}
