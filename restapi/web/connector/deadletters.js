// The records in a connector's dead letter queue, which can be replayed or discarded.
/** @import { Connector, DeadLetter, DiscardResult, ReplayResult } from "../api/types.js" */
/** @import { Resource } from "../api/resource.js" */
/** @import { Report, Runner } from "../common/actions.js" */
/** @import { Column } from "../common/table.js" */
import { useResource } from "../api/resource.js";
import { connectorPath, request } from "../api/rest.js";
import { useApp } from "../api/state.js";
import { ActionButton } from "../common/actions.js";
import { sum, toggled } from "../common/collections.js";
import { ask } from "../common/dialog.js";
import { docs, DocsLink } from "../common/docs.js";
import { html } from "../common/html.js";
import { Empty, ErrorNotice, Loading, Panel, TimeAgo } from "../common/layout.js";
import { connectorHref } from "../common/router.js";
import { numberColumn, Table } from "../common/table.js";
import { useState } from "../vendor/hooks.js";
import { MaskingNote, preview } from "./preview.js";

/** @typedef {{ all: true } | { letters: string[] }} Choice */

/**
 * Repeats a request until it is complete, because the server limits the time of each.
 * @template {{ next: string | null }} Part
 * @param {string} path
 * @param {object} body
 * @returns {Promise<Part[]>}
 */
async function postInParts(path, body) {
  /** @type {Part[]} */
  const parts = [];
  do {
    parts.push(await request("POST", path, { body: { ...body, next: parts.at(-1)?.next } }));
  } while (parts.at(-1)?.next);
  return parts;
}

/**
 * Discards records after a confirmation.
 * @param {string} name
 * @param {Choice} which
 * @param {string} end The end of the queue in the listing that the user saw. Later records are kept.
 * @returns {Promise<Report | void>}
 */
async function discard(name, which, end) {
  const chosen = "letters" in which ? which.letters.join(", ") : "The listed records and all older ones";
  const confirmed = await ask({
    title: `Discard dead-letter records of ${name}?`,
    body: html`<p>${chosen} will never be replayed. This cannot be undone.</p>`,
    confirm: "Discard",
    danger: true,
  });
  if (!confirmed) return;
  /** @type {DiscardResult[]} */
  const parts = await postInParts(`${connectorPath(name)}/dlq/discard`, { ...which, end });
  return { text: `${sum(parts, (part) => part.discarded)} discarded`, tone: "good" };
}

/**
 * @param {string} name
 * @param {Choice} which
 * @returns {Promise<Report>}
 */
async function replay(name, which) {
  /** @type {ReplayResult[]} */
  const parts = await postInParts(`${connectorPath(name)}/dlq/replay`, which);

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
  /** @type {Resource<{ letters: DeadLetter[], next: string | null, end: string }>} */
  const { data: page, error } = useResource(path, { seconds: 5, follows: name });
  if (!page) return html`<${Loading} error=${error} />`;

  /** @type {(act: typeof discard, which: Choice) => import("../common/actions.js").Action} */
  const actOn = (act, which) => async () => {
    const report = await act(name, which, page.end);
    if (report) setSelection(new Set());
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
        <${ActionButton} runner=${runner} label="Replay all" icon="restart" action=${actOn(replay, { all: true })} />
        <${ActionButton}
          runner=${runner}
          label="Replay selected"
          action=${actOn(replay, { letters: [...selection] })}
          disabled=${selection.size === 0}
        />
        <${ActionButton}
          runner=${runner}
          label="Discard selected"
          action=${actOn(discard, { letters: [...selection] })}
          disabled=${selection.size === 0}
        />
        <${ActionButton}
          runner=${runner}
          label="Discard all"
          action=${actOn(discard, { all: true })}
          disabled=${before !== "" || page.letters.length === 0}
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
