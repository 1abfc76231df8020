// A connector's offsets. An editor can change them while the connector is stopped.
/** @import { Connector, Lag, PartitionLag, SourceOffset } from "../api/types.js" */
/** @import { Resource } from "../api/resource.js" */
/** @import { Report, Runner } from "../common/actions.js" */
/** @import { Column } from "../common/table.js" */
import { useResource } from "../api/resource.js";
import { connectorPath, exactNumbers, request } from "../api/rest.js";
import { useApp } from "../api/state.js";
import { ActionButton } from "../common/actions.js";
import { ask } from "../common/dialog.js";
import { formatDuration, plural } from "../common/format.js";
import { html, valueOf } from "../common/html.js";
import { ErrorNotice, Loading, Panel } from "../common/layout.js";
import { numberColumn, Table } from "../common/table.js";
import { useState } from "../vendor/hooks.js";

/** @typedef {PartitionLag | SourceOffset} Partition */

/**
 * A new offset, and its effect in words.
 * @typedef {{ offset: SourceOffset, effect: string }} Move
 */

/** @param {Partition} partition */
const nameOf = (partition) =>
  "topic" in partition ? `${partition.topic}-${partition.partition}` : JSON.stringify(partition.partition);

/**
 * Converts a date in the user's time zone to RFC 3339. Other input is returned as it is.
 * @param {string} input
 */
function toTimestamp(input) {
  if (!/^\d{4}-/.test(input)) return input;
  // JavaScript reads February 31 as a day in March.
  const [year, month, day] = input.split(/\D/, 3).map(Number);
  if (new Date(Date.UTC(year, month - 1, day)).getUTCDate() !== day)
    throw new Error(`${input} is not a date.`);
  // JavaScript reads a date without a time as UTC.
  return new Date(input.length > "2000-01-01".length ? input : `${input}T00:00`).toJSON() ?? input;
}

/**
 * @param {string} connector
 * @param {PartitionLag} partition
 * @param {string} input An offset, earliest, latest or a time.
 * @returns {Promise<Move>}
 */
async function planSinkMove(connector, partition, input) {
  const name = nameOf(partition);
  /** @param {string} at */
  const offsetAt = async (at) => {
    /** @type {Lag} */
    const lag = await request("GET", `${connectorPath(connector)}/lag?${new URLSearchParams({ at })}`);
    return lag.partitions.find((other) => nameOf(other) === name)?.at ?? NaN;
  };
  const target = /^(\d+|\d{1,3}(,\d{3})+)$/.test(input)
    ? Number(input.replaceAll(",", ""))
    : await offsetAt(toTimestamp(input));
  const earliest = await offsetAt("earliest");
  if (!(earliest <= target && target <= partition.end)) {
    throw new Error(`${name} has no offset ${input}: it goes from ${earliest} to ${partition.end}.`);
  }
  const current = partition.committed ?? partition.end - (partition.records ?? 0);
  // A transaction marker at the end of a partition has an offset, but it is not a record to skip.
  const distance = Math.min(target - current, partition.records ?? Infinity);
  const fate = distance < 0 ? "be delivered again" : "be skipped and never written";
  const outcome =
    distance === 0
      ? "no record is skipped or repeated"
      : `${plural(Math.abs(distance), "record")} will ${fate}`;
  return {
    offset: {
      partition: { kafka_topic: partition.topic, kafka_partition: partition.partition },
      offset: { kafka_offset: target },
    },
    effect: `${name} to ${target}: ${outcome}.`,
  };
}

/**
 * @param {SourceOffset} partition
 * @param {string} input The source's own JSON.
 * @returns {Move}
 */
function planSourceMove(partition, input) {
  const from = JSON.stringify(partition.offset);
  return {
    offset: { partition: partition.partition, offset: JSON.parse(input, exactNumbers) },
    effect: `${nameOf(partition)} from ${from} to ${input}: the records in between are read again or skipped.`,
  };
}

/**
 * @param {string} connector
 * @param {Move[]} moves
 * @returns {Promise<Report | undefined>}
 */
async function setOffsets(connector, moves) {
  const effects = html`<ul>${moves.map(({ effect }) => html`<li>${effect}</li>`)}</ul>`;
  if (!(await ask({ title: "Set the offsets?", body: effects, confirm: "Set offsets", danger: true })))
    return;
  const body = { offsets: moves.map(({ offset }) => offset) };
  const { message } = await request("PATCH", `${connectorPath(connector)}/offsets`, { body });
  return { text: message, tone: "good" };
}

/**
 * @param {string} connector
 * @returns {Promise<Report | undefined>}
 */
async function resetOffsets(connector) {
  const body =
    "The offsets are lost. The connector starts like a new one, so records are delivered again or skipped.";
  if (!(await ask({ title: "Reset the offsets?", body, confirm: "Reset offsets", danger: true }))) return;
  const { message } = await request("DELETE", `${connectorPath(connector)}/offsets`);
  return { text: message, tone: "good" };
}

/** @type {Column<PartitionLag>[]} */
const sinkColumns = [
  { title: "Partition", cell: nameOf },
  numberColumn("Committed", ({ committed }) => committed),
  numberColumn("End", ({ end }) => end),
  numberColumn("Lag", ({ records }) => records),
  { title: "Oldest record", class: "number", cell: ({ seconds }) => formatDuration(seconds) },
];

/** @type {Column<SourceOffset>[]} */
const sourceColumns = [
  { title: "Partition", class: "wide", cell: (partition) => html`<code>${nameOf(partition)}</code>` },
  { title: "Offset", class: "wide", cell: ({ offset }) => html`<code>${JSON.stringify(offset)}</code>` },
];

/** @param {{ connector: Connector, runner: Runner }} props */
export function OffsetsTab({ connector: { name, type, instance }, runner }) {
  const mayEdit = useApp().may("editor", name);
  const isSink = type === "sink";
  const [inputs, setInputs] = useState(/** @type {Record<string, string | undefined>} */ ({}));
  /** @type {Resource<{ partitions?: PartitionLag[], offsets?: SourceOffset[] }>} */
  const { data, error } = useResource(`${connectorPath(name)}/${isSink ? "lag" : "offsets"}`, {
    seconds: 3,
    follows: name,
    reviver: isSink ? undefined : exactNumbers,
  });
  if (!data) return html`<${Loading} error=${error} />`;

  /** @type {Partition[]} */
  const partitions = data.partitions ?? data.offsets ?? [];
  const editable = mayEdit && instance?.state === "STOPPED";
  /** @param {Partition} partition */
  const inputOf = (partition) => inputs[nameOf(partition)]?.trim() ?? "";
  const edited = partitions.filter(inputOf);

  /** @param {Partition} partition */
  const plan = async (partition) =>
    "topic" in partition
      ? planSinkMove(name, partition, inputOf(partition))
      : planSourceMove(partition, inputOf(partition));
  /** @param {Report | undefined} report */
  const clearInputs = (report) => {
    if (report) setInputs({});
    return report;
  };
  const set = async () => clearInputs(await setOffsets(name, await Promise.all(edited.map(plan))));
  const reset = async () => clearInputs(await resetOffsets(name));

  /** @param {Partition} partition */
  const field = (partition) => html`
    <input
      class="offset"
      aria-label="New offset of ${nameOf(partition)}"
      placeholder=${isSink ? "42, earliest, latest or 2026-12-18 03:00" : ""}
      value=${inputs[nameOf(partition)] ?? ("topic" in partition ? "" : JSON.stringify(partition.offset))}
      onInput=${(/** @type {Event} */ event) => setInputs({ ...inputs, [nameOf(partition)]: valueOf(event) })}
    />
  `;
  const columns = [
    ...(isSink ? sinkColumns : sourceColumns),
    ...(editable ? [{ title: "New offset", cell: field }] : []),
  ];
  const buttons = html`
    <${ActionButton} runner=${runner} label="Set offsets" class="primary" action=${set} disabled=${!edited.length} />
    <span class="divider"></span>
    <${ActionButton} runner=${runner} label="Reset offsets" class="danger" action=${reset} />
  `;
  const hint = mayEdit && html`<span class="muted">Stop the connector to set its offsets.</span>`;
  return html`
    <${ErrorNotice} error=${error} />
    <${Panel} title="Partitions" aside=${editable ? buttons : hint}>
      <${Table} columns=${columns} rows=${partitions} keyOf=${nameOf} empty="The connector has no offsets" />
    <//>
  `;
}
